import Base
import SwarmCore

/// What follows from the end of a step; a command may have changed the phase meanwhile.
extension NodeLifecycle {
    mutating func finish(
        _ step: NodeStep,
        _ result: Result<NodeStep.Outcome, NodeFault>,
        at now: Moment
    ) {
        switch result {
        case .success(let outcome):
            noteParts(step, outcome, at: now)
            succeed(step, outcome, at: now)
        case .failure(let fault): fail(step, fault, at: now)
        }
    }

    /// Notes what runs now, whatever the phase.
    private mutating func noteParts(_ step: NodeStep, _ outcome: NodeStep.Outcome, at now: Moment) {
        switch (step, outcome) {
        case (.startNode(let member), .orders(let orders)):
            let isNew = waiters.contains { $0.goal == .created || $0.goal == .joined }
            let seed = generator.next()
            addresses = AddressWatch()
            node = ActiveNode(
                member,
                orders,
                runsTasks: runsTasks,
                isNew: isNew,
                seed: seed,
                at: now
            )
            // The stored managers are those from before the recovery.
            if waiters.contains(where: { $0.goal == .alone }) {
                node?.handle(.session(.prefer(member.address)), at: now)
            }
        case (.startRemoval, _): node = ActiveNode(removing: runsTasks, at: now)
        case (.stopNode, _): node = nil
        case (.read, .stored(let member)):
            storage = MemberStorage()
            storage.isRoleInDoubt = hasLog && member?.isManager == false
        case (.clear, _): storage = MemberStorage()
        case (.startManager(let member, _), _):
            manager = ManagerUpkeep(member, number: steps.count << 32, at: now)
        case (.stopManager, _): manager = nil
        case (.lockFiles, .locked(let key)): manager?.noteLock(key)
        default: break
        }
    }

    private mutating func succeed(_ step: NodeStep, _ outcome: NodeStep.Outcome, at now: Moment) {
        switch (phase, step, outcome) {
        case (.starting, .read, .stored(nil)): phase = .inactive
        case (.starting, .read, .stored(let member?)):
            phase = member.isLocked ? .locked(member, attempt: nil) : Phase(member)
            if member.isLocked { log(.warning, "this manager waits for 'docker swarm unlock'") }

        case (.creating(let id, _), .prepare, .prepared(let member, let log, let commands)):
            phase = .creating(id, .starting(member, log, commands))
        case (.creating(let id, .starting(let member, _, let commands)), .startManager, _):
            let limit = now.advanced(milliseconds: Rules.consensus)
            phase = .creating(id, .electing(member, commands, until: limit))
        case (.creating(let id, .electing(let member, _, _)), .apply, _):
            phase = .creating(id, .storing(member))
        case (.creating(let id, .storing(let member)), .store, _):
            log(.info, "created a swarm as node \(member.id)")
            phase = .manager(member, .running)
            wait(id, for: .created, at: now)

        case (.joining(let id, let join, nil), .join, .member(let member)):
            phase = .joining(id, join, member)
        case (.joining(let id, _, let member?), .store, _):
            log(.info, "joined a swarm as node \(member.id)")
            phase = Phase(member)
            wait(id, for: .joined, at: now)

        case (.locked(_, let attempt?), .unlock, _):
            log(.info, "the swarm was unlocked")
            phase = .starting
            wait(attempt.command, for: .unlocked, at: now)
        case (.recovering(let id, var member, .some), .checkRecovery, .member(let new)):
            guard member.isManager else { return refuseRecovery(id, member, .cannotRecover) }
            (member.address, member.dataPath) = (new.address, new.dataPath)
            (member.listen, member.isAddressChosen) = (new.listen, new.isAddressChosen)
            member.localAddresses = []
            phase = .recovering(id, member, nil)
        case (.recovering(let id, _, nil), .recover, _), (.restoring(let id, _, _), .restore, _):
            phase = .starting
            wait(id, for: .alone, at: now)

        case (.manager(let member, _), .enlist, .place(let log)):
            phase = .manager(member, .replacing(log, keepsCopy: manager?.view?.isEmpty == false))
            steps.notBefore = .zero
        case (.manager(let member, .replacing(let log, _)), .removeLog, _):
            phase = .manager(member, .replacing(log, keepsCopy: false))
        case (.manager(let member, _), .startManager(let started, _), _):
            log(.info, "this node is a manager now")
            phase = .manager(member, .running)
            problem = nil
            node?.noteListing(at: now)
            if started.identity != member.identity { put(.renew(member)) }
        case (.worker, .stopManager, _): log(.info, "this node is a worker now")
        case (.worker, .removeLog, _): problem = nil

        case (.leaving(_, let departure), .apply, _) where departure.stage == .demoting:
            enter(.awaitingDemotion, at: now)
        case (.leaving, .releaseContainers, _), (.leaving, .startRemoval, _):
            enter(.removingTasks, at: now)
        case (.leaving(let id, let departure), .clear, _):
            if id != nil { log(.info, "left the swarm") }
            phase = .inactive
            for reply in departure.replies { put(.reply(reply.command, reply.fault)) }
        default: break
        }
    }

    private mutating func fail(_ step: NodeStep, _ fault: NodeFault, at now: Moment) {
        switch (phase, step) {
        case (.starting, .read): giveUp(nil, fault)
        case (.worker(let member), .startNode), (.manager(let member, _), .startNode):
            // The machine may be short of descriptors or memory for a while.
            steps.notBefore = now.advanced(milliseconds: Rules.resume)
            giveUp(member, fault)

        case (.creating(let id, _), .prepare), (.joining(let id, _, _), .join),
            (.restoring(let id, _, _), .restore):
            phase = .inactive
            put(.reply(id, fault))
        case (.creating(let id, _), _), (.joining(let id, _, _), _):
            leave(replies: [(id, fault)], at: now)
        case (.locked(let member, let attempt?), .unlock):
            phase = .locked(member, attempt: nil)
            put(.reply(attempt.command, fault))
        case (.recovering(let id, let member, _), .checkRecovery): refuseRecovery(id, member, fault)
        case (.recovering(let id, _, _), .recover):
            phase = .starting
            put(.reply(id, fault))

        case (.manager, .lockFiles):
            // Without a leader there is no newest state, which is no news for the operator.
            let text = "this manager's files do not need the swarm's unlock key yet; trying again"
            retry(fault.kind == .unavailable ? nil : text, fault, at: now)
        case (.manager, _): retry("this node is not a manager yet", fault, at: now)
        case (.worker, .removeLog):
            retry("cannot remove the log of this former manager", fault, at: now)

        case (.leaving(_, let departure), .apply) where departure.stage == .demoting:
            enter(.releasing, at: now)
        case (.leaving, .releaseContainers): enter(.removingTasks, at: now)
        case (.leaving, .startRemoval): enter(.stopping, at: now)
        case (.leaving(_, let departure), .clear):
            phase = .failed(nil, fault.complaint)
            for reply in departure.replies { put(.reply(reply.command, reply.fault ?? fault)) }
        default: break
        }
    }

    /// Goes on as before.
    private mutating func refuseRecovery(_ id: CommandID, _ member: Member, _ fault: NodeFault) {
        phase = member.isManager && manager != nil ? .manager(member, .running) : Phase(member)
        put(.reply(id, fault))
    }

    /// A swarm that cannot be continued does not keep the daemon from answering names.
    private mutating func giveUp(_ member: Member?, _ fault: NodeFault) {
        log(.error, "cannot resume this node's swarm", why: fault.description)
        phase = .failed(member, fault.complaint)
    }

    /// Repeats the step after a pause; each cause is logged once.
    private mutating func retry(_ text: String?, _ fault: NodeFault, at now: Moment) {
        steps.notBefore = now.advanced(milliseconds: Rules.retry)
        guard let text, problem != fault.complaint else { return }
        log(.error, text, why: fault.description)
        problem = fault.complaint
    }
}
