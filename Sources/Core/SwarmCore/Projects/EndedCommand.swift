/// The tasks in which the command of a project's service has ended for good.
///
/// Such a command may be a restore, whose second run would overwrite later data. So it runs again
/// only if a user names it or deploys it, or by its restart policy or schedule. The rule is the same
/// for jobs and other services, and for any exit status. `waggle project`, take-overs and moves all
/// ask this type.
struct EndedCommand {
    /// The last task of each slot that its restart policy leaves alone, also on a node that is down.
    let tasks: [Shared<SwarmTask>]
    private let service: Service

    /// Returns nil unless such a slot exists.
    init?(_ service: Service, in state: ClusterState) {
        guard service.spec.annotations.isProject,
            service.spec.annotations.labels[ServiceLabel.schedule] == nil
        else { return nil }
        self.service = service
        let rule = RestartRule(service.spec)
        tasks = state.currentSlots(of: service).filter {
            rule.isOver($0) || state.isLeftOnLostNode($0)
        }
        .compactMap(\.tasks.last).filter { service.keeps($0.value.template) }
        if tasks.isEmpty { return nil }
    }

    /// Whether `waggle project start` starts it without its name.
    ///
    /// That is so for a server that `docker stop` or a reboot has ended. A service in a profile may
    /// be a restore that its user has aborted.
    var isOnlyInterrupted: Bool {
        service.spec.mode?.isJob != true
            && service.spec.annotations.labels[ServiceLabel.projectProfiles] ?? "" == ""
            && tasks.allSatisfy { $0.value.outsideStop != nil || $0.value.isLive }
    }

    /// Whether one of its tasks may still run on a node that is down.
    var isLost: Bool { tasks.contains(where: \.value.isLive) }

    /// Whether each of its tasks has exited with 0 by itself.
    var hasSucceeded: Bool {
        tasks.allSatisfy { $0.value.observed == .complete && $0.value.outsideStop == nil }
    }
}

extension ClusterState {
    fileprivate func isLeftOnLostNode(_ slot: TaskSlot) -> Bool {
        guard rulesVersion >= .keptData, let last = slot.tasks.last?.value else { return false }
        return last.isOnlyRun && last.isLost(in: self)
    }

    /// The commands that start the ended tasks of a service again, in their containers.
    func commands(toRepeat tasks: [Shared<SwarmTask>], of service: Service) -> [Command] {
        guard rulesVersion >= .keptData else {
            return tasks.isEmpty ? [] : [.finishDeploy(service.id, restarts: true)]
        }
        return tasks.map { $0.value.isLive ? .setDesired($0.id, .shutdown) : .repeatTask($0.id) }
    }
    /// Changes where a service runs, without a new task for a command that has ended.
    ///
    /// Its last tasks get the new spec too, since the leader replaces an ended task of another spec.
    mutating func relocate(
        _ old: Shared<Service>,
        to spec: ServiceSpec,
        previous: ServiceSpec?,
        _ stamp: Stamp
    ) {
        let ended = rulesVersion >= .oneShots ? EndedCommand(old.value, in: self)?.tasks ?? [] : []
        var new = old.value
        new.amend(spec, stamp)
        new.previousSpec = previous
        write(new, over: old, stamp)
        for task in ended {
            let moved = task.changed {
                $0.template = new.template
                $0.specVersion = new.specVersion
            }
            write(moved, over: task, stamp)
        }
    }

    /// Whether a global service that is tied to one node has ended on the node that it was taken from.
    func hasEndedBeforeTakeOver(_ service: Service) -> Bool {
        guard let node = service.spec.tiedNode else { return false }
        return EndedCommand(service, in: self)?.tasks.contains {
            $0.value.node != node && $0.value.specVersion == service.specVersion
        } == true
    }
}
