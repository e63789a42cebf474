import ClusterWire
import Raft
import SwarmCore
import Testing

/// The log of `fixtures/cluster/6`: it continues that of `5` with a job that is updated without a change.
struct RerunStory {
    private(set) var entries: [[UInt8]] = []
    private(set) var snapshot: [UInt8] = []
    private(set) var state = ClusterState()

    init() throws {
        var store = ClusterStore()
        entries = try FormatFixture.entries(rules: 5)
        try FormatFixture.apply(entries, to: &store)
        state = store.state
        var (spec, container) = (ServiceSpec(), ContainerSpec())
        (spec.annotations.name, spec.mode, container.image) = ("migrate", .globalJob, "box:1")
        spec.task.runtime = .container(container)
        let id = try #require(ServiceID("migrate"))
        try add(.createService(id, spec))
        try add(.updateService(id, state.applied, spec))
        #expect(state.service(id)?.jobStatus?.iteration == .zero)
        let version = state.applied
        let status = ManagerStatus(raftID: RaftID(1), address: "a:2377", rules: .reruns)
        try add(.setManager(try #require(NodeID("a")), status), .raiseRules(.reruns))
        snapshot = StateSnapshot.bytes(of: state)
        try add(.updateService(id, version, spec))
        #expect(state.service(id)?.jobStatus?.iteration == state.applied)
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
