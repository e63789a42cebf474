/// What `waggle deploy` says once it has sent all its changes.
package struct DeployEnd: Hashable, Sendable, Codable {
    let services: [String]
    /// The version of the state before its first change.
    let since: UInt64
    var options: Deploy.Options?
}

/// The end of `waggle deploy`'s writes, after which no task waits for the rest of the deploy.
extension ClusterState {
    /// The commands that end a deploy.
    ///
    /// As in Compose, a service that had exited before it starts again.
    package func commands(toFinish end: DeployEnd) -> [Command] {
        let written: [Service] = Set(end.services).sorted().compactMap { service(named: $0) }
        let history = ProjectHistory(of: written.first?.spec.annotations.stack ?? "", in: self)
        return ownerChanges(by: written, external: end.options?.externalVolumes ?? [])
            + history.removalsOfLeftovers
            + written.flatMap { service -> [Command] in
                let isForced =
                    end.options?.recreated.contains(service.name) == true
                    && hasTask(service, from: Version(end.since))
                let exited = isForced ? [] : exitedTasks(of: service, by: Version(end.since))
                let skipped = service.spec.annotations.dependencies.filter {
                    end.options?.leftOut.contains($0) == true
                }
                return [.finishDeploy(service.id, restarts: isForced)]
                    + commands(toRepeat: exited, of: service)
                    + (service.isStopped ? [.setStopped(service.id, false)] : [])
                    + (skipped.isEmpty
                        ? [] : [.skipOrder(service.id, skipped)])
            }
    }

    /// Whether a task from before a deploy would stay.
    private func hasTask(_ service: Service, from version: Version) -> Bool {
        service.spec.mode?.isJob != true
            && countTasks(of: service.id) {
                $0.value.isStanding && $0.value.specVersion <= version
                    && service.keeps($0.value.template)
            } > 0
    }

    private func exitedTasks(of service: Service, by version: Version) -> [Shared<SwarmTask>] {
        guard service.spec.mode?.isJob != true else { return [] }
        return (EndedCommand(service, in: self)?.tasks ?? []).filter {
            $0.value.meta.version <= version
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
