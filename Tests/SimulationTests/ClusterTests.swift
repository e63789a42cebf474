import Foundation
import Seeds
import SwarmCore
import Testing

@testable import Simulation

@Suite("Simulated clusters")
struct ClusterTests {
    private func run(
        _ plan: ClusterPlan,
        meddling meddle: @escaping (Command) -> Command? = { $0 }
    ) -> ClusterReport {
        let world = ClusterWorld(plan)
        world.meddle = meddle
        world.run()
        return ClusterReport(world)
    }

    private func plan(_ seed: UInt64 = 1, events: ClusterPlan.Events = .none) -> ClusterPlan {
        var plan = ClusterPlan()
        plan.seed = seed
        plan.seconds = 60
        plan.events = events
        return plan
    }

    @Test("tasks of each service are spread evenly from the start")
    func even() {
        let report = run(plan())
        #expect(report.violation == nil)
        #expect(report.nodes.map(\.tasks) == Array(repeating: 5, count: 10))
        #expect(report.services.map(\.running) == Array(repeating: 10, count: 5))
        #expect(report.services.allSatisfy { $0.perNode == 1...1 && $0.state == "running" })
    }

    @Test("all invariants hold in random clusters")
    func wild() {
        var (checked, mixes) = (Set<ClusterChecks.Invariant>(), Set<Bool>())
        for seed: UInt64 in Seeds.of([22] + (1...100).filter { $0 != 22 }, atLeast: 13) {
            var plan = plan(seed, events: .random)
            plan.isWild = true
            let world = ClusterWorld(plan)
            world.run()
            #expect(world.violation?.text == nil, "seed \(seed)")
            checked.formUnion(world.checks.checked.keys)
            mixes.insert(world.plan.hasMixedVersions)
        }
        #expect(checked.isSuperset(of: [.scheduleKept, .orderKept, .limitsObeyed]))
        #expect(mixes == [false, true])
    }

    @Test("a swarm has the newest rules and nodes from its start")
    func versions() {
        let world = ClusterWorld(plan())
        world.begin()
        #expect(world.state.rulesVersion == .newest)
        #expect(Set(world.state.allNodes.map(\.level)) == [.current])
    }

    @Test("the same seed gives the same run")
    func deterministic() {
        let texts = [3, 3, 4].map { run(plan($0, events: .random)).document.json }
        #expect(texts[0] == texts[1])
        #expect(texts[0] != texts[2])
    }

    @Test("seeds that once found a bug pass", arguments: [false, true])
    func found(hasExtras: Bool) throws {
        let folder = URL(filePath: #filePath).deletingLastPathComponent()
            .deletingLastPathComponent().deletingLastPathComponent()
        let file = folder.appending(path: "fixtures/seeds/cluster.txt")
        let lines = try String(contentsOf: file, encoding: .utf8).split(separator: "\n")
        var count = 0
        for line in lines where line.hasPrefix("waggle-simulate cluster --wild ") {
            let words = line.split(separator: "#")[0].split(separator: " ").map(String.init)
            let place = try #require(words.firstIndex(of: "--seed"))
            var plan = plan(try #require(UInt64(words[place + 1])), events: .random)
            plan.isWild = true
            plan.hasExtras = hasExtras
            #expect(run(plan).violation == nil, "\(line)")
            count += 1
        }
        #expect(count >= 1)
    }

    // MARK: Tests of the checks

    @Test("a leader that assigns all tasks to one node is detected")
    func uneven() throws {
        let node = try #require(NodeID("node-3"))
        let report = run(plan()) { command in
            guard case .assign(let task, _, let generic) = command else { return command }
            return .assign(task, node, generic)
        }
        #expect(report.violation?.invariant == .spreadEven)
        #expect(!report.transcript.isEmpty)
    }

    @Test("a leader that fails to start a task is detected")
    func forgotten() {
        var isDone = false
        let report = run(plan()) { command in
            guard case .assign = command, !isDone else { return command }
            isDone = true
            return nil
        }
        // A single omission is repaired, because the leader sees the missing task.
        #expect(isDone)
        #expect(report.violation == nil)
        let never = run(plan()) { command in
            if case .createTask(let task) = command, task.slot == 2 { return nil }
            return command
        }
        #expect(never.violation != nil)
    }

    @Test("a leader that uses a drained node is detected")
    func drained() throws {
        let node = try #require(NodeID("node-3"))
        var plan = plan(events: .script([.init(milliseconds: 20_000, .drain("node-3"))]))
        plan.strategy = .random
        let report = run(plan) { command in
            guard case .assign(let task, _, let generic) = command else { return command }
            return .assign(task, node, generic)
        }
        #expect(report.violation?.invariant == .placementAllowed)
    }

    @Test(
        "a leader that ignores a label is detected",
        arguments: [ClusterChecks.Invariant.orderKept, .scheduleKept, .limitsObeyed]
    )
    func labels(_ invariant: ClusterChecks.Invariant) {
        let seed = (1...200 as ClosedRange<UInt64>).first { seed in
            var plan = plan(seed)
            plan.isWild = true
            let world = ClusterWorld(plan)
            world.meddle = { [unowned world] command in
                let oldest = world.state.allNodes.min { $0.level < $1.level }?.id ?? .none
                switch (invariant, command) {
                case (.orderKept, .explain(.task(let task), _?)),
                    (.limitsObeyed, .assign(let task, _, _)):
                    return .assign(task, oldest, [])
                case (.scheduleKept, .setJobStatus(let job, var status)):
                    status.lastExecution = status.lastExecution?.advanced(by: -30)
                    return .setJobStatus(job, status)
                default: return command
                }
            }
            if invariant == .limitsObeyed, !world.plan.hasMixedVersions { return false }
            world.begin()
            world.advance(to: 50_000_000_000)
            return world.violation?.invariant == invariant
        }
        #expect(seed != nil)
    }

    // MARK: Events

    @Test("events of a script happen and are reported")
    func script() throws {
        let text = """
            # a node goes, and a service grows
            20s crash node-3
            30.5s scale service-1 15   # beside others
            """
        let events = try ClusterScript.parse(text, for: plan())
        #expect(events.map(\.description) == ["20s crash node-3", "30.5s scale service-1 15"])
        let report = run(plan(events: .script(events)))
        #expect(report.violation == nil)
        #expect(report.services.first?.running == 15)
        // The node's five tasks, and a new one assigned before the node was known to be down.
        #expect(report.figures.moved == 6)
        #expect(report.figures.events.map(\.word) == ["crash", "scale"])
    }

    @Test(
        "an invalid event line is refused with the allowed forms",
        arguments: [
            ("12 crash node-1", "no time"), ("12s crash", "no event"),
            ("12s explode node-1", "no event"), ("12s crash node-11", "node-1 to node-10"),
            ("12s scale web 3", "service-1 to service-5"), ("12s scale service-1 x", "no event"),
            ("12s create Web 3", "no name"), ("25h leader", "no time"),
        ]
    )
    func refusal(line: String, reason: String) {
        do throws(ClusterScript.Fault) {
            _ = try ClusterScript.parse("1s leader\n\(line)", for: ClusterPlan())
            Issue.record("taken: \(line)")
        } catch {
            #expect(error.line == 2)
            #expect(error.message.contains(reason), "\(error.message)")
        }
    }

    // MARK: Failures

    @Test("the cluster recovers from common failures within the documented times")
    func timelines() {
        let steps = ClusterTimeline.all(seed: 1).flatMap { timeline in
            timeline.steps.map { ("\(timeline.kind): \($0.name)", $0.measure) }
        }
        for (name, measure) in steps {
            if case .milliseconds(let time) = measure {
                #expect((time ?? .max) < 40_000, "\(name)")
            }
        }
        #expect(steps.count >= 9)
    }
}
