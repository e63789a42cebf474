/// The services that a service waits for, by its label `waggle.after`.
extension Annotations {
    /// Their full names: a name is that of a service in the same stack, unless it begins with `/`.
    package var dependencies: [String] {
        (labels[ServiceLabel.after] ?? "").split { $0 == "," || $0.isWhitespace }.map { name in
            name.first == "/"
                ? String(name.dropFirst()) : stack == "" ? String(name) : "\(stack)_\(name)"
        }
    }
}

extension ClusterState {
    /// What the service's new tasks wait for; nil if they may start.
    package func obstacle(to service: Service) -> String? {
        service.spec.annotations.dependencies.lazy.compactMap { name -> String? in
            guard let other = self.service(named: name) else {
                return "waiting for \(name) to be created"
            }
            if other.spec.mode?.isJob == true {
                return isComplete(other) ? nil : "waiting for the job \(name) to complete"
            }
            let isUp = sharedTasks(of: other.id).contains { task in
                task.value.observed == .running && task.value.desired == .running
                    && task.value.node.flatMap { find($0) }?.value.status.state != .down
            }
            return isUp ? nil : "waiting for \(name) to have a healthy task"
        }.first
    }

    private func isComplete(_ job: Service) -> Bool {
        let iteration = job.jobStatus?.iteration ?? .zero
        let rows = sharedTasks(of: job.id).filter { $0.value.jobIteration ?? .zero == iteration }
        let places = TaskSlot.places(rows, byNode: job.spec.mode == .globalJob)
        let complete = places.count { $0.tasks.last?.value.observed == .complete }
        if case .replicatedJob(_, let total)? = job.spec.mode { return complete >= total }
        return complete > 0 && complete == places.count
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
    /// Keeps a service's first tasks pending while it waits for others; replacements never wait.
    mutating func hold(_ id: ServiceID, _ turn: inout Turn) {
        guard let service = turn.state.find(id)?.value, let number = services.place(of: id),
            service.spec.annotations.labels[ServiceLabel.after] != nil
                || services[number].groups.first?.tasks.first?.task.value.reason?.code
                    == .updateWaits
        else { return }
        // What it waits for is no change of a node, which would end its rest.
        services[number].rest = nil
        guard let obstacle = turn.state.obstacle(to: service) else { return }
        for group in services[number].groups {
            for task in group.tasks.map(\.task.value) where task.cause == .wanted {
                turn.handled.insert(task.id)
                if task.reason?.text == obstacle || turn.isFull || turn.isLeaving(task.id) {
                    continue
                }
                turn.commands.append(
                    .explain(.task(task.id), Reason(.updateWaits, obstacle, since: turn.time))
                )
            }
        }
    }
}
