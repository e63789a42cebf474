/// Commands on services.
extension ClusterState {
    mutating func create(
        _ id: ServiceID,
        _ spec: ServiceSpec,
        _ stamp: Stamp
    ) throws(Rejection) {
        try check(spec, of: nil)
        guard services[id] == nil, service(named: spec.annotations.name) == nil else {
            throw Rejection(
                .alreadyExists,
                "service \(spec.annotations.name) already exists",
                field: "spec.annotations.name"
            )
        }
        var service = Service(id: id, meta: Meta(stamp), spec: spec)
        service.reason = reasonOfAllocation(service, stamp)
        if spec.mode?.isJob ?? false {
            service.jobStatus = JobStatus()
            service.jobStatus?.lastExecution = stamp.time
        }
        noteDeploy(of: &service, isNew: true, stamp)
        write(service, over: nil, stamp)
        noteImage(of: spec, after: nil)
        findUses(of: service, stamp)
    }

    mutating func update(
        _ id: ServiceID,
        _ version: Version,
        _ spec: ServiceSpec,
        _ stamp: Stamp
    ) throws(Rejection) {
        guard let old = services[id], !old.value.isPendingDelete else {
            throw .missing("service", id)
        }
        guard old.value.meta.version == version else {
            throw .outOfSequence(old.value.meta.version)
        }
        try check(spec, of: old.value)
        var new = replaced(old.value, spec, stamp)
        if keepsPreviousSpec(of: old.value, at: spec, stamp) {
            new.previousSpec = old.value.previousSpec
            new.previousSpecVersion = old.value.previousSpecVersion
        }
        noteDeploy(of: &new, isNew: false, stamp)
        writeSpec(new, over: old, stamp)
        let isRollback =
            rulesVersion >= .keptData && spec.annotations.isProject
            && builds.isOlder(spec.task.container, than: old.value.spec.task.container)
        noteImage(of: spec, after: old.value.spec, isRollback: isRollback)
    }

    mutating func rollBack(_ id: ServiceID, _ version: Version, _ stamp: Stamp) throws(Rejection) {
        guard let old = services[id], !old.value.isPendingDelete else {
            throw .missing("service", id)
        }
        guard old.value.meta.version == version else {
            throw .outOfSequence(old.value.meta.version)
        }
        guard let spec = specForRollback(of: old.value) else {
            throw Rejection(.failedPrecondition, "service \(id) does not have a previous spec")
        }
        // Objects that the previous spec refers to may have been removed.
        try check(spec, of: old.value)
        // The two specs change places, so a second rollback restores the newer one, unless that is broken.
        var new = replaced(old.value, spec, stamp)
        if rulesVersion >= .keptData, isBroken(old.value, at: stamp.time) {
            new.previousSpec = spec
            new.previousSpecVersion = old.value.previousSpecVersion
        }
        var status = UpdateStatus()
        status.state = .rollbackStarted
        status.message = "manually requested rollback"
        status.startedAt = stamp.time
        // A job restarts at once, so there is no rollback to track.
        new.updateStatus = spec.mode?.isJob ?? false ? nil : status
        writeSpec(new, over: old, stamp)
        noteImage(of: new.spec, after: old.value.spec, isRollback: true)
    }

    /// Starts an automatic rollback.
    ///
    /// A rollback that fails is not rolled back, since that would restore the spec that failed
    /// first.
    mutating func revert(
        _ id: ServiceID,
        _ version: Version,
        _ why: String,
        _ stamp: Stamp
    ) throws(Rejection) {
        guard let old = services[id], !old.value.isPendingDelete else {
            throw .missing("service", id)
        }
        guard old.value.specVersion == version, old.value.updateStatus?.state == .updating else {
            throw .stale("service \(id) is not on its way to that spec any more")
        }
        var new = old.value
        var status = UpdateStatus()
        status.state = .rollbackStarted
        status.message = why
        status.startedAt = stamp.time
        do throws(Rejection) {
            guard let spec = specForRollback(of: old.value) else {
                throw Rejection(.failedPrecondition, "there is no spec before it")
            }
            try check(spec, of: old.value)
            new = replaced(old.value, spec, stamp)
            new.previousSpec = nil
            new.previousSpecVersion = nil
        } catch {
            status.state = .paused
            status.message = "\(why); it cannot be rolled back: \(error.message)"
            status.startedAt = old.value.updateStatus?.startedAt
            new.meta.touch(stamp)
        }
        new.updateStatus = status
        writeSpec(new, over: old, stamp)
        noteImage(of: new.spec, after: old.value.spec, isRollback: true)
    }

    /// The previous spec, with the newer credentials for its registry; its own may have expired.
    ///
    /// A login that a project has dropped does not come back.
    private func specForRollback(of service: Service) -> ServiceSpec? {
        guard rulesVersion >= .homes, var spec = service.previousSpec,
            var old = spec.task.container, let new = service.spec.task.container,
            new.registryAuth == nil
                ? rulesVersion >= .keptData && service.spec.annotations.isProject
                : ImageReference.registry(of: old.image) == ImageReference.registry(of: new.image)
        else { return service.previousSpec }
        old.registryAuth = new.registryAuth
        spec.task.runtime = .container(old)
        return spec
    }

    private mutating func writeSpec(_ new: Service, over old: Shared<Service>, _ stamp: Stamp) {
        noteProject(of: old.value)
        write(new, over: old, stamp)
        noteOwners(by: new)
        passRestartPolicy(of: new, after: old.value, stamp)
        // A label replaces no task.
        if VolumePolicy(new.spec.annotations.labels)
            != VolumePolicy(old.value.spec.annotations.labels)
            || rulesVersion >= .keptData
                && new.spec.annotations.labels.failsOver
                    != old.value.spec.annotations.labels.failsOver
        {
            findUses(of: new, stamp)
        } else if new.spec.mode != old.value.spec.mode {
            notePins(of: new, stamp)
        }
    }

    private func replaced(_ old: Service, _ spec: ServiceSpec, _ stamp: Stamp) -> Service {
        var new = old
        new.meta.touch(stamp)
        new.previousSpec = old.spec
        new.previousSpecVersion = old.specVersion
        new.updateStatus = nil
        new.spec = spec
        let template = TaskTemplate(spec)
        if template != old.template.value { new.template = Shared(template) }
        if !new.keeps(old.template) { new.history?.isProven = false }
        if !spec.makesSameTasks(as: old.spec) { new.specVersion = stamp.version }
        if rulesVersion >= .pins, spec.task.container?.image != old.spec.task.container?.image {
            new.history = old.history ?? ServiceHistory()
            new.history?.imageSince = stamp.time
        }
        // As in Docker, a job runs again with an unchanged spec too.
        let runsAgain =
            rulesVersion >= .reruns && spec.annotations.labels[ServiceLabel.schedule] == nil
        if spec.mode?.isJob ?? false, runsAgain || spec != old.spec {
            new.memory = memory(afterRunOf: old)
            new.jobStatus = JobStatus()
            new.jobStatus?.iteration = stamp.version
            new.jobStatus?.lastExecution = stamp.time
        }
        new.reason = reasonOfAllocation(new, stamp)
        return new
    }

    private func reasonOfAllocation(_ service: Service, _ stamp: Stamp) -> Reason? {
        isAllocated(service)
            ? nil
            : Reason(.waitsForAllocation, "waits for addresses and ports", since: stamp.time)
    }

    /// The first phase of a removal: frees the service's name and stops its tasks.
    ///
    /// The service keeps its allocations until the last task is removed.
    mutating func remove(_ id: ServiceID, _ stamp: Stamp) throws(Rejection) {
        guard let old = services[id], !old.value.isPendingDelete else {
            throw .missing("service", id)
        }
        noteProject(of: old.value)
        guard hasTasks(id) else {
            erase(old, stamp)
            return
        }
        var new = old.value
        new.meta.touch(stamp)
        new.isPendingDelete = true
        new.reason = Reason(.removalWaits, "waits for its tasks to go", since: stamp.time)
        write(new, over: old, stamp)
    }

    /// The second phase of a removal.
    mutating func finishIfUnused(_ id: ServiceID, _ stamp: Stamp) {
        guard let old = services[id], old.value.isPendingDelete, !hasTasks(id) else { return }
        erase(old, stamp)
    }

    private mutating func erase(_ old: Shared<Service>, _ stamp: Stamp) {
        release(old.value.endpoint, of: old.value.id, stamp)
        let networks = wantedNetworks(of: old.value.template)
        write(nil as Service?, over: old, stamp)
        trimHomes(stamp)
        trimUses(stamp)
        for network in networks { finishIfUnused(network, stamp) }
    }

    mutating func release(_ endpoint: Endpoint?, of id: ServiceID, _ stamp: Stamp) {
        guard let endpoint else { return }
        ipamState.release(endpoint.ports, of: id)
        for address in endpoint.virtualIPs {
            ipamState.release(address.address.address, in: address.network, at: stamp.time)
        }
    }

    mutating func setUpdateStatus(
        _ id: ServiceID,
        _ status: UpdateStatus?,
        _ stamp: Stamp
    ) throws(Rejection) {
        guard let old = services[id] else { throw .missing("service", id) }
        let before = old.value.updateStatus
        // Rejects a status of an earlier update. The next update starts without a status.
        if let status,
            before == nil ? status.state != .updating : status.startedAt != before?.startedAt
        {
            throw .stale("service \(id) is not in that update any more")
        }
        var new = old.value
        new.updateStatus = status
        switch status?.state {
        case .paused, .rollbackPaused:
            new.reason = Reason(.updateWaits, status?.message ?? "", since: stamp.time)
        default: if new.reason?.code == .updateWaits { new.reason = nil }
        }
        new.meta.touch(stamp)
        write(new, over: old, stamp)
    }

    mutating func rebalance(
        _ id: ServiceID,
        _ isWanted: Bool,
        _ stamp: Stamp
    ) throws(Rejection) {
        guard let old = services[id], !old.value.isPendingDelete else {
            throw .missing("service", id)
        }
        guard case .replicated = old.value.spec.mode else {
            throw Rejection(.failedPrecondition, "only replicated services can be spread anew")
        }
        var new = old.value
        new.rebalancesSince = isWanted ? stamp.time : nil
        new.meta.touch(stamp)
        write(new, over: old, stamp)
    }

    mutating func setJobStatus(
        _ id: ServiceID,
        _ status: JobStatus,
        _ stamp: Stamp
    ) throws(Rejection) {
        guard let old = services[id] else { throw .missing("service", id) }
        guard status.iteration >= old.value.jobStatus?.iteration ?? .zero else {
            throw .stale("service \(id) is at a later iteration of its job")
        }
        var new = old.value
        new.memory = memory(afterRunOf: old.value)
        new.jobStatus = status
        // A run that a user starts comes with the date of one manager.
        if rulesVersion >= .calendar, status.lastExecution != nil {
            new.jobStatus?.lastExecution = stamp.time
        }
        new.meta.touch(stamp)
        write(new, over: old, stamp)
    }
}
