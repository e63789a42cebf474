import Base

/// A container outside of services that uses the swarm's networks; its user starts and stops it.
package struct StandaloneTask: Hashable, Sendable {
    package var id: TaskID
    /// The id of the user's container.
    package var container: String
    /// Whether it waits at the gate after each start; one that was connected later does not.
    package var hasGate = false
    /// One for each of its networks of the swarm.
    package var requests: [AttachmentRequest] = []
    /// Whether its user is starting it, so that it needs its addresses although it is stopped.
    package var isHeld = false
    /// Rises with each change; `StandaloneReport.settled` confirms it.
    package var revision: UInt64 = 0
    /// Rises when interfaces or names have to follow a change, such as a new name.
    package var generation: UInt64 = 0

    package init(id: TaskID, container: String) {
        self.id = id
        self.container = container
    }
}

/// What has become of a standalone container.
package enum StandaloneReport: Hashable, Sendable {
    /// Its networks are as this revision says, or cannot be for this reason.
    case settled(revision: UInt64, problem: StandaloneProblem?)
    /// Its interfaces and names are gone.
    case removed
}

/// What a node knows of one standalone container, and its next step.
///
///     held       → ask for addresses
///     running    → ask for addresses → wire → serve → announce → release
///     otherwise  → unwire → give the addresses back
struct StandaloneRun {
    /// What the interfaces and names were made for.
    private struct Wiring: Hashable {
        let pid: Int32
        let attachments: [TaskAttachment]
        let generation: UInt64
    }

    var task: StandaloneTask
    /// Whether the container is no longer one of the node's, though it may run on.
    var isForsaken = false
    var running: TaskRun.Running?
    var attempts = TaskRun.Attempts()
    /// The report that the driver has.
    var reported: StandaloneReport?
    /// Whether managers are asked for its addresses; nil until the engine has been asked.
    private var wantsAddresses: Bool?
    private(set) var container = TaskRun.Known.unseen(id: nil)
    private var process = TaskRun.Process()
    private var ties = TaskRun.Ties(wired: .maybe, served: .maybe, announced: .maybe)
    private var wiring: Wiring?
    /// Why the current revision cannot be carried out.
    private var problem: StandaloneProblem?
    /// Whether only its user can remove the cause of the problem.
    private var isRefused = false
    private var isWaiting = false

    init(_ task: StandaloneTask) { self.task = task }

    var isGone: Bool { isForsaken || container == .none }

    private var isAtGate: Bool {
        task.hasGate && process.isReleased != .yes && container.sight?.isRunning == true
    }

    /// What the container is held up by; nil if by nothing.
    var obstacle: String? {
        guard attempts.cause == nil, isAtGate else { return attempts.cause }
        let networks = task.requests.map(\.network).joined(separator: ", ")
        return isWaiting
            ? "it waits for the managers to give it an address on network \(networks)"
            : "it waits for its networks"
    }

    /// What to tell once there is no next step; nil while it waits for managers.
    var report: StandaloneReport? {
        if isGone { return .removed }
        return isWaiting ? nil : failure ?? .settled(revision: task.revision, problem: nil)
    }

    var failure: StandaloneReport? {
        problem.map { .settled(revision: task.revision, problem: $0) }
    }

    /// What to ask managers for; until more is known, what they had granted before a restart.
    func requests(granted grants: [TaskID: SwarmTask]) -> [AttachmentRequest] {
        task.requests.filter { wantsAddresses ?? (grants[$0.task] != nil) }
    }

    mutating func change(to new: StandaloneTask) {
        (task, problem, isRefused, attempts) = (new, nil, false, TaskRun.Attempts())
        doubt()
    }

    /// Lets the engine be asked about the container.
    mutating func doubt() {
        container = .unseen(id: nil)
        running?.isDoubtful = true
    }

    /// Whether an event about its container may have been lost.
    func isContradicted(by survey: ContainerSurvey) -> Bool {
        survey.contradicts(container)
    }

    // MARK: Planning

    /// `answers`: the managers' answer to each request, as far as there is one.
    mutating func nextStep(answers: [SwarmTask?]) -> Work.Step? {
        isWaiting = false
        if container.isUnseen { return .look(container: task.container) }
        let refusal = answers.first { $0?.observed == .rejected } ?? nil
        if let refusal, !isRefused {
            (problem, isRefused) = (StandaloneProblem(refusal: refusal.status.error), true)
        }
        let isRunning = container.sight?.isRunning == true
        // A user who waits gets the error.
        let isStarting = task.isHeld && problem == nil
        guard !isGone, isRunning || isStarting else { return stepToEnd() }
        // As in Docker, a container whose start has failed is not restarted.
        if isAtGate, isRefused, process.isReleased == .no {
            return .stop(container: task.container, graceSeconds: 0)
        }
        wantsAddresses = true
        isWaiting = answers.contains { $0 == nil }
        guard !isWaiting, let pid = container.sight?.pid, pid > 0 else {
            return nil
        }
        let wanted = Wiring(
            pid: pid,
            attachments: answers.flatMap { $0?.attachments ?? [] },
            generation: task.generation
        )
        if wiring != wanted {
            wiring = wanted
            ties = TaskRun.Ties(wired: .maybe, served: .maybe, announced: .maybe)
        }
        if ties.wired != .yes { return .wire(pid: pid) }
        if ties.served != .yes { return .serve(pid: pid) }
        if ties.announced != .yes { return .announce }
        if isAtGate {
            return .release(
                container: task.container,
                pid: pid,
                isClosed: process.isReleased == .no
            )
        }
        if !isRefused { problem = nil }
        return nil
    }

    private mutating func stepToEnd() -> Work.Step? {
        wiring = nil
        if ties != TaskRun.Ties() { return .unwire(files: task.id) }
        wantsAddresses = false
        return nil
    }

    /// The container as the steps of tasks take it.
    var swarmTask: SwarmTask {
        var template = TaskTemplate()
        template.spec.runtime = .attachment(container: task.container)
        var whole = SwarmTask(id: task.id, meta: Meta(), template: Shared(template))
        whole.attachments = wiring?.attachments ?? []
        return whole
    }

    // MARK: Results

    mutating func finish(_ end: Work.StepEnd, at now: Moment, _ rules: Work.Rules) {
        guard let running = running.take() else { return }
        switch (running.step, end) {
        case (let step, .failed(let failure)): return fail(step, failure, at: now, rules)
        case (.look, .container(let container)):
            if running.isDoubtful { return }
            self.container = .init(container)
            return follow(container?.pid ?? 0)
        case (.wire, _): ties.wired = .yes
        case (.serve, _): ties.served = .yes
        case (.announce, _): ties.announced = .yes
        case (.release, _): process.isReleased = .yes
        case (.unwire, _): ties = TaskRun.Ties()
        default: doubt()
        }
        attempts = TaskRun.Attempts()
    }

    /// Notes the container's first process; 0 if it has none.
    private mutating func follow(_ pid: Int32) {
        if pid == 0, process.isReleased == .yes { process.isReleased = .maybe }
        guard task.hasGate, pid > 0, pid != process.holder else { return }
        // An earlier run of the daemon may have released the first one.
        process = TaskRun.Process(isReleased: wantsAddresses == nil ? .maybe : .no, holder: pid)
        if !task.isHeld { (problem, isRefused) = (nil, false) }
    }

    private mutating func fail(
        _ step: Work.Step,
        _ failure: Work.Failure,
        at now: Moment,
        _ rules: Work.Rules
    ) {
        doubt()
        attempts.failures += 1
        attempts.cause = step.failurePrefix + failure.message
        attempts.notBefore = now.advanced(
            milliseconds: rules.pause(afterFailures: attempts.failures)
        )
        if case .release = step, failure.kind == .unknown { process.isReleased = .maybe }
        var cause = StandaloneProblem.Cause.other
        if case .release = step, failure.kind == .final { (isRefused, cause) = (true, .program) }
        let isLast = failure.kind == .final || attempts.failures >= rules.attemptsMax
        if step.isForward, isLast, problem == nil {
            problem = StandaloneProblem(cause, failure.message)
        }
    }
}
