import Base
import SwarmCore

/// Which command each phase accepts.
extension NodeLifecycle {
    mutating func take(_ command: NodeCommand, _ id: CommandID, at now: Moment) {
        do throws(NodeFault) {
            try accept(command, id, at: now)
        } catch {
            put(.reply(id, error))
        }
    }

    private mutating func accept(
        _ command: NodeCommand,
        _ id: CommandID,
        at now: Moment
    ) throws(NodeFault) {
        switch (command, phase) {
        case (_, .stopping), (_, .stopped): throw .stopping
        case (.stop, _):
            for command in abandon() { put(.reply(command, .stopping)) }
            interrupt(for: .stopping(id))
            steps.notBefore = now.advanced(milliseconds: Rules.farewell)
            node?.prepareStop()
        case (.start, _): wait(id, for: .started, at: now)

        case (.create(let new), .inactive): phase = .creating(id, .preparing(new))
        case (.join(let join), .inactive): phase = .joining(id, join, nil)
        case (.restore(let backup, let new), .inactive): phase = .restoring(id, backup: backup, new)
        case (.create, _), (.join, _), (.restore, _): throw .isMember
        case (_, .inactive): throw .isNoMember

        case (.leave, .leaving(let node, var departure)):
            departure.replies.append((id, nil))
            phase = .leaving(node, departure)
        case (_, .starting), (_, .leaving): throw .isBusy
        case (.leave(let isForced), _):
            if !isForced, keepsLog { throw .hasLog }
            let cancelled = abandon().map { (command: $0, fault: NodeFault?.some(.left)) }
            leave(replies: cancelled + [(id, nil)], at: now)

        case (.unlock(let key), .locked(let member, nil)):
            phase = .locked(member, attempt: (id, key))
        case (.unlock, .locked): throw .isBusy
        case (.unlock, _): throw NodeFault(.conflict, "swarm is not locked")
        case (_, .locked): throw .isLocked

        case (.recover(let new), .manager(let member, _)),
            (.recover(let new), .failed(let member?, _)):
            guard hasLog, member.isManager else { throw .cannotRecover }
            interrupt(for: .recovering(id, member, new))
        case (.recover, .recovering): throw .isBusy
        case (.recover, _): throw .cannotRecover

        case (.reconnect(let address), .worker), (.reconnect(let address), .manager):
            node?.handle(.session(.prefer(address)), at: now)
            wait(id, for: .connected, at: now)
        case (.awaitLock(let version), .manager): wait(id, for: .locked(version), at: now)
        case (.reconnect, .failed(_, let why)): throw NodeFault(.failed, complaint: why)
        case (.reconnect, _), (.awaitLock, _): throw .isBusy
        }
    }

    /// Whether the node has a manager's log, or is writing one.
    ///
    /// A worker only has one for a moment after its demotion.
    private var keepsLog: Bool {
        switch phase {
        case .creating, .restoring: true
        case .worker, .joining: false
        case .manager: hasLog || steps.running?.startsManager == true
        default: hasLog
        }
    }

    /// Removes and returns all commands that wait for a reply.
    private mutating func abandon() -> [CommandID] {
        var commands = waiters.map(\.command)
        waiters = []
        if let command = phase.command { commands.append(command) }
        if case .leaving(_, let departure) = phase { commands += departure.replies.map(\.command) }
        return commands
    }

    /// Begins to remove the swarm from this node.
    mutating func leave(replies: [(command: CommandID, fault: NodeFault?)], at now: Moment) {
        let id: NodeID? =
            switch phase {
            case .locked(let member, _), .failed(let member?, _): member.id
            default: phase.activeMember?.id
            }
        let departure = Departure(
            stage: id == nil ? .stopping : .demoting,
            since: now,
            replies: replies
        )
        interrupt(for: .leaving(id, departure))
    }
}

extension NodeStep {
    fileprivate var startsManager: Bool { if case .startManager = self { true } else { false } }
}
