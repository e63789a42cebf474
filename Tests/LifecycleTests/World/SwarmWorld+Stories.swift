import Base
import SwarmCore

@testable import Simulation

/// One way in which an operator puts data at risk, beside the usual faults.
enum DataStory: CaseIterable {
    /// A database gets new names, with or without a pin, beside services that share a volume.
    case renames
    /// A pinned database is scaled, loses its label by a rename, and changes its mode.
    case pins
    /// A volume is copied with its mark, and the node with the original is removed.
    case clones
    /// The node with a new service's data is down, has no engine, or is no member.
    case absences
    /// Stacks have two new volumes, and a service that mounts both.
    case groups
    /// Stacks without a label write to volumes and folders, and are updated, scaled and drained.
    case defaults
    /// The owners of a Compose project do every `ProjectOperation`.
    case project
}

/// What a story remembers.
struct StoryNotes {
    var count = 0
    var isPinned = false
    /// The member that had each volume before its service was created.
    var holders: [String: NodeID?] = [:]
    /// The volumes whose services have started without their rows.
    var passedOver: Set<String> = []
    /// For each stack, the faults before its deploy, and where its first task has started.
    var stacks: [String: (faults: Int, machine: String?)] = [:]
}

extension SwarmWorld {
    private var databases: [Service] {
        state.allServices.filter { $0.name.hasPrefix("db") && !$0.isPendingDelete }
    }

    func inStack(_ spec: ServiceSpec, _ stack: String = "shop") -> ServiceSpec {
        var spec = spec
        spec.annotations.labels["com.docker.stack.namespace"] = stack
        return spec
    }

    func creating(_ spec: ServiceSpec) -> Command { .createService(ids.next(), spec) }

    private func keeping(_ service: Service) -> Command {
        .updateService(service.id, service.meta.version, service.spec)
    }

    /// The machine with the most rows of a volume.
    func holder(of name: String) -> Int? {
        func count(_ place: Int) -> Int {
            machines[place].engine.volumes.all[name]?.rows.intersection(
                extras.data.rows[name] ?? []
            ).count ?? -1
        }
        return machines.indices.max { count($0) < count($1) }
    }

    /// A database under the next name; a global one is constrained to its data.
    private func database(isGlobal: Bool, isPinned: Bool, variable: Int = 0) -> ServiceSpec {
        extras.data.story.count += 1
        var new = spec(
            "db\(extras.data.story.count)",
            isGlobal ? .global : .replicated(replicas: 1),
            image: "postgres:\(extras.data.story.count)",
            writes: ["data"],
            isPinned: isPinned
        )
        new.task.placement = Placement()
        if isGlobal, let place = holder(of: "data") {
            new.task.placement?.constraints = ["node.hostname==\(machines[place].name)"]
        }
        guard var container = new.task.container else { return new }
        container.environment = ["A=\(variable)"]
        new.task.runtime = .container(container)
        return inStack(new)
    }

    private func sharer(_ name: String) -> ServiceSpec {
        inStack(spec(name, image: "app:1", writes: ["media"]))
    }

    func beginStory() {
        let isLucky = generator.isLucky(percent: 50)
        switch plan.story {
        case .renames:
            extras.data.story.isPinned = isLucky
            let first = database(isGlobal: generator.isLucky(percent: 50), isPinned: isLucky)
            submit([first, sharer("web"), sharer("worker")].map(creating))
        case .pins:
            submit([creating(database(isGlobal: false, isPinned: !isLucky))])
            later(5_000) { $0.submit([$0.creating($0.spec("reader", reads: ["data"]))]) }
        case .clones:
            var first = database(isGlobal: false, isPinned: true)
            first.task.placement?.constraints = (1...3).map { "node.hostname!=node-\($0)" }
            submit([creating(first)])
        case .defaults: deployDefaults()
        case .project:
            deployProject()
            advance(milliseconds: 5_000)
        default: break
        }
    }

    /// Does the next thing, and another one later.
    func tellStory() {
        if plan.story == .project { return operateProject() }
        later(generator.within(7_000...12_000)) { $0.tellStory() }
        if checks.isQuiet || generator.isLucky(percent: 25) { return followStoryAdvice() }
        // What is sent late could count as part of the last deploy.
        guard let steady = checks.steadySince, now.milliseconds(since: steady) > 6_000 else {
            return
        }
        let place = Int(generator.below(UInt32(plan.nodes)))
        switch plan.story {
        case .renames: rename(orDrain: place)
        case .pins: reshape(orDrain: place)
        case .clones: clone()
        case .absences: createBesideAbsence(of: place)
        case .groups: deployGroup()
        case .defaults: changeDefaults(orDrain: place)
        case .project, nil: break
        }
    }

    func drain(_ place: Int) {
        machines[place].node.flatMap(state.node).map { set(.drain, of: $0) }
    }

    private func rename(orDrain place: Int) {
        let others = state.allServices.filter {
            $0.spec.task.container?.image == "app:1" && !$0.name.hasPrefix("service")
                && $0.name != "job"
        }
        switch generator.below(6) {
        case 0: drain(place)
        case 1:
            update(generator.pick(databases.filter { $0.spec.mode != .global } + others)) {
                spec,
                _ in
                spec.mode = .replicated(replicas: spec.mode == .replicated(replicas: 0) ? 1 : 0)
            }
        case 2:
            // It comes first, and differs only in a variable.
            var new = sharer("extra\(others.count)")
            guard var container = new.task.container else { return }
            container.environment = ["NUMBER=\(others.count)"]
            new.task.runtime = .container(container)
            submit([creating(new)] + others.map(keeping))
        default:
            let new = database(
                isGlobal: generator.isLucky(percent: 50),
                isPinned: extras.data.story.isPinned,
                variable: Int(generator.below(2))
            )
            let pruned = generator.isLucky(percent: 30) ? databases : []
            note("the operator: \(new.annotations.name) replaces \(pruned.map(\.name))")
            submit(pruned.map { .removeService($0.id) } + [creating(new)] + others.map(keeping))
        }
    }

    private func reshape(orDrain place: Int) {
        guard let old = databases.first else { return }
        switch generator.below(5) {
        case 0, 1: drain(holder(of: "data") ?? place)
        case 2 where old.spec.mode != .global:
            update(old) { spec, _ in
                spec.mode = .replicated(replicas: spec.mode == .replicated(replicas: 1) ? 2 : 1)
            }
        case 3:
            let label = generator.pick(["pinned", "anywhere", nil]) ?? nil
            update(state.service(named: "reader")) { spec, _ in
                spec.annotations.labels[ServiceLabel.volumes] = label
            }
        default:
            let new = database(isGlobal: generator.isLucky(percent: 30), isPinned: false)
            note("the operator: \(new.annotations.name) replaces \(old.name)")
            submit([.removeService(old.id), creating(new)])
        }
    }

    private func clone() {
        guard let place = holder(of: "data"), place >= 3 else { return }
        let other = machines[7 - place]
        if other.engine.volumes.all["data"] == nil || generator.isLucky(percent: 20) {
            note("the operator: data is copied to \(other.name)")
            other.engine.volumes.all["data"] = machines[place].engine.volumes.all["data"]
            other.engine.volumes.all["data"]?.rows.removeFirst()
            figures["clones", default: 0] += 1
        } else if machines[place].role == .worker {
            strike(.remove, place, for: generator.within(10_000...80_000))
        }
    }

    private func createBesideAbsence(of place: Int) {
        extras.data.story.count += 1
        let (machine, name) = (machines[place], "wiki\(extras.data.story.count)")
        machine.engine.volumes.all[name] = .init(rows: [0])
        extras.data.rows[name] = [0]
        extras.data.story.holders[name] = machine.node
        let milliseconds = generator.within(20_000...50_000)
        switch generator.below(3) {
        case 0: strike(.crash, place, for: milliseconds)
        case 1 where machine.role == .worker: strike(.remove, place, for: milliseconds)
        default:
            machine.isEngineAway = true
            strike(.kill, place, for: 500)
            later(milliseconds) { _ in machine.isEngineAway = false }
        }
        later(generator.within(0...25_000)) {
            $0.submit([$0.creating($0.spec(name, writes: [name], isPinned: true))])
        }
    }

    private func deployGroup() {
        guard machines.allSatisfy({ $0.awaySince == nil }) else { return }
        extras.data.story.count += 1
        let stack = "stack\(extras.data.story.count)"
        let names = ["rows", "files"].map { "\(stack)_\($0)" }
        extras.data.story.stacks[stack] = (checks.faults, nil)
        var specs =
            names.map { spec($0, writes: [$0]) }
            + [spec("\(stack)_backup", .replicated(replicas: 0), reads: names)]
        specs.swapAt(2, Int(generator.below(3)))
        for (number, spec) in specs.enumerated() {
            later(UInt64(number) * 1_300) { $0.submit([$0.creating($0.inStack(spec, stack))]) }
        }
    }

    /// Does what `docker service ps` says.
    ///
    /// Only the choice among replicas' copies needs a command.
    private func followStoryAdvice() {
        for node in state.allNodes where node.spec.availability != .active {
            set(.active, of: node)
        }
        for task in state.tasks(observed: .pending) {
            if let other = databases.first(where: { task.problem.contains("remove \($0.name),") }) {
                figures["second writers", default: 0] += 1
                return submit([.removeService(other.id)])
            }
            if plan.story == .defaults { followDefaultsAdvice(for: task) }
            if plan.story == .pins, task.problem.contains("has data on"),
                let place = holder(of: "data")
            {
                move(task.serviceSlot, to: place, copies: false)
            }
        }
    }
}
