import Base
import Node
import SwarmCore

@testable import Simulation

/// What an operator does with services that have volumes.
enum VolumeOperation: CaseIterable {
    case move, job, rename, changeMount, rollBack, scale, drain, prune, remove, rejoin
}

/// A pinned database with a reader and a backup job, pinned replicas, and a service that fails over.
extension SwarmWorld {
    private var database: Service? {
        state.service(named: "db") ?? state.service(named: "postgres")
    }

    func createVolumeServices() {
        let job = ServiceSpec.Mode.replicatedJob(concurrentMax: 1, completions: 1)
        var cache = spec("cache", writes: ["files"])
        cache.annotations.labels[ServiceLabel.volumes] = "failover"
        submit([
            create("reader", .replicated(replicas: 2), reads: "data"),
            create("dump", job, reads: "data", writes: ["dumps"]),
            create("db", writes: ["data", "logs-a"], isPinned: true),
            .createService(ids.next(), cache),
            create("shard", .replicated(replicas: 2), writes: ["shard"], isPinned: true),
        ])
        // No backup is older than the first use of a volume.
        advance(milliseconds: 10_000)
        perform(VolumeOperation.changeMount, on: 0)
    }

    private func create(
        _ name: String,
        _ mode: ServiceSpec.Mode = .replicated(replicas: 1),
        reads: String? = nil,
        writes: [String] = [],
        isPinned: Bool = false
    ) -> Command {
        .createService(
            ids.next(),
            spec(name, mode, reads: reads.map { [$0] } ?? [], writes: writes, isPinned: isPinned)
        )
    }

    func spec(
        _ name: String,
        _ mode: ServiceSpec.Mode = .replicated(replicas: 1),
        image: String? = nil,
        reads: [String] = [],
        writes: [String] = [],
        isPinned: Bool = false
    ) -> ServiceSpec {
        var (spec, container) = (ServiceSpec(), ContainerSpec())
        (spec.annotations.name, spec.mode, container.image) = (name, mode, image ?? name + ":1")
        spec.annotations.labels[ServiceLabel.volumes] = isPinned ? "pinned" : nil
        container.mounts = (reads + writes).map { source in
            var mount = Mount()
            (mount.kind, mount.source, mount.target, mount.isReadOnly) = (
                source.isVolumeName ? .volume : .bind, source, "/" + source, reads.contains(source)
            )
            return mount
        }
        spec.task.runtime = .container(container)
        return spec
    }

    func update(_ service: Service?, _ change: (inout ServiceSpec, inout ContainerSpec) -> Void) {
        guard let service, var container = service.spec.task.container else { return }
        var spec = service.spec
        change(&spec, &container)
        spec.task.runtime = .container(container)
        submit([.updateService(service.id, service.meta.version, spec)])
    }

    /// Does something, and something else later.
    func operateVolumes() {
        later(generator.within(0...6_000)) { $0.operateVolumes() }
        if checks.isQuiet || generator.isLucky(percent: 30) { followAdvice() }
        guard !checks.isQuiet,
            let operation = generator.pick(VolumeOperation.allCases + [.move, .move, .move, .move])
        else { return }
        let place = Int(generator.below(UInt32(plan.nodes)))
        note("the operator: \(operation), \(machines[place].name)")
        perform(operation, on: place)
    }

    func perform(_ operation: VolumeOperation, on place: Int) {
        let machine = machines[place]
        switch operation {
        case .move:
            let name = generator.pick(
                [database?.name, database?.name, "dump", "shard", "cache"].compactMap(\.self)
            )
            move(ServiceSlot(service: name ?? "", slot: 1), to: place)
        case .job: update(state.service(named: "dump")) { spec, _ in spec.task.forceUpdate += 1 }
        case .rename:
            guard let old = database,
                state.service(named: old.name == "db" ? "postgres" : "db") == nil
            else { return }
            var spec = old.spec
            spec.annotations.name = old.name == "db" ? "postgres" : "db"
            submit(
                [.createService(ids.next(), spec)]
                    + (generator.isLucky(percent: 50) ? [.removeService(old.id)] : [])
            )
        case .changeMount:
            update(database) {
                $1.mounts[1].source = $1.mounts[1].source == "logs-a" ? "logs-b" : "logs-a"
            }
        case .rollBack:
            if let database { submit([.rollBackService(database.id, database.meta.version)]) }
        case .scale:
            let isShard = generator.isLucky(percent: 50)
            let count = generator.within(0...(isShard ? 2 : 1))
            update(isShard ? state.service(named: "shard") : database) { spec, _ in
                spec.mode = .replicated(replicas: count)
            }
        case .drain:
            if let node = machine.node.flatMap(state.node) {
                set(generator.pick([.drain, .pause]) ?? .drain, of: node)
            }
        case .prune:
            guard let sources = machine.daemon?.orders?.swarm?.volumes, sources.contains("data")
            else { return }
            for name in machine.engine.volumes.all.keys.sorted()
            where machine.engine.volumes.sighting(name).map(VolumeNames(sources).spares) == false {
                // The volume of a mount that neither spec has any more is gone on purpose.
                if name.hasPrefix("logs"), plan.hasOperators { continue }
                remove(name, on: machine, isKnown: name.hasPrefix("logs"))
            }
        case .remove:
            if !plan.hasOperators {
                for name in ["logs-a", "shard", "files"] {
                    remove(name, on: machine, isKnown: true)
                }
            }
        case .rejoin: if machine.role == .worker { strike(.remove, place, for: 1_000) }
        }
    }

    private func remove(_ name: String, on machine: SwarmMachine, isKnown: Bool) {
        let mounts = machine.engine.containers.values.filter {
            $0.isRunning || $0.state == .created
        }.flatMap { machine.engine.volumes.tasks[$0.task]?.mounts ?? [] }
        guard !mounts.contains(where: { $0.source == name }),
            machine.engine.volumes.all.removeValue(forKey: name) != nil
        else { return }
        note("\(name) is removed on \(machine.name)")
        if isKnown { extras.data.removed.insert(name) }
        if generator.isLucky(percent: 50) { machine.engine.volumes.all[name] = .init() }
    }

    func set(_ availability: NodeSpec.Availability, of node: SwarmCore.Node) {
        var spec = node.spec
        spec.availability = availability
        submit([.updateNode(node.id, node.meta.version, spec)])
    }

    func move(_ slot: ServiceSlot, to place: Int, copies: Bool = true) {
        guard let manager = generator.pick(current.filter(\.isUp)), let node = machines[place].node
        else { return }
        let change = VolumeChange(copies ? .begin : .choose, slot, node: node, id: generator.next())
        do throws(Rejection) {
            manager.transfers.moves.append(
                SwarmMove(try Mover(change, replaces: true, in: manager.store.state, at: now))
            )
            runTransfers(manager)
        } catch {
            note("move: \(error.message)")
        }
    }

    /// Does what `docker service ps` says, but gives up data only if the operator has removed it.
    private func followAdvice() {
        for node in state.allNodes where node.spec.availability != .active {
            set(.active, of: node)
        }
        for task in state.tasks(observed: .pending) where !task.mounts.isEmpty {
            let (slot, problem) = (task.serviceSlot, task.problem)
            let place = machines.firstIndex {
                $0.engine.volumes.all["data"]?.rows == extras.data.rows["data"]
                    && $0.engine.volumes.all["data"]?.mark?.kind != .outdated
            }
            let lost = task.mounts.map(\.source).filter {
                extras.data.removed.contains($0) && problem.contains($0)
            }
            if problem.contains("same image and command"),
                let other = state.service(named: slot.service == "db" ? "postgres" : "db")
            {
                figures["second writers", default: 0] += 1
                submit([.removeService(other.id)])
            } else if problem.contains("it was removed; to start"), !lost.isEmpty {
                figures["fresh starts", default: 0] += 1
                extras.data.waived.formUnion(lost)
                submit([.changeVolumes(VolumeChange(.accept, slot, id: generator.next()))])
            } else if checks.isQuiet, plan.hasOperators, slot.service == "cache",
                let copy = machines.firstIndex(where: {
                    problem.contains("on \($0.name) is outdated")
                })
            {
                // A backup knows only a home that the task has left since, and a cache may lose rows.
                move(slot, to: copy, copies: false)
            } else if checks.isQuiet, plan.hasOperators, slot.service == "cache",
                problem.contains("has left"),
                state.volumes.use(of: "files", by: slot)?.isHeld == true,
                let place
            {
                // A move has given it a home that was lost before the task could start there.
                move(slot, to: place, copies: false)
            } else if problem.contains("different nodes") || problem.contains("has left"), let place
            {
                // It may be stuck for a volume that it can no longer get.
                if lost.isEmpty || !checks.isQuiet { move(slot, to: place); continue }
                extras.data.waived.formUnion(lost)
                move(slot, to: place, copies: false)
            }
        }
    }
}
