import Base
import SwarmCore

@testable import Simulation

/// The story of stacks whose owners change no setting.
extension SwarmWorld {
    /// Each machine has mounted it from a server.
    static let sharedFolder = "/mnt/nfs/media"
    private static let writers = ["db", "shards", "uploads", "spool", "media"]

    func deployDefaults() {
        if plan.defect == .failoverByDefault {
            submit([.changeVolumes(VolumeChange(.failOverByDefault))])
        }
        let two = ServiceSpec.Mode.replicated(replicas: 2)
        let specs = [
            spec("db", writes: ["data"]), spec("reader", reads: ["data"]),
            spec("shards", two, writes: ["shard"]), spec("uploads", writes: ["/srv/uploads"]),
            spec("spool", two, writes: ["/srv/spool"]), spec("media", writes: [Self.sharedFolder]),
        ]
        submit(specs.map { creating(inStack($0)) })
    }

    func changeDefaults(orDrain place: Int) {
        let service = generator.pick(Self.writers).flatMap { state.service(named: $0) }
        switch generator.below(4) {
        case 0: update(service) { spec, _ in spec.task.forceUpdate += 1 }
        case 1:
            let count = generator.within(0...2)
            update(service) { spec, _ in spec.mode = .replicated(replicas: count) }
        default: drain(place)
        }
    }

    /// A folder has no mark, so the operator says which node its machine is after a new join.
    func followDefaultsAdvice(for task: SwarmTask) {
        guard let mount = task.mounts.first, !mount.source.isVolumeName,
            task.problem.contains("has left the swarm")
        else { return }
        let rows = extras.data.rows[Self.key(of: mount, task)] ?? []
        let place = machines.firstIndex {
            ($0.engine.volumes.all[mount.source]?.rows ?? []).isSuperset(of: rows)
        }
        if let place { move(task.serviceSlot, to: place, copies: false) }
    }

    /// No task starts on other data than its slot last wrote; only the shared folder is everywhere.
    func checkDefaults(of task: SwarmTask, on machine: SwarmMachine) {
        guard let mount = task.mounts.first else { return }
        let rows = machine.engine.volumes.all[mount.source]?.rows ?? []
        figures["starts of \(task.serviceSlot.service)", default: 0] += 1
        if rows.isSuperset(of: extras.data.rows[Self.key(of: mount, task)] ?? []) { return }
        guard mount.source == Self.sharedFolder else {
            return fail("\(task.displayName) starts on \(machine.name) without rows")
        }
        figures["failovers of a shared folder", default: 0] += 1
    }
}
