import Base
import SwarmCore

/// Proposals that are not applied yet, in their order.
struct ClusterLog: Sendable {
    enum Origin: Sendable {
        /// The leader, with the state that it knew when it proposed.
        case leader(ClusterState)
        case agent
        case user(ClusterEvent.Action?)
    }

    struct Entry: Sendable {
        let number: Int
        let commands: [Command]
        let time: Timestamp
        var origin: Origin
    }

    var entries: [Entry] = []
    /// When the last entry is applied.
    ///
    /// No entry overtakes an earlier one.
    var end: UInt64 = 0
    var proposed = 0
    /// The number of entries applied so far.
    var index: UInt64 = 0
}

/// The managers: their leader and their log.
extension ClusterWorld {
    // MARK: Proposals

    func propose(_ commands: [Command], at time: Timestamp, _ origin: ClusterLog.Origin) {
        log.proposed += 1
        log.end = max(log.end, now + timings.latency(&generator))
        log.entries.append(
            .init(number: log.proposed, commands: commands, time: time, origin: origin)
        )
        queue.schedule(.commit(log.proposed), at: log.end)
    }

    func commit(_ number: Int) {
        guard let entry = log.entries.first, entry.number == number else { return }
        log.entries.removeFirst()
        if case .leader = entry.origin {
            // Sometimes a whole proposal is refused, as by a log whose queue is full.
            if generator.isLucky(percent: timings.refusedPercent), !isQuiet {
                figures.refused += 1
                note(.refused)
            } else {
                apply(entry)
                if plan.hasVolumes, let survey {
                    propose([.changeVolumes(survey)], at: time, .user(nil))
                }
            }
            notify()
            if violation == nil, leader != nil {
                leader?.handle(.settled, at: moment)
                execute()
            }
            return
        }
        apply(entry)
        // Watchers may learn of several entries at once.
        if generator.isLucky(percent: 30) {
            schedule(.notify, in: timings.latency(&generator))
        } else {
            notify()
        }
    }

    /// The answer of the nodes that were asked or are back; they have no disks to report.
    private var survey: VolumeChange? {
        if let awaited = store.state.awaitedSurvey { return awaited }
        let silent = store.state.volumes.common.silentNodes
        var change = VolumeChange(.surveyed)
        change.silentNodes = silent.filter { store.state.node($0)?.status.state == .down }
        return change.silentNodes == silent ? nil : change
    }

    /// Applies an entry.
    ///
    /// Each of its commands is accepted or rejected on its own.
    private func apply(_ entry: ClusterLog.Entry) {
        log.index += 1
        let outcomes: [Outcome]
        do throws(Halt) {
            outcomes = try store.apply(
                entry.commands,
                at: Stamp(version: Version(log.index), time: entry.time)
            )
        } catch {
            checks.fail(.comesToRest, "the state halts: \(error)", [])
            return
        }
        figures.commands += outcomes.count
        for (command, outcome) in zip(entry.commands, outcomes) where violation == nil {
            note(.command(command, entry.origin.mark, refused: outcome.rejection?.message))
            switch outcome {
            case .applied(let changes):
                note(changes, by: entry.origin)
                checks.note(changes, by: command, entry.origin)
            case .rejected(let rejection): refuse(rejection, entry.origin)
            }
        }
        if case .leader = entry.origin { checks.checkFill(store.state) }
    }

    private func refuse(_ rejection: Rejection, _ origin: ClusterLog.Origin) {
        figures.rejected += 1
        // The object has changed since the user read it. The user reads it again and retries.
        if case .user(let action?) = origin, rejection.kind == .outOfSequence {
            schedule(.ask(action), in: 20_000_000)
        }
    }

    /// Passes changes on to the machines and the figures.
    private func note(_ changes: ArraySlice<Change>, by origin: ClusterLog.Origin) {
        for change in changes {
            switch change.content {
            case .task(let step):
                lastChange = now
                guard let task = (step.new ?? step.old)?.value else { continue }
                figures.note(step.old?.value, step.new?.value, at: now)
                let isNews =
                    step.new == nil || step.old?.value.desired != task.desired
                    || (step.old?.value.observed ?? .new) < .assigned
                if let node = task.node, isNews { expectDelivery(to: node) }
            case .service(let step):
                lastChange = now
                figures.note(step.old?.value, step.new?.value, at: now)
            case .cluster, .node, .network, .secret, .config, .home, .volume: lastChange = now
            }
        }
    }

    // MARK: The leader

    func notify() {
        guard leader != nil, violation == nil, notified.applied != store.state.applied else {
            return
        }
        var changes: [Change]?
        if case .changes(let all, _) = store.changes(after: notified.applied),
            !generator.isLucky(percent: timings.forgetfulPercent)
        {
            changes = all
        }
        notified = store.state
        leader?.handle(.applied(notified, changes), at: moment)
        execute()
    }

    func wake(_ leaderTerm: Int) {
        guard leaderTerm == self.leaderTerm, leader != nil else { return }
        alarm = .max
        guard let wake = leader?.nextWake else { return }
        if wake.moment <= moment {
            wakes += 1
            if wakes > 1000 {
                checks.fail(.comesToRest, "the leader wants to be woken for ever at one moment", [])
                return
            }
            leader?.wake(at: moment)
        }
        execute()
    }

    /// Executes the leader's proposals and schedules its next wake-up.
    func execute() {
        while case .propose(let commands, let time)? = leader?.next() {
            figures.proposals += 1
            propose(commands.compactMap { meddle($0) }, at: time, .leader(notified))
        }
        guard let wake = leader?.nextWake else { return }
        let due = max(now, wake.moment.nanoseconds - min(wake.moment.nanoseconds, Self.origin))
        if due < alarm, due < now + 86_400_000_000_000 {
            alarm = due
            queue.schedule(.wake(leaderTerm: leaderTerm), at: due)
        }
    }

    /// Ends a leader term.
    ///
    /// The log keeps those pending entries that a majority has.
    func depose() {
        guard leader != nil else { return }
        leader = nil
        leaderTerm += 1
        alarm = .max
        let left = log.entries
        log.entries = []
        log.end = now
        let kept = Int(generator.below(UInt32(left.count + 1)))
        for (place, entry) in left.enumerated() {
            // The user gets no answer, not even a refusal, and asks again. The first request may
            // have been applied.
            var entry = entry
            if case .user(let action?) = entry.origin {
                schedule(.ask(action), in: 500_000_000)
                entry.origin = .user(nil)
            }
            if place < kept { apply(entry) }
        }
        schedule(.elect, in: timings.election(&generator))
    }

    func elect() {
        guard leader == nil, violation == nil else { return }
        leaderTerm += 1
        clockSkew = timings.skew(&generator)
        notified = store.state
        note(.leads(leaderTerm))
        leader = Leader(notified, time: time, at: moment, seed: generator.next())
        execute()
        for place in agents.indices { reconnect(place) }
    }
}

extension ClusterLog.Origin {
    /// Its name in the transcript.
    var mark: String {
        switch self {
        case .leader: "leader"
        case .agent: "agent"
        case .user: "user"
        }
    }
}

extension Outcome {
    var rejection: Rejection? {
        guard case .rejected(let rejection) = self else { return nil }
        return rejection
    }
}
