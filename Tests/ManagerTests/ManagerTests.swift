import ClusterWire
import InProcess
import Manager
import Raft
import RaftNode
import SwarmCore
import Testing

@Suite("Single manager", .serialized, .ownThread)
struct ManagerTests {
    @Test("a new swarm has the newest rules, and only a later raise asks for a snapshot")
    func raise() throws {
        let commands = try Founding(.init(address: "192.0.2.1:2377"), at: 1_800_000_000).commands
        var (new, old) = (ClusterMachine(), ClusterMachine())
        _ = try new.apply(CommandBatch(commands, at: .zero).wireBytes, at: 1)
        #expect(new.store.state.rulesVersion == .newest && !new.needsSnapshot)
        var due: [Bool] = []
        for (index, command) in zip(1..., commands) {
            _ = try old.apply(CommandBatch([command], at: .zero).wireBytes, at: UInt64(index))
            due.append(old.needsSnapshot)
        }
        #expect(due == commands.map { $0 == .raiseRules(.newest) })
    }

    @Test("changes stay until the watchers have taken them")
    func release() throws {
        let commands = try Founding(.init(address: "192.0.2.1:2377"), at: 1_800_000_000).commands
        var machine = ClusterMachine()
        for (index, command) in zip(1..., commands.prefix(2)) {
            _ = try machine.apply(CommandBatch([command], at: .zero).wireBytes, at: UInt64(index))
        }
        #expect(machine.store.changes(after: .zero) != .tooFarBehind)
        machine.releaseChanges()
        _ = try machine.apply(
            CommandBatch(Array(commands.dropFirst(2)), at: .zero).wireBytes,
            at: 3
        )
        #expect(machine.store.changes(after: Version(1)) == .tooFarBehind)
        #expect(machine.store.changes(after: Version(2)) != .tooFarBehind)
    }

    /// A command of kind 999, which no build knows.
    private static let unknown: [UInt8] = [0x08, 0xe7, 0x07]

    @Test("the leader places a service's tasks and returns the result of each command")
    func leads() throws {
        try LoneManager.withFolder { folder in
            let manager = try LoneManager(in: folder)
            defer { manager.stop() }
            #expect(manager.wait { manager.node.status.role == .leader })
            let node = try #require(NodeID("node"))
            var status = Node.Status()
            status.state = .ready
            let founding = try Founding(.init(address: "192.0.2.1:2377"), at: 1_800_000_000)
            #expect(try manager.run(founding.commands).refusals == [])
            let results = try manager.run([
                .createNode(node, NodeSpec(), Certificate(), .worker),
                .createNode(node, NodeSpec(), Certificate(), .worker),
                .setNodeStatus(node, status),
            ])
            #expect(results.refusals.map(\.place) == [1])
            #expect(results.refusals.first?.rejection.kind == .alreadyExists)
            #expect(try manager.state().node(node)?.meta.version == results.version)
            let service = try #require(ServiceID("web"))
            var spec = ServiceSpec()
            spec.annotations.name = "web"
            var container = ContainerSpec()
            container.image = "app:1"
            spec.task.runtime = .container(container)
            spec.mode = .replicated(replicas: 3)
            #expect(try manager.run([.createService(service, spec)]).refusals == [])
            #expect(
                manager.wait {
                    let tasks = (try? manager.state().tasks(of: service)) ?? []
                    return tasks.count == 3 && tasks.allSatisfy { $0.node == node }
                }
            )
        }
    }

    @Test("a repeated request gets its first results, also after a restart")
    func repeats() throws {
        try LoneManager.withFolder { folder in
            let manager = try LoneManager(in: folder)
            #expect(manager.wait { manager.node.status.role == .leader })
            var spec = SecretSpec()
            spec.annotations.name = "key"
            spec.data = [1]
            let create = Command.createSecret(try #require(SecretID("key")), spec)
            let request = RequestID(high: 1, low: 2)
            let first = try manager.run([create], of: request)
            #expect(first.refusals == [])
            #expect(try manager.run([create], of: request) == first)
            manager.stop()
            let again = try LoneManager(in: folder)
            defer { again.stop() }
            #expect(again.wait { again.node.status.role == .leader })
            #expect(try again.run([create], of: request) == first)
            #expect(try again.run([create]).refusals.count == 1)
        }
    }

    @Test("a client's commands that would halt all managers are rejected")
    func refuses() throws {
        let leadership = try Leadership()
        #expect(throws: Halt.unknownCommand(kind: 999)) { try leadership.entry(for: Self.unknown) }
        #expect(throws: Halt.malformedCommand) { try leadership.entry(for: [0x08]) }
        let next = RulesVersion(RulesVersion.newest.raw + 1)
        let raise = Command.raiseRules(next).wireBytes(at: .zero)
        #expect(throws: Halt.rules(next, newest: .newest)) { try leadership.entry(for: raise) }
    }

    @Test("a manager halts before an unknown entry, and again after a restart")
    func halts() throws {
        try LoneManager.withFolder { folder in
            let manager = try LoneManager(in: folder)
            #expect(manager.wait { manager.node.status.role == .leader })
            _ = try manager.run([.createCluster(NewCluster(id: try #require(ClusterID("swarm"))))])
            #expect(throws: RaftNodeError.unknown) { try manager.propose(Self.unknown).get() }
            #expect(manager.wait { manager.node.status.failure != nil })
            let failure = try #require(manager.node.status.failure)
            guard case .halted(let index, _) = failure else {
                Issue.record("\(failure)")
                return
            }
            #expect("\(failure)".contains("a command of kind 999, which this build does not know"))
            manager.stop()
            let again = try LoneManager(in: folder)
            defer { again.stop() }
            #expect(again.wait { again.node.status.failure == failure })
            #expect(again.node.status.applied < index)
        }
    }
}
