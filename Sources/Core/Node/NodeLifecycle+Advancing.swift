import Base
import Raft
import SwarmCore

/// The next step of each phase.
///
/// These functions return true if they changed the phase and have to be asked again.
extension NodeLifecycle {
    mutating func advance(at now: Moment) -> Bool {
        switch phase {
        case .starting: return isStopped() && begin(.read)
        case .inactive, .stopped, .locked(_, nil): return false
        case .creating(let id, let creation): return create(id, creation, at: now)
        case .joining(_, let join, nil): return begin(.join(join))
        case .joining(_, _, let member?): return begin(.store(member))
        case .restoring(_, let backup, let new): return begin(.restore(backup: backup, new))
        case .locked(_, let attempt?): return begin(.unlock(attempt.key))
        case .worker(let member):
            if node == nil { return begin(.startNode(member)) }
            if manager != nil { return begin(.stopManager) }
            if ask({ $0.address }) != member.address { return begin(.stopNode) }
            // The leader's list of managers tells whether the stored role is outdated.
            if storage.hasNewRole || (storage.isRoleInDoubt && node?.unlistedSince == nil) {
                return false
            }
            return hasLog && isDue(steps.notBefore, at: now) && begin(.removeLog(keepsCopy: false))
        case .manager(let member, let health): return manage(member, health, at: now)
        case .recovering(_, let member, let new?): return begin(.checkRecovery(member, new))
        case .recovering(_, let member, nil): return isStopped() && begin(.recover(member))
        case .leaving(let id, let departure): return depart(id, departure, at: now)
        case .failed(let member, _):
            guard isStopped(), let member, isDue(steps.notBefore, at: now) else { return false }
            phase = Phase(member)
            return true
        case .stopping(let id):
            guard haveManagersHeard() || isDue(steps.notBefore, at: now), isStopped() else {
                return false
            }
            phase = .stopped
            put(.reply(id, nil))
            return false
        }
    }

    /// Whether the leader knows what the node has said last; on this node, it has to store that first.
    private mutating func haveManagersHeard() -> Bool {
        guard node?.isTelling != true else { return false }
        guard let id = node?.stoppedNode, let view = manager?.view, view.isLeading else {
            return true
        }
        return view.state.node(id)?.description?.problem != nil
    }

    /// Whether nothing runs; otherwise it begins to stop the next part.
    mutating func isStopped() -> Bool {
        if manager != nil { return begin(.stopManager) }
        return node == nil ? true : begin(.stopNode)
    }

    private mutating func create(_ id: CommandID, _ creation: Creation, at now: Moment) -> Bool {
        switch creation {
        case .preparing(let new): return begin(.prepare(new))
        case .starting(let member, let log, _): return begin(.startManager(member, .first(log)))
        case .electing(_, let commands, let limit):
            let view = manager?.view
            if view?.isLeading == true { return begin(.apply(commands)) }
            guard view?.failure != nil || isDue(limit, at: now) else { return false }
            let fault = NodeFault(
                .failed,
                complaint: view?.failure ?? "timeout while starting the manager"
            )
            leave(replies: [(id, fault)], at: now)
            return true
        case .storing(let member): return begin(.store(member))
        }
    }

    // MARK: Managers

    private mutating func manage(_ member: Member, _ health: Health, at now: Moment) -> Bool {
        if node == nil { return begin(.startNode(member)) }
        if manager == nil, ask({ $0.address }) != member.address { return begin(.stopNode) }
        if health == .running { return tend(member, at: now) }
        if manager != nil { return begin(.stopManager) }
        guard !storage.hasNewRole, isDue(steps.notBefore, at: now) else { return false }
        if case .replacing(let log, let keepsCopy) = health {
            return begin(
                hasLog ? .removeLog(keepsCopy: keepsCopy) : .startManager(member, .empty(log))
            )
        }
        return begin(hasLog ? .startManager(member, .stored) : enlistment(of: member))
    }

    private func enlistment(of member: Member) -> NodeStep {
        .enlist(member, managers: ask { $0.managers } ?? [])
    }

    /// Looks after a manager that runs.
    private mutating func tend(_ member: Member, at now: Moment) -> Bool {
        guard let view = manager?.view else { return false }
        if let failure = view.failure {
            log(.error, "this manager stopped; restarting it", why: "\(failure)")
            phase = .manager(member, .starting)
            problem = failure
            steps.notBefore = now.advanced(milliseconds: pause.next(at: now))
            return true
        }
        // It was given the identity of an earlier log. It has never voted in the right one, so it
        // can keep its place, even while the others have no quorum without it.
        if view.isEmpty, let consensus = view.invitation {
            log(.warning, "this manager had an empty log from before a recovery; it is replaced")
            let right = LogIdentity(raftID: view.log.raftID, consensus: consensus)
            phase = .manager(member, .replacing(right, keepsCopy: false))
            return true
        }
        let isOutside = view.leader == nil || !view.members.contains(view.log.raftID)
        if isOutside, let since = node?.unlistedSince {
            let due = max(since.advanced(milliseconds: Rules.unlisted), steps.notBefore)
            return isDue(due, at: now) && begin(enlistment(of: member))
        }
        if manager?.needsLock == true {
            return isDue(steps.notBefore, at: now) && begin(.lockFiles)
        }
        problem = nil
        return false
    }

    // MARK: Leaving

    private mutating func depart(_ id: NodeID?, _ departure: Departure, at now: Moment) -> Bool {
        func limit(_ milliseconds: UInt64) -> Moment {
            departure.since.advanced(milliseconds: milliseconds)
        }
        let state = manager?.view?.state ?? ClusterState()
        let own = id.flatMap { state.node($0) }
        switch departure.stage {
        case .demoting:
            guard let own, state.managers.count > 1 else { return enter(.releasing, at: now) }
            enter(.demoting, at: now)
            return begin(.apply([own.demotion]))
        case .awaitingDemotion:
            // It stays a member if the others would lose their quorum; the user was warned.
            let isDecided = manager?.isDemoted == true || own?.reason?.code == .quorum
            guard isDecided || isDue(limit(Rules.consensus), at: now) else { return false }
            return enter(.releasing, at: now)
        case .releasing:
            if node != nil { return begin(.releaseContainers) }
            return id.map { begin(.startRemoval($0)) } ?? enter(.stopping, at: now)
        case .removingTasks:
            if let why = node?.leftover {
                let timeout =
                    node?.engineProblem == nil ? Rules.removal : Rules.removalWithoutEngine
                guard isDue(limit(timeout), at: now) else { return false }
                log(.warning, "cannot remove all of the swarm's containers", why: why)
            }
            node?.sayFarewell(at: now)
            return enter(.tellingManagers, at: now)
        case .tellingManagers:
            guard node?.isTelling != true || isDue(limit(Rules.farewell), at: now) else {
                return false
            }
            return enter(.stopping, at: now)
        case .stopping: return isStopped() && begin(.clear(id))
        }
    }

    /// When a manager that leaves stops waiting for its demotion: without a quorum, an entry of the log gets no answer.
    var demotionLimit: Moment {
        guard case .leaving(_, let departure) = phase, departure.stage == .demoting,
            case .apply? = steps.running
        else { return .distantFuture }
        return departure.since.advanced(milliseconds: Rules.consensus)
    }

    /// Goes on to a stage of leaving.
    @discardableResult
    mutating func enter(_ stage: Departure.Stage, at now: Moment) -> Bool {
        guard case .leaving(let id, var departure) = phase else { return false }
        (departure.stage, departure.since) = (stage, now)
        phase = .leaving(id, departure)
        if stage == .removingTasks { node?.handle(.work(.leave), at: now) }
        return true
    }
}
