import Base
import Raft
import SwarmCore
import Testing

/// A cluster state that tests change by commands, with readable ids.
struct TestCluster {
    private(set) var store: ClusterStore
    var time = Timestamp(nanoseconds: 1_700_000_000_000_000_000)
    private var index: UInt64 = 0

    var state: ClusterState { store.state }

    init(
        historyMax: Int = ClusterStore.historyMax,
        predefined: Bool = false,
        rules: RulesVersion = .newest
    ) throws {
        store = ClusterStore(ClusterState(applied: .zero, rules: rules), historyMax: historyMax)
        var new = NewCluster(id: try #require(ClusterID("cluster")))
        if predefined {
            new.predefined.host = NetworkID("net-host")
            new.predefined.bridge = NetworkID("net-bridge")
        }
        try apply(.createCluster(new))
    }

    /// Applies a command that must succeed.
    @discardableResult
    mutating func apply(
        _ command: Command,
        sourceLocation: SourceLocation = #_sourceLocation
    ) throws -> [Change] {
        switch try run(command) {
        case .applied(let changes): return Array(changes)
        case .rejected(let rejection):
            Issue.record("\(command): \(rejection.message)", sourceLocation: sourceLocation)
            throw rejection
        }
    }

    /// Applies a command that must be rejected, and checks that it changes nothing.
    mutating func refuse(
        _ command: Command,
        sourceLocation: SourceLocation = #_sourceLocation
    ) throws -> Rejection {
        let before = state
        switch try run(command) {
        case .applied:
            Issue.record("taken: \(command)", sourceLocation: sourceLocation)
            return Rejection(.stale, "it was taken")
        case .rejected(let rejection):
            var after = state
            after.forgetApplied(before)
            #expect(after == before, sourceLocation: sourceLocation)
            return rejection
        }
    }

    mutating func run(_ command: Command) throws -> Outcome {
        try run(command, at: time.advanced(by: 1))
    }

    mutating func run(_ command: Command, at time: Timestamp) throws -> Outcome {
        index += 1
        self.time = max(self.time, time)
        return try store.apply(command, at: Stamp(version: Version(index), time: time))
    }

    /// Applies several commands as one entry.
    mutating func run(_ commands: [Command]) throws -> [Outcome] {
        index += 1
        time = time.advanced(by: 1)
        return try store.apply(commands, at: Stamp(version: Version(index), time: time))
    }

    /// Takes turns of the allocator until it proposes nothing.
    mutating func allocate() throws {
        for _ in 0..<10 {
            let commands = Allocator.proposals(for: state, at: time)
            if commands.isEmpty { return }
            for command in commands { try apply(command) }
        }
        Issue.record("the allocator finds no end")
    }

    mutating func makeNetwork(
        _ name: String,
        _ change: (inout NetworkSpec) -> Void = { _ in }
    ) throws -> NetworkID {
        let id = try #require(NetworkID("net-" + name))
        var spec = NetworkSpec(name: name)
        change(&spec)
        try apply(.createNetwork(id, spec))
        return id
    }

    mutating func makeService(
        _ name: String,
        _ change: (inout ServiceSpec) -> Void = { _ in }
    ) throws -> ServiceID {
        let id = try #require(ServiceID("svc-" + name.lowercased()))
        var spec = Self.spec(name)
        change(&spec)
        try apply(.createService(id, spec))
        return id
    }

    mutating func makeNode(_ name: String) throws -> NodeID {
        let id = try #require(NodeID("node-" + name))
        try apply(.createNode(id, NodeSpec(), Certificate(), .worker))
        return id
    }

    @discardableResult
    mutating func makeManager(
        _ name: String,
        raftID: UInt64,
        rules: RulesVersion = .newest
    ) throws -> NodeID {
        let id = try #require(NodeID("node-" + name))
        try apply(.createNode(id, NodeSpec(), Certificate(), .manager))
        let status = ManagerStatus(raftID: RaftID(raftID), address: "\(name):2377", rules: rules)
        try apply(.setManager(id, status))
        return id
    }

    mutating func makeTask(_ name: String, of service: ServiceID) throws -> TaskID {
        let id = try #require(TaskID("task-" + name))
        let version = try #require(state.service(service)?.specVersion)
        var task = NewTask(id: id, service: service, specVersion: version)
        task.slot = UInt64(state.tasks(of: service).count) + 1
        try apply(.createTask(task))
        return id
    }

    /// Creates a task and brings it to `running`.
    mutating func runTask(_ name: String, of service: ServiceID, on node: NodeID) throws -> TaskID {
        let id = try makeTask(name, of: service)
        try allocate()
        try apply(.assign(id, node, []))
        try apply(.report(id, node, TaskStatus(state: .running)))
        return id
    }

    static func spec(_ name: String) -> ServiceSpec {
        var spec = ServiceSpec()
        spec.annotations = Annotations(name: name)
        var container = ContainerSpec()
        container.image = "nginx:1"
        spec.task.runtime = .container(container)
        spec.mode = .replicated(replicas: 1)
        return spec
    }
}
