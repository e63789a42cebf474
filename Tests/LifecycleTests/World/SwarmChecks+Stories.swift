import SwarmCore

@testable import Simulation

/// What has to hold in each `DataStory`.
extension SwarmWorld {
    /// Checks a task that has just started.
    func checkStory(of task: SwarmTask, on machine: SwarmMachine) {
        if plan.story == .defaults { return checkDefaults(of: task, on: machine) }
        guard let mount = task.mounts.first, !mount.isReadOnly, task.slot <= 1 else { return }
        let name = mount.source
        let rows = machine.engine.volumes.all[name]?.rows ?? []
        let lacksRows = !rows.isSuperset(of: extras.data.rows[name] ?? [])
        figures[task.slot == 0 ? "global starts" : "starts", default: 0] += 1
        switch plan.story {
        case .renames where name == "data":
            let writers = machine.users(of: name)
            if writers.count > 1 { fail("\(writers.map(\.displayName)) all write to \(name)") }
        case .pins where lacksRows, .clones where lacksRows:
            fail("\(task.displayName) starts on \(machine.name) without rows")
        case .absences where lacksRows:
            if extras.data.story.holders[name]??.isMember(of: state) == true {
                fail("\(task.displayName) starts without rows, which a member has")
            }
            extras.data.story.passedOver.insert(name)
            extras.data.rows[name] = rows
        case .groups:
            let stack =
                task.template.value.serviceAnnotations.labels["com.docker.stack.namespace"] ?? ""
            guard let known = extras.data.story.stacks[stack], known.faults == checks.faults else {
                return
            }
            extras.data.story.stacks[stack]?.machine = machine.name
            guard let first = known.machine else { return }
            figures["groups", default: 0] += 1
            if first != machine.name { fail("the volumes of \(stack) begin apart") }
        default: break
        }
    }

    /// Checks that managers list each copy that no task uses.
    func finishStory() {
        advance(milliseconds: 70_000)
        if plan.story == .project { return finishProject() }
        let hasClone = plan.story == .clones && figures["clones"] != nil
        for name in hasClone ? ["data"] : extras.data.story.passedOver.sorted() {
            figures["unused copies", default: 0] += 1
            if !state.volumeProblems.contains(where: { $0.text.contains("volume \(name) on") }) {
                fail("no problem says that \(name) has other data")
            }
        }
    }
}

extension NodeID {
    fileprivate func isMember(of state: ClusterState) -> Bool { state.node(self) != nil }
}
