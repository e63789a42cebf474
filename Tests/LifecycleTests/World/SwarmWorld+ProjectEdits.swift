import Base
import Node

@testable import Simulation
@testable import SwarmCore

/// The inputs of the scenario `project-sequences`: edits of the file, a renamed folder, and a restore in a profile.
struct ProjectEdits {
    static let restore = "shop_restore"

    var release = 0
    /// That of the cache and the restore.
    var volume = "keys"
    var isExternal = false
    var isRestoreJob = false
    var restoreStatus: Int32 = 0
    /// The restore's tasks when its owners last asked for it.
    var earlierRuns: Set<TaskID> = []
    /// Whether the managers know that it has ended since.
    var hasEnded = false

    var folder: String { "/release\(release)" }

    func file(withProfile: Bool, web: String) -> ProjectRequest.File {
        let names = ["db", "cache", "media", "migrate", web] + (withProfile ? ["restore"] : [])
        return ProjectRequest.File(
            services: names.map { "shop_" + $0 },
            ownVolumes: ["data"] + (isExternal ? [] : [volume]),
            externalVolumes: ["media"] + (isExternal ? [volume] : [])
        )
    }
}

extension SwarmWorld {
    private enum Edit: CaseIterable {
        case restore, namedStart, renameVolume, makeExternal, status, renameFolder, move, deleteCopy
    }

    private var restore: Service? { state.service(named: ProjectEdits.restore) }

    func editProject() {
        guard let edits = extras.project.edits,
            let edit = generator.pick(Edit.allCases + [.restore, .renameFolder, .move])
        else { return }
        note("the operator: \(edit)")
        extras.project.isDeployed = false
        switch edit {
        case .restore:
            askForRestore()
            deployProject(only: ProjectEdits.restore)
        case .namedStart:
            askForRestore()
            var request = ProjectRequest(.start, project: "shop")
            request.services = ["restore"]
            command(request)
        case .renameVolume:
            extras.project.edits?.volume = edits.volume == "keys" ? "keys17" : "keys"
        case .makeExternal: extras.project.edits?.isExternal.toggle()
        case .status: extras.project.edits?.restoreStatus = 1 - edits.restoreStatus
        case .renameFolder:
            extras.project.edits?.release += 1
            if edits.hasEnded { figures["take-overs beside an ended restore", default: 0] += 1 }
            deployProject()
        case .move: perform(ProjectOperation.move, on: Int(generator.below(UInt32(plan.nodes))))
        case .deleteCopy:
            command(ProjectRequest(.down, project: "shop")) { $0.deleteCopy(of: edits.volume) }
        }
    }

    private func askForRestore() {
        let known = Set(restore.map { state.tasks(of: $0.id).map(\.id) } ?? [])
        extras.project.edits?.earlierRuns = known
        extras.project.edits?.hasEnded = false
    }

    /// Notes that the restore has ended, by the tasks' own states.
    func noteRestore() {
        guard let edits = extras.project.edits, let restore,
            let last = state.tasks(of: restore.id).max(by: { $0.meta.createdAt < $1.meta.createdAt }
            ),
            [.complete, .failed].contains(last.observed), !edits.earlierRuns.contains(last.id)
        else { return }
        extras.project.edits?.hasEnded = true
    }

    func runRestore(_ task: SwarmTask, on index: Int) {
        if extras.project.edits?.hasEnded == true {
            fail("the restore runs again without being named")
        }
        figures["restores", default: 0] += 1
        later(generator.within(100...1_000)) { world in
            world.machines[index].engine.complete(
                task,
                code: world.extras.project.edits?.restoreStatus ?? 0
            )
            world.postEvents(of: index)
        }
    }

    /// Whether `docker compose down -v` would keep a volume.
    func composeKeeps(_ name: String, at deploy: SwarmDeploy) -> Bool {
        guard let file = deploy.request?.file else { return false }
        return !file.ownVolumes.contains(name)
            || deploy.restoreVolume == name && !file.services.contains(ProjectEdits.restore)
    }

    /// `docker volume rm` through a node's socket.
    private func deleteCopy(of name: String) {
        guard let machine = generator.pick(machines.filter { $0.engine.volumes.all[name] != nil }),
            let node = machine.node, let copy = machine.engine.volumes.sighting(name),
            let homes = machine.daemon?.orders?.swarm?.projectVolumes.filter({ $0.name == name }),
            homes.refusalToDelete(copy, on: node) == nil
        else { return }
        note("\(name) is deleted by name on \(machine.name)")
        machine.engine.volumes.all[name] = nil
        machine.engine.volumes.deletions += [homes.deletion(of: copy, on: node)].compactMap(\.self)
        if state.volumes[name, node]?.isOwned == true { extras.data.rows[name] = [] }
    }

    func ask(
        _ questions: [NodeID: VolumeReset.Question],
        by manager: SwarmManager
    ) -> [NodeID: VolumeReset.Answer] {
        var answers: [NodeID: VolumeReset.Answer] = [:]
        for (node, question) in questions.sorted(by: { $0.key < $1.key }) {
            guard let machine = callee(node, of: manager) else { continue }
            for copy in question.asides {
                figures["copies set aside", default: 0] += 1
                machine.engine.volumes.all[copy.name] = nil
            }
            machine.engine.volumes.deletions.removeAll(where: question.settled.contains)
            var answer = VolumeReset.Answer()
            answer.volumes = question.names.compactMap(machine.engine.volumes.sighting)
            answer.deletions = machine.engine.volumes.deletions.filter {
                question.names.contains($0.name)
            }
            answers[node] = answer
        }
        return answers
    }

    func reset(
        _ names: [String],
        _ deploy: SwarmDeploy,
        in state: ClusterState,
        then: @escaping (Deploy.Input) -> Void
    ) {
        var reset = VolumeReset(names, in: state)
        reset.replies = ask(reset.questions, by: deploy.manager)
        if reset.refusals.isEmpty {
            reset.replies.merge(ask(reset.asides, by: deploy.manager)) { $1 }
        }
        guard reset.failures.isEmpty else {
            return then(.answered(ProjectStatus(obstacles: reset.failures)))
        }
        send(reset.commands, deploy) { [unowned self, reset] result in
            guard case .done = result else { return then(result) }
            if !reset.commands.isEmpty { figures["resets", default: 0] += 1 }
            _ = ask(reset.settlements, by: deploy.manager)
            then(.answered(ProjectStatus()))
        }
    }
}
