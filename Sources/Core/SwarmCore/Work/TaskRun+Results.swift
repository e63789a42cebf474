import Base

extension TaskRun {
    /// Takes over the result of a step that has ended.
    mutating func finish(
        _ running: Running,
        _ end: Work.StepEnd,
        at now: Moment,
        _ rules: Work.Rules
    ) {
        self.running = nil
        if case .failed(let failure) = end {
            take(failure, of: running.step, at: now, rules)
            return
        }
        switch (running.step, end) {
        case (.wire, .wired(let ports)):
            ties.wired = .yes
            reporting.note.ports = ports
        case (.start, .gated(let sight)): (container, process.isReleased) = (Known(sight), .no)
        case (.start, .container(let sight)), (.release, .container(let sight)):
            (container, process.isReleased) = (Known(sight), .yes)
        case (.look, .container(let sight)), (.create, .container(let sight)),
            (.stop, .container(let sight)):
            container = Known(sight)
        case (.reuse, .container(let sight)):
            container = Known(sight)
            if sight != nil { share = .own }
        case (.removeContainer, _): (container, files.areStored) = (.none, false)
        case (.removeFiles, _): files.areStored = false
        default: tie(running.step)
        }
        if running.isDoubtful, running.step.mayBeOutdated, end != .done { doubt(running.step) }
        if case .look = running.step {
            // A look says nothing about the step that failed before it.
            attempts.failedLooks = 0
            if attempts.failures == 0 { attempts.cause = nil }
            return
        }
        attempts = Attempts()
        reporting.note.retry = ""
        // It said why the container was waiting.
        if case .release = running.step, status.state == .starting { status.error = "" }
        if running.step == .drain, container.sight?.isRunning == true {
            attempts.notBefore = now.advanced(milliseconds: rules.drainMilliseconds)
            attempts.drainedAt = now
        }
    }

    /// Notes what a step has done outside of the engine.
    private mutating func tie(_ step: Work.Step) {
        switch step {
        case .pull: files.isPulled = true
        case .wire: ties.wired = .yes
        case .serve: ties.served = .yes
        case .release: process.isReleased = .yes
        case .announce: ties.announced = .yes
        case .drain: ties.announced = .no
        case .unwire: ties = Ties()
        default: break
        }
    }

    private mutating func take(
        _ failure: Work.Failure,
        of step: Work.Step,
        at now: Moment,
        _ rules: Work.Rules
    ) {
        if failure.kind == .waiting {
            attempts.notBefore = now.advanced(milliseconds: rules.retryMilliseconds)
            return
        }
        // Only the exit code tells whether a program that may have run has failed.
        if failure.hasProcessEnded, failure.kind != .final, process.isReleased != .no {
            giveUp(step)
            attempts.cause = "the engine has not reported its container's exit code"
            attempts.notBefore = now.advanced(milliseconds: rules.retryMilliseconds)
            return
        }
        if failure.kind != .passing { giveUp(step) }
        if case .look = step { attempts.failedLooks += 1 } else { attempts.failures += 1 }
        attempts.cause = step.failurePrefix + failure.message
        let pause = rules.pause(afterFailures: max(attempts.failures, attempts.failedLooks))
        attempts.notBefore = now.advanced(milliseconds: pause)
        guard step.isForward, end == nil else { return }
        // After a restart of the daemon a task is connected again, and serves its clients meanwhile.
        if step.isLocal, failure.kind != .final, status.state == .running {
            reporting.note.retry = step.errorPrefix + failure.message
            return
        }
        if failure.kind == .final || attempts.failures >= rules.attemptsMax {
            fail(step.errorPrefix + failure.message)
        }
    }

    /// Notes that a step may or may not have been carried out.
    mutating func giveUp(_ step: Work.Step) {
        running = nil
        switch step {
        case .wire: ties.wired = .maybe
        case .serve: ties.served = .maybe
        case .release: process.isReleased = .maybe
        case .announce: ties.announced = .maybe
        case .pull, .drain, .unwire, .removeFiles: break
        default: doubt(step)
        }
    }

    /// Lets the engine be asked about the container that the step concerns.
    private mutating func doubt(_ step: Work.Step) {
        switch step {
        case .look, .create, .reuse, .start, .release, .stop, .removeContainer:
            container = .unseen(id: container.id)
        case .pull, .wire, .serve, .announce, .drain, .unwire, .removeFiles: break
        }
    }

    /// Takes over the result of a pull that another task made for this one too.
    mutating func share(
        _ pull: Running,
        _ end: Work.StepEnd,
        at now: Moment,
        _ rules: Work.Rules
    ) {
        files.isParked = false
        if running == nil, self.end == nil { finish(pull, end, at: now, rules) }
    }

    /// Takes over what an event says of a container; nil if it was removed.
    mutating func see(_ container: Work.ListedContainer, _ state: ContainerSight.State?) {
        guard self.container.id == container.id else { return }
        var sight = state.map { ContainerSight(id: container.id, state: $0) }
        sight?.hasOwnVolumes = status.container?.hasOwnVolumes ?? false
        let mayBeOld = sight != nil && process.expectsOldEvents
        self.container = mayBeOld ? .unseen(id: container.id) : Known(sight)
        running?.isDoubtful = true
    }

    /// Forgets the state of containers that a survey shows differently; returns whether it did.
    mutating func review(_ survey: ContainerSurvey) -> Bool {
        // The step may have changed them; the next survey finds what remains.
        guard running == nil else { return false }
        if survey.contradicts(container) { container = .unseen(id: container.id) }
        return container.isUnseen
    }
}

extension Work.Step {
    /// SwarmKit's words where it has some.
    fileprivate var errorPrefix: String {
        switch self {
        case .start, .release: "starting container failed: "
        case .wire: "connecting the task's networks failed: "
        case .serve: "starting the task's resolver failed: "
        case .announce: "announcing the task's names failed: "
        default: ""
        }
    }

    /// What begins the cause of a step that is repeated.
    var failurePrefix: String {
        switch self {
        case .look: "inspecting the container failed: "
        case .pull: "pulling the image failed: "
        case .create: "creating the container failed: "
        case .reuse: "preparing the container failed: "
        case .drain: "withdrawing the names failed: "
        case .stop: "stopping the container failed: "
        case .unwire: "disconnecting the networks failed: "
        case .removeContainer: "removing the container failed: "
        case .removeFiles: "removing the secrets failed: "
        case .start, .wire, .serve, .release, .announce: errorPrefix
        }
    }

    /// Whether the result may be older than an event that came meanwhile.
    fileprivate var mayBeOutdated: Bool {
        switch self {
        case .look, .create, .reuse, .start, .release: true
        default: false
        }
    }

    /// What a step waits for.
    var subject: String {
        switch self {
        case .pull: "the registry"
        case _ where isLocal: "the node's network"
        default: "the container engine"
        }
    }
}
