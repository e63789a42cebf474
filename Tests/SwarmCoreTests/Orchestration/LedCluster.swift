import Base
import Testing

@testable import SwarmCore

/// A cluster with a leader, whose proposals are applied at once, on a simulated clock.
///
/// While time passes, its nodes run tasks as their images say (`FakeAgents`).
struct LedCluster: ~Copyable {
    private(set) var cluster: TestCluster
    private(set) var now = Moment(nanoseconds: 1_000_000_000)
    var agents = FakeAgents()
    /// Whether a new leader takes each turn.
    var isForgetful = false
    /// All proposals of the leader so far.
    private(set) var proposed: [Command] = []
    /// Sees each state that a reader could see while the leader works.
    var afterEntry: (ClusterState, Timestamp) -> Void = { _, _ in }
    private(set) var leader: Leader
    private var seen: Version
    private var seed: UInt64 = 1
    private var nextBeat = Moment.zero

    var state: ClusterState { cluster.state }

    /// The leader would hold a swarm with older rules, so it does not see them, and stands in for an earlier one.
    private var shown: ClusterState {
        var shown = state
        shown.rulesVersion = .newest
        // The earlier one awaited no survey.
        if state.hasOutdatedRules { shown.volumes.common.surveyedAt = Timestamp(nanoseconds: .max) }
        return shown
    }

    init(nodes names: [String], rules: RulesVersion = .newest) throws {
        var cluster = try TestCluster(rules: rules)
        for name in names {
            for command in try Self.adding(name) { try cluster.apply(command) }
        }
        leader = Leader(cluster.state, time: cluster.time, at: now, seed: seed)
        seen = cluster.state.applied
        start = cluster.time.nanoseconds - Int64(now.nanoseconds)
        self.cluster = cluster
    }

    @discardableResult
    mutating func addNode(_ name: String) throws -> NodeID {
        for command in try Self.adding(name) { try apply(command) }
        return try #require(NodeID("node-" + name))
    }

    private static func adding(_ name: String) throws -> [Command] {
        let node = try #require(NodeID("node-" + name))
        var status = Node.Status()
        status.state = .ready
        return [
            .createNode(node, NodeSpec(), Certificate(), .worker), .setNodeStatus(node, status),
        ]
    }

    mutating func apply(
        _ command: Command,
        sourceLocation: SourceLocation = #_sourceLocation
    ) throws {
        if case .rejected(let rejection) = try cluster.run(command, at: time) {
            Issue.record("\(command): \(rejection.message)", sourceLocation: sourceLocation)
        }
    }

    /// The calendar time that managers write.
    var time: Timestamp {
        max(cluster.time, Timestamp(nanoseconds: start + Int64(now.nanoseconds)))
    }

    /// The calendar time at moment 0, in nanoseconds.
    private var start: Int64

    mutating func makeService(
        _ name: String,
        _ change: (inout ServiceSpec) -> Void = { _ in }
    ) throws -> ServiceID {
        let id = try #require(ServiceID("svc-" + name))
        var spec = TestCluster.spec(name)
        change(&spec)
        try apply(.createService(id, spec))
        return id
    }

    mutating func update(
        _ id: ServiceID,
        sourceLocation: SourceLocation = #_sourceLocation,
        _ change: (inout ServiceSpec) -> Void
    ) throws {
        let service = try #require(state.service(id))
        var spec = service.spec
        change(&spec)
        try apply(.updateService(id, service.meta.version, spec), sourceLocation: sourceLocation)
    }

    mutating func update(_ id: NodeID, _ change: (inout NodeSpec) -> Void) throws {
        let node = try #require(state.node(id))
        var spec = node.spec
        change(&spec)
        try apply(.updateNode(id, node.meta.version, spec))
    }

    /// Takes turns until the leader proposes nothing.
    mutating func settle(sourceLocation: SourceLocation = #_sourceLocation) throws {
        leader.handle(.applied(shown, news()), at: now)
        var isAsked = !isForgetful
        for _ in 0..<1000 {
            afterEntry(state, time)
            if let wake = leader.nextWake, wake.moment <= now { leader.wake(at: now) }
            guard case .propose(let commands, let time)? = leader.next() else {
                if isAsked { return }
                changeLeader()
                isAsked = true
                continue
            }
            isAsked = !isForgetful
            proposed += commands
            for command in commands { _ = try cluster.run(command, at: time) }
            leader.handle(.applied(shown, news()), at: now)
            leader.handle(.settled, at: now)
            changeLeader()
        }
        Issue.record("the leader finds no end", sourceLocation: sourceLocation)
    }

    /// Advances the clock in steps.
    ///
    /// In each step, nodes move each task once.
    mutating func run(
        for duration: Duration,
        step: Duration = .milliseconds(100),
        sourceLocation: SourceLocation = #_sourceLocation,
        _ look: (ClusterState) -> Void = { _ in }
    ) throws {
        let nanoseconds = { (duration: Duration) in
            UInt64(duration.components.seconds) * 1_000_000_000
                + UInt64(duration.components.attoseconds / 1_000_000_000)
        }
        let end = now.nanoseconds + nanoseconds(duration)
        while now.nanoseconds < end {
            // A leader may have moved the calendar time forward.
            start = max(start, cluster.time.nanoseconds - Int64(now.nanoseconds))
            now = Moment(nanoseconds: now.nanoseconds + nanoseconds(step))
            pulse()
            for report in agents.reports(on: state, at: time) {
                try apply(report, sourceLocation: sourceLocation)
            }
            if nextBeat <= now {
                nextBeat = now.advanced(milliseconds: 5000)
                for node in state.allNodes where !agents.away.contains(node.id) {
                    leader.handle(.received(node.id), at: now)
                }
            }
            try settle(sourceLocation: sourceLocation)
            look(state)
        }
    }

    /// Wakes the leader as it has asked, while it only wants to show that it runs.
    private mutating func pulse() {
        while let wake = leader.nextWake, wake.reason == .pulse, wake.moment < now {
            leader.wake(at: wake.moment)
        }
    }

    /// Lets time pass in which the leader does not run; it wakes before it reads anything.
    mutating func pause(milliseconds: UInt64) throws {
        now = now.advanced(milliseconds: milliseconds)
        try settle()
    }

    /// Ends a node's connection to the managers.
    mutating func disconnect(_ node: NodeID) {
        agents.away.insert(node)
        leader.handle(.lost(node), at: now)
    }

    /// Replaces the leader with one that knows only the state.
    ///
    /// `ahead`: how many seconds its clock is ahead of the others.
    mutating func changeLeader(always: Bool = false, ahead: Int64 = 0, on node: NodeID? = nil) {
        guard isForgetful || always else { return }
        seed += 1
        leader = Leader(shown, on: node, time: time.advanced(by: ahead), at: now, seed: seed)
        seen = state.applied
    }

    private mutating func news() -> [Change]? {
        guard case .changes(let changes, let through) = cluster.store.changes(after: seen) else {
            seen = state.applied
            return nil
        }
        seen = through
        return changes
    }
}
