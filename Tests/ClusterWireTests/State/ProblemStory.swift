import Base
import ClusterWire
import Raft
import SwarmCore
import Testing

/// The log of `fixtures/cluster/8`: it continues that of `7` with a node that lists a problem.
struct ProblemStory {
    private(set) var entries: [[UInt8]] = []
    private(set) var snapshot: [UInt8] = []
    private(set) var state = ClusterState()

    static var description: NodeDescription {
        var description = Full.description("beta")
        description.problems = ProblemList([
            Problem(.port, "in use", fix: "stop it", port: 80, task: TaskID("task"))
        ])
        return description
    }

    init() throws {
        var store = ClusterStore()
        entries = try FormatFixture.entries(rules: 7)
        try FormatFixture.apply(entries, to: &store)
        state = store.state
        let own = try #require(NodeID("a"))
        let status = ManagerStatus(raftID: RaftID(1), address: "a:2377", rules: .problems)
        try add(.setManager(own, status), .raiseRules(.problems))
        try add(.describeNode(own, Self.description))
        snapshot = StateSnapshot.bytes(of: state)
        try add(.describeNode(own, Full.description("beta")))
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
