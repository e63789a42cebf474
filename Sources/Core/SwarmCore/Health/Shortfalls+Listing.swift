import Base

/// The list that the doctor, the page and the metrics show.
extension Shortfalls {
    /// `reports`: what nodes say of the service's tasks.
    mutating func all(of service: Service, reports: [Problem]) -> [Shortfall] {
        let status = ServiceStatus(service, in: state)
        var found: [Lack] = []
        if !service.isStopped {
            // What managers remember says more than the history of tasks does.
            let remembered = repeatedFailures(of: status) + runTroubles(of: service)
            found =
                lacks(of: status).filter { lack in
                    !remembered.contains { $0.trouble.kind == lack.trouble.kind }
                } + remembered
            if found.allSatisfy({ $0.trouble.kind == .unknown }),
                let failed = failedDeploy(of: status) ?? awaitedData(of: status)
            {
                found = [failed]
            }
            found += forbiddenTask(of: status)
        }
        return found.map {
            Shortfall(
                subject: .service(service.name),
                kind: $0.trouble.kind,
                cause: "\(service.name): \($0.cause)".clipped(to: 700),
                fix: $0.fix(for: service)
            )
        } + shortfalls(of: service, reports)
    }

    /// Waiting cannot end this, so it does not wait for the minute, also in a stack.
    private func awaitedData(of status: ServiceStatus) -> Lack? {
        let decision = status.awaitedDecisions(at: time).first {
            // A drain may be brief.
            $0.kind == .data
                && $0.detail.firstRange(of: OperatorDecision.drainedNode.rawValue) == nil
        }
        return decision.map { Lack("a task cannot start", $0) }
    }

    private func repeatedFailures(of status: ServiceStatus) -> [Lack] {
        let service = status.service
        let failing = status.repeatedFailures(at: time)
        guard let cause = failing.first?.cause else { return [] }
        let subject =
            failing.count == 1 ? "1 task keeps ending" : "\(failing.count) tasks keep ending"
        guard TaskCondition(error: cause) == .outOfMemory,
            let bytes = service.spec.task.resources?.limits?.memoryBytes, bytes > 0
        else {
            return [Lack(subject, Trouble(.crashing, cause))]
        }
        let raise =
            service.spec.annotations.isProject
            ? "raise its mem_limit, and deploy"
            : "run 'docker service update --limit-memory \(bytes >> 19)m \(service.name)'"
        return [
            Lack(
                subject,
                Trouble(
                    .crashing,
                    "\(cause), at its limit of \(bytes >> 20) MiB",
                    fix: "make it use less, or \(raise)"
                )
            )
        ]
    }

    private func forbiddenTask(of status: ServiceStatus) -> [Lack] {
        guard let needed = status.service.spec.task.container.map(HostAccess.init(for:)),
            needed != HostAccess()
        else { return [] }
        for task in status.slots.flatMap(\.place.standing)
        where task.value.isServing && status.isCurrent(task) {
            guard SlotStatus(task.value, in: state) != .lost,
                let node = task.value.node.flatMap(state.node), let description = node.description,
                description.problem == nil, let why = needed.refusal(by: description.access)
            else { continue }
            let text = "a task still runs on \(node.callName), which \(why)"
            return [
                Lack(
                    "",
                    Trouble(
                        .permission,
                        text,
                        fix: "allow that again, or take it out of the service"
                    )
                )
            ]
        }
        return []
    }

    /// What `waggle deploy` calls failed; a rollback that a user has asked for is no failure, and a backup may pause a task.
    private mutating func failedDeploy(of status: ServiceStatus) -> Lack? {
        let service = status.service
        let isRolledBack = [.rollbackStarted, .rollbackCompleted].contains(
            service.updateStatus?.state
        )
        guard !isRolledBack || service.previousSpec == nil, status.pausedTask == nil else {
            return nil
        }
        let logs = "see 'docker service logs \(service.name)'"
        guard service.spec.annotations.isProject else {
            guard isRolledBack, let why = service.updateStatus?.message else { return nil }
            let fix =
                "\(logs), then deploy a correction; to stay with this version, run 'docker service update \(service.name)'"
            return Lack("it was rolled back", Trouble(.update, why, fix: fix))
        }
        let rollout = Rollout(status, &self)
        if rollout.startingSeconds > service.spec.checkSeconds + Deploy.graceSeconds {
            let text =
                "it \(SlotStatus.slowStart(hasHealthCheck: service.spec.task.container?.hasHealthCheck))"
            return Lack(
                "",
                Trouble(
                    .unhealthy,
                    text,
                    fix: "correct the program or its healthcheck, or set its start_period; \(logs)"
                )
            )
        }
        guard rollout.phase == .failed else { return nil }
        if let decision = status.awaitedDecisions(at: time).first {
            return Lack("it cannot start", decision)
        }
        return Lack(
            "it has failed",
            Trouble(
                rollout.hasEnded ? .stopped : .update,
                rollout.detail,
                fix: "\(logs), then run 'waggle deploy'"
            )
        )
    }
}
