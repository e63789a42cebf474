import ClusterWire
import Raft
import SwarmCore
import Testing

/// The log of `fixtures/cluster/3`: one of two former nodes joins before the snapshot, one after it.
struct ImportStory {
    private(set) var entries: [[UInt8]] = []
    private(set) var snapshot: [UInt8] = []
    private(set) var state = ClusterState()

    init() throws {
        let (a, b) = (try #require(NodeID("a")), try #require(NodeID("b")))
        let (job, db) = (try #require(ServiceID("job")), try #require(ServiceID("db")))
        let formers = try ["a", "b"].map { name in
            var former = FormerNode(id: try #require(NodeID("old-" + name)))
            (former.hostname, former.address) = (name, "192.0.2.1")
            former.spec.annotations.labels = ["zone": name]
            return former
        }
        func task(_ id: String, slot: UInt64, _ state: TaskState) throws -> FormerTask {
            var task = FormerTask(id: try #require(TaskID(id)))
            (task.slot, task.node, task.state) = (slot, formers[1].id, state)
            return task
        }
        func described(_ node: NodeID) -> Command {
            var description = NodeDescription()
            description.hostname = "\(node)"
            return .describeNode(node, description)
        }
        var (spec, container, mount) = (ServiceSpec(), ContainerSpec(), Mount())
        (mount.kind, mount.source, mount.target) = (.bind, "/srv", "/data")
        (container.image, container.mounts) = ("box", [mount])
        (spec.annotations.name, spec.mode, spec.task.runtime) = (
            "job", .globalJob, .container(container)
        )
        try add(
            .createCluster(NewCluster(id: try #require(ClusterID("swarm")))),
            .createNode(a, NodeSpec(), Certificate(), .manager),
            .setManager(a, ManagerStatus(raftID: RaftID(1), address: "a:2377", rules: .imports)),
            .raiseRules(.imports)
        )
        try add(described(a), .expectNodes(formers))
        try add(
            .createService(job, spec),
            .resumeService(job, [task("done", slot: 0, .complete)], ports: [])
        )
        (spec.annotations.name, spec.mode) = ("db", .replicated(replicas: 1))
        try add(
            .createService(db, spec),
            .resumeService(db, [task("last", slot: 2, .running)], ports: [])
        )
        var (moved, ended) = (formers[0], try task("again", slot: 1, .failed))
        (moved.id, ended.service) = (try #require(NodeID("old-c")), db)
        (moved.hostname, moved.endedTasks) = ("c", [ended])
        try add(.expectNodes([moved]))
        snapshot = StateSnapshot.bytes(of: state)
        try add(.createNode(b, NodeSpec(), Certificate(), .worker), described(b))
    }

    private mutating func add(_ commands: Command...) throws {
        var store = ClusterStore(state)
        let time = Timestamp(nanoseconds: 1_800_000_000_000_000_000 + Int64(entries.count))
        entries.append(CommandBatch(commands, at: time).wireBytes)
        let outcomes = try store.apply(
            commands,
            at: Stamp(version: Version(UInt64(entries.count)), time: time)
        )
        #expect(outcomes.compactMap(\.rejection) == [])
        state = store.state
    }
}
