import Base
import SwarmCore

/// How soon a small cluster recovers from common failures, beside the reference system.
///
/// Five nodes, one service of five tasks, images that take a second, and one event at 30 s. Times
/// count from the event.
package struct ClusterTimeline: Sendable {
    package enum Kind: String, Sendable, CaseIterable {
        case workerDies, leaderDies, workerIsolated, badImage, drain
    }

    package struct Step: Sendable {
        package enum Measure: Sendable {
            /// Time after the event; nil if it never happened.
            case milliseconds(UInt64?)
            /// Tasks, of five.
            case tasks(Int)
        }

        package let name: String
        package let measure: Measure
        /// The reference system's value, from its specification.
        package let reference: String

        init(_ name: String, _ measure: Measure, reference: String) {
            self.name = name
            self.measure = measure
            self.reference = reference
        }
    }

    package let kind: Kind
    package let steps: [Step]

    private static let start: UInt64 = 30_000

    package static func all(seed: UInt64) -> [ClusterTimeline] {
        Kind.allCases.map { ClusterTimeline($0, seed: seed) }
    }

    init(_ kind: Kind, seed: UInt64) {
        self.kind = kind
        var plan = ClusterPlan()
        plan.nodes = 5
        plan.services = 1
        plan.tasks = 5
        plan.seed = seed
        plan.seconds = 100
        let events: [ClusterEvent.Action]
        switch kind {
        case .workerDies: events = [.crash("node-3")]
        case .leaderDies: events = [.leader, .fail("service-1")]
        case .workerIsolated: events = [.isolate("node-3")]
        case .badImage: events = [.badImage("service-1")]
        case .drain: events = [.drain("node-3")]
        }
        plan.events = .script(events.map { ClusterEvent(milliseconds: Self.start, $0) })
        let world = ClusterWorld(plan)
        world.begin()
        var watch = Watch()
        while world.now < plan.seconds * 1_000_000_000, world.violation == nil {
            world.advance(to: world.now + 10_000_000)
            if world.now > Self.start * 1_000_000 { watch.look(at: world) }
        }
        steps = Self.steps(of: kind, watch)
    }

    /// When each condition first held, in milliseconds after the event.
    private struct Watch {
        var down: UInt64?
        var lacking: UInt64?
        var whole: UInt64?
        var paused: UInt64?
        var leading: UInt64?
        var empty: UInt64?
        var fewest = 5

        mutating func look(at world: ClusterWorld) {
            let time = world.now / 1_000_000 - ClusterTimeline.start
            let state = world.state
            func mark(_ moment: inout UInt64?, _ holds: Bool) {
                if moment == nil, holds { moment = time }
            }
            mark(&leading, world.leader != nil)
            mark(&down, state.allNodes.contains { $0.status.state == .down })
            mark(&paused, state.allServices.contains { $0.updateStatus?.state == .paused })
            // Running containers on reachable machines. Two in one slot count once.
            var slots: Set<UInt64> = []
            for agent in world.agents where agent.isReachable {
                for (id, job) in agent.jobs where job.state == .running {
                    if let task = state.task(id) { slots.insert(task.slot) }
                }
            }
            fewest = min(fewest, slots.count)
            mark(
                &empty,
                !world.agents[2].jobs.contains { $0.value.state == .running }
            )
            mark(&lacking, slots.count < 5)
            if lacking != nil { mark(&whole, slots.count == 5) }
        }
    }

    private static func steps(of kind: Kind, _ watch: Watch) -> [Step] {
        let whole = Step.Measure.milliseconds(watch.whole)
        let fewest = Step.Measure.tasks(watch.fewest)
        switch kind {
        case .workerDies, .workerIsolated:
            return [
                Step("the node is down", .milliseconds(watch.down), reference: "15 s"),
                Step("all tasks run again", whole, reference: "20 s and the image"),
            ]
        case .leaderDies:
            return [
                Step("another leads", .milliseconds(watch.leading), reference: "10 to 20 s"),
                Step("what failed meanwhile runs again", whole, reference: "15 to 33 s"),
            ]
        case .badImage:
            return [
                Step("the update is paused", .milliseconds(watch.paused), reference: "5 s"),
                Step("tasks that always ran", fewest, reference: "4"),
            ]
        case .drain:
            return [
                Step("tasks that always ran", fewest, reference: "4"),
                Step("no task is left there", .milliseconds(watch.empty), reference: "12 s"),
            ]
        }
    }
}
