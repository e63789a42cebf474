extension ServiceSpec {
    /// Whether two specs differ at most in their logins, and in what Waggle notes for itself.
    func isSameVersion(as other: ServiceSpec) -> Bool {
        var same = self
        for key in [
            ServiceLabel.sharesVolumes, ServiceLabel.pulledBuilds, ServiceLabel.projectService,
            ServiceLabel.projectContainer, ServiceLabel.projectExpose, ServiceLabel.projectRestarts,
            ServiceLabel.projectCheck, ServiceLabel.projectFiles, ServiceLabel.projectNetworks,
            ServiceLabel.projectProfiles, ServiceLabel.projectFollows, ServiceLabel.projectNear,
            ServiceLabel.projectImageDate, ServiceLabel.projectCreates, ServiceLabel.projectAccess,
        ] {
            same.annotations.labels[key] = other.annotations.labels[key]
        }
        if var container = task.container {
            container.registryAuth = other.task.container?.registryAuth
            same.task.runtime = .container(container)
        }
        return same == other
    }
}

/// A rollback returns to a version that has worked.
extension ClusterState {
    /// Whether an update leaves the target of a rollback as it is.
    ///
    /// It does if it changes nothing, or replaces a version that has not worked.
    func keepsPreviousSpec(of old: Service, at spec: ServiceSpec, _ stamp: Stamp) -> Bool {
        guard rulesVersion >= .keptData else { return keptPreviousSpec(of: old, at: spec) }
        if spec.isSameVersion(as: old.spec) {
            return old.previousSpec != nil || spec.annotations.isProject
        }
        return old.previousSpec != nil && isBroken(old, at: stamp.time)
    }

    /// Whether the service's current version has not worked.
    ///
    /// Its update has paused, its tasks have only ever failed within a minute, or none has run while older ones did.
    func isBroken(_ service: Service, at time: Timestamp) -> Bool {
        if service.updateStatus?.state == .paused { return true }
        if hasProven(service, at: time) { return false }
        let all = sharedTasks(of: service.id)
        let own = all.filter { service.hasVersion(of: $0.value) }
        let rule = RestartRule(service.spec)
        let mayExit = rule.isJob || rule.policy.condition != .any
        let hasFailed = own.contains { task in
            task.value.cause == .failed
                || task.value.hasEndedByItself && task.value.outsideStop == nil
                    && (task.value.observed != .complete || !mayExit)
        }
        let hasStarted = own.contains { $0.value.hasRun || $0.value.observed == .complete }
        // Of two updates in one breath, the first says nothing.
        let wasTried =
            service.spec.annotations.labels[ServiceLabel.after] != nil
            || own.contains { $0.value.meta.createdAt.advanced(by: 5) <= time }
        return hasFailed
            || wasTried && !hasStarted && !rule.isJob && all.contains(where: \.value.hasRun)
    }

    /// Whether a task of the service's current version has run for a minute.
    func hasProven(_ service: Service, at time: Timestamp) -> Bool {
        service.history?.isProven == true
            || sharedTasks(of: service.id).contains {
                service.hasVersion(of: $0.value) && $0.value.isProven(at: time)
            }
    }

    /// Remembers that a version has worked, since a later crash loop takes that task out of the history.
    mutating func noteEnd(of task: SwarmTask, _ stamp: Stamp) {
        guard rulesVersion >= .keptData, task.isProven(at: stamp.time),
            let old = task.service.flatMap({ services[$0] }), old.value.history?.isProven != true,
            old.value.previousSpec != nil, old.value.keeps(task.template)
        else { return }
        var new = old.value
        new.history = new.history ?? ServiceHistory()
        new.history?.isProven = true
        write(new, over: old, stamp)
    }

    /// The answer of rules 9 to 11, which only pass over a project's version that was held back.
    private func keptPreviousSpec(of old: Service, at spec: ServiceSpec) -> Bool {
        guard rulesVersion >= .projects, spec.annotations.isProject else { return false }
        if spec.isSameVersion(as: old.spec) { return true }
        guard old.spec.annotations.labels[ServiceLabel.after] != nil, old.spec.mode?.isJob != true
        else { return false }
        let started = sharedTasks(of: old.id).filter(\.value.hasRun)
        return !started.isEmpty && !started.contains { old.keeps($0.value.template) }
    }
}

extension SwarmTask {
    fileprivate func isProven(at now: Timestamp) -> Bool {
        guard hasRun, let start = time(since: .running) else { return false }
        let end = isLive ? now : times.last?.time ?? now
        return start.advanced(by: RestartRule.provenAfter) <= end
    }
}

extension Service {
    fileprivate func hasVersion(of task: SwarmTask) -> Bool {
        task.template === template || keeps(task.template)
    }
}
