import Foundation
import Journal
import JournalWire
import LinuxSystem
import Terminal
import Testing
import waggle

/// `waggle journal` with valid, damaged and missing directories.
@Suite("Journal commands", .timeLimit(.minutes(2)))
struct JournalCommandTests {
    /// Runs `work` with the directory of a journal with three entries, and its only segment.
    private static func withJournal(
        _ work: (_ path: String, _ segment: String) async throws -> Void
    )
        async throws
    {
        let path = FileManager.default.temporaryDirectory
            .appending(path: "waggle-journal-\(KernelRandom.uint64())").path
        defer { try? FileManager.default.removeItem(atPath: path) }
        var settings = JournalSettings()
        settings.segmentBytes = 16 << 10
        settings.reserveBytes = 0
        do {
            var journal = try Journal.open(
                try DirectoryDisk(path: path),
                identity: JournalIdentity(high: 1, low: 2, epoch: 3, node: 4),
                settings: settings,
                seed: KernelRandom.uint64()
            )
            for index in UInt64(1)...3 {
                let entry = JournalEntry(term: 1, index: index, payload: Array("hidden".utf8))
                try journal.append(JournalBatch(entries: [entry]))
            }
        }
        let names = try FileManager.default.contentsOfDirectory(atPath: path + "/wal")
        let segment = try #require(names.first { $0.hasSuffix(".seg") })
        try await work(path, "\(path)/wal/\(segment)")
    }

    @Test("verify reports valid files, and fails with file and offset of damage")
    func verify() async throws {
        try await Self.withJournal { path, segment in
            #expect(await Waggle.run(["journal", "verify", path]) == .done)
            let good = JournalView.verified(
                try JournalInspection(try DirectoryDisk(lookingAt: path))
            )
            #expect(good.contains("entries 1 to 3") && good.hasSuffix("\ngood"))
            var bytes = try Data(contentsOf: URL(filePath: segment))
            bytes[JournalFormat.headerBytes + 20] ^= 1
            try bytes.write(to: URL(filePath: segment))
            #expect(await Waggle.run(["journal", "verify", path]) == .failed)
            let bad = JournalView.verified(
                try JournalInspection(try DirectoryDisk(lookingAt: path))
            )
            let name = URL(filePath: segment).lastPathComponent
            #expect(bad.contains("damaged: \(name): bytes 128..<"), "\(bad)")
        }
        #expect(await Waggle.run(["journal", "verify", "/nowhere"]) == .usage)
        #expect(await Waggle.run(["journal"]) == .usage)
    }

    @Test("commands that read payloads of a locked swarm need its unlock key in a file")
    func locked() async throws {
        try await Self.withJournal { path, _ in
            let disk = try DirectoryDisk(sharing: path)
            let keys = try #require(try JournalFiles.keys(disk))
            let unlockKey = [UInt8](repeating: 0, count: 32)
            try JournalFiles.write(keys, to: disk, unlockKey: unlockKey)
            #expect(await Waggle.run(["journal", "verify", path]) == .done)
            #expect(await Waggle.run(["journal", "dump", path]) == .done)

            let (right, other, none) = ("\(path)/right", "\(path)/other", "\(path)/none")
            for (file, text) in [(right, "A"), (other, "B"), (none, "?")] {
                let key = "SWMKEY-1-" + String(repeating: text, count: 43) + "\n"
                try Data(key.utf8).write(to: URL(filePath: file))
            }
            let backup = "\(path).backup"
            defer { try? FileManager.default.removeItem(atPath: backup) }
            for command in [["dump", path, "--reveal"], ["backup", path, backup]] {
                let words = ["journal"] + command
                #expect(await Waggle.run(words) == .failed)
                #expect(await Waggle.run(words + ["--unlock-key-file", other]) == .failed)
                #expect(await Waggle.run(words + ["--unlock-key-file", none]) == .usage)
                #expect(await Waggle.run(words + ["--unlock-key-file", "/nowhere"]) == .usage)
                #expect(await Waggle.run(words + ["--unlock-key-file", right]) == .done)
            }
        }
    }

    @Test("dump prints every record, and payloads only on request")
    func dump() async throws {
        try await Self.withJournal { path, _ in
            #expect(await Waggle.run(["journal", "dump", path]) == .done)
            let disk = try DirectoryDisk(lookingAt: path)
            let cipher = try JournalFiles.cipher(disk)
            let hex = "68696464656e"
            for reveal in [false, true] {
                var lines: [String] = []
                try JournalInspection.dump(disk, cipher: reveal ? cipher : nil) { item in
                    lines.append(JournalView.line(item, reveal: reveal))
                }
                let entries = lines.filter { $0.contains("entry") }
                #expect(entries.count == 3)
                #expect(entries.allSatisfy { $0.contains(hex) } == reveal)
                #expect(entries.allSatisfy { $0.contains("6 bytes") } == !reveal)
            }
        }
    }
}
