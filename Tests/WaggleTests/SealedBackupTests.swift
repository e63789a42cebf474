import Foundation
import Journal
import KeyValue
import LinuxSystem
import Raft
import RaftNode
import Terminal
import Testing
import waggle

/// A machine whose state has secrets, as a swarm's has.
private struct Vault: StateMachine {
    static var holdsSecrets: Bool { true }

    var store = KeyValueStore()

    mutating func apply(_ command: [UInt8], at index: UInt64) -> [UInt8] {
        store.apply(command, at: index)
    }

    func pieces() -> KeyValueStore.Pieces { store.pieces() }

    struct Reader: StateMachineReader {
        private var reader = KeyValueStore.Reader()

        init() {}

        mutating func read(_ bytes: [UInt8]) -> Bool { reader.read(bytes) }

        consuming func finish() -> Vault? { reader.finish().map { Vault(store: $0) } }
    }
}

/// `waggle journal backup` and `restore` with `--key-file`.
@Suite("Encrypted backups", .serialized, .timeLimit(.minutes(3)))
struct SealedBackupTests {
    private static let count = 60

    /// Runs `work` with a folder that has a manager's journal `1` and the key files `key`, `other`
    /// and `short`.
    private static func withJournal<Machine: StateMachine>(
        of _: Machine.Type,
        _ work: (String) async throws -> Void
    ) async throws {
        try await JournalCopyTests.withFolder { folder in
            let node: RaftNode<Machine> = try JournalCopyTests.node("\(folder)/1")
            for number in 0..<count { try await JournalCopyTests.put(number, node) }
            node.stop()
            for (name, bytes) in [("key", 32), ("other", 32), ("short", 31)] {
                let key = Data(KernelRandom.bytes(bytes))
                try key.write(to: URL(filePath: "\(folder)/\(name)"))
            }
            try await work(folder)
        }
    }

    private static func values(in path: String) async throws -> Int {
        let node: RaftNode<Vault> = try JournalCopyTests.node(path)
        defer { node.stop() }
        for _ in 0..<500 {
            let result = await withCheckedContinuation { reply in
                node.read { reply.resume(returning: $0) }
            }
            if case .success(let vault) = result { return vault.store.values.count }
            try await Task.sleep(for: .milliseconds(10))
        }
        return -1
    }

    @Test("a journal with secrets is backed up only with a key, which its restore needs")
    func secrets() async throws {
        try await Self.withJournal(of: Vault.self) { folder in
            let backup = ["journal", "backup", "\(folder)/1", "\(folder)/b"]
            let restore = ["journal", "restore", "\(folder)/b", "\(folder)/2"]
            #expect(await Waggle.run(backup) == .usage)
            #expect(await Waggle.run(backup + ["--key-file", "\(folder)/short"]) == .usage)
            #expect(await Waggle.run(backup + ["--key-file", "\(folder)/none"]) == .usage)
            #expect(!FileManager.default.fileExists(atPath: "\(folder)/b"))
            #expect(await Waggle.run(backup + ["--key-file", "\(folder)/key"]) == .done)
            // Every value is 300 times the same byte.
            let file = try Data(contentsOf: URL(filePath: "\(folder)/b"))
            #expect(file.range(of: Data(repeating: 7, count: 8)) == nil)
            #expect(await Waggle.run(restore) == .usage)
            #expect(await Waggle.run(restore + ["--key-file", "\(folder)/other"]) == .failed)
            #expect(!FileManager.default.fileExists(atPath: "\(folder)/2"))
            #expect(await Waggle.run(restore + ["--key-file", "\(folder)/key"]) == .done)
            #expect(try await Self.values(in: "\(folder)/2") == Self.count)
            // The restored journal is one with secrets again.
            let again = ["journal", "backup", "\(folder)/2", "\(folder)/c"]
            #expect(await Waggle.run(again) == .usage)
            let recover = ["journal", "recover", "\(folder)/2", "--force-new-cluster"]
            #expect(await Waggle.run(recover) == .done)
            #expect(await Waggle.run(again) == .usage)
        }
    }

    @Test(
        "a key opens its backup with other line ends, and from a pipe",
        arguments: ["", "\r\n", " \n\n"]
    )
    func savedKey(end: String) async throws {
        try await Self.withJournal(of: Vault.self) { folder in
            let (text, pipe) = (String(repeating: "k", count: 31), Pipe())
            try Data((text + "\n").utf8).write(to: URL(filePath: "\(folder)/key"))
            #expect(
                await Waggle.run([
                    "journal", "backup", "\(folder)/1", "\(folder)/b", "--key-file",
                    "\(folder)/key",
                ]) == .done
            )
            try pipe.fileHandleForWriting.write(contentsOf: Data((text + end).utf8))
            try pipe.fileHandleForWriting.close()
            let key = "/dev/fd/\(pipe.fileHandleForReading.fileDescriptor)"
            #expect(
                await Waggle.run([
                    "journal", "restore", "\(folder)/b", "\(folder)/2", "--key-file", key,
                ]) == .done
            )
            try pipe.fileHandleForReading.close()
            #expect(try await Self.values(in: "\(folder)/2") == Self.count)
        }
    }

    @Test("an encrypted backup that was changed, cut off or extended is refused")
    func damaged() async throws {
        try await Self.withJournal(of: Vault.self) { folder in
            let key = ["--key-file", "\(folder)/key"]
            let backup = ["journal", "backup", "\(folder)/1", "\(folder)/b"] + key
            #expect(await Waggle.run(backup) == .done)
            let file = URL(filePath: "\(folder)/b")
            let good = try Data(contentsOf: file)
            let restore = ["journal", "restore", "\(folder)/b", "\(folder)/2"] + key
            var bad = [good + [0], good + good.suffix(40), good.prefix(50), good.dropLast()]
            for place in [0, 9, 20, 50, 60, 64, good.count / 2, good.count - 1] {
                bad.append(good)
                bad[bad.count - 1][place] ^= 1
            }
            // Without its last frame, the end record: length 4, the record's 20 bytes, tag 16.
            bad.append(good.dropLast(40))
            for (number, bytes) in bad.enumerated() {
                try bytes.write(to: file)
                let status = await Waggle.run(restore)
                #expect(status == .failed || status == .usage, "\(number)")
                #expect(!FileManager.default.fileExists(atPath: "\(folder)/2"), "\(number)")
            }
            try good.write(to: file)
            #expect(await Waggle.run(restore) == .done)
        }
    }

    @Test("other journals are backed up with or without a key")
    func plain() async throws {
        try await Self.withJournal(of: KeyValueStore.self) { folder in
            let key = ["--key-file", "\(folder)/key"]
            let backup = ["journal", "backup", "\(folder)/1"]
            #expect(await Waggle.run(backup + ["\(folder)/plain"]) == .done)
            #expect(await Waggle.run(backup + ["\(folder)/sealed"] + key) == .done)
            let restore = ["journal", "restore"]
            let plain = restore + ["\(folder)/plain", "\(folder)/2"]
            #expect(await Waggle.run(plain + key) == .usage)
            #expect(await Waggle.run(plain) == .done)
            let sealed = restore + ["\(folder)/sealed", "\(folder)/3"]
            #expect(await Waggle.run(sealed + key) == .done)
        }
    }
}
