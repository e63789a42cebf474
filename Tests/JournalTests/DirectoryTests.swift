import Base
import Foundation
import Journal
import JournalWire
import LinuxSystem
import Simulation
import Testing

/// The same checks on a real file system.
@Suite("Journal: a directory of the file system")
struct DirectoryTests {
    private static let identity = JournalIdentity(high: 1, low: 2, epoch: 0, node: 5)

    private static var settings: JournalSettings {
        var settings = JournalSettings()
        settings.segmentBytes = 64 << 10
        settings.reserveBytes = 64 << 10
        settings.lowBytes = 0
        return settings
    }

    private static func inFolder(_ work: (String) throws -> Void) throws {
        let folder = FileManager.default.temporaryDirectory
            .appending(path: "waggle-journal-\(KernelRandom.uint64())").path
        defer { try? FileManager.default.removeItem(atPath: folder) }
        try work(folder)
    }

    private static func open(_ path: String) throws -> Journal<DirectoryDisk> {
        try Journal.open(
            try disk(path),
            identity: identity,
            settings: settings,
            seed: KernelRandom.uint64()
        )
    }

    /// Opens a directory that was closed a moment ago.
    ///
    /// A child process that another test starts at the same time has a copy of the lock until it
    /// calls `exec`, so this tries again.
    private static func disk(_ path: String) throws -> DirectoryDisk {
        for _ in 0..<200 {
            do throws(SystemError) {
                return try DirectoryDisk(path: path)
            } catch {
                guard error.isTryAgain else { throw error }
                usleep(10_000)
            }
        }
        return try DirectoryDisk(path: path)
    }

    @Test("entries, snapshot and vote are there after a restart; only the owner can read files")
    func reopen() throws {
        try Self.inFolder { path in
            let payload = Array("a secret of the swarm".utf8)
            do {
                var journal = try Self.open(path)
                while try journal.prepare() {}
                for first in stride(from: UInt64(1), to: 2000, by: 100) {
                    let entries = (first..<first + 100).map {
                        JournalEntry(term: 3, index: $0, payload: payload)
                    }
                    try journal.append(
                        JournalBatch(
                            hardState: JournalHardState(term: 3, vote: 1, commit: first - 1),
                            entries: entries
                        )
                    )
                }
                let mark = JournalMark(index: 1000, term: 3, id: 1)
                var writer = try journal.beginSnapshot(mark)
                try journal.add(payload, to: &writer)
                try journal.finish(writer)
                try journal.compact(through: 1000)
            }
            let journal = try Self.open(path)
            #expect(journal.report.condition == .open)
            #expect(journal.report.lastIndex == 2000)
            #expect(journal.report.firstIndex > 1 && journal.report.firstIndex <= 1001)
            #expect(journal.report.hardState.vote == 1)
            let entries = try journal.all()
            #expect(entries.allSatisfy { $0.payload == payload })
            var reader = try journal.openSnapshot(JournalMark(index: 1000, term: 3, id: 1))
            #expect(try journal.next(&reader) == payload)
            #expect(try journal.next(&reader) == nil)
            let names = try FileManager.default.subpathsOfDirectory(atPath: path)
            #expect(names.contains { $0.hasSuffix(".seg") } && names.contains("reserve"))
            for name in names {
                let file = "\(path)/\(name)"
                let attributes = try FileManager.default.attributesOfItem(atPath: file)
                let mode = (attributes[.posixPermissions] as? NSNumber)?.intValue ?? 0
                #expect(mode & 0o077 == 0, "\(name) has mode \(String(mode, radix: 8))")
                let text = FileManager.default.contents(atPath: file) ?? Data()
                #expect(text.range(of: Data(payload)) == nil, "\(name) has it open")
            }
        }
    }

    @Test("a second process is refused until the first one has ended")
    func lock() throws {
        try Self.inFolder { path in
            do {
                var journal = try Self.open(path)
                #expect(throws: SystemError.self) { _ = try DirectoryDisk(path: path) }
                try journal.append(
                    JournalBatch(entries: [JournalEntry(term: 1, index: 1)])
                )
            }
            let journal = try Self.open(path)
            #expect(journal.report.lastIndex == 1)
        }
    }

    @Test("a closed directory is unlocked even if a forked child has copies of its files")
    func child() throws {
        try Self.inFolder { path in
            let copy = try Self.copyOfLock(in: path)
            defer { close(copy) }
            _ = try DirectoryDisk(path: path)
        }
    }

    /// Duplicates the lock's descriptor and closes the disk, like a child between `fork` and
    /// `exec`.
    private static func copyOfLock(in path: String) throws -> Int32 {
        let disk = try DirectoryDisk(path: path)
        defer { withExtendedLifetime(disk) {} }
        let own = try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd").first {
            let target = try? FileManager.default.destinationOfSymbolicLink(
                atPath: "/proc/self/fd/\($0)"
            )
            return target == path + "/LOCK"
        }
        return dup(try #require(own.flatMap { Int32($0) }))
    }

    @Test("a key file that is missing or readable by others is refused with its name")
    func permissions() throws {
        try Self.inFolder { path in
            do { _ = try Self.open(path) }
            let key = "\(path)/key"
            let mode = [FileAttributeKey.posixPermissions: NSNumber(value: 0o640)]
            try FileManager.default.setAttributes(mode, ofItemAtPath: key)
            let error = #expect(throws: JournalError.self) { _ = try Self.open(path) }
            #expect(error == .permissions("key", mode: 0o640))
            #expect(error?.description.contains("chmod 600") == true)
            try FileManager.default.removeItem(atPath: key)
            #expect(throws: JournalError.file("key", .short(needed: 32, have: 0))) {
                _ = try Self.open(path)
            }
        }
    }

    @Test("with a wrong key the error names the entry that cannot be decrypted")
    func otherKey() throws {
        try Self.inFolder { path in
            do {
                var journal = try Self.open(path)
                try journal.append(
                    JournalBatch(entries: [JournalEntry(term: 1, index: 1, payload: [1])])
                )
            }
            let key = JournalCipher.newKey(number: 1)
            let file = URL(filePath: "\(path)/key")
            try Data(KeyFile.encoded([key])).write(to: file)
            let mode = [FileAttributeKey.posixPermissions: NSNumber(value: 0o600)]
            try FileManager.default.setAttributes(mode, ofItemAtPath: file.path)
            let journal = try Self.open(path)
            #expect(!journal.report.isDamaged, "damage is found without a key")
            var found: JournalError?
            do throws(JournalError) {
                _ = try journal.read(from: 1, bytesMax: 1)
            } catch { found = error }
            #expect(found == .sealed(1, key: 1))
        }
    }

    @Test("an error on a disk that cannot be written names the file")
    func readOnly() throws {
        let store = DiskStore()
        do {
            var journal = try Script.open(store)
            try journal.append(Script.batch(1...1))
        }
        store.isReadOnly = true
        let error = #expect(throws: JournalError.self) { _ = try Script.open(store) }
        #expect(error?.description.contains("Read-only file system") == true, "\(error as Any)")
        #expect(error?.description.contains("wal/") == true)
    }

    @Test("a running journal can be inspected without changes")
    func inspection() throws {
        try Self.inFolder { path in
            var journal = try Self.open(path)
            let payload = [UInt8](repeating: 7, count: 5000)
            for index in 1...30 {
                let entry = JournalEntry(term: 1, index: UInt64(index), payload: payload)
                try journal.append(JournalBatch(entries: [entry]))
            }
            let disk = try DirectoryDisk(lookingAt: path)
            let inspection = try JournalInspection(disk)
            #expect(inspection.damages == [])
            #expect(inspection.segments.count > 2)
            #expect(inspection.segments.first?.indexes?.lowerBound == 1)
            #expect(inspection.scan.summary.lastIndex == 30)
            var entries = 0
            try JournalInspection.dump(disk, cipher: nil) { item in
                guard case .entry(let entry, let isSealed, _) = item else { return }
                entries += 1
                #expect(isSealed)
                #expect(entry.payload.count == payload.count + JournalFormat.sealingBytes)
            }
            #expect(entries == 30)
            let cipher = try JournalFiles.cipher(disk)
            var revealed = 0
            try JournalInspection.dump(disk, cipher: cipher) { item in
                if case .entry(let entry, false, _) = item, entry.payload == payload {
                    revealed += 1
                }
            }
            #expect(revealed == 30)
        }
    }
}
