import ClusterWire
import Raft
import SwarmCore
import Testing

/// The log of `fixtures/cluster/7`: it continues that of `6` with a renamed database and a global one.
struct PinStory {
    private(set) var entries: [[UInt8]] = []
    private(set) var snapshot: [UInt8] = []
    private(set) var state = ClusterState()

    init() throws {
        var store = ClusterStore()
        entries = try FormatFixture.entries(rules: 6)
        try FormatFixture.apply(entries, to: &store)
        state = store.state
        let (own, other) = (try #require(NodeID("a")), try #require(NodeID("spare")))
        let status = ManagerStatus(raftID: RaftID(1), address: "a:2377", rules: .pins)
        try add(.setManager(own, status), .raiseRules(.pins))
        try add(.changeVolumes(VolumeChange(.pinByDefault)))
        try add(.createNode(other, NodeSpec(), Certificate(), .worker))
        try run("ledger", .replicated(replicas: 1), on: own)
        try run("mirror", .global, on: own)
        var report = VolumeChange(.report, node: other)
        report.reports = [VolumeReport("ledger", asked: nil, found: VolumeSighting("ledger"))]
        report.time = try #require(state.node(other)).meta.createdAt
        try add(.changeVolumes(report))
        try add(.changeVolumes(VolumeChange(.accept, ServiceSlot(service: "ledger", slot: 1), id: 1)))
        var down = Node.Status()
        down.state = .down
        try add(.setNodeStatus(other, down))
        snapshot = StateSnapshot.bytes(of: state)
        try add(.removeService(try #require(ServiceID("ledger"))))
        try add(.changeVolumes(VolumeChange(.unpin, ServiceSlot(service: "ledger", slot: 0))))
        #expect(state.volumes["ledger", own]?.pins == [])
    }

    /// Creates a service of one stack that writes to the volume `ledger`, and lets a task of it run.
    private mutating func run(_ name: String, _ mode: ServiceSpec.Mode, on node: NodeID) throws {
        var (spec, container, mount) = (ServiceSpec(), ContainerSpec(), Mount())
        (mount.kind, mount.source, mount.target) = (.volume, "ledger", "/data")
        (container.image, container.mounts) = (name, [mount])
        spec.annotations = Annotations(name: name, labels: ["com.docker.stack.namespace": "bank"])
        (spec.mode, spec.task.runtime) = (mode, .container(container))
        let (id, task) = (try #require(ServiceID(name)), try #require(TaskID(name)))
        try add(.createService(id, spec))
        var new = NewTask(id: task, service: id, specVersion: state.applied)
        if mode == .global { new.node = node } else { new.slot = 1 }
        try add(.createTask(new))
        if state.task(task)?.observed == .new { try add(.allocateTask(task, [])) }
        try add(.assign(task, node, []))
        try add(.report(task, node, TaskStatus(state: .running)))
    }

    private mutating func add(_ commands: Command...) throws {
        var store = ClusterStore(state)
        let time = Timestamp(nanoseconds: 1_800_000_000_000_000_000 + Int64(entries.count) * 2_000_000_000)
        entries.append(CommandBatch(commands, at: time).wireBytes)
        let outcomes = try store.apply(
            commands,
            at: Stamp(version: Version(UInt64(entries.count)), time: time)
        )
        #expect(outcomes.compactMap(\.rejection) == [])
        state = store.state
    }
}
