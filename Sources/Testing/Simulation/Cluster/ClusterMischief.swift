import Base
import SwarmCore

/// Random events: chooses the next one among those that are possible now.
enum ClusterMischief {
    static func next(
        in world: ClusterWorld,
        _ generator: inout SeededGenerator
    ) -> ClusterEvent.Action? {
        guard let agent = generator.pick(world.agents) else { return nil }
        let node = agent.name
        let services = world.state.allServices.filter { !$0.isPendingDelete }
        let service = generator.pick(services)?.name
        let away = world.agents.count { !$0.isReachable }
        // Unreachable machines come back sooner or later, and at most half are unreachable at a
        // time.
        if !agent.isReachable { return .back(node) }
        let roll = generator.below(100)
        if roll < 30 {
            let held = world.state.node(agent.id)?.spec.availability ?? .active
            if held != .active { return .activate(node) }
            guard away * 2 < world.agents.count else { return nil }
            switch roll {
            case ..<10: return .crash(node)
            case ..<14: return .isolate(node)
            case ..<17: return .flap(node)
            case ..<24: return .drain(node)
            case ..<27: return .pause(node)
            default:
                guard world.plan.isWild else { return .drain(node) }
                return .label(node, key: "zone", value: generator.pick(["a", "b", "c"]) ?? "a")
            }
        }
        if roll < 38 { return .leader }
        guard let service else { return create(in: world, &generator) }
        switch roll {
        case ..<52: return .fail(service)
        case ..<67:
            let usual = world.plan.tasks / max(1, world.plan.services)
            return .scale(service, replicas: generator.within(0...UInt64(2 * usual + 1)))
        case ..<80: return .update(service)
        case ..<86: return .badImage(service)
        case ..<91: return .rollBack(service)
        case ..<95: return world.plan.isWild ? .remove(service) : .update(service)
        default: return create(in: world, &generator)
        }
    }

    private static func create(
        in world: ClusterWorld,
        _ generator: inout SeededGenerator
    ) -> ClusterEvent.Action? {
        guard world.plan.isWild else { return nil }
        let number = Int(generator.within(1...UInt64(world.plan.services + 2)))
        let usual = UInt64(max(1, world.plan.tasks / max(1, world.plan.services)))
        return .create(ClusterPlan.serviceName(number), replicas: generator.within(0...(2 * usual)))
    }
}
