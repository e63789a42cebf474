import Base
import Node
import Testing

/// Four machines that move between two swarms, with commands that fail, are killed or come late.
private final class CutOverWorld {
    enum Defect: CaseIterable {
        /// A member takes a refused connection for the decision.
        case silenceDecides
        /// The coordinator's decision does not reach its disk.
        case unrecordedDecision
        /// A stop that has failed counts as done.
        case ignoredFailure
    }

    final class Machine {
        var engine: CutOver?
        var record = CutOver.Progress()
        var answer: CutOver.Progress?
        var step: (kind: CutOver.Step, end: UInt64)?
        var (runsOld, runsNew, isChecked, isHeld) = (true, false, false, false)
        var (startsAt, cutUntil): (UInt64, UInt64) = (0, 0)
        var isDone = false
        /// When the coordinator last had its report.
        var heardAt: UInt64 = 0
    }

    private(set) var violation: String?
    private(set) var seen: Set<String> = []
    private let machines = (0..<4).map { _ in Machine() }
    /// Towards Waggle, the coordinator freezes the whole swarm; on the way back, each node holds itself.
    private let isForward: Bool
    private let defect: Defect?
    private var generator: SeededGenerator
    private var (tick, isFrozen, isQuiet) = (UInt64(0), false, false)
    private var now: Moment { Moment.zero.advanced(milliseconds: tick * 1_000) }

    init(seed: UInt64, isForward: Bool, defect: Defect? = nil) {
        (self.isForward, self.defect, generator) = (isForward, defect, SeededGenerator(seed: seed))
        for machine in machines where happens(30) { machine.startsAt = generator.next() % 250 }
        while tick < 2_000, violation == nil, !machines.allSatisfy(\.isDone) {
            (tick, isQuiet) = (tick + 1, tick > 600)
            for place in machines.indices { turn(place) }
            check()
        }
        if !machines.allSatisfy(\.runsNew) { fail("repeated commands do not finish the move") }
    }

    private func happens(_ percent: UInt64) -> Bool { !isQuiet && generator.next() % 100 < percent }
    private func fail(_ text: String) { violation = violation ?? "\(tick) s: \(text)" }

    private func check() {
        // The old swarm replaces each task that it may.
        for machine in machines where !machine.runsNew && !(isForward ? isFrozen : machine.isHeld) {
            machine.runsOld = true
        }
        if machines.contains(where: \.runsOld), machines.contains(where: \.runsNew) {
            fail("both swarms run tasks")
        }
    }

    private func turn(_ place: Int) {
        let machine = machines[place]
        if machine.engine == nil {
            guard tick >= machine.startsAt, place == 0 || !machine.isDone else { return }
            let role: CutOver.Role =
                place == 0
                ? .coordinator(["1": "b", "2": "c", "3": "d"]) : .member("\(place)", of: "a")
            (machine.engine, machine.answer) = (
                CutOver(role, from: machine.record, seed: generator.next(), at: now), machine.record
            )
        }
        if machine.step != nil, happens(4) { machine.cutUntil = tick + generator.next() % 120 }
        if machine.step != nil, happens(1) { machine.engine?.handle(.interrupted, at: now) }
        if let step = machine.step, step.end <= tick {
            let fails = happens(5)
            machine.step = nil
            if !fails || happens(50) { perform(step.kind, on: machine) }
            // A kill or a reboot, before or after the step's effect.
            if happens(8) { return end(machine, "killed in \(step.kind)") }
            machine.engine?.handle(
                .ended(
                    fails && !(defect == .ignoredFailure && step.kind == .stop)
                        ? .failure(NodeFault(.failed, "no")) : .success([:])
                ),
                at: now
            )
        }
        machine.engine?.wakeIfDue(at: now)
        while let output = machine.engine?.next() { perform(output, on: machine) }
    }

    private func end(_ machine: Machine, _ how: String) {
        seen.insert(how)
        (machine.engine, machine.step, machine.startsAt) = (
            nil, nil, tick + generator.next() % (happens(30) ? 120 : 5)
        )
    }

    private func perform(_ output: CutOver.Output, on machine: Machine) {
        let first = machines[0]
        switch output {
        case .record(let progress):
            if happens(2) { return end(machine, "killed before its record") }
            machine.answer = progress
            if defect != .unrecordedDecision || machine !== first || !progress.phase.isDecided {
                machine.record = progress
            }
        case .run(let step, _):
            let isStopping = machines.contains { $0.step?.kind == .stop && $0.heardAt + 2 >= tick }
            if step == .restore, machine === first, isStopping {
                fail("tasks start again while a machine stops its own")
            }
            machine.step = (step, tick + 1 + generator.next() % (step == .stop ? 12 : 3))
        case .ask(let report):
            let isReached = machine.cutUntil <= tick && first.cutUntil <= tick
            guard isReached, first.engine != nil else {
                let isFound = isReached && (isForward && first.runsNew || defect == .silenceDecides)
                return machine.engine?.handle(isFound ? .foundNewSwarm : .answered(nil), at: now)
                    ?? ()
            }
            first.engine?.handle(.reported(report), at: now)
            machine.heardAt = tick
            machine.engine?.handle(.answered(happens(5) ? nil : first.answer), at: now)
        case .say(let words):
            if words.contains("decision") { seen.insert("waits for the decision") }
        case .exit(let failure):
            machine.isDone = failure == nil
            if machine.isDone, !machine.runsNew { fail("it is done, and the new swarm is not up") }
            let stays = failure?.hasSuffix("stay in their swarm") == true
            if stays, isForward ? machine === first && isFrozen : machine.isHeld {
                fail("it has given up, and runs no task")
            }
            end(machine, stays ? "given up" : "ended")
        }
    }

    private func perform(_ step: CutOver.Step, on machine: Machine) {
        switch step {
        case .check: machine.isChecked = true
        case .freeze: isFrozen = true
        case .stop:
            if !machines.allSatisfy(\.isChecked) {
                fail("tasks stop before all machines are checked")
            }
            (machine.runsOld, machine.isHeld) = (false, true)
        case .change: (machine.runsOld, machine.runsNew) = (false, true)
        case .restore:
            if machines.contains(where: \.runsNew) {
                fail("one machine stays, and another one has moved")
            }
            machine.isHeld = false
            if machine === machines[0] { isFrozen = false }
        case .conclude, .finish: break
        }
    }
}

@Suite("The move of all machines between two swarms")
struct CutOverTests {
    @Test(
        "all move or all stay, and no two swarms run tasks, whatever is interrupted",
        arguments: [true, false]
    )
    func seeds(isForward: Bool) {
        var seen: Set<String> = []
        for seed: UInt64 in 1...150 {
            let world = CutOverWorld(seed: seed, isForward: isForward)
            #expect(world.violation == nil, "seed \(seed)")
            seen.formUnion(world.seen)
        }
        let wanted =
            CutOver.Step.allCases.map { "killed in \($0)" } + [
                "killed before its record", "given up", "waits for the decision",
            ]
        #expect(wanted.filter { !seen.contains($0) } == [])
    }

    @Test("seeds find a planted mistake", arguments: CutOverWorld.Defect.allCases)
    fileprivate func planted(defect: CutOverWorld.Defect) {
        #expect(
            (1...300).contains {
                CutOverWorld(seed: $0, isForward: true, defect: defect).violation != nil
            }
        )
    }
}
