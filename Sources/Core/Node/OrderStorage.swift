import SwarmCore
import Base

/// Whether the node's orders on disk are the current ones, and when to write them again.
struct OrderStorage: Sendable {
    private static let retryMilliseconds: UInt64 = 5_000

    /// Why a write has failed since the last complete one.
    private(set) var problem: Problem?
    private(set) var nextAttempt = Moment.distantFuture

    /// Notes a failed write, or with nil a complete one; returns a line for the log if it is news.
    mutating func note(_ fault: NodeFault?, at now: Moment) -> NodeLog? {
        let hadProblem = problem != nil
        guard let fault else {
            self = OrderStorage()
            return hadProblem ? NodeLog(.info, "the node's tasks are stored again") : nil
        }
        let text = "the node's tasks are not stored"
        problem = Problem(
            .disk,
            "\(text): \(fault)",
            fix: "free space in the state directory, or check its disk"
        )
        nextAttempt = min(nextAttempt, now.advanced(milliseconds: Self.retryMilliseconds))
        let effect = "after a restart it waits for a manager"
        return hadProblem ? nil : NodeLog(.warning, "\(text); \(effect)", why: "\(fault)")
    }

    /// Whether to write everything now.
    mutating func takeAttempt(at now: Moment) -> Bool {
        guard nextAttempt <= now else { return false }
        nextAttempt = .distantFuture
        return true
    }
}
