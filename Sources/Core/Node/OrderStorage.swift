import SwarmCore
import Base
import DequeModule

/// The writes of the node's orders, one at a time: whether the files are current, and when to write them again.
struct OrderStorage: Sendable {
    private static let retryMilliseconds: UInt64 = 5_000
    /// A write has up to four syncs, and a slow disk needs 3 seconds for each.
    private static let hangingSeconds: UInt64 = 15

    private var waiting = Deque<ActiveNode.Output>()
    /// The write that has not ended; `isComplete` if it replaces all files.
    private var current: (isComplete: Bool, since: Moment)?
    /// Why a write has failed since the last complete one.
    private var failure: Problem?
    private var attempt = Moment.distantFuture
    /// Whether the current write has taken so long that the node counts as broken.
    private(set) var isHanging = false

    var isBusy: Bool { current != nil || !waiting.isEmpty }
    var nextAttempt: Moment { isBusy ? .distantFuture : attempt }

    var problem: Problem? {
        guard isHanging else { return failure }
        return Problem(
            .disk,
            "the node's tasks are not stored: a write has taken more than \(Self.hangingSeconds) seconds",
            fix: "check the disk of the state directory"
        )
    }

    mutating func add(_ write: ActiveNode.Output) { waiting.append(write) }

    /// The write to begin now, if any.
    mutating func takeWrite(at now: Moment) -> ActiveNode.Output? {
        guard current == nil, let write = waiting.popFirst() else { return nil }
        current = if case .storeAll = write { (true, now) } else { (false, now) }
        return write
    }

    /// Notes the end of the current write; returns a line for the log if it is news.
    mutating func end(_ fault: NodeFault?, at now: Moment) -> NodeLog? {
        let (hadProblem, hadFailed) = (problem != nil, failure != nil)
        let isComplete = current.take()?.isComplete == true
        isHanging = false
        guard let fault else {
            if isComplete { (failure, attempt) = (nil, .distantFuture) }
            return hadProblem && failure == nil
                ? NodeLog(.info, "the node's tasks are stored again") : nil
        }
        let text = "the node's tasks are not stored"
        failure = Problem(
            .disk,
            "\(text): \(fault)",
            fix: "free space in the state directory, or check its disk"
        )
        attempt = min(attempt, now.advanced(milliseconds: Self.retryMilliseconds))
        let effect = "after a restart it waits for a manager"
        return hadFailed ? nil : NodeLog(.warning, "\(text); \(effect)", why: "\(fault)")
    }

    /// Returns a line for the log when the current write begins to count as hanging.
    mutating func noteTime(_ now: Moment) -> NodeLog? {
        guard !isHanging, let since = current?.since,
            since.advanced(milliseconds: Self.hangingSeconds * 1_000) <= now
        else { return nil }
        isHanging = true
        return NodeLog(.warning, "this node sends no heartbeats", why: problem?.text)
    }

    /// Whether to write everything now.
    mutating func takeAttempt(at now: Moment) -> Bool {
        guard nextAttempt <= now else { return false }
        attempt = .distantFuture
        return true
    }
}
