/// What `waggle deploy` says once it has sent all its changes.
package struct DeployEnd: Hashable, Sendable, Codable {
    let services: [String]
    /// The version of the state before its first change.
    let since: UInt64
}

/// The end of `waggle deploy`'s writes, after which no task waits for the rest of the deploy.
extension ClusterState {
    /// The commands that end a deploy.
    ///
    /// As in Compose, a service that had exited before it starts again.
    package func commands(toFinish end: DeployEnd) -> [Command] {
        Set(end.services).sorted().compactMap { service(named: $0) }.compactMap { service in
            let restarts = hasExited(service, by: Version(end.since))
            if rulesVersion >= .projects { return .finishDeploy(service.id, restarts: restarts) }
            var spec = service.spec
            spec.task.forceUpdate &+= 1
            return restarts ? .updateService(service.id, service.meta.version, spec) : nil
        }
    }

    private func hasExited(_ service: Service, by version: Version) -> Bool {
        guard let mode = service.spec.mode, !mode.isJob else { return false }
        let slots = TaskSlot.places(sharedTasks(of: service.id), byNode: mode.isByNode)
        return slots.filter(RestartRule(service.spec).isOver).compactMap(\.tasks.last).contains {
            $0.value.meta.version <= version && service.keeps($0.value.template)
        }
    }

    mutating func finishDeploy(of id: ServiceID, restarts: Bool, _ stamp: Stamp) throws(Rejection) {
        guard let old = services[id], !old.value.isPendingDelete else {
            throw .missing("service", id)
        }
        var new = old.value
        new.history?.isFinished = true
        if restarts {
            var spec = new.spec
            spec.task.forceUpdate &+= 1
            new.amend(spec, stamp)
        }
        write(new, over: old, stamp)
    }
}

extension Service {
    /// Changes the spec of its tasks; unlike an update, it keeps the previous spec and runs no job.
    mutating func amend(_ new: ServiceSpec, _ stamp: Stamp) {
        spec = new
        template = Shared(TaskTemplate(new))
        specVersion = stamp.version
        updateStatus = nil
        meta.touch(stamp)
    }
}
