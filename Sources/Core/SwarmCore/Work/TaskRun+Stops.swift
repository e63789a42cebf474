import Base

/// Why a task has ended although neither its program nor the managers wanted that.
///
/// The words are the message of its status, which managers of every version store.
package enum OutsideStop: String, Hashable, Sendable {
    /// By `docker stop` or `docker kill`.
    case stopped = "stopped from outside"
    /// By `docker restart`, or by a restart of the engine or the machine.
    case interrupted = "interrupted by a restart"
    /// Managers have given up its node; only they use these words.
    case lost = "lost with its node"
}

extension SwarmTask {
    var outsideStop: OutsideStop? { OutsideStop(rawValue: status.message) }
}

/// Tells a program that has finished from one that was stopped, since both may exit with 0.
extension TaskRun {
    /// An exit later than this after the grace period has nothing to do with a signal.
    private static let signalMilliseconds: UInt64 = 5_000
    /// After this time, a restarted container runs again, and an engine that shuts down no longer answers.
    private static let settleMilliseconds: UInt64 = 2_000

    private var isOfProject: Bool { task?.template.value.serviceAnnotations.isProject == true }

    /// Notes that the container is being stopped.
    mutating func noteStop(_ kind: OutsideStop, at now: Moment, _ rules: Work.Rules) {
        if share != .own { return }
        if let known = process.stop, known.kind == .interrupted, now < known.until { return }
        let grace = UInt64(min(graceSeconds ?? rules.graceSeconds, 1 << 30)) * 1_000
        process.stop = (kind, now.advanced(milliseconds: grace + Self.signalMilliseconds))
    }

    /// Whether to look again later: `docker stop` begins just as a restart and the engine's shutdown do.
    mutating func awaitsRestart(at now: Moment) -> Bool {
        guard isWanted, isOfProject, let sight = container.sight, case .exited(0, _) = sight.state,
            outsideStop(at: now) == .stopped, process.stop?.until != .distantFuture
        else { return false }
        process.stop?.until = .distantFuture
        container = .unseen(id: sight.id)
        attempts.notBefore = now.advanced(milliseconds: Self.settleMilliseconds)
        return true
    }

    private func outsideStop(at now: Moment) -> OutsideStop? {
        guard let sight = container.sight, share == .own else { return nil }
        if let pid = sight.pid {
            return [nil, 0, pid].contains(status.container?.pid) ? nil : .interrupted
        }
        return sight.predatesEngine
            ? .interrupted : process.stop.flatMap { now < $0.until ? $0.kind : nil }
    }

    /// Adds the reason to an end that was just decided; for a project, an interruption is a failure.
    mutating func explainEnd(at now: Moment) {
        guard isWanted, end != nil, let kind = outsideStop(at: now) else { return }
        end?.message = kind.rawValue
        guard kind == .interrupted, isOfProject, end?.state == .complete else { return }
        end?.state = .failed
        end?.error = "the container, its engine or its machine was restarted"
    }
}
