package import SwarmCore
import Base

/// One entry of a node's list of problems, which `waggle status`, `docker info`, the metrics, the
/// doctor and the page show.
package struct NodeProblem: Hashable, Sendable {
    /// The problem of a manager that knows no leader.
    package static let noQuorum = NodeProblem(.quorum, "the swarm has lost its quorum")

    package let check: Finding.Check
    /// The cause, and after a semicolon what to do.
    package var text: String { entry.text }
    /// What managers learn of it.
    package private(set) var entry: ProblemList.Entry

    /// Whether it means that the node itself lacks an address, so that its probes prove nothing.
    package private(set) var isLostAddress: Bool

    /// The warning about a network that runs out of addresses.
    package init(fullNetwork text: String) {
        self.init(.addresses, text)
        isLostAddress = false
    }

    package init(_ check: Finding.Check, _ text: String, port: UInt16 = 0, task: TaskID? = nil) {
        self.check = check
        isLostAddress = check == .addresses
        entry = ProblemList.Entry(text)
        (entry.port, entry.task) = (UInt32(port), task)
    }

    /// The problem as the doctor reports it.
    package var finding: Finding {
        let parts = text.split(separator: "; ", maxSplits: 1).map { String($0) }
        let fix = "see the daemon's log"
        return Finding("", check, parts.first ?? "", fix: parts.dropFirst().first ?? fix)
    }
}

/// Something that the node is trying again; its cause may change from one attempt to the next.
struct RetriedStep: Sendable {
    let subject: String
    let problem: NodeProblem
}

/// Selects what has been retried for so long that the operator should know it.
struct LastingProblems: Sendable {
    static let milliseconds: UInt64 = 10_000
    /// One cause may hold up hundreds of tasks.
    private static let countMax = 20

    private var since: [String: Moment] = [:]
    private(set) var all: [NodeProblem] = []

    /// Takes everything that is being retried now.
    mutating func look(at steps: [RetriedStep], _ now: Moment) {
        if steps.isEmpty, since.isEmpty { return }
        let old = since
        (since, all) = ([:], [])
        for step in steps {
            let began = old[step.subject] ?? now
            since[step.subject] = began
            if now.milliseconds(since: began) >= Self.milliseconds { all.append(step.problem) }
        }
        let more = all.count - Self.countMax
        guard more > 0 else { return }
        all = all.prefix(Self.countMax) + [NodeProblem(.node, "\(more) more steps keep failing")]
    }
}
