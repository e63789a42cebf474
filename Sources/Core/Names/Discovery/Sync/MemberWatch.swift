package import Base
package import Gossip

/// An event of gossip's membership.
package struct MemberNews: Sendable {
    package let event: MembershipEvent
    /// The meta of the member that it is about.
    package let meta: [UInt8]
    package let moment: Moment
    /// Whether the member says that it reaches no leader of its swarm.
    package var lacksLeader = false

    package init(_ event: MembershipEvent, meta: [UInt8], at moment: Moment) {
        self.event = event
        self.meta = meta
        self.moment = moment
    }
}

/// Decides by the membership's events which nodes' endpoints are only a last resort.
///
/// The entries of a dead node leave the tables a moment later; until then its endpoints are
/// drained. Those of a node that announced a restart stay active while the tables keep them.
struct MemberWatch {
    typealias Verdict = (node: NodeName, isDegraded: Bool)

    private static let restartMilliseconds = NetworkDB.Rules().restartKept

    /// Members that do not answer or have ended, also after an announced restart.
    private(set) var absent: Set<NodeName> = []
    /// When members announced a restart.
    private var restarts: [NodeName: Moment] = [:]
    var returning = ReturningNodes()
    /// The other nodes that have joined, until they are forgotten.
    var others: Set<NodeName> = []

    /// The members that reach no leader.
    private var leaderless: Set<NodeName> = []

    /// Until then, a member's note may be old, since no datagram reaches it.
    private var deafUntil: [NodeName: Moment] = [:]

    /// Whether no other member is alive, or a live member is known to have a leader.
    func mayHaveLeader(at now: Moment) -> Bool {
        !hasCompany
            || others.subtracting(absent).subtracting(leaderless).contains {
                deafUntil[$0] ?? .zero <= now
            }
    }

    mutating func noteLeader(_ news: MemberNews) {
        switch news.event {
        case .joined(let node) where news.lacksLeader, .updated(let node) where news.lacksLeader:
            leaderless.insert(node)
        case .joined(let node), .updated(let node): leaderless.remove(node)
        case .datagramsLost(let node): deafUntil[node] = news.moment.advanced(milliseconds: 40_000)
        case .reaped(let node):
            leaderless.remove(node)
            deafUntil[node] = nil
        default: break
        }
    }

    /// Whether another node is there to send its tables.
    var hasCompany: Bool { !others.isSubset(of: absent) }

    mutating func judge(_ news: MemberNews) -> Verdict? {
        switch news.event {
        case .restarting(let node):
            restarts[node] = news.moment
            return nil
        case .degraded(let node), .died(let node):
            absent.insert(node)
            let away = restarts[node].map { news.moment.milliseconds(since: $0) } ?? .max
            return away < Self.restartMilliseconds ? nil : (node, true)
        case .left(let node):
            absent.insert(node)
            restarts[node] = nil
            return (node, true)
        case .reaped(let node):
            others.remove(node)
            restarts[node] = nil
            fallthrough
        case .joined(let node), .recovered(let node):
            absent.remove(node)
            return (node, false)
        default: return nil
        }
    }
}
