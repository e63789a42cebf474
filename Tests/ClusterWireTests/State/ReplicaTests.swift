import Base
import ClusterWire
import Seeds
import SwarmCore
import Testing

@Suite("Replicas of the cluster state")
struct ReplicaTests {
    /// One test run: a leader, a follower that applies the leader's bytes, and checks after each
    /// command.
    private struct Run {
        var leader = ClusterStore()
        var follower = ClusterStore()
        var stream: CommandStream
        var index: UInt64 = 0
        var taken = 0
        var refused = 0

        init(seed: UInt64) { stream = CommandStream(seed: seed) }

        mutating func step(_ commands: [Command]) throws {
            for command in commands { try apply(command) }
        }

        private mutating func apply(_ command: Command) throws {
            index += 1
            let stamp = Stamp(version: Version(index), time: stream.time)
            let before = leader.state
            let outcome = try leader.apply(command, at: stamp)
            let read = try Command.read(command.wireBytes(at: stamp.time))
            #expect(read.command == command)
            let same = try follower.apply(
                read.command,
                at: Stamp(version: stamp.version, time: read.time)
            )
            #expect(outcome == same)
            switch outcome {
            case .applied(let changes):
                taken += 1
                for change in changes { expectRise(change) }
            case .rejected:
                refused += 1
                var after = leader.state
                after.forgetApplied(before)
                #expect(after == before, "refused: \(command)")
            }
        }

        private func expectRise(_ change: Change) {
            guard case .task(let step) = change.content, let old = step.old?.value,
                let new = step.new?.value
            else { return }
            #expect(new.observed >= old.observed)
            #expect(new.desired >= old.desired)
            #expect(old.node == nil || old.node == new.node)
            #expect(new.times.starts(with: old.times))
        }

        func expectSound() {
            #expect(AllocationAudit(of: leader.state).findings == [])
            #expect(leader.state == follower.state)
        }
    }

    @Test(
        "replicas are equal after the same commands, and after a snapshot at any point",
        arguments: Seeds.of(1...24)
    )
    func same(seed: UInt64) throws {
        var run = Run(seed: seed)
        for turn in 0..<500 {
            try run.step(run.stream.next(for: run.leader.state))
            if turn % 25 == 24 { run.expectSound() }
            if turn % 83 == 82 {
                let bytes = StateSnapshot.bytes(of: run.follower.state)
                #expect(bytes == StateSnapshot.bytes(of: run.leader.state))
                let restored = try StateReader.state(of: bytes)
                #expect(restored == run.leader.state)
                run.follower = ClusterStore(restored)
            }
        }
        // If all commands were refused, or none, the test would be useless.
        #expect(run.taken > 150, "\(run.taken) taken")
        #expect(run.refused > 20, "\(run.refused) refused")
    }

    @Test("nothing is kept of deleted objects", arguments: Seeds.of(101...112))
    func leaks(seed: UInt64) throws {
        var run = Run(seed: seed)
        for _ in 0..<300 { try run.step(run.stream.next(for: run.leader.state)) }
        for _ in 0..<4 { try run.step(run.stream.clearing(run.leader.state)) }
        run.expectSound()
        let state = run.leader.state
        #expect(state.allServices.isEmpty && state.allNodes.isEmpty && state.allNetworks.isEmpty)
        #expect(state.taskCount == 0)
        var bare = ClusterState(applied: state.applied, rules: state.rulesVersion)
        if let cluster = state.cluster?.value { bare.restore(cluster) }
        bare.restore(state.ipamState.memory)
        // No index, address, number or port; only the position where the next search starts.
        #expect(state == bare)
        #expect(state.ipamState.memory.pools.isEmpty)
    }

    @Test("a snapshot is written while commands are applied")
    func pieces() throws {
        var run = Run(seed: 7)
        for _ in 0..<300 { try run.step(run.stream.next(for: run.leader.state)) }
        let held = run.leader.state
        var bytes: [[UInt8]] = []
        for piece in StateSnapshot.Writer(held) {
            bytes.append(piece)
            for _ in 0..<20 { try run.step(run.stream.next(for: run.leader.state)) }
        }
        #expect(run.leader.state != held)
        #expect(try StateReader.state(of: Array(bytes.joined())) == held)
        // The snapshot can be read in pieces of any size.
        for size in [1, 7, 100, 4096] {
            var reader = StateReader()
            let all = Array(bytes.joined())
            for start in stride(from: 0, to: all.count, by: size) {
                try reader.read(Array(all[start..<min(start + size, all.count)]))
            }
            #expect(try reader.finish() == held)
        }
    }

    @Test("write large secrets in pieces that a journal takes")
    func largeObjects() throws {
        var state = ClusterState()
        for number in 1...9 {
            var spec = SecretSpec()
            spec.annotations.name = "s\(number)"
            spec.data = [UInt8](repeating: UInt8(number), count: 500_000)
            state.restore(
                Secret(id: try #require(SecretID("s\(number)")), meta: Meta(), spec: spec)
            )
        }
        let pieces = Array(StateSnapshot.Writer(state))
        #expect(pieces.count == 6)
        #expect(pieces.allSatisfy { $0.count <= StateSnapshot.pieceBytesMax })
        #expect(try StateReader.state(of: Array(pieces.joined())) == state)
    }

    @Test("a truncated snapshot, or one of a later format, is refused")
    func halves() throws {
        var run = Run(seed: 9)
        for _ in 0..<120 { try run.step(run.stream.next(for: run.leader.state)) }
        let bytes = StateSnapshot.bytes(of: run.leader.state)
        for length in stride(from: 0, to: bytes.count, by: 37) {
            #expect(throws: WireFault.self) { try StateReader.state(of: Array(bytes[..<length])) }
        }
        // The header is field 1: its length, then the format as the header's field 1.
        var later = bytes
        #expect(later[2] == 8 && later[3] == 1)
        later[3] = 9
        #expect(throws: WireFault.version(9)) { try StateReader.state(of: later) }
        // Corrupted bytes are decoded or refused, but never crash the reader.
        var generator = SeededGenerator(seed: 5)
        for _ in 0..<400 {
            var broken = bytes
            let place = Int(generator.next() % UInt64(broken.count))
            broken[place] ^= UInt8(truncatingIfNeeded: generator.next() | 1)
            _ = try? StateReader.state(of: broken)
        }
    }

    @Test("replicas halt at an unknown command")
    func unknown() throws {
        var bytes = Command.raiseRules(.first).wireBytes(at: .zero)
        #expect(bytes[0] == 8)
        bytes[1] = 99
        #expect(throws: Halt.unknownCommand(kind: 99)) { try Command.read(bytes) }
        #expect(throws: Halt.malformedCommand) { try Command.read([8]) }
        #expect(throws: Halt.unknownCommand(kind: 0)) { try Command.read([]) }
        // A kind without its required fields.
        #expect(throws: Halt.malformedCommand) { try Command.read([8, 28]) }
    }
}
