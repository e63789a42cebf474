import Base
import Foundation
import Journal
import JournalWire
import KeyValue
import LinuxSystem
import Raft
import RaftNode
import Synchronization
import Terminal
import Testing
import waggle

/// `waggle journal backup`, `restore` and `recover` with directories of real managers.
@Suite("Journal copies", .serialized, .timeLimit(.minutes(3)))
struct JournalCopyTests {
    typealias Node = RaftNode<KeyValueStore>

    static func withFolder(_ work: (String) async throws -> Void) async throws {
        let path = FileManager.default.temporaryDirectory
            .appending(path: "waggle-copies-\(KernelRandom.uint64())").path
        defer { try? FileManager.default.removeItem(atPath: path) }
        try FileManager.default.createDirectory(
            atPath: path,
            withIntermediateDirectories: true
        )
        try await work(path)
    }

    /// A single manager; its cluster is that of the directory, if there is one.
    static func node<Machine: StateMachine>(_ path: String) throws -> RaftNode<Machine> {
        var cluster = ClusterIdentity(high: 3, low: 4, epoch: 1)
        if FileManager.default.fileExists(atPath: path),
            let known = try JournalFiles.identity(try DirectoryDisk(lookingAt: path))
        {
            cluster = ClusterIdentity(high: known.high, low: known.low, epoch: known.epoch)
        }
        var settings = RaftNodeSettings(
            id: RaftID(1),
            cluster: cluster,
            listen: nil,
            folder: path,
            founders: [RaftID(1)],
            addresses: [:]
        )
        settings.journal.segmentBytes = 64 << 10
        settings.journal.spares = 1
        settings.journal.reserveBytes = 0
        settings.journal.lowBytes = 0
        settings.snapshotEntries = 40
        settings.entriesKept = 5
        return try RaftNode(settings)
    }

    static func put<Machine>(_ number: Int, _ node: RaftNode<Machine>) async throws {
        let command = KeyValueStore.put(Array("k\(number)".utf8), [UInt8](repeating: 7, count: 300))
        while true {
            let result = await withCheckedContinuation { reply in
                node.propose(command) { reply.resume(returning: $0) }
            }
            // It may not be the leader yet.
            if case .failure(.refused) = result {
                try await Task.sleep(for: .milliseconds(10))
                continue
            }
            _ = try result.get()
            return
        }
    }

    private static func values(_ node: Node) async throws -> Int {
        for _ in 0..<500 {
            let result = await withCheckedContinuation { reply in
                node.read { reply.resume(returning: $0) }
            }
            if case .success(let store) = result { return store.values.count }
            try await Task.sleep(for: .milliseconds(10))
        }
        return -1
    }

    private static func values(in path: String) async throws -> Int {
        let node: Node = try node(path)
        defer { node.stop() }
        return try await values(node)
    }

    @Test("a backup of a running manager has everything acknowledged before it began")
    func running() async throws {
        try await Self.withFolder { folder in
            let node: Node = try Self.node("\(folder)/1")
            let done = Atomic(0)
            let isOver = Atomic(false)
            async let writing: Void = {
                var number = 0
                while !isOver.load(ordering: .relaxed), number < 5000 {
                    try await Self.put(number, node)
                    number += 1
                    done.store(number, ordering: .relaxed)
                }
            }()
            var least: [Int] = []
            for number in 0..<5 {
                while done.load(ordering: .relaxed) < 100 * (number + 1) {
                    try await Task.sleep(for: .milliseconds(5))
                }
                least.append(done.load(ordering: .relaxed))
                #expect(
                    await Waggle.run(["journal", "backup", "\(folder)/1", "\(folder)/b\(number)"])
                        == .done
                )
            }
            isOver.store(true, ordering: .relaxed)
            try await writing
            node.stop()
            for (number, count) in least.enumerated() {
                let path = "\(folder)/r\(number)"
                #expect(
                    await Waggle.run(["journal", "restore", "\(folder)/b\(number)", path]) == .done
                )
                let found = try await Self.values(in: path)
                #expect(found >= count && found <= done.load(ordering: .relaxed) + 1)
            }
        }
    }

    @Test("a restore refuses a damaged file with the offset, and a directory that is not empty")
    func refuses() async throws {
        try await Self.withFolder { folder in
            let node: Node = try Self.node("\(folder)/1")
            for number in 0..<60 { try await Self.put(number, node) }
            node.stop()
            let file = "\(folder)/backup"
            #expect(await Waggle.run(["journal", "backup", "\(folder)/1", file]) == .done)
            let mode = try FileManager.default.attributesOfItem(atPath: file)[.posixPermissions]
            #expect((mode as? NSNumber)?.intValue == 0o600)
            // Nothing is overwritten.
            #expect(await Waggle.run(["journal", "backup", "\(folder)/1", file]) == .failed)
            #expect(await Waggle.run(["journal", "restore", file, "\(folder)/1"]) == .failed)
            let good = try Data(contentsOf: URL(filePath: file))
            for place in [9, 20, good.count / 2, good.count - 3] {
                var bad = good
                bad[place] ^= 1
                try bad.write(to: URL(filePath: file))
                #expect(await Waggle.run(["journal", "restore", file, "\(folder)/2"]) == .failed)
                #expect(!FileManager.default.fileExists(atPath: "\(folder)/2"))
            }
            try good.dropLast(5).write(to: URL(filePath: file))
            #expect(await Waggle.run(["journal", "restore", file, "\(folder)/2"]) == .failed)
            try good.write(to: URL(filePath: file))
            try FileManager.default.createDirectory(
                atPath: "\(folder)/2",
                withIntermediateDirectories: false
            )
            #expect(await Waggle.run(["journal", "restore", file, "\(folder)/2"]) == .done)
            let old = try #require(
                try JournalFiles.identity(try DirectoryDisk(lookingAt: "\(folder)/1"))
            )
            let new = try #require(
                try JournalFiles.identity(try DirectoryDisk(lookingAt: "\(folder)/2"))
            )
            #expect((old.high, old.low) != (new.high, new.low) && old.node == new.node)
            #expect(try await Self.values(in: "\(folder)/2") == 60)
            #expect(await Waggle.run(["journal", "backup", "/nowhere", "\(folder)/x"]) == .usage)
            #expect(await Waggle.run(["journal", "restore", "/nowhere", "\(folder)/x"]) == .usage)
        }
    }

    @Test("recover needs a flag and a stopped manager, and keeps the old directory")
    func recover() async throws {
        try await Self.withFolder { folder in
            let path = "\(folder)/1"
            let node: Node = try Self.node(path)
            for number in 0..<60 { try await Self.put(number, node) }
            let forced = ["journal", "recover", path, "--force-new-cluster"]
            #expect(await Waggle.run(forced) == .failed)
            node.stop()
            #expect(await Waggle.run(["journal", "recover", path]) == .usage)
            #expect(try FileManager.default.contentsOfDirectory(atPath: folder) == ["1"])
            #expect(await Waggle.run(forced) == .done)
            let kept = "\(path).epoch-1"
            #expect(FileManager.default.fileExists(atPath: kept))
            #expect(await Waggle.run(["journal", "verify", kept]) == .done)
            #expect(await Waggle.run(["journal", "verify", path]) == .done)
            let new = try #require(try JournalFiles.identity(try DirectoryDisk(lookingAt: path)))
            #expect(new.high == 3 && new.low == 4 && new.epoch >= 1 << 16)
            #expect(try await Self.values(in: path) == 60)
            // It can be done again.
            #expect(await Waggle.run(forced) == .done)
            #expect(try await Self.values(in: path) == 60)
            // A damaged journal is not copied, and is left unchanged.
            let log = try FileManager.default.contentsOfDirectory(atPath: path + "/wal")
            let segment = "\(path)/wal/\(try #require(log.first { $0.hasSuffix(".seg") }))"
            var bytes = try Data(contentsOf: URL(filePath: segment))
            bytes[JournalFormat.headerBytes + 20] ^= 1
            try bytes.write(to: URL(filePath: segment))
            let before = try FileManager.default.contentsOfDirectory(atPath: folder).sorted()
            #expect(await Waggle.run(forced) == .failed)
            #expect(await Waggle.run(["journal", "backup", path, "\(folder)/b"]) == .failed)
            #expect(try FileManager.default.contentsOfDirectory(atPath: folder).sorted() == before)
            #expect(await Waggle.run(["journal", "recover", "/nowhere"]) == .usage)
            #expect(!FileManager.default.fileExists(atPath: "/nowhere"))
        }
    }

    @Test("a restored or recovered log of a locked swarm has the keys that the old one had")
    func locked() async throws {
        try await Self.withFolder { folder in
            let (path, file) = ("\(folder)/1", "\(folder)/unlock")
            let node: Node = try Self.node(path)
            for number in 0..<60 { try await Self.put(number, node) }
            node.stop()
            let unlockKey = [UInt8](repeating: 0, count: 32)
            let text = "SWMKEY-1-" + String(repeating: "A", count: 43)
            try Data(text.utf8).write(to: URL(filePath: file))
            let disk = try DirectoryDisk(sharing: path)
            let keys = try #require(try JournalFiles.keys(disk))
            try JournalFiles.write(keys, to: disk, unlockKey: unlockKey)

            let unlock = ["--unlock-key-file", file]
            #expect(await Waggle.run(["journal", "backup", path, "\(folder)/b"] + unlock) == .done)
            let restore = ["journal", "restore", "\(folder)/b", "\(folder)/2"]
            #expect(await Waggle.run(restore) == .done)
            #expect(try JournalFiles.keys(DirectoryDisk(lookingAt: "\(folder)/2")) == keys)
            #expect(try await Self.values(in: "\(folder)/2") == 60)

            let recover = ["journal", "recover", path, "--force-new-cluster"]
            #expect(await Waggle.run(recover) == .failed)
            #expect(await Waggle.run(recover + unlock) == .done)
            let recovered = try DirectoryDisk(lookingAt: path)
            #expect(try JournalFiles.isLocked(recovered))
            #expect(try JournalFiles.keys(recovered, unlockKey: unlockKey) == keys)
        }
    }
}
