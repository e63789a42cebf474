/// The services that a service waits for, by its label `waggle.after`.
extension Annotations {
    /// After a name: that service only has to have started.
    package static let startedSuffix = ":started"

    /// Their full names: a name is that of a service in the same stack, unless it begins with `/`.
    package var dependencies: [String] { conditions.map(\.name) }

    fileprivate var conditions: [(name: String, isStartEnough: Bool)] {
        (labels[ServiceLabel.after] ?? "").split { $0 == "," || $0.isWhitespace }.map { word in
            let isStartEnough = word.hasSuffix(Self.startedSuffix)
            let name = word.dropLast(isStartEnough ? Self.startedSuffix.count : 0)
            let full =
                name.first == "/"
                ? String(name.dropFirst()) : stack == "" ? String(name) : "\(stack)_\(name)"
            return (full, isStartEnough)
        }
    }
}

extension ClusterState {
    /// What the service's new tasks wait for; nil if they may start.
    package func obstacle(to service: Service) -> String? {
        Dependencies(self).awaited(by: service, for: .newVersion)?.text
    }

    /// When a deploy that changed a service at `start` has probably sent all its changes.
    ///
    /// `docker stack deploy` sends them one by one, in any order, and nothing marks its end. Returns
    /// nil if each service that this one waits for has got new tasks since, or `waggle deploy` has finished.
    func endOfDeploy(of service: Service, since start: Timestamp) -> Timestamp? {
        if service.history?.isFinished == true { return nil }
        let annotations = service.spec.annotations
        let isKnown = annotations.dependencies.allSatisfy { name in
            self.service(named: name).map {
                sharedTasks(of: $0.id).contains {
                    $0.value.meta.createdAt >= start && $0.value.restarts == 0
                }
            } ?? true
        }
        if isKnown { return nil }
        var last = start
        for other in annotations.stack == "" ? [] : members(ofStack: annotations.stack) {
            last = max(last, other.value.meta.updatedAt)
        }
        return start.endOfDeploy(after: last)
    }

    /// The names by which a service would wait for itself; nil if it would not.
    package func cycle(through own: Annotations) -> [String]? {
        var (seen, open) = (Set<String>(), own.dependencies.map { [own.name, $0] })
        while let path = open.popLast(), let name = path.last {
            if name.lowercased() == own.name.lowercased() { return path }
            guard seen.insert(name).inserted else { continue }
            open += (service(named: name)?.spec.annotations.dependencies ?? []).map { path + [$0] }
        }
        return nil
    }
}

extension Scheduler {
    /// Keeps a service's first tasks pending while it waits for others; `ServicePlan` holds the later ones.
    mutating func hold(_ id: ServiceID, _ turn: inout Turn) {
        let missing = missingNode(&turn)
        guard let number = services.place(of: id), missing != nil || !services[number].isNeverHeld,
            let service = turn.state.find(id)?.value
        else { return }
        let writer = turn.state.removedWriter(ofDataOf: service)
        guard
            service.spec.annotations.labels[ServiceLabel.after] != nil || missing != nil
                || writer != nil
                || services[number].groups.first?.tasks.first?.task.value.reason?.code
                    == .updateWaits
        else {
            services[number].isNeverHeld = !service.template.value.hasMounts
            return
        }
        // What it waits for is no change of a node, which would end its rest.
        services[number].rest = nil
        let order =
            writer.map { "waiting for the removed service \($0) to stop" } ?? turn.state.obstacle(
                to: service
            ) ?? deploy(of: service, &turn)
        guard let obstacle = order ?? missing else { return }
        for group in services[number].groups {
            for task in group.tasks.map(\.task.value) where task.cause == .wanted {
                if order == nil,
                    task.node != nil || !turn.state.volumes.uses(of: task.serviceSlot).isEmpty
                {
                    continue
                }
                turn.handled.insert(task.id)
                if task.reason?.has(obstacle) == true || turn.isFull || turn.isLeaving(task.id) {
                    continue
                }
                turn.commands.append(
                    .explain(.task(task.id), Reason(.updateWaits, obstacle, since: turn.time))
                )
            }
        }
    }

    /// The first tasks of a stack's new service, or of its changed job, wait for the rest of the deploy.
    private func deploy(of service: Service, _ turn: inout Turn) -> String? {
        guard service.spec.annotations.stack != "",
            service.spec.annotations.labels[ServiceLabel.schedule] == nil,
            let end = turn.state.endOfDeploy(
                of: service,
                since: service.jobStatus?.lastExecution ?? service.versionSince
            ), turn.time < end
        else { return nil }
        turn.wait(until: end)
        return "waiting for the rest of the deploy"
    }
}

extension Service {
    /// What it waits for.
    var conditions: [(name: String, isStartEnough: Bool)] {
        spec.annotations.conditions.filter { history?.skipped.contains($0.name) != true }
    }

    /// When it was created; for a project's service, when a write has last changed the spec of its tasks.
    fileprivate var versionSince: Timestamp {
        guard spec.annotations.isProject, previousSpecVersion != specVersion else {
            return meta.createdAt
        }
        return history?.writtenAt ?? meta.createdAt
    }
}

extension ServicePlan {
    /// Whether an update has to wait for the services that this one starts after.
    mutating func isHeldByOrder(since start: Timestamp) -> Bool {
        if state.obstacle(to: service) != nil { return true }
        // Once a slot has begun, the deploy was over.
        guard progress.open == progress.total,
            let end = state.endOfDeploy(of: service, since: start), time < end
        else { return false }
        wait(until: end)
        return true
    }

    /// Whether a slot must not start the new spec yet, whatever has happened to its old task.
    mutating func awaitsOrder(_ place: TaskSlot) -> Bool {
        progress.isHeld && !place.tasks.contains { $0.value.hasRun && isCurrent($0) }
    }
}
