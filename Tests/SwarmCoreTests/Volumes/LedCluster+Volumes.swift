import Raft
import SwarmCore
import Testing

extension LedCluster {
    /// Three nodes with 4 GB each.
    static func withHomes(rules: RulesVersion = .newest) throws -> LedCluster {
        var cluster = try LedCluster(nodes: ["a", "b", "c"], rules: rules)
        for node in cluster.state.allNodes { try cluster.describe(node.id) }
        try cluster.addManager()
        return cluster
    }

    /// The same with nodes that check marks; a test makes their reports.
    static func withMarks() throws -> LedCluster { try withLevel(.marks) }

    static func withLevel(_ level: NodeLevel, rules: RulesVersion = .newest) throws -> LedCluster {
        var cluster = try withHomes(rules: rules)
        for node in cluster.state.allNodes {
            guard var description = node.description else { continue }
            description.level = level
            try cluster.apply(.describeNode(node.id, description))
        }
        return cluster
    }

    mutating func report(_ found: VolumeSighting?, from node: NodeID) throws {
        var change = VolumeChange(.report, node: node)
        change.reports = [
            VolumeReport("data", asked: state.volumes["data", node]?.claim, found: found)
        ]
        try apply(.changeVolumes(change))
    }

    /// Lets a node write the mark that managers expect.
    mutating func mark(on node: NodeID) throws {
        var found = VolumeSighting("data")
        found.mark = state.volumes["data", node]?.mark
        try report(found, from: node)
    }

    mutating func change(
        _ step: VolumeChange.Step,
        of service: String = "db",
        to node: NodeID = .none
    ) throws {
        try apply(
            .changeVolumes(
                VolumeChange(step, ServiceSlot(service: service, slot: 1), node: node, id: 1)
            )
        )
    }

    var listed: String { state.volumeProblems.map(\.text).joined(separator: "\n") }

    mutating func describe(_ node: NodeID, problem: String? = nil) throws {
        var description = NodeDescription()
        (description.resources, description.engine) = (Resources(), NodeDescription.Engine())
        (description.hostname, description.problem) = ("\(node)", problem)
        if let level = state.node(node)?.level, level >= .marks { description.level = level }
        description.resources?.memoryBytes = 4 << 30
        try apply(.describeNode(node, description))
    }

    private mutating func addManager() throws {
        let id = try #require(NodeID("manager"))
        var spec = NodeSpec()
        (spec.availability, spec.desiredRole) = (.drain, .manager)
        try apply(.createNode(id, spec, Certificate(), .manager))
        try apply(.setManager(id, ManagerStatus(raftID: RaftID(1), address: "m:2377")))
        try settle()
    }

    mutating func upgrade(to rules: RulesVersion = .newest) throws {
        try apply(.raiseRules(rules))
        try settle()
    }

    @discardableResult
    mutating func makeDatabase(
        _ name: String = "db",
        replicas: UInt64 = 1,
        label: String? = nil,
        _ change: (inout ServiceSpec) -> Void = { _ in }
    ) throws -> ServiceID {
        let id = try #require(ServiceID("\(name)-\(state.applied.raw)"))
        var (spec, mount) = (TestCluster.spec(name), Mount())
        (mount.kind, mount.source, mount.target) = (.volume, "data", "/data")
        spec.editContainer { $0.mounts = [mount] }
        (spec.mode, spec.annotations.labels[ServiceLabel.volumes]) = (
            .replicated(replicas: replicas), label
        )
        change(&spec)
        try apply(.createService(id, spec))
        return id
    }

    mutating func pass(seconds: Int = 15) throws {
        for _ in 0..<seconds {
            try run(for: .seconds(1), step: .milliseconds(500))
            if !state.hasOutdatedRules, let survey = state.awaitedSurvey {
                try apply(.changeVolumes(survey))
            }
        }
    }

    /// The tasks that run after a while, by their slots.
    mutating func runners(_ id: ServiceID, after seconds: Int = 15) throws -> [SwarmTask] {
        try pass(seconds: seconds)
        let away = agents.away
        return state.tasks(of: id).filter {
            $0.observed == .running && !away.contains($0.node ?? .none)
        }
    }

    mutating func nodes(_ id: ServiceID, after seconds: Int = 15) throws -> [NodeID] {
        try runners(id, after: seconds).compactMap(\.node)
    }

    func problems(_ id: ServiceID) -> String { state.tasks(of: id).map(\.problem).joined() }

    mutating func crash(_ id: ServiceID) throws {
        for task in state.tasks(of: id) where task.observed == .running {
            try apply(.report(task.id, task.node ?? .none, TaskStatus(state: .failed)))
        }
    }

    func otherNode(than node: NodeID) -> NodeID {
        state.allNodes.last { $0.id != node }?.id ?? .none
    }
}

extension ServiceSpec {
    mutating func editContainer(_ change: (inout ContainerSpec) -> Void) {
        var container = task.container ?? ContainerSpec()
        change(&container)
        task.runtime = .container(container)
    }

    mutating func constrain(_ text: String?) {
        task.placement = Placement()
        task.placement?.constraints = text.map { [$0] } ?? []
    }
}
