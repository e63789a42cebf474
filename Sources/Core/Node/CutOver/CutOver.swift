package import Base
import DequeModule

/// One machine's part in the move of all machines from one swarm to another, in either direction.
///
///     coordinator   check → roll call → freeze → stop → all stopped → conclude → DECIDE → change → finish
///     the others    check → wait ─────────────→ stop → wait ──────────────────────────→ change → finish
///
/// It is a two-phase commit. Only the coordinator decides, by its record, once each machine has said
/// that its tasks have stopped for good. Until then any failure leads to `restore` on all machines.
/// Silence decides nothing for the others: they wait.
package struct CutOver: Engine, Sendable {
    /// What this machine is in the move.
    package enum Role: Hashable, Sendable {
        /// With the names of all other machines, by their ids.
        case coordinator([String: String])
        /// With its own id, and the coordinator's name.
        case member(String, of: String)
    }

    private enum Milliseconds {
        static let pause: UInt64 = 100
        /// A machine that has reported within this time answers the roll call.
        static let present: UInt64 = 5_000
        static let rollCall: UInt64 = 180_000
        static let lost: UInt64 = 60_000
    }

    private let role: Role
    private var progress: Progress
    private var running: Step?
    /// The attempt for which this run has checked the machine.
    private var checked: UInt64?
    /// The coordinator's: the last report of each machine in this attempt.
    private var reports: [String: (progress: Progress, at: Moment)] = [:]
    /// A member's: the coordinator's last answer, and the question that is open.
    private var answer: Progress?
    private var question: Progress?
    /// The last of its own reports that was answered, or could not be delivered.
    private var told: Progress?
    /// When the phase began, or the coordinator last answered.
    private var since: Moment
    private var due: Moment?
    private var lastWords = ""
    private var outputs = Deque<Output>()

    /// Continues from a record; `seed`: a random number for a new attempt.
    package init(_ role: Role, from recorded: Progress, seed: UInt64, at now: Moment) {
        (self.role, progress, since, due) = (role, recorded, now, now)
        guard [.waiting, .returned].contains(recorded.phase) else { return }
        progress = Progress()
        guard case .coordinator = role else { return }
        progress.attempt = seed >> 12 | 1
        outputs.append(.record(progress))
    }

    /// Takes the input, and begins what follows from it.
    package mutating func handle(_ input: consuming Input, at now: Moment) {
        guard due != nil else { return }
        switch input {
        case .ended(let result): if let step = running.take() { end(step, result, at: now) }
        case .answered(let new):
            told = question.take()
            if let new { (answer, since) = (new, now) }
        case .foundNewSwarm:
            (told, answer, since) = (question.take(), progress, now)
            answer?.phase = .switching
        case .reported(let report):
            if others[report.node] != nil, report.progress.attempt == progress.attempt {
                reports[report.node] = (report.progress, now)
            }
        case .interrupted:
            guard [.freezing, .stopping, .stopped].contains(progress.phase), progress.failure == nil
            else { return exit("interrupted; the same command continues") }
            giveUp("the command was interrupted", at: now)
        }
        advance(at: now)
    }

    /// Asks the coordinator again, or notices who is silent.
    package mutating func wake(at now: Moment) {
        guard due != nil else { return }
        due = now.advanced(milliseconds: Milliseconds.pause)
        if case .member(let id, _) = role, question == nil {
            question = progress
            var own = progress
            // Only a machine that has checked itself answers the roll call.
            if own.phase == .waiting, checked != own.attempt, own.failure == nil { own.attempt = 0 }
            if own.phase != .waiting { own.facts = [:] }
            outputs.append(.ask(Report(node: id, progress: own)))
        }
        advance(at: now)
    }

    /// Nil after `exit`.
    package var nextWake: (moment: Moment, reason: WakeReason)? { due.map { ($0, .due) } }

    /// The oldest output that was not taken yet.
    package mutating func next() -> Output? { outputs.popFirst() }

    // MARK: Both roles

    private var others: [String: String] {
        if case .coordinator(let others) = role { others } else { [:] }
    }

    private mutating func advance(at now: Moment) {
        guard due != nil else { return }
        if case .member(_, let name) = role { follow(name, at: now) } else { lead(at: now) }
        guard due != nil, running == nil else { return }
        switch progress.phase {
        case .stopping where progress.failure == nil: run(.stop)
        case .switching: run(.change)
        case .switched: run(.finish)
        case .returning where stillStopping(at: now).isEmpty: run(.restore)
        default: break
        }
    }

    private mutating func end(
        _ step: Step,
        _ result: Result<[String: String], NodeFault>,
        at now: Moment
    ) {
        // The move was given up while the step ran.
        if progress.phase == .returning, step != .restore { return }
        // Without the facts of `freeze`, `restore` knows that no task has stopped.
        if step == .freeze, case let absent = absent(at: now), absent != "" {
            return giveUp("\(absent) no longer answers", at: now)
        }
        switch result {
        case .success(let facts): progress.facts.merge(facts) { $1 }
        case .failure(let fault)
        where progress.phase.isDecided || step == .restore || answer?.phase.isDecided == true:
            return exit("\(fault); once that is mended, the same command continues")
        case .failure(let fault): return giveUp("\(fault)", at: now)
        }
        switch step {
        case .check: checked = progress.attempt
        case .freeze: enter(.stopping, at: now)
        case .stop: enter(.stopped, at: now)
        case .conclude: enter(.switching, at: now)
        case .change: enter(.switched, at: now)
        case .finish: enter(.done, at: now)
        case .restore: enter(.returned, at: now)
        }
    }

    /// A member only asks for that, since the coordinator may have decided already.
    private mutating func giveUp(_ why: String, at now: Moment) {
        progress.failure = why
        guard case .coordinator = role else { return }
        if progress.phase == .waiting { return exit("\(why); nothing was changed") }
        say("Giving up: \(why).")
        enter(.returning, at: now)
    }

    private mutating func enter(_ phase: Phase, at now: Moment) {
        (progress.phase, since) = (phase, now)
        outputs.append(.record(progress))
    }

    private mutating func run(_ step: Step) {
        running = step
        outputs.append(.run(step, facts: progress.facts))
    }

    private mutating func say(_ words: String) {
        if words != lastWords { outputs.append(.say(words)) }
        lastWords = words
    }

    private mutating func exit(_ failure: String?) {
        due = nil
        outputs.append(.exit(failure: failure))
    }

    private mutating func exitAtEnd() {
        exit(
            progress.phase == .done
                ? nil
                : "\(progress.failure ?? "the move was given up"); all nodes stay in their swarm"
        )
    }

    // MARK: The coordinator

    private func names(where matches: ((progress: Progress, at: Moment)?) -> Bool) -> String {
        others.filter { matches(reports[$0.key]) }.values.sorted().joined(separator: ", ")
    }

    private func absent(at now: Moment) -> String {
        names { $0.map { now.milliseconds(since: $0.at) > Milliseconds.present } ?? true }
    }

    /// Those that answer, and might stop a task that `restore` starts.
    private func stillStopping(at now: Moment) -> String {
        names { report in
            guard let report, since < report.at else {
                return now.milliseconds(since: since) <= Milliseconds.present
            }
            return [.stopping, .returning].contains(report.progress.phase)
                && now.milliseconds(since: report.at) <= Milliseconds.present
        }
    }

    private mutating func lead(at now: Moment) {
        let waited = now.milliseconds(since: since)
        if !progress.phase.isDecided, progress.failure == nil,
            let (id, report) = reports.sorted(by: { $0.key < $1.key }).first(where: {
                $0.value.progress.failure != nil
            })
        {
            return giveUp(
                "\(others[id] ?? id): \(report.progress.failure?.prefix(2_000) ?? "")",
                at: now
            )
        }
        switch progress.phase {
        case .waiting, .freezing: if running == nil { callRoll(waited: waited, at: now) }
        case .stopping, .stopped:
            // A machine that is silent counts as still running its tasks.
            let lost = names {
                $0?.progress.phase != .stopped
                    && now.milliseconds(since: $0?.at ?? since) > Milliseconds.lost
            }
            if lost != "" {
                return giveUp("\(lost) no longer answers, and may still run its tasks", at: now)
            }
            guard progress.phase == .stopped, running == nil else { return }
            let busy = names { $0?.progress.phase != .stopped }
            if busy == "" {
                run(.conclude)
            } else if waited > 2_000 {
                say("Waiting for the tasks on \(busy) to stop.")
            }
        case .done, .returned:
            // In a repeated command, those that still wait report at once.
            let isRepeated = checked == nil && waited > Milliseconds.present
            let unaware = names {
                $0.map { [.stopping, .stopped].contains($0.progress.phase) } ?? !isRepeated
            }
            guard unaware == "" || waited > Milliseconds.lost else { return }
            if unaware != "" {
                say(
                    "\(unaware) may not know the result yet; run the same command there, and here again."
                )
            }
            exitAtEnd()
        case .returning:
            if waited > 2_000, case let busy = stillStopping(at: now), busy != "" {
                say("Waiting for the tasks on \(busy) to stop.")
            }
        case .switching, .switched: break
        }
    }

    private mutating func callRoll(waited: UInt64, at now: Moment) {
        if case let absent = absent(at: now), absent != "" {
            // What it has checked may be outdated by the time that they come.
            checked = nil
            if waited > 1_000 { say("Waiting for the command on \(absent).") }
            if waited > Milliseconds.rollCall {
                giveUp(
                    "\(absent) has not answered; run the command there, or name a node that is gone for good with --gone",
                    at: now
                )
            }
        } else if checked == nil {
            for (_, report) in reports.sorted(by: { $0.key < $1.key }) {
                progress.facts.merge(report.progress.facts) { $1 }
            }
            run(.check)
        } else {
            enter(.freezing, at: now)
            run(.freeze)
        }
    }

    // MARK: The others

    private mutating func follow(_ coordinator: String, at now: Moment) {
        switch progress.phase {
        case .done, .returned: if told == progress { exitAtEnd() }
        case .waiting where progress.failure != nil:
            if told == progress { exit("\(progress.failure ?? ""); nothing was changed") }
        case .waiting:
            if answer?.phase.isDecided != true, told != nil {
                say("Waiting for the command on \(coordinator).")
            }
            guard let answer, running == nil else { return }
            if answer.attempt != progress.attempt || checked != answer.attempt {
                progress.attempt = answer.attempt
                run(.check)
            } else if [.stopping, .stopped].contains(answer.phase) || answer.phase.isDecided {
                progress.facts.merge(answer.facts) { $1 }
                enter(.stopping, at: now)
            }
        case .stopping, .stopped:
            if now.milliseconds(since: since) > Milliseconds.present {
                say(
                    "Waiting for the decision of \(coordinator), which does not answer. Run its command again; until then this node runs no task."
                )
            }
            guard let answer else { return }
            if answer.phase.isDecided {
                progress.failure = nil
                progress.facts.merge(answer.facts) { $1 }
                if progress.phase == .stopped { enter(.switching, at: now) }
            } else if answer.attempt != progress.attempt || answer.failure != nil {
                // A coordinator begins another attempt only after it has given up the last one.
                progress.failure = answer.failure ?? "the move was given up"
                enter(.returning, at: now)
            }
        case .freezing, .switching, .switched, .returning: break
        }
    }
}
