import ClusterWire
import Raft
import SwarmCore
import Testing

/// The log of `fixtures/cluster/2`: a running task gets its home with the new rules, and moves twice.
struct HomeStory {
    private(set) var entries: [[UInt8]] = []
    private(set) var snapshot: [UInt8] = []
    private(set) var state = ClusterState()

    init() throws {
        let nodes = ["a", "b", "c"].compactMap { NodeID($0) }
        let (service, task) = (try #require(ServiceID("db")), try #require(TaskID("first")))
        var (spec, container, mount, status) = (
            ServiceSpec(), ContainerSpec(), Mount(), Node.Status()
        )
        (mount.kind, mount.source, mount.target, status.state) = (.volume, "data", "/data", .ready)
        (container.image, container.mounts) = ("box", [mount])
        (spec.annotations.name, spec.mode, spec.task.runtime) = (
            "db", .replicated(replicas: 1), .container(container)
        )
        for node in nodes {
            try add(
                .createNode(node, NodeSpec(), Certificate(), .manager),
                .setNodeStatus(node, status)
            )
        }
        try add(
            .setManager(
                nodes[0],
                ManagerStatus(raftID: RaftID(1), address: "a:2377", rules: .homes)
            ),
            .createService(service, spec)
        )
        var new = NewTask(
            id: task,
            service: service,
            specVersion: state.service(service)?.specVersion ?? .zero
        )
        new.slot = 1
        try add(
            .createTask(new),
            .assign(task, nodes[0], []),
            .report(task, nodes[0], TaskStatus(state: .running)),
            .raiseRules(.homes)
        )
        func step(_ step: HomeChange.Step, _ node: Int) -> Command {
            .changeHome(
                HomeChange(step, Home.Key(service: "db", slot: 1), to: nodes[node], move: 7)
            )
        }
        try add(
            step(.begin, 1),
            step(.renew, 1),
            step(.install, 1),
            step(.finish, 1),
            step(.begin, 2),
            step(.install, 2)
        )
        snapshot = StateSnapshot.bytes(of: state)
        try add(step(.cancel, 2), step(.set, 0))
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
