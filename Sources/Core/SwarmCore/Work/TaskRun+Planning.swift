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
        if share == .doubtful, task != nil { return nil }
        if container.isUnseen { return look }
        if end == nil {
            if awaitsRestart(at: now) { return look }
            judge(rules)
            explainEnd(at: now)
        }
        return end == nil
            ? stepForward(at: now, rules) : stepToEnd(at: now, rules, isLeaving: isLeaving)
    }

    private var look: Work.Step { .look(container: container.id ?? name) }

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

    /// The exit codes of a gate whose system call was refused, and of one that seccomp has killed.
    private static let gateFaults: [Int32] = [125, 159]
    static let gateFailure = "starting container failed: it cannot wait for its networks"

    /// Decides whether the task has ended or must end.
    private mutating func judge(_ rules: Work.Rules) {
        guard isWanted else {
            var status = status
            status.state = .shutdown
            status.message = "shutdown"
            status.error = ""
            end = status
            return
        }
        switch container {
        case .there where share != .own: break
        case .there(let sight):
            switch sight.state {
            case .exited(0, _): endAsComplete()
            case .exited(let code, _)
            where process.isReleased == .no && Self.gateFaults.contains(code):
                fail(
                    "\(Self.gateFailure) (exit code \(code)); "
                        + "allow Unix sockets in its seccomp or AppArmor profile"
                )
            case .exited(let code, let cause):
                let suffix = cause.isEmpty ? "" : ": \(cause)"
                fail("task: non-zero exit (\(code))" + suffix, hasRun: true)
            case .created where sight.pause != nil,
                .running where sight.pause != nil && task?.jobIteration == nil:
                fail("its container is from a build before 0.1.0", hasRun: sight.isRunning)
            case .running(let pid, _) where ![nil, 0, pid].contains(status.container?.pid):
                fail("the container was restarted", hasRun: true)
            case .running(_, .unhealthy(let output)) where process.isReleased == .yes:
                let suffix = output.isEmpty ? "" : ": \(output)"
                // To end it helps only if it has worked before, and if another one follows.
                if let early = earlyStart(rules),
                    status.state < .running || task?.restarts ?? 0 >= early.restartsMax
                {
                    showHealth(SwarmTask.unhealthy + suffix)
                } else {
                    fail(SwarmTask.unhealthy + suffix, hasRun: true)
                }
            case .running(_, .paused): showHealth(SwarmTask.paused)
            case .running where [.unhealthy, .paused].contains(TaskCondition(status)):
                showHealth("")
            case .running, .created: break
            }
        case .none where status.state >= .starting: fail("No such container: \(name ?? "")")
        case .none: break
        case .unseen: preconditionFailure("task \(id) is judged by containers that were not seen")
        }
    }

    private func earlyStart(_ rules: Work.Rules) -> EarlyStart? {
        task?.service.flatMap { rules.earlyStarts[$0] }
    }

    private mutating func showHealth(_ text: String) {
        reporting.note.health = text
        _ = showNote()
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
        if hasRun { status.message = SwarmTask.started }
        status.state = !hasRun && status.state < .starting ? .rejected : .failed
        status.error = error
        end = status
        attempts = Attempts()
    }

    // MARK: The way to a running task

    private mutating func stepForward(at now: Moment, _ rules: Work.Rules) -> Work.Step? {
        enter(.preparing, "preparing")
        if share == .none {
            // Managers stop the task before this one only once this one is ready.
            enter(.ready, "prepared")
            return nil
        }
        if container == .none, !files.isPulled { return .pull }
        files.areStored = true
        guard let sight = container.sight else { return .create }
        if share == .borrowed { return .reuse(container: sight.id) }
        show(sight)
        guard case .running(let pid, let health) = sight.state else {
            enter(.ready, "prepared")
            // Health checks would run while it waits at its gate.
            guard let task, task.desired >= .running else { return nil }
            enter(.starting, "starting")
            return .start(container: sight.id)
        }
        enter(.starting, "starting")
        if let step = stepToConnect(pid) { return step }
        if process.isReleased != .yes {
            return .release(container: sight.id, pid: pid, isClosed: process.isReleased == .no)
        }
        if health == .paused { return ties.announced == .no ? nil : .drain }
        if status.state < .running, health != .healthy, health != .unchecked {
            let isEarly = earlyStart(rules) != nil
            if isEarly != (ties.announced == .yes) { return isEarly ? .announce : .drain }
            // A daemon that starts again needs them.
            if isEarly { status.ports = reporting.note.ports }
            if health != .outdated { return nil }
        }
        if health == .starting { return nil }
        if health == .outdated {
            container = .unseen(id: sight.id)
            attempts.notBefore = now.advanced(milliseconds: rules.healthMilliseconds)
            return look
        }
        if now < process.yieldsUntil { return ties.announced == .no ? nil : .drain }
        if ties.announced != .yes { return .announce }
        let isOfImage =
            health == .healthy && task?.template.value.spec.container?.hasHealthCheck == nil
        enter(.running, isOfImage ? SwarmTask.startedHealthy : SwarmTask.started)
        return nil
    }

    private mutating func stepToConnect(_ pid: Int32) -> Work.Step? {
        // The resolver and the names have ended with the earlier process.
        if let holder = process.holder, holder != pid {
            ties = Ties(wired: .maybe, served: .maybe, announced: .maybe)
        }
        process.holder = pid
        if ties.wired != .yes { return .wire(pid: pid) }
        return ties.served == .yes ? nil : .serve(pid: pid)
    }

    private mutating func show(_ sight: ContainerSight) {
        var shown = ContainerStatus()
        shown.id = sight.id
        shown.pid = sight.pid ?? 0
        shown.hasOwnVolumes = sight.hasOwnVolumes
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
            process.drain.since = process.drain.since ?? now
            let grace =
                isLeaving || process.isReleased == .no ? 0 : graceSeconds
            return .stop(container: sight.id, graceSeconds: grace)
        }
        if let sight = container.sight, share == .own { show(sight) }
        let limit = endLimit ?? now.advanced(milliseconds: rules.endMilliseconds)
        endLimit = limit
        let isTied = ties != Ties()
        let unwire = Work.Step.unwire(files: hasContainer ? containerTask : nil)
        if isTied, now < limit { return unwire }
        if let end, end.state > status.state { status = end }
        if isTied { return unwire }
        guard let id = container.id else {
            return files.areStored ? .removeFiles(containerTask) : nil
        }
        files.areStored = true
        return task == nil ? .removeContainer(id, files: containerTask) : nil
    }
}
