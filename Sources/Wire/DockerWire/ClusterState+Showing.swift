import SwarmCore

extension ClusterState {
    /// The service as its user wrote it, with its virtual address on the ingress network first.
    func shown(_ service: Service) -> Service {
        var service = service
        // A paused update is the only state at which `docker` stops to wait for a job.
        if let task = failedTask(ofJob: service) {
            var status = UpdateStatus()
            (status.state, status.startedAt) = (.paused, service.meta.updatedAt)
            status.message = "the job has failed and is not restarted: \(task.status.error)"
            service.updateStatus = status
        }
        if let job = ScheduledJob(service, in: self), !job.isRunning,
            job.lastStart == nil || job.lastRun?.hasFailed != true
        {
            // Otherwise `docker service create` would wait for the first run.
            var status = UpdateStatus()
            (status.state, status.message) = (.completed, "waiting for the next scheduled run")
            (status.startedAt, status.completedAt) = (
                service.meta.updatedAt, service.meta.updatedAt
            )
            service.updateStatus = status
        } else if service.updateStatus?.state == .updating,
            let why = obstacle(to: service)
        {
            service.updateStatus?.message = why
        }
        if let notice = service.stopNotice {
            // Otherwise `docker service update` would wait without end.
            var status = UpdateStatus()
            (status.state, status.startedAt, status.message) = (
                .paused, service.meta.updatedAt, notice
            )
            service.updateStatus = status
        }
        service.meta = calendar.dated(service.meta)
        if let status = service.updateStatus {
            service.updateStatus?.startedAt = status.startedAt.map(calendar.date)
            service.updateStatus?.completedAt = status.completedAt.map(calendar.date)
        }
        if let last = service.jobStatus?.lastExecution {
            service.jobStatus?.lastExecution = calendar.date(at: last)
        }
        service.spec = shown(service.spec)
        service.previousSpec = service.previousSpec.map(shown)
        let all = service.endpoint?.virtualIPs ?? []
        let ingress = all.filter { network($0.network)?.spec.isIngress ?? false }
        if !ingress.isEmpty {
            service.endpoint?.virtualIPs = ingress + all.filter { !ingress.contains($0) }
        }
        return service
    }
}

extension SwarmCalendar {
    /// The object with dates instead of the swarm's times.
    func dated<Object>(_ object: Object, _ meta: WritableKeyPath<Object, Meta>) -> Object {
        var new = object
        new[keyPath: meta] = dated(object[keyPath: meta])
        return new
    }

    /// When the task got its state: by its node's clock, unless that was far ahead.
    func date(ofStatus task: SwarmTask) -> Timestamp {
        let status = task.status
        if status.time == .zero { return date(at: task.meta.createdAt) }
        guard status.appliedBy != nil, status.time != status.appliedAt else {
            return date(at: status.time)
        }
        let applied = date(at: status.appliedAt)
        return status.time.duration(since: applied) > .seconds(60) ? applied : status.time
    }
}
