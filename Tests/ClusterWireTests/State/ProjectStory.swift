import Base
import ClusterWire
import Raft
import SwarmCore
import Testing

/// The log of `fixtures/cluster/9`: it continues that of `8` with a project and its take-over.
struct ProjectStory {
    private(set) var entries: [[UInt8]] = []
    private(set) var snapshot: [UInt8] = []
    private(set) var state = ClusterState()

    init() throws {
        var store = ClusterStore()
        entries = try FormatFixture.entries(rules: 8)
        try FormatFixture.apply(entries, to: &store)
        state = store.state
        let own = try #require(NodeID("a"))
        let status = ManagerStatus(raftID: RaftID(1), address: "a:2377", rules: .projects)
        try add(.setManager(own, status), .raiseRules(.projects))
        let id = try #require(ServiceID("project"))
        try add(.createService(id, Self.spec))
        var task = NewTask(
            id: try #require(TaskID("site1")),
            service: id,
            specVersion: state.applied
        )
        task.slot = 1
        try add(.createTask(task), .assign(task.id, own, []))
        task.original = task.id
        task.id = try #require(TaskID("site2"))
        try add(
            .createTask(task),
            .updateService(id, task.specVersion, Self.spec),
            .finishDeploy(id, restarts: true)
        )
        try add(.changeVolumes(Self.takeOver.change(to: own, id: 99)))
        snapshot = StateSnapshot.bytes(of: state)
        try add(.changeVolumes(VolumeChange(.finish, id: 99)))
    }

    private static var spec: ServiceSpec {
        var mount = Mount()
        mount.kind = .volume
        mount.source = "site_data"
        mount.target = "/data"
        var container = ContainerSpec()
        container.image = "db:1"
        container.mounts = [mount]
        var spec = ServiceSpec()
        spec.annotations = Annotations(
            name: "site_db",
            labels: ["com.docker.stack.namespace": "site", ServiceLabel.projectNode: "a"]
        )
        spec.mode = .replicated(replicas: 1)
        spec.task.runtime = .container(container)
        return spec
    }

    private static var takeOver: TakeOver {
        var path = TakeOver.Path()
        path.old = "/old/uploads"
        path.new = "/new/uploads"
        path.isCompared = true
        var takeOver = TakeOver()
        takeOver.stack = "site"
        takeOver.oldNode = "a"
        takeOver.folder = "/new"
        takeOver.services = ["site_db"]
        takeOver.paths = [path]
        return takeOver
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
