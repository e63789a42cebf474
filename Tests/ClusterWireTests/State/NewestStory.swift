import Base
import ClusterWire
import Raft
import SwarmCore
import Testing

/// The log of `fixtures/cluster/12`: it continues that of `11` with a stack's task that keeps its container and its folder,
/// and with a project's release.
struct NewestStory {
    private(set) var entries: [[UInt8]] = []
    private(set) var snapshot: [UInt8] = []
    private(set) var state = ClusterState()

    init() throws {
        var store = ClusterStore()
        entries = try FormatFixture.entries(rules: 11)
        try FormatFixture.apply(entries, to: &store)
        state = store.state
        let node = try addNode("keeper")
        let service = try addService()
        try update(service, image: "wiki:2")
        let first = try addTask("wiki1", of: service, on: node)

        // The upgrade gives the running task's folder a home.
        let own = try #require(NodeID("a"))
        let status = ManagerStatus(raftID: RaftID(1), address: "a:2377", rules: .keptData)
        try add(.setManager(own, status), .raiseRules(.keptData))
        try answer(isLocal: true, from: node)

        // After a minute, the version has worked.
        for _ in 0..<30 { try add(.changeVolumes(VolumeChange(.surveyed))) }
        var end = TaskStatus(state: .failed)
        end.container = ContainerStatus()
        end.container?.hasOwnVolumes = true
        try add(.report(first, node, end), .repeatTask(first))
        _ = try addTask("wiki2", of: service, on: node, origin: first)
        try addProject(on: node)
        snapshot = StateSnapshot.bytes(of: state)
        try answer(isLocal: false, from: node)
        try update(service, image: "wiki:3")
    }

    /// A job that has succeeded, in a project with a stored release and an imported volume.
    private mutating func addProject(on node: NodeID) throws {
        var spec = Self.spec(image: "dump:1")
        spec.annotations.name = "notes_dump"
        spec.annotations.labels = [ServiceLabel.stack: "notes", ServiceLabel.projectNode: "keeper"]
        spec.mode = .replicatedJob(concurrentMax: 1, completions: 1)
        let id = try #require(ServiceID("notesdump"))
        try add(.createService(id, spec))
        var task = NewTask(
            id: try #require(TaskID("notesdump1")),
            service: id,
            specVersion: try #require(state.service(id)).specVersion
        )
        (task.slot, task.desired, task.jobIteration) = (1, .complete, .zero)
        try add(
            .createTask(task),
            .assign(task.id, node, []),
            .report(task.id, node, TaskStatus(state: .complete))
        )
        try add(.updateService(id, try #require(state.service(id)).meta.version, spec))
        var ids = IDGenerator(seed: 1)
        let data = CommandBatch([.createService(id, spec)], at: .zero).wireBytes
        for command in ProjectHistory(of: "notes", in: state).commands(
            toStore: data,
            &ids,
            at: .zero
        ) {
            try add(command)
        }
        try add(
            .changeVolumes(
                VolumeArchive("notes_data", .import(replaces: false)).adoption(on: node, id: 7)
            )
        )
    }

    private mutating func addNode(_ name: String) throws -> NodeID {
        let id = try #require(NodeID(name))
        var description = NodeDescription()
        description.hostname = name
        description.engine = NodeDescription.Engine()
        description.level = .keptData
        var status = Node.Status()
        status.state = .ready
        try add(
            .createNode(id, NodeSpec(), Certificate(), .worker),
            .describeNode(id, description),
            .setNodeStatus(id, status)
        )
        return id
    }

    private static func spec(image: String) -> ServiceSpec {
        var (spec, container, mount) = (ServiceSpec(), ContainerSpec(), Mount())
        (mount.kind, mount.source, mount.target) = (.bind, "/srv/pages", "/pages")
        container.image = image
        container.mounts = [mount]
        spec.annotations.name = "pages"
        spec.mode = .replicated(replicas: 1)
        spec.task.runtime = .container(container)
        return spec
    }

    private mutating func addService() throws -> ServiceID {
        let id = try #require(ServiceID("pages"))
        try add(.createService(id, Self.spec(image: "wiki:1")))
        return id
    }

    private mutating func update(_ id: ServiceID, image: String) throws {
        let version = try #require(state.service(id)).meta.version
        try add(.updateService(id, version, Self.spec(image: image)))
    }

    private mutating func addTask(
        _ name: String,
        of service: ServiceID,
        on node: NodeID,
        origin: TaskID? = nil
    ) throws -> TaskID {
        let version = try #require(state.service(service)).specVersion
        var task = NewTask(id: try #require(TaskID(name)), service: service, specVersion: version)
        task.slot = 1
        task.origin = origin
        try add(
            .createTask(task),
            .assign(task.id, node, []),
            .report(task.id, node, TaskStatus(state: .running))
        )
        return task.id
    }

    private mutating func answer(isLocal: Bool, from node: NodeID) throws {
        var change = VolumeChange(.report, node: node)
        let found = VolumeSighting(folder: "/srv/pages", isLocal: isLocal)
        change.reports = [VolumeReport(found.name, asked: nil, found: found)]
        try add(.changeVolumes(change))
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
