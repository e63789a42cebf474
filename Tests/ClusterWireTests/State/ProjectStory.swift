import Base
import ClusterWire
import Raft
import SwarmCore
import Testing

/// The log of `fixtures/cluster/10`: it continues that of `9` with a stopped service and the owner of its volume.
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
        snapshot = StateSnapshot.bytes(of: state)
        try add(Self.change(.forget, by: "site", on: own))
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
