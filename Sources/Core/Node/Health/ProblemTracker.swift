import Base
package import SwarmCore

/// Something that the node is trying again; its cause may change from one attempt to the next.
struct RetriedStep: Sendable {
    let subject: String
    let problem: Problem
}

/// Makes a node's one list of problems: it has the delays, the limits and the order, and drops duplicates.
///
///     the node's own state ── at once ───────┐
///     steps that are retried ── after 10 s ──┼─> list ── every 3 s ──> managers
///     the machine ── when it is observed ────┘
package struct ProblemTracker: Sendable {
    private static let retryMilliseconds: UInt64 = 10_000
    /// It also limits the writes to the managers' log.
    private static let reportMilliseconds: UInt64 = 3_000
    /// One cause may hold up hundreds of tasks.
    private static let retriesMax = 20

    /// What follows from the node's state.
    var own: [Problem] = []
    /// Whether the swarm has no other node, except drained workers.
    var isAlone = false
    /// What has been retried for so long that the operator should know it.
    package private(set) var lasting: [Problem] = []
    /// The list for managers; nil until the machine was observed.
    private(set) var report: ProblemList?
    private var retriedSince: [String: Moment] = [:]
    private var nextObservation = Moment.zero
    private var isObserving = false

    /// Begins without a problem.
    package init() {}

    /// The whole list, with what was just observed on the machine.
    package func list(with observed: [Problem]) -> [Problem] {
        var seen: Set<Complaint> = []
        // Gossip goes on looking for a node that was removed from the swarm.
        let all = (own + observed + lasting).filter {
            !(isAlone && $0.kind == .silentGossip) && seen.insert($0.complaint).inserted
        }
        let byKind = Dictionary(grouping: all, by: \.kind)
        return Problem.Kind.allCases.flatMap { byKind[$0] ?? [] }
    }

    /// Takes everything that is being retried now.
    mutating func note(_ steps: [RetriedStep], at now: Moment) {
        let old = retriedSince
        (retriedSince, lasting) = ([:], [])
        for step in steps {
            let began = old[step.subject] ?? now
            retriedSince[step.subject] = began
            if now.milliseconds(since: began) >= Self.retryMilliseconds {
                lasting.append(step.problem)
            }
        }
        let more = lasting.count - Self.retriesMax
        guard more > 0 else { return }
        lasting =
            lasting.prefix(Self.retriesMax) + [Problem(.step, "\(more) more steps keep failing")]
    }

    /// Whether to observe the machine now.
    mutating func beginObservation(at now: Moment) -> Bool {
        guard !isObserving, nextObservation <= now else { return false }
        (isObserving, nextObservation) = (true, now.advanced(milliseconds: Self.reportMilliseconds))
        return true
    }

    mutating func endObservation(_ observed: [Problem]) {
        isObserving = false
        // A lost quorum would arrive only once there is a leader again.
        report = ProblemList(list(with: observed).filter { $0.kind != .quorum })
    }
}
