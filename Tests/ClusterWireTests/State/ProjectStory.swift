import Base
import ClusterWire
import Raft
import SwarmCore
import Testing

/// The log of `fixtures/cluster/10`: it continues that of `9` with a stopped service, the owner of its volume, and failures.
struct ProjectStory {
    private(set) var entries: [[UInt8]] = []
    private(set) var snapshot: [UInt8] = []
    private(set) var state = ClusterState()

    init() throws {
        var store = ClusterStore()
        entries = try FormatFixture.entries(rules: 9)
        try FormatFixture.apply(entries, to: &store)
        state = store.state
        let own = try #require(NodeID("a"))
        let status = ManagerStatus(raftID: RaftID(1), address: "a:2377", rules: .stops)
        try add(.setManager(own, status), .raiseRules(.stops))
        let id = try #require(ServiceID("project"))
        try add(
            .setStopped(id, true),
            .setStopped(id, false),
            .setStopped(id, true),
            .skipOrder(id, ["site_a", "site_b"])
        )
        try add(
            Self.change(.markOwn, by: "site", on: own),
            Self.change(.markExternal, by: "backup", on: own)
        )
        try addFailures(on: own)
        snapshot = StateSnapshot.bytes(of: state)
        try add(Self.change(.forget, by: "site", on: own))
    }

    /// A replicated service, a global one and a job each get a memory, and the node reports a name.
    private mutating func addFailures(on node: NodeID) throws {
        let modes: [ServiceSpec.Mode] = [
            .replicated(replicas: 1), .global, .replicatedJob(concurrentMax: 1, completions: 1),
        ]
        for (number, mode) in modes.enumerated() {
            var (spec, container) = (ServiceSpec(), ContainerSpec())
            container.image = "app:1"
            (spec.annotations.name, spec.mode, spec.task.runtime) = (
                "failing\(number)", mode, .container(container)
            )
            spec.task.restart = RestartPolicy()
            spec.task.restart?.condition = .none
            let id = try #require(ServiceID(spec.annotations.name))
            try add(.createService(id, spec))
            let version = state.applied
            for (run, end) in [TaskState.complete, .failed].enumerated() {
                var task = NewTask(
                    id: try #require(TaskID("\(id)x\(run)")),
                    service: id,
                    specVersion: version
                )
                (task.slot, task.node) = mode == .global ? (0, node) : (1, nil)
                task.jobIteration = mode.isJob ? Version(UInt64(run)) : nil
                try add(
                    .createTask(task),
                    .assign(task.id, node, []),
                    .report(task.id, node, TaskStatus(state: end, error: "exit 1"))
                )
                var next = JobStatus()
                next.iteration = Version(UInt64(run) + 1)
                if mode.isJob { try add(.setJobStatus(id, next)) }
            }
        }
        var (description, problem) = (
            state.node(node)?.description ?? NodeDescription(),
            Problem(.failedName, "failing0 asks for db")
        )
        (problem.service, problem.name) = (ServiceID("failing0"), "db")
        description.problems = ProblemList([problem])
        try add(.describeNode(node, description))
    }

    private static func change(
        _ step: VolumeChange.Step,
        by project: String,
        on node: NodeID
    ) -> Command {
        var change = VolumeChange(step, ServiceSlot(service: project, slot: 0), node: node)
        change.reports = [VolumeReport("site_data", asked: nil, found: nil)]
        return .changeVolumes(change)
    }

    private mutating func add(_ commands: Command...) throws {
        var store = ClusterStore(state)
        let time = Timestamp(
            nanoseconds: 1_800_000_000_000_000_000 + Int64(entries.count) * 2_000_000_000
        )
        entries.append(CommandBatch(commands, at: time).wireBytes)
        let outcomes = try store.apply(
            commands,
            at: Stamp(version: Version(UInt64(entries.count)), time: time)
        )
        #expect(outcomes.compactMap(\.rejection) == [])
        state = store.state
    }
}
