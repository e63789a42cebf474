/// The progress of a service's update to a new spec, derived from its tasks and stored nowhere.
///
/// A slot has started once it has a task of the new spec that had not run before the update. It is
/// in progress until that task runs, and for the update delay after that. It has failed if the
/// task ends by itself within the monitor period, or never runs.
struct UpdateProgress: Sendable {
    static let monitorDefault = Duration.seconds(5)
    /// How long a slot's new task may take to run.
    ///
    /// SwarmKit has no such limit.
    static let progressMax = Duration.seconds(600)

    var config = UpdateConfig()
    /// `progressMax`, and the start period of the service's health check.
    var limit = progressMax
    /// Whether the update is paused: no slot starts, and unfinished ones are reverted.
    var isPaused = false
    /// Whether the services that this one starts after are not ready.
    var isHeld = false
    /// Whether it starts after other services at all.
    var hasOrder = false
    /// While a held slot is planned: the task whose spec its new tasks get.
    var original: Shared<SwarmTask>?
    /// Slots in progress, limited by the parallelism.
    var underWay = 0
    /// Slots that have started or still have to.
    var total = 0
    var failed = 0
    /// The message of the first failure.
    var failure: String?
    /// Slots with a task of another spec.
    var outdated = 0
    /// Outdated slots that may still start.
    var open = 0
    /// Slots whose new task is still within the monitor period.
    var watched = 0

    var parallelism: Int { config.parallelism == 0 ? .max : Int(clamping: config.parallelism) }

    /// Whether more slots have failed than the ratio allows.
    ///
    /// The ratio is rounded to millionths, so every machine computes the same result.
    var isFailed: Bool {
        let ratio = Int(config.failureRatioMax * 1_000_000 + 0.5)
        return failed * 1_000_000 > ratio * total
    }

    enum Stage {
        /// There is no task of the new spec yet.
        case before
        case underWay(until: Timestamp)
        case watched(until: Timestamp)
        case failed(String, isOver: Bool)
        case done
    }

    /// The stage of a slot whose first task of the new spec is `task`, in an update that started
    /// at `start`.
    func stage(
        of task: Shared<SwarmTask>,
        since start: Timestamp,
        at time: Timestamp
    ) -> Stage {
        let monitor = config.monitor ?? Self.monitorDefault
        guard let up = task.value.time(since: .running) else {
            if task.value.isKeptUnhealthy {
                return .failed("task \(task.id) is unhealthy", isOver: true)
            }
            // The time that a task waits for other services does not count.
            let isWaiting = task.value.observed == .ready && task.value.desired == .ready
            let since =
                !hasOrder ? task.value.meta.createdAt : isWaiting ? time : task.value.desiredAt
            let limit = max(since, start).advanced(by: limit)
            if limit > time { return .underWay(until: limit) }
            let minutes = self.limit.components.seconds / 60
            return .failed("task \(task.id) did not run within \(minutes) minutes", isOver: true)
        }
        let isPausing = up.advanced(by: config.delay) > time
        let trusted = up.advanced(by: monitor)
        if task.value.hasEndedByItself {
            if !task.value.hasRun || task.value.times.last.map({ $0.time < trusted }) ?? false {
                return .failed("task \(task.id) failed or exited early", isOver: !isPausing)
            }
        }
        if isPausing { return .underWay(until: up.advanced(by: config.delay)) }
        return trusted > time && task.value.isLive ? .watched(until: trusted) : .done
    }
}
