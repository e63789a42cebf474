import Base
import ClusterWire
import Seeds
import SwarmCore
import Testing

@Suite("Log entries of the cluster")
struct EntryTests {
    private static let time = Timestamp(nanoseconds: 1_700_000_000_000_000_001)

    /// Random commands of all kinds, grouped by log entry.
    private static func turns(seed: UInt64) throws -> [[Command]] {
        var store = ClusterStore()
        var stream = CommandStream(seed: seed)
        return try (1...UInt64(300)).map { index in
            let commands = stream.next(for: store.state)
            _ = try store.apply(commands, at: Stamp(version: Version(index), time: stream.time))
            return commands
        }
    }

    @Test(
        "a batch of commands has one time, and gives replicas the same state",
        arguments: Seeds.of(1...6)
    )
    func batches(seed: UInt64) throws {
        var (leader, follower) = (ClusterStore(), ClusterStore())
        var refused = 0
        for (place, commands) in try Self.turns(seed: seed).enumerated() {
            let batch = CommandBatch(commands, at: Self.time)
            let read = try CommandBatch.read(batch.wireBytes)
            #expect(read == batch)
            let stamp = Stamp(version: Version(UInt64(place) + 1), time: Self.time)
            let outcomes = try leader.apply(batch.commands, at: stamp)
            #expect(try follower.apply(read.commands, at: stamp) == outcomes)
            let results = CommandResults(outcomes, at: stamp.version)
            #expect(try CommandResults(wireBytes: results.wireBytes) == results)
            #expect(results.refusals.count == outcomes.count { $0.rejection != nil })
            refused += results.refusals.count
        }
        #expect(leader.state == follower.state)
        #expect(refused > 0)
    }

    @Test("an entry with one command has the same format as before batches existed")
    func single() throws {
        let command = Command.removeTask(try #require(TaskID("task")))
        let bytes = command.wireBytes(at: Self.time)
        #expect(CommandBatch([command], at: Self.time).wireBytes == bytes)
        #expect(try CommandBatch.read(bytes) == CommandBatch([command], at: Self.time))
    }

    @Test("a batch that is too long is split into several entries without loss")
    func cut() throws {
        let commands = try (1...100).map { Command.removeTask(try #require(TaskID("task\($0)"))) }
        let batch = CommandBatch(commands, at: Self.time)
        let entries = batch.entries(bytesMax: 200)
        #expect(entries.count > 5)
        #expect(entries.allSatisfy { $0.count <= 200 })
        #expect(try entries.flatMap { try CommandBatch.read($0).commands } == commands)
        #expect(batch.entries(bytesMax: 1 << 20) == [batch.wireBytes])
        // A single command is never split.
        #expect(CommandBatch([commands[0]], at: Self.time).entries(bytesMax: 1).count == 1)
    }

    @Test("a batch with an unknown command, or with too many commands, is refused as a whole")
    func unknown() throws {
        let known = Command.removeTask(try #require(TaskID("task")))
        var bytes = CommandBatch([known, known], at: .zero).wireBytes
        // The kind of the last command.
        let place = try #require(bytes.lastIndex(of: 17))
        bytes[place] = 99
        #expect(throws: Halt.unknownCommand(kind: 99)) { try CommandBatch.read(bytes) }
        // Kind 1000, and one empty command too many in field 1000.
        var many: [UInt8] = [0x08, 0xe8, 0x07]
        for _ in 0...CommandBatch.commandsMax { many += [0xc2, 0x3e, 0] }
        #expect(throws: Halt.malformedCommand) { try CommandBatch.read(many) }
        many.removeLast(3)
        #expect(throws: Halt.unknownCommand(kind: 0)) { try CommandBatch.read(many) }
    }
}
