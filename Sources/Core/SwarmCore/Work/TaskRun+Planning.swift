import Base

extension TaskRun {
    /// The next step that the known facts ask for; nil while there is nothing to do.
    ///
    /// It also moves the task's status to the state that the facts show.
    mutating func nextStep(
        at now: Moment,
        _ rules: Work.Rules,
        isLeaving: Bool
    ) -> Work.Step? {
        if let task, case .attachment(let container) = task.template.value.spec.runtime {
            hold(container)
            return nil
        }
        if network.isUnseen || container.isUnseen {
            return .look(
                network: network.id ?? Work.networkContainerName(of: id),
                container: container.id ?? name
            )
        }
        if end == nil { judge() }
        return end == nil ? stepForward() : stepToEnd(at: now, rules, isLeaving: isLeaving)
    }

    /// Reports the place of a container outside of services, which its user starts and ends.
    private mutating func hold(_ container: String) {
        guard end == nil else { return }
        if !isWanted { return enter(.shutdown, "shutdown") }
        var shown = ContainerStatus()
        shown.id = container
        status.container = shown
        enter(.running, "started")
    }

    // MARK: How a task ends

    /// Decides whether the task has ended or must end.
    private mutating func judge() {
        guard isWanted else {
            var status = status
            status.state = .shutdown
            status.message = "shutdown"
            status.error = ""
            end = status
            return
        }
        switch container {
        case .there(let sight):
            switch sight.state {
            case .exited(0, _): endAsComplete()
            case .exited(let code, let cause):
                let suffix = cause.isEmpty ? "" : ": \(cause)"
                fail("task: non-zero exit (\(code))" + suffix, hasRun: true)
            case .running(_, .unhealthy): fail("unhealthy container", hasRun: true)
            case .running, .created:
                if network.sight?.isRunning != true { fail("the task's pause container exited") }
            }
        case .none where status.state >= .starting: fail("No such container: \(name ?? "")")
        case .none:
            if case .exited? = network.sight?.state { fail("the task's pause container exited") }
        case .unseen: preconditionFailure("task \(id) is judged by containers that were not seen")
        }
    }

    private mutating func endAsComplete() {
        var status = status
        status.state = .complete
        status.message = "finished"
        status.error = ""
        end = status
    }

    /// A task that fails before its start is rejected, like SwarmKit's.
    mutating func fail(_ error: String, hasRun: Bool = false) {
        guard end == nil else { return }
        var status = status
        // The container may have started without this node's report of it.
        if hasRun { status.message = "started" }
        status.state = !hasRun && status.state < .starting ? .rejected : .failed
        status.error = error
        end = status
        attempts = Attempts()
    }

    // MARK: The way to a running task

    private mutating func stepForward() -> Work.Step? {
        enter(.preparing, "preparing")
        if container == .none, !files.isPulled { return .pull }
        guard let holder = network.sight, let pid = holder.pid else {
            return .createNetworkContainer
        }
        if ties.wired != .yes { return .wire(pid: pid) }
        if ties.served != .yes { return .serve(pid: pid) }
        files.areStored = true
        guard let sight = container.sight else { return .create(networkContainer: holder.id) }
        show(sight)
        guard case .running(_, let health) = sight.state else {
            enter(.ready, "prepared")
            guard let task, task.desired >= .running else { return nil }
            enter(.starting, "starting")
            return .start(container: sight.id)
        }
        enter(.starting, "starting")
        if health == .starting { return nil }
        if ties.announced != .yes { return .announce }
        enter(.running, "started")
        return nil
    }

    private mutating func show(_ sight: ContainerSight) {
        var shown = ContainerStatus()
        shown.id = sight.id
        shown.pid = sight.pid ?? 0
        if case .exited(let code, _) = sight.state { shown.exitCode = code }
        if end == nil { status.container = shown } else { end?.container = shown }
    }

    // MARK: The way to nothing

    private mutating func stepToEnd(
        at now: Moment,
        _ rules: Work.Rules,
        isLeaving: Bool
    ) -> Work.Step? {
        if ties.announced != .no { return .drain }
        if let sight = container.sight, sight.isRunning {
            let grace = isLeaving ? 0 : graceSeconds ?? rules.graceSeconds
            return .stop(container: sight.id, graceSeconds: grace)
        }
        if let sight = container.sight { show(sight) }
        let limit = endLimit ?? now.advanced(milliseconds: rules.endMilliseconds)
        endLimit = limit
        let isTied = ties != Ties()
        if isTied, now < limit { return .unwire }
        if let end, end.state > status.state { status = end }
        if let id = network.id { return .removeNetworkContainer(id) }
        if isTied { return .unwire }
        guard let id = container.id else { return files.areStored ? .removeFiles : nil }
        files.areStored = true
        return task == nil ? .removeContainer(id) : nil
    }
}
