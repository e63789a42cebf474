import Base
import ClusterWire
import Raft
import SwarmCore
import Testing

/// The log of `fixtures/cluster/11`: it continues that of `10` with moves of the volume of a project whose restore has ended.
struct NewestStory {
    private(set) var entries: [[UInt8]] = []
    private(set) var snapshot: [UInt8] = []
    private(set) var state = ClusterState()

    init() throws {
        var store = ClusterStore()
        entries = try FormatFixture.entries(rules: 10)
        try FormatFixture.apply(entries, to: &store)
        state = store.state
        let own = try #require(NodeID("a"))
        let status = ManagerStatus(raftID: RaftID(1), address: "a:2377", rules: .oneShots)
        try add(.setManager(own, status), .raiseRules(.oneShots))
        let (old, new) = (try addNode("old"), try addNode("new"))
        try addService("db", on: old, until: .running)
        try addService("restore", on: old, until: .failed)

        // The restore gets the new folder, and keeps its ended task.
        var takeOver = TakeOver()
        takeOver.stack = "shed"
        takeOver.oldNode = "\(old)"
        takeOver.folder = "/2"
        takeOver.services = ["shed_restore"]
        try add(
            .changeVolumes(takeOver.change(to: old, id: 1)),
            .changeVolumes(VolumeChange(.finish, id: 1))
        )

        // The database loses its tie, and the restore stays behind.
        var begin = VolumeChange(
            .begin,
            ServiceSlot(service: "shed_db", slot: 1),
            node: new,
            id: 2
        )
        begin.endedServices = ["shed_restore"]
        try add(.changeVolumes(begin))
        snapshot = StateSnapshot.bytes(of: state)
        try add(
            .changeVolumes(VolumeChange(.install, id: 2)),
            .changeVolumes(VolumeChange(.finish, id: 2))
        )
    }

    private mutating func addNode(_ name: String) throws -> NodeID {
        let id = try #require(NodeID(name))
        var description = NodeDescription()
        description.hostname = name
        description.engine = NodeDescription.Engine()
        description.level = .resets
        var status = Node.Status()
        status.state = .ready
        try add(
            .createNode(id, NodeSpec(), Certificate(), .worker),
            .describeNode(id, description),
            .setNodeStatus(id, status)
        )
        return id
    }

    private mutating func addService(_ name: String, on node: NodeID, until end: TaskState) throws {
        var (spec, container, mount) = (ServiceSpec(), ContainerSpec(), Mount())
        (mount.kind, mount.source, mount.target) = (.volume, "shed_data", "/data")
        container.image = "\(name):1"
        container.mounts = [mount]
        spec.annotations = Annotations(
            name: "shed_\(name)",
            labels: [
                ServiceLabel.stack: "shed", ServiceLabel.projectNode: "\(node)",
                ServiceLabel.projectFolder: "/1", ServiceLabel.volumes: "pinned",
            ]
        )
        spec.annotations.labels[ServiceLabel.projectFollows] = end == .running ? "true" : nil
        spec.mode = .replicated(replicas: 1)
        spec.task.runtime = .container(container)
        spec.task.restart = RestartPolicy()
        spec.task.restart?.condition = .none
        spec.task.placement = Placement()
        spec.task.placement?.constraints = ["node.id==\(node)"]
        let id = try #require(ServiceID("shed\(name)"))
        try add(.createService(id, spec))
        var task = NewTask(
            id: try #require(TaskID("\(id)1")),
            service: id,
            specVersion: state.applied
        )
        task.slot = 1
        try add(
            .createTask(task),
            .assign(task.id, node, []),
            .report(task.id, node, TaskStatus(state: end))
        )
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
