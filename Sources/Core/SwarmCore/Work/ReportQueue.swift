package import Base
import DequeModule

/// The status of a task for managers.
package struct TaskReport: Hashable, Sendable {
    package let task: TaskID
    /// Without a new time: only the driver has a calendar.
    package let status: TaskStatus
    /// When the status changed.
    package let since: Moment

    /// The report with the time of its change; `calendar`: the time at `now`.
    package func stamped(_ calendar: Timestamp, at now: Moment) -> TaskStatusReport {
        var status = status
        // A status from before the daemon's start has the time that was stored with it.
        if since == .zero, status.time != .zero {
            return TaskStatusReport(task: task, status: status)
        }
        let age = now.nanoseconds - min(since.nanoseconds, now.nanoseconds)
        status.time = Timestamp(nanoseconds: calendar.nanoseconds - Int64(clamping: age))
        return TaskStatusReport(task: task, status: status)
    }
}

/// Statuses that managers do not know yet, sent in batches, one at a time.
///
/// While a batch is on its way, further changes of a task replace each other.
struct ReportQueue {
    private struct Batch {
        let number: UInt64
        let tasks: [TaskID]
        /// Without an answer the batch counts as lost then.
        let limit: Moment
    }

    /// Half of what a manager reads as one message.
    private static let bytesMax = 512 << 10

    private var waiting = Deque<TaskID>()
    private var sent: Batch?
    private var number: UInt64 = 0
    private var notBefore = Moment.zero

    var nextWake: Moment? { sent?.limit ?? (waiting.isEmpty ? nil : notBefore) }

    mutating func add(_ run: inout TaskRun) {
        if run.reporting.isWaiting { return }
        run.reporting.isWaiting = true
        waiting.append(run.id)
    }

    /// Ends the batch that is on its way; without success its statuses wait again.
    mutating func settle(
        _ number: UInt64,
        isApplied: Bool,
        _ runs: inout [TaskID: TaskRun],
        at now: Moment,
        _ rules: Work.Rules
    ) {
        guard let batch = sent, batch.number == number else { return }
        sent = nil
        if !isApplied { notBefore = now.advanced(milliseconds: rules.reportRetryMilliseconds) }
        for id in batch.tasks {
            guard var run = runs[id] else { continue }
            run.reporting.isSent = false
            if !isApplied { add(&run) }
            runs[id] = run
        }
    }

    /// The next batch, if one may be sent now.
    mutating func next(
        _ runs: inout [TaskID: TaskRun],
        at now: Moment,
        _ rules: Work.Rules
    ) -> (number: UInt64, reports: [TaskReport])? {
        if let sent, sent.limit <= now {
            settle(sent.number, isApplied: false, &runs, at: now, rules)
        }
        guard sent == nil, !waiting.isEmpty, notBefore <= now else { return nil }
        var reports: [TaskReport] = []
        var bytes = 0
        while reports.count < rules.reportsMax, let id = waiting.first {
            // Managers have no use for the status of a task that they deleted.
            if let run = runs[id], run.task != nil {
                let status = run.status.clipped
                bytes += status.bytesMax
                if bytes > Self.bytesMax, !reports.isEmpty { break }
                runs[id]?.reporting.isSent = true
                reports.append(TaskReport(task: id, status: status, since: run.reporting.since))
            }
            runs[id]?.reporting.isWaiting = false
            waiting.removeFirst()
        }
        if reports.isEmpty { return nil }
        number += 1
        let limit = now.advanced(milliseconds: rules.reportMilliseconds)
        sent = Batch(number: number, tasks: reports.map(\.task), limit: limit)
        return (number, reports)
    }
}
