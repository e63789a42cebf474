/// What a task's error and message say, for the cases in which code has to decide by them.
///
/// Nodes of every version send these as words, and managers store the words. This type reads them
/// once, so that no other code has to.
enum TaskCondition: Hashable {
    /// It has no error.
    case plain
    case paused
    /// Its health check fails.
    case unhealthy
    case outOfMemory
    /// Its image is on its way from another node.
    case copying
    /// An earlier task still writes to its data.
    case awaitingWriter
    case stopped(OutsideStop)
    /// An error that is only for people.
    case other

    init(_ status: TaskStatus) {
        // The message of a live task is never that of a stop.
        if status.state.isTerminal, let stop = OutsideStop(rawValue: status.message) {
            self = .stopped(stop)
        } else {
            self.init(error: status.error)
        }
    }

    init(error: String) {
        if error.isEmpty {
            self = .plain
        } else if error == SwarmTask.paused {
            self = .paused
        } else if error.hasPrefix(SwarmTask.unhealthy) {
            self = .unhealthy
        } else if error.hasSuffix(SwarmTask.outOfMemory) {
            self = .outOfMemory
        } else if BuildStatus.isProgress(error) {
            self = .copying
        } else {
            self = error.hasPrefix(Work.lastWriterText) ? .awaitingWriter : .other
        }
    }
}

extension SwarmTask {
    /// The end of the error of a task that the kernel has killed.
    package static let outOfMemory = "out of memory"
    /// The error of a task while `docker pause` holds it.
    static let paused = "its container is paused"

    /// The message of a task whose program has started, also after it has failed.
    static let started = "started"
    /// The message of a running task in its place, if only its image has the health check.
    static let startedHealthy = "started and healthy"

    /// Whether a health check has decided that this running task runs.
    var hasPassedCheck: Bool {
        template.value.spec.container?.hasHealthCheck == true
            || status.message == Self.startedHealthy
    }

    /// Whether it has ended with an error before its program ran.
    var hasFailedToStart: Bool {
        [.rejected, .failed].contains(observed) && !hasRun && status.message != Self.started
            && outsideStop == nil
    }

    /// Whether its container is unhealthy, and goes on running.
    var isKeptUnhealthy: Bool { isLive && TaskCondition(status) == .unhealthy }
}
