import Base
import Node

@testable import Simulation
@testable import SwarmCore

/// What has to hold for a project's data.
extension SwarmWorld {
    private static let projectVolumes = ["data", "keys", "media"]

    private func lacksRows(of name: String, on machine: SwarmMachine) -> Bool {
        !(machine.engine.volumes.all[name]?.rows ?? []).isSuperset(of: extras.data.rows[name] ?? [])
    }

    /// Checks a task that has just started, and runs its program.
    func checkProject(_ task: SwarmTask, on index: Int) {
        let (machine, version) = (machines[index], task.template.value.spec.version)
        guard machine.engine.running.contains(task.id) else { return }
        note("\(task.displayName) of version \(version) starts on \(machine.name)")
        if extras.project.stopped.contains(task.serviceSlot.service) {
            fail("\(task.displayName) starts although it is stopped")
        }
        if task.serviceSlot.service == ProjectEdits.restore { return runRestore(task, on: index) }
        guard let name = task.mounts.last?.source else { return migrate(task, on: index) }
        if extras.data.waived.remove(name) != nil {
            extras.data.rows[name] = machine.engine.volumes.all[name]?.rows ?? []
        }
        if lacksRows(of: name, on: machine) {
            fail("\(task.displayName) starts without rows of \(name)")
        }
        if name.hasPrefix("keys"), extras.data.rows[name] == [],
            machine.engine.volumes.all[name]?.rows.isEmpty == false
        {
            fail("\(task.displayName) starts with deleted rows of \(name)")
        }
        if extras.data.rows[name] == nil, index != 0, name != "keys17" {
            fail("\(name) begins on another node than the deploying one")
        }
        let mayShare = name == "media" || name == SwarmProject.folder
        let others = machine.users(of: name).filter {
            $0.id != task.id && $0.serviceSlot.service != ProjectEdits.restore
                && !(mayShare && $0.service == task.service)
        }
        if !others.isEmpty
            || machine.engine.volumes.containers.contains(where: { $0.sources == [name] })
        {
            fail("\(task.displayName) is a second writer of \(name)")
        }
        if name == SwarmProject.folder {
            if version > extras.project.migrated, extras.project.guarded.contains(version) {
                fail("version \(version) starts without its migration")
            }
            if extras.project.broken.contains(extras.project.version) {
                figures["starts while held", default: 0] += 1
            }
        }
        keepWriting(to: name, as: task, on: machine)
    }

    /// Whatever has happened, a deploy works again.
    func finishProject() {
        for _ in 0..<200 where !extras.project.isDeployed { advance(milliseconds: 1_000) }
        if !extras.project.isDeployed { fail("the last deploy does not succeed") }
    }

    private func keepWriting(to name: String, as task: SwarmTask, on machine: SwarmMachine) {
        guard machine.engine.running.contains(task.id) else { return }
        write(to: name, name, on: machine)
        later(generator.within(500...(name.isVolumeName ? 4_000 : 20_000))) {
            $0.keepWriting(to: name, as: task, on: machine)
        }
    }

    private func migrate(_ task: SwarmTask, on index: Int) {
        let version = task.template.value.spec.version
        later(generator.within(100...1_000)) { world in
            let isBroken = world.extras.project.broken.contains(version)
            guard world.machines[index].engine.running.contains(task.id) else { return }
            if !isBroken {
                world.extras.project.migrated = max(version, world.extras.project.migrated)
            }
            world.machines[index].engine.complete(task, code: isBroken ? 1 : 0)
            world.postEvents(of: index)
        }
    }

    private func homes(of name: String, on machine: SwarmMachine) -> [ProjectVolume] {
        machine.daemon?.orders?.swarm?.projectVolumes.filter { $0.name == name } ?? []
    }

    /// `docker run -v` gets all rows or is refused, on each node that has had a session.
    func checkNewContainers(on machine: SwarmMachine) {
        guard let node = machine.node, machine.daemon?.orders?.swarm != nil else { return }
        for name in Self.projectVolumes where lacksRows(of: name, on: machine) {
            figures["refused containers", default: 0] += 1
            if homes(of: name, on: machine).refusalToMount(
                machine.engine.volumes.sighting(name),
                on: node,
                named: machine.name
            ) == nil {
                fail("a container on \(machine.name) lacks rows of \(name)")
            }
        }
    }

    /// A prune and `docker compose down -v`; a later start finds any loss.
    func deleteVolumes(on machine: SwarmMachine) {
        guard let node = machine.node, let sources = machine.daemon?.orders?.swarm?.volumes else {
            return
        }
        for name in Self.projectVolumes
        where sources.contains(name) && machine.users(of: name).isEmpty {
            // A command that has ended and stayed behind at a move does not hold the new home; see `deleteCopy`.
            let users = state.allServices.filter { LocalMounts($0.spec).volumes.contains(name) }
            if users.map(\.name) == [ProjectEdits.restore], users[0].spec.tiedNode != node {
                continue
            }
            // After a removal, the history still holds a volume against a prune, but its user may delete it by name.
            let isDeployed = state.projectVolumes.contains { $0.name == name && $0.isDeployed }
            let isRemoved =
                state.releases.contains { $0.volumes.contains(name) }
                && (users.allSatisfy(\.isPendingDelete)
                    || isDeployed && !homes(of: name, on: machine).contains(where: \.isDeployed))
            guard let copy = machine.engine.volumes.sighting(name),
                !VolumeNames(sources).spares(copy)
                    || !isRemoved
                        && homes(of: name, on: machine).refusalToDelete(copy, on: node) == nil
            else { continue }
            note("\(name) is deleted on \(machine.name)")
            machine.engine.volumes.all[name] = nil
        }
    }
}
