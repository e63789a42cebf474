import Base
import Raft
import SwarmCore

/// Commands whose reply waits, so that the operator's next command finds their effect.
extension NodeLifecycle {
    struct Waiter {
        let command: CommandID
        let goal: Goal
        let since: Moment
        var limit: Moment
        /// Whether the node's own manager is reading its log, which does not count for the timeout.
        var isReadingLog = false
    }

    enum Goal: Hashable {
        /// The stored member is read, and a manager has its state.
        case started
        /// The first node is ready for tasks.
        case created
        /// The node knows its tasks, and a manager votes.
        case joined
        /// The manager has its state and a leader.
        case unlocked
        /// This manager leads the recovered log, and all others are to be workers.
        case alone
        case connected
        case locked(Version)

        var timeout: UInt64 {
            switch self {
            case .alone, .joined: Rules.recovery
            case .connected, .locked: Rules.consensus
            default: Rules.ready
            }
        }
    }

    mutating func wait(_ command: CommandID, for goal: Goal, at now: Moment) {
        let limit = now.advanced(milliseconds: goal.timeout)
        waiters.append(Waiter(command: command, goal: goal, since: now, limit: limit))
    }

    mutating func answerWaiters(at now: Moment) {
        if waiters.isEmpty { return }
        var rest: [Waiter] = []
        let isReadingLog = if case .startManager? = steps.running { problem == nil } else { false }
        for var waiter in waiters {
            if waiter.isReadingLog != isReadingLog {
                let latest = waiter.since.advanced(milliseconds: Rules.recovery)
                let usual = min(latest, now.advanced(milliseconds: waiter.goal.timeout))
                (waiter.isReadingLog, waiter.limit) = (isReadingLog, isReadingLog ? latest : usual)
            }
            if case .failed(_, let why) = phase {
                put(
                    .reply(
                        waiter.command,
                        waiter.goal == .started ? nil : NodeFault(.failed, complaint: why)
                    )
                )
            } else if isReached(waiter.goal) {
                put(.reply(waiter.command, nil))
            } else if waiter.limit <= now {
                put(.reply(waiter.command, timeout(of: waiter.goal)))
            } else {
                rest.append(waiter)
            }
        }
        waiters = rest
    }

    private func isReached(_ goal: Goal) -> Bool {
        if case .starting = phase { return false }
        guard let member = phase.activeMember else { return goal == .started }
        let isRunning = node != nil
        if goal == .connected { return ask({ $0.isConnected }) == true }
        let hasTasks = ask({ $0.hasAssignment }) == true
        guard member.isManager else {
            return isRunning && (goal != .joined || hasTasks) && goal != .alone
        }
        guard let view = manager?.view, view.hasState(on: member.id) else {
            return goal == .started && isRunning && (problem != nil || !hasLog)
        }
        switch goal {
        case .started, .connected: return true
        case .created:
            return view.state.node(member.id)?.status.state == .ready
                && ask({ $0.isSettled }) == true
        case .joined: return hasTasks && view.leader != nil && view.members.isVoter(view.log.raftID)
        case .unlocked: return view.leader != nil
        case .alone:
            return view.isLeading && view.state.cluster?.value.consensus == view.log.consensus
                && view.state.otherManagers(than: member.id).isEmpty
        case .locked(let version):
            return version <= view.state.applied && view.leader != nil
                && manager?.needsLock == false
        }
    }

    /// Nil if the command has had its effect all the same.
    private func timeout(of goal: Goal) -> NodeFault? {
        switch goal {
        case .started, .created, .unlocked: nil
        case .joined:
            NodeFault(
                .unavailable,
                "Timeout was reached before node joined. The attempt to join the swarm will continue "
                    + "in the background. Use the \"docker info\" command to see the current swarm "
                    + "status of your node."
            )
        case .alone:
            NodeFault(
                .failed,
                "the manager has the swarm's state, but did not start: \(problem ?? "timeout")"
            )
        case .connected:
            NodeFault(.unavailable, complaint: ask({ $0.trouble }) ?? "no manager answered in time")
        case .locked:
            NodeFault(
                .failed,
                "the swarm has the new unlock key, but this manager's files do not need it yet; see "
                    + "the daemon's log"
            )
        }
    }
}
