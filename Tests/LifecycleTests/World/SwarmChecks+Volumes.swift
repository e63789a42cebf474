import SwarmCore

@testable import Simulation

/// What was written to the volumes of a simulated swarm; it is independent of the managers' records.
struct SwarmData {
    /// All rows of each set of data: of a volume, or of one replica's copy.
    var rows: [String: Set<Int>] = [:]
    var count = 0
    /// The volumes that the operator has removed, and those whose loss the operator has accepted.
    var removed: Set<String> = []
    var waived: Set<String> = []
    /// The rows that tasks that may fail over have not found at their start.
    var away: [TaskID: Set<Int>] = [:]
    var story = StoryNotes()
}

extension SwarmWorld {
    /// The node's check of a step; nil if the engine may carry it out.
    func checkVolumes(before step: SwarmStep) -> Work.StepEnd? {
        guard let task = step.task, !task.mounts.isEmpty else { return nil }
        let machine = machines[step.machine]
        switch step.step {
        case .create, .start: break
        default: return nil
        }
        if !machine.engine.volumes.containers.isEmpty, plan.defect != .uncheckedStart,
            let rival = VolumeWriter(task.template.value, task: task)?.rival(
                among: machine.engine.volumes.containers,
                taskRuns: []
            )
        {
            return .failed(Work.Failure(.waiting, rival.text(on: "its node")))
        }
        for claim in task.volumes {
            guard case .differs(let how) = machine.engine.volumes.check(claim),
                plan.defect != .uncheckedStart
            else { continue }
            figures["refused starts", default: 0] += 1
            return .failed(Work.Failure(.waiting, "\(claim.name) \(how)"))
        }
        machine.engine.volumes.tasks[task.id] = task
        for mount in task.mounts where machine.engine.volumes.all[mount.source] == nil {
            machine.engine.volumes.all[mount.source] = .init()
        }
        return nil
    }

    /// Checks what a container finds in its volumes, and lets it write until it ends.
    func checkData(of task: SwarmTask, on place: Int) {
        let machine = machines[place]
        guard machine.engine.running.contains(task.id), !task.mounts.isEmpty else { return }
        note("\(task.displayName) starts on \(machine.name)")
        if plan.story != nil {
            checkStory(of: task, on: machine)
            return write(as: task, on: place)
        }
        for mount in task.mounts {
            let (key, volume) = (
                Self.key(of: mount, task), machine.engine.volumes.all[mount.source] ?? .init()
            )
            if volume.mark?.isBarred == true {
                fail("\(task.displayName) starts on a barred copy of \(key)")
            }
            if !volume.rows.isSuperset(of: extras.data.rows[key] ?? []) {
                if key == "files" {
                    extras.data.away[task.id] = extras.data.rows[key]?.subtracting(volume.rows)
                } else if extras.data.waived.contains(mount.source) {
                    extras.data.rows[key] = volume.rows
                } else {
                    fail("\(task.displayName) starts on \(machine.name) without rows of \(key)")
                }
            }
            let writers = machine.users(of: mount.source).filter {
                $0.slot == task.slot
                    && $0.mounts.contains { $0.source == mount.source && !$0.isReadOnly }
            }
            if writers.count > 1 { fail("\(writers.map(\.displayName)) all write to \(key)") }
            figures["starts of \(task.serviceSlot.service)", default: 0] += 1
        }
        write(as: task, on: place)
    }

    static func key(of mount: Mount, _ task: SwarmTask) -> String {
        mount.source == "shard" || task.slot > 1 && !mount.isReadOnly
            ? "\(mount.source).\(task.slot)" : mount.source
    }

    private func write(as task: SwarmTask, on place: Int) {
        guard machines[place].engine.running.contains(task.id) else { return }
        for mount in task.mounts where !mount.isReadOnly {
            write(to: mount.source, Self.key(of: mount, task), on: machines[place])
        }
        later(generator.within(500...4_000)) { world in
            world.checkListed(task)
            guard task.jobIteration != nil else { return world.write(as: task, on: place) }
            world.machines[place].engine.complete(task)
            world.postEvents(of: place)
        }
    }

    func write(to name: String, _ key: String, on machine: SwarmMachine) {
        extras.data.count += 1
        machine.engine.volumes.all[name]?.rows.insert(extras.data.count)
        extras.data.rows[key, default: []].insert(extras.data.count)
    }

    /// A short `docker run -v` in the middle of a move.
    func writeByHand(to name: String, on node: NodeID) {
        guard name == "data", !checks.isQuiet,
            let machine = machines.first(where: { $0.node == node })
        else { return }
        write(to: name, name, on: machine)
    }

    /// Checks that managers list a task that they know to run without its rows.
    private func checkListed(_ task: SwarmTask) {
        // A restore may lose what managers knew, and a node that is away cannot tell of its writes.
        guard !plan.hasOperators, task.serviceSlot.service == "cache",
            let rows = extras.data.away[task.id],
            // Unless the operator has removed or replaced the copy with these rows, or removed its node.
            machines.filter({ machine in state.allNodes.contains { $0.id == machine.node } })
                .compactMap({ $0.engine.volumes.all["files"] }).contains(where: {
                    $0.mark?.isBarred == false && !$0.rows.isDisjoint(with: rows)
                }),
            !extras.data.removed.contains("files"),
            let known = state.task(task.id), known.observed == .running,
            state.tasks(in: task.serviceSlot).allSatisfy({ !$0.isLive || $0.id == task.id })
        else { return }
        figures["tasks away", default: 0] += 1
        if !state.volumeProblems.contains(where: { $0.service == "cache" }) {
            fail("\(task.displayName) lacks rows, and no problem says so")
        }
    }
}
