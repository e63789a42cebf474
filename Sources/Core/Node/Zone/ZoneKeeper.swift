package import Base
import DequeModule
package import SwarmCore

/// Decides what a manager answers for the zone for clients outside, and when it must not answer.
///
///     closed ── the log is replayed, and gossip has joined ──> informed <──> cut off
///
/// A manager is informed while gossip reaches half of all nodes, or the managers of its quorum.
/// Otherwise the silence of the others is likely its own fault. It then answers as before the
/// fault, and with SERVFAIL instead of a denial, so that resolvers ask another manager.
package struct ZoneKeeper: Engine, Sendable {
    /// The manager of this node.
    package struct Manager: Sendable {
        let node: NodeID
        let address: IPAddress
        let state: ClusterState
        let hasLeader: Bool

        /// `state` has all that the manager's own log shows as committed.
        package init(node: NodeID, address: IPAddress, state: ClusterState, hasLeader: Bool) {
            (self.node, self.address, self.state, self.hasLeader) = (
                node, address, state, hasLeader
            )
        }
    }

    /// An event for the engine.
    package enum Input: Sendable {
        /// Nil on a worker, and until the manager has replayed its log.
        case manager(Manager?)
        /// Empty without gossip. `isIsolated`: whether this node hears none of them.
        case members([ZoneMember], isIsolated: Bool)
        /// The answer to `confirm`; nil without a leader.
        case confirmed(Version?)
        /// The answer to `serve`: why the address cannot be opened.
        case served(failure: Complaint?)
    }

    /// An action that the engine requests.
    package enum Output: Sendable {
        /// Ask the leader for the version of the swarm's state.
        case confirm
        /// Replace the answers; nil closes the address.
        case serve(ZoneAnswers?)
    }

    /// Times in milliseconds.
    private enum Rules {
        /// Between two reviews, since a busy swarm changes more often.
        static let pause: UInt64 = 100
        /// After the start, for a leader and for gossip's members.
        static let start: UInt64 = 3_000
        /// From a partition until the manager has noticed that it has no leader.
        static let leaderNoticed: UInt64 = 5_000
        /// From a lost leader or node until gossip has noticed more of a partition.
        static let partitionNoticed: UInt64 = 20_000
        static let retry: UInt64 = 2_000
    }

    /// What holds from the start of a manager to its end.
    private struct Run {
        var manager: Manager
        let since: Moment
        var facts: ZoneFacts?
        var leaderLostAt: Moment?
        var isConfirming = false
        var confirmed: Version?
    }

    private let settings: ZoneSettings
    private var run: Run?
    private var members = ZoneMembers()
    /// Nil without gossip.
    private var gossip: (since: Moment, isIsolated: Bool)?
    private var failure: (text: Complaint, retry: Moment)?
    private var due = Moment.distantFuture
    private var notBefore = Moment.zero
    private var outputs = Deque<Output>()
    /// What the manager answers; nil while its address is closed.
    package private(set) var answers: ZoneAnswers?

    /// Begins on a node that is no manager.
    package init(_ settings: ZoneSettings) { self.settings = settings }

    /// Why clients cannot reach the zone, and what to do; nil if they can.
    package var problem: Complaint? {
        guard let answers, let node = run?.manager.node else { return nil }
        let clash = answers.facts.clash(at: answers.address, on: node).map {
            Complaint("\($0)", fix: "free that port, or set dns.external.listen")
        }
        return (clash ?? failure?.text).map {
            "dns.external: cannot serve the zone at \(answers.address): \($0)"
        }
    }

    // MARK: Engine

    /// Processes one input that happened at `now`.
    package mutating func handle(_ input: consuming Input, at now: Moment) {
        switch input {
        case .manager(nil): run = nil
        case .manager(let new?):
            var next = run ?? Run(manager: new, since: now)
            if next.manager.state.applied != new.state.applied { next.facts = nil }
            (next.manager, next.leaderLostAt) = (
                new, new.hasLeader ? nil : next.leaderLostAt ?? now
            )
            run = next
        case .members(let all, let isIsolated):
            members.take(all)
            gossip = all.isEmpty ? nil : (gossip?.since ?? now, isIsolated)
        case .confirmed(let version):
            run?.isConfirming = false
            run?.confirmed = version
        case .served(let text): failure = text.map { ($0, now.advanced(milliseconds: Rules.retry)) }
        }
        if run == nil { show(nil, at: now) }
        due = min(due, now)
    }

    /// Runs the work that is due by `now`.
    package mutating func wake(at now: Moment) {
        members.review(at: now)
        (due, notBefore) = (members.nextReview, now.advanced(milliseconds: Rules.pause))
        guard var run else { return }
        defer { self.run = run }
        let manager = run.manager
        let facts = run.facts ?? ZoneFacts(manager.state, settings, own: manager.node)
        run.facts = facts
        guard manager.state.node(manager.node) != nil,
            answers != nil || isReady(&run, facts, at: now)
        else {
            return show(nil, at: now)
        }
        var new = ZoneAnswers(
            settings: settings,
            address: settings.listen ?? SocketEndpoint(address: manager.address, port: 53),
            facts: facts,
            notes: members.notes()
        )
        if !isInformed(manager, facts) {
            (new.standing, new.notes) = (.cutOff, lastNotes(leaderLostAt: run.leaderLostAt ?? now))
        } else if let lost = run.leaderLostAt,
            isWithin(Rules.partitionNoticed, of: max(lost, members.lastLoss ?? lost), at: now)
        {
            new.standing = .unsure
        }
        show(new, at: now)
    }

    /// When to call `wake`; nil if nothing is pending.
    package var nextWake: (moment: Moment, reason: Void)? {
        let next = min(due, failure?.retry ?? .distantFuture)
        return next == .distantFuture ? nil : (max(next, notBefore), ())
    }

    /// Removes and returns the oldest pending output.
    package mutating func next() -> Output? { outputs.popFirst() }

    // MARK: Decisions

    /// Whether a time still lasts; the engine wakes at its end.
    private mutating func isWithin(_ milliseconds: UInt64, of start: Moment, at now: Moment) -> Bool
    {
        let end = start.advanced(milliseconds: milliseconds)
        if end > now { due = min(due, end) }
        return end > now
    }

    /// Whether a manager that has started knows as much as it can.
    private mutating func isReady(_ run: inout Run, _ facts: ZoneFacts, at now: Moment) -> Bool {
        if let version = run.confirmed {
            if run.manager.state.applied < version { return false }
        } else if run.manager.hasLeader {
            if !run.isConfirming { outputs.append(.confirm) }
            run.isConfirming = true
            return false
        } else if isWithin(Rules.start, of: run.since, at: now) {
            return false
        }
        return members.reached.count >= min(2, facts.hosts.count)
            || !isWithin(Rules.start, of: gossip?.since ?? run.since, at: now)
    }

    private func isInformed(_ manager: Manager, _ facts: ZoneFacts) -> Bool {
        guard let gossip else { return false }
        let addresses = gossip.isIsolated ? [manager.address] : members.reached
        let reached = facts.hosts.filter { addresses.contains($0.address) }
        return 2 * reached.count >= facts.hosts.count
            || manager.hasLeader
                && 2 * reached.count(where: \.isManager) > facts.hosts.count(where: \.isManager)
    }

    /// The nodes from before the manager was cut off; nil if it has never been informed.
    private func lastNotes(leaderLostAt: Moment) -> [IPAddress: GossipNote]? {
        guard let answers, answers.standing != .cutOff else { return answers?.notes }
        return members.notes { $0.advanced(milliseconds: Rules.leaderNoticed) >= leaderLostAt }
    }

    private mutating func show(_ new: ZoneAnswers?, at now: Moment) {
        guard new != answers || failure?.retry ?? .distantFuture <= now else { return }
        answers = new
        failure?.retry = .distantFuture
        outputs.append(.serve(new))
    }
}
