import Base

extension Work {
    /// Limits and pauses of a node's tasks.
    package struct Rules: Hashable, Sendable {
        /// Steps at once, apart from pulls and stops: the engine does not get faster with more.
        package var stepsMax = 32
        /// The services whose tasks do not wait for their health checks; managers change them.
        var earlyStarts: [ServiceID: EarlyStart] = [:]
        /// Pulls and stops at once; most of their time is waiting.
        package var longStepsMax = 256
        /// Attempts of a step on the way to a running task, before a task that does not run yet fails.
        package var attemptsMax = 4
        /// The pause after a step's first failure; it doubles with each further one.
        package var retryMilliseconds: UInt64 = 250
        package var retryMillisecondsMax: UInt64 = 30_000
        /// How long a task waits for other nodes to confirm that they avoid it, before it is stopped.
        package static let confirmationMilliseconds: UInt64 = 5_000
        /// How long a task stays withdrawn for a successor, if no order to stop follows.
        static let yieldMilliseconds: UInt64 = 5_000
        /// Whether the driver gets these confirmations.
        package var confirmsDrains = false
        /// The wait after them, in which the task accepts the connections that were on their way.
        static let settleMilliseconds: UInt64 = 100
        /// The wait without them: for older nodes, and for clients that have just resolved a task.
        package var drainMilliseconds: UInt64 = 1_000
        /// Time after which a task's end is reported although its interfaces are not removed yet.
        package var endMilliseconds: UInt64 = 10_000
        package var localMilliseconds: UInt64 = 30_000
        package var engineMilliseconds: UInt64 = 120_000
        package var pullMilliseconds: UInt64 = 3_600_000
        /// Time between two surveys, so that an exit whose event was lost is noticed within 30 s.
        package var surveyMilliseconds: UInt64 = 20_000
        /// Time between two looks at a container whose health is outdated; no event ends that.
        package var healthMilliseconds: UInt64 = 1_000
        /// The grace period that is assumed where the engine chooses it.
        package var graceSeconds: Int64 = 10
        /// Time for managers to apply a report, before it is repeated.
        package var reportMilliseconds: UInt64 = 30_000
        package var reportRetryMilliseconds: UInt64 = 1_000
        /// Tasks in one report.
        package var reportsMax = 1_000

        package init() {}

        func pause(afterFailures count: Int) -> UInt64 {
            min(retryMilliseconds << UInt64(min(max(count, 1) - 1, 20)), retryMillisecondsMax)
        }

        func timeout(of step: Step) -> Failure {
            let seconds = limitMilliseconds(step) / 1_000
            return Failure(.unknown, "\(step.subject) timed out after \(seconds) s")
        }

        func limitMilliseconds(_ step: Step) -> UInt64 {
            switch step {
            case .pull: pullMilliseconds
            case .stop(_, let grace):
                engineMilliseconds + UInt64(min(max(grace ?? graceSeconds, 0), 1 << 32)) * 1_000
            case _ where step.isLocal: localMilliseconds
            default: engineMilliseconds
            }
        }
    }
}
