package import Base
import DequeModule

/// The steps of `waggle deploy` once it has its images, and those of `waggle project`.
///
///     plan → create folders → record → reset → take over → remove orphans → write → finish → watch
///     find → stop → start → watch
///     find → survey → confirm → stop → remove → delete
///     find → agree → restore → watch
///
/// It may end after any step: managers hold the project's rules, and the next deploy completes the rest.
package struct Deploy: Engine, Sendable {
    private static let attemptsMax = 5
    /// How long the daemon may be silent or without a leader.
    private static let silenceMax = Duration.seconds(60)
    /// How much longer than Compose it waits for a healthy check.
    static let graceSeconds = 120
    /// The pause between two looks, a tenth of the time so far; the API has no events for tasks.
    private static let pollMilliseconds: ClosedRange<UInt64> = 15...100

    private var services: [Service]
    private let orphans: [String]
    private let mode: Mode
    private let options: Options
    /// The current step and those after it.
    private var steps: Deque<Step> = [.plan]
    private var failures = (count: 0, since: Moment.zero)
    /// When the current step was first answered.
    private var answeredAt: Moment?
    /// What has gone wrong in a restart, which goes on to start the services.
    private var obstacles: [String] = []
    /// When to repeat the current step.
    private var due: Moment?
    /// The last line about each service.
    private var shown: [String: String] = [:]
    private var outputs: Deque<Output> = [.perform(.plan)]

    /// `orphans`: the services to remove.
    package init(_ services: [Service], orphans: [String], mode: Mode, options: Options = Options())
    {
        self.options = options
        self.services = services
        self.orphans = orphans
        self.mode = mode
    }

    /// Carries out a command of `waggle project`.
    package init(_ request: ProjectRequest) {
        self.init([], orphans: [], mode: .watch)
        steps = [.ask(request)]
        outputs = [.perform(.ask(request))]
    }

    /// Takes the result of the current step.
    package mutating func handle(_ input: consuming Input, at now: Moment) {
        guard let step = steps.first else { return }
        switch input {
        case .failed(let failure): return take(failure, of: step, at: now)
        case .planned(let findings, let unplaced):
            take(findings, unplaced)
        case .watched(let rollouts): take(rollouts, at: now)
        case .answered(let status):
            if case .ask(let request) = step {
                take(status, for: request, at: now)
            } else {
                outputs += status.notes.map { .note($0) }
                status.obstacles.isEmpty
                    ? advance() : end(.stopped(status.obstacles.joined(separator: "\n")))
            }
        case .done:
            if case .remove(let names) = step { outputs += names.map { .say("\($0): removed") } }
            advance()
        }
        failures.count = 0
    }

    /// Repeats the current step.
    package mutating func wake(at now: Moment) {
        guard let due, due <= now, let step = steps.first else { return }
        self.due = nil
        outputs.append(.perform(step))
    }

    /// Nil while a step is under way.
    package var nextWake: (moment: Moment, reason: WakeReason)? { due.map { ($0, .due) } }

    /// The oldest output that was not taken yet.
    package mutating func next() -> Output? { outputs.popFirst() }

    private mutating func advance() {
        steps.removeFirst()
        answeredAt = nil
        outputs.append(steps.first.map { .perform($0) } ?? .end(.deployed([:])))
    }

    private mutating func poll(at now: Moment, after milliseconds: UInt64? = nil) {
        answeredAt = answeredAt ?? now
        let tenth = now.milliseconds(since: answeredAt ?? now) / 10
        let usual = min(
            max(tenth, Self.pollMilliseconds.lowerBound),
            Self.pollMilliseconds.upperBound
        )
        due = now.advanced(milliseconds: milliseconds ?? usual)
    }

    private mutating func end(_ outcome: Outcome) {
        steps = []
        outputs.append(
            .end(obstacles.isEmpty ? outcome : .stopped(obstacles.joined(separator: "\n")))
        )
    }

    private mutating func say(_ text: String, of subject: String) {
        if shown.updateValue(text, forKey: subject) != text {
            outputs.append(.say("\(subject): \(text)"))
        }
    }

    private mutating func take(_ status: ProjectStatus, for request: ProjectRequest, at now: Moment)
    {
        if [.find, .survey].contains(request.phase), !status.obstacles.isEmpty {
            return end(.refused(status.obstacles))
        }
        for note in status.notes where shown.updateValue("", forKey: note) == nil {
            outputs.append(.note(note))
        }
        for (subject, text) in status.progress.sorted(by: <) { say(text, of: subject) }
        if status.isWaiting {
            let since = answeredAt ?? now
            // Managers know how long each task may take to stop.
            guard request.phase == .stop || now < since.advanced(by: Self.silenceMax) else {
                return end(.stopped("it has made no progress for a minute; see 'waggle doctor'"))
            }
            return poll(at: now, after: request.phase == .delete ? 500 : nil)
        }
        obstacles += status.obstacles
        guard status.obstacles.isEmpty || request.verb == .restart && request.phase == .stop else {
            return end(.stopped(obstacles.joined(separator: "\n")))
        }
        if request.phase == .find { services = status.services }
        steps += request.steps(after: status)
        advance()
    }

    private mutating func take(
        _ findings: DeployCheck.Findings,
        _ unplaced: [String: String]
    ) {
        outputs += findings.notes.map { .note($0) }
        guard findings.refusals.isEmpty else { return end(.refused(findings.refusals)) }
        if mode == .plan { return end(.planned) }
        // Such tasks would wait for a permission, or be kept from their data.
        let refusals = services.filter { $0.needsPermission || $0.tie != nil }.compactMap {
            service in
            unplaced[service.swarmName].map(service.refusal)
        }
        guard refusals.isEmpty else { return end(.refused(refusals)) }
        steps.append(.createFolders)
        if let project = findings.changedProject, findings.takeOver == nil {
            steps.append(.record(project))
        }
        if let names = findings.resets { steps.append(.reset(names)) }
        if let takeOver = findings.takeOver { steps.append(.takeOver(takeOver)) }
        // A renamed service needs the ports of its predecessor.
        if !orphans.isEmpty { steps.append(.remove(orphans)) }
        let busy = services.filter { findings.busyJobs.contains($0.swarmName) }
        steps.append(.write(without: busy.map(\.name)))
        steps.append(
            .finish(
                DeployEnd(
                    services: services.map(\.swarmName),
                    since: findings.version,
                    options: options
                )
            )
        )
        if mode == .watch { steps.append(.watch) }
        advance()
    }

    private mutating func take(_ failure: Failure, of step: Step, at now: Moment) {
        failures = (failures.count + 1, failures.count == 0 ? now : failures.since)
        switch (step, failure.kind) {
        case (.ask(let request), _) where request.phase == .find: end(.refused([failure.text]))
        case (.plan, _), (.createFolders, _), (.record, _), (.confirm, _), (.agree, _):
            end(.refused([failure.text]))
        case (.write, .outdated) where failures.count < Self.attemptsMax: due = now
        case (.finish, _), (.watch, _), (.ask, _):
            // A restart of the daemon or an election is no failure of the deploy.
            guard now < failures.since.advanced(by: Self.silenceMax) else {
                return end(.unknown(failure.text))
            }
            due = now.advanced(milliseconds: 1_000)
        default: end(.stopped(failure.text))
        }
    }

    private mutating func take(_ rollouts: [String: Rollout], at now: Moment) {
        var failed: [Service: String] = [:]
        var isWaiting = false
        for service in services {
            guard let rollout = rollouts[service.swarmName] else {
                return end(.stopped("\(service.name) was removed meanwhile; deploy again"))
            }
            isWaiting = isWaiting || rollout.phase == .waiting
            if rollout.phase == .failed {
                failed[service] = rollout.detail
            } else if rollout.startingSeconds > service.checkSeconds + Self.graceSeconds {
                failed[service] =
                    service.hasHealthCheck == false
                    ? "it has not started after \(rollout.startingSeconds) s; see 'waggle doctor'"
                    : "it is not healthy after \(rollout.startingSeconds) s; correct its healthcheck, or set its start_period if it needs longer"
            } else {
                let text =
                    rollout.startingSeconds > 10 && service.hasHealthCheck == true
                    ? "waiting for its health check"
                    : rollout.detail == "" ? rollout.phase.rawValue : rollout.detail
                say(text, of: service.name)
            }
        }
        guard failed.isEmpty else { return end(.failed(failed)) }
        if isWaiting {
            poll(at: now)
        } else {
            end(.deployed(rollouts))
        }
    }
}
