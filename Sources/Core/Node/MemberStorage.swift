import SwarmCore
import Base

/// Whether the member on disk is the current one, and when to write it again.
///
/// A node starts in its stored role, and a worker deletes a manager's log. So a promoted node must
/// not vote before its role is stored.
struct MemberStorage {
    /// Whether the role has changed since the last successful write.
    var hasNewRole = false
    /// Whether the node has started as a worker beside a manager's log.
    ///
    /// Builds that voted before they stored their role leave this behind.
    var isRoleInDoubt = false
    /// The root and the issuer of the stored certificate.
    var tls: NodeDescription.TLS?
    /// Why the last write failed.
    private(set) var problem: Complaint?
    private(set) var nextAttempt = Moment.distantFuture

    /// The writes that have not ended; they end in their order.
    var writes = 0

    /// Notes the result of a write; returns a line for the log if it is news.
    mutating func note(_ fault: NodeFault?, at now: Moment) -> NodeLog? {
        writes = max(writes - 1, 0)
        // Only the last one has the current member.
        if writes > 0 { return nil }
        let old = problem
        guard let fault else {
            (hasNewRole, problem, nextAttempt) = (false, nil, .distantFuture)
            return old.map { _ in NodeLog(.info, "the node's certificate and address are stored") }
        }
        let text = "cannot store the node's new certificate or address"
        problem = Complaint(
            "\(text): \(fault)",
            fix: "free space in the state directory, or check its disk"
        )
        nextAttempt = now.advanced(milliseconds: NodeLifecycle.Rules.retry)
        return problem == old ? nil : NodeLog(.error, "\(text); trying again", why: "\(fault)")
    }

    /// Whether to write again now; `isPossible` is false while a command changes the files.
    mutating func takeAttempt(isPossible: Bool, at now: Moment) -> Bool {
        guard nextAttempt <= now else { return false }
        nextAttempt = now.advanced(milliseconds: NodeLifecycle.Rules.retry)
        return isPossible && writes == 0
    }
}
