import ClusterWire
import Raft
import SwarmCore
import Testing

/// The log of `fixtures/cluster/5`: it continues that of `2` with a calendar and a new root.
struct CalendarStory {
    private(set) var entries: [[UInt8]] = []
    private(set) var snapshot: [UInt8] = []
    private(set) var state = ClusterState()

    static var description: NodeDescription {
        var (description, entry) = (Full.description("beta"), ProblemList.Entry("in use"))
        (entry.port, entry.task) = (80, TaskID("task"))
        description.problems = ProblemList([entry])
        return description
    }

    init() throws {
        var store = ClusterStore()
        entries = try FormatFixture.entries(rules: 2)
        try FormatFixture.apply(entries, to: &store)
        state = store.state
        let status = ManagerStatus(raftID: RaftID(1), address: "a:2377", rules: .calendar)
        try add(.setManager(try #require(NodeID("a")), status), .raiseRules(.calendar))
        if state.cluster == nil {
            try add(.createCluster(NewCluster(id: try #require(ClusterID("c")))))
        }
        var keys = ClusterKeys(version: try #require(state.cluster?.value.meta.version))
        keys.rootCA = RootCA()
        keys.rootCA?.rotation = RootCA.Rotation()
        keys.rootCA?.rotation?.publicKey = [1]
        let time = Timestamp(nanoseconds: 1_800_000_000_000_000_000)
        try add(.setKeys(keys), .setCalendar(.init(since: time, date: time.advanced(by: 3_600))))
        try add(.describeNode(try #require(NodeID("a")), Self.description))
        snapshot = StateSnapshot.bytes(of: state)
        try add(
            .setCalendar(.init(since: time.advanced(by: 1), date: time)),
            .setNodeRole(try #require(NodeID("b")), .worker),
            .removeNode(try #require(NodeID("b")), isForced: true, blacklistUntil: .zero)
        )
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
