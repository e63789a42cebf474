import Base

@testable import Simulation
@testable import SwarmCore

/// Drives `waggle project` as the daemon does, and checks that what it reports has happened.
extension SwarmWorld {
    func commandProject() {
        extras.project.isDeployed = false
        guard let verb = generator.pick(ProjectRequest.Verb.allCases.filter { $0 != .rollback }),
            let name = generator.pick(["db", "cache", "media"]),
            let manager = generator.pick(current.filter(\.isUp))
        else { return }
        if !state.isDeployed("shop"), verb != .down { return deployProject() }
        if generator.isLucky(percent: 15) { return deployProject(only: "shop_" + name) }
        var request = ProjectRequest(verb, project: "shop")
        request.services = verb != .down && generator.isLucky(percent: 50) ? [name] : []
        request.deletesVolumes = verb == .down && generator.isLucky(percent: 60)
        if verb == .start || verb == .restart {
            extras.project.stopped.subtract(names(in: request))
        }
        if request.deletesVolumes, let edits = extras.project.edits {
            request.file = edits.file(
                withProfile: generator.isLucky(percent: 30),
                web: extras.project.web
            )
        }
        command(request, by: manager)
    }

    func command(
        _ request: ProjectRequest,
        by manager: SwarmManager? = nil,
        then: ((SwarmWorld) -> Void)? = nil
    ) {
        guard let manager = manager ?? generator.pick(current.filter(\.isUp)) else { return }
        let deploy = SwarmDeploy([], orphans: [], on: owner, by: manager, at: now)
        deploy.afterSuccess = then
        deploy.engine = Deploy(request)
        deploy.request = request
        note("the operator: \(request)")
        extras.project.deploy = deploy
        run(deploy)
    }

    private func names(in request: ProjectRequest) -> [String] {
        (request.services.isEmpty
            ? ["db", "cache", "media", "web", "site", "migrate"] : request.services).map {
                "shop_" + $0
            }
    }

    func answer(
        _ request: ProjectRequest,
        _ deploy: SwarmDeploy,
        on node: NodeID,
        in state: ClusterState,
        then: @escaping (Deploy.Input) -> Void
    ) {
        var request = request
        if plan.defect == .unreadFile { request.file = nil }
        if plan.defect == .unnamedStart, request.phase == .start, request.services.isEmpty {
            request.services = state.services(ofProject: "shop").map(\.spec.annotations.composeName)
        }
        let control = ProjectControl(request, in: state, on: node, at: time(at: deploy.manager))
        var (status, commands) = (control.status, control.commands)
        if status.obstacles.isEmpty, [.survey, .delete].contains(request.phase) {
            if request.phase == .survey {
                deploy.restoreVolume =
                    state.service(named: ProjectEdits.restore)?.spec.task.container?.mounts.last?
                    .source
            }
            let sweep = VolumeSweep(request, in: state)
            var answers = ask(sweep.questions, for: deploy)
            answers.merge(ask(sweep.deletions(after: answers), for: deploy)) { $1 }
            (status, commands) = (sweep.status(answers), sweep.commands(after: answers))
            // The operator has asked to delete them, and has been told that they stay behind.
            for record in state.volumes.allRecords
            where !commands.isEmpty && state.node(record.node) == nil
                && status.notes.contains(where: { $0.hasPrefix("the volume \(record.name) on") })
            { extras.data.waived.insert(record.name) }
        }
        send(commands, deploy) { result in
            if case .done = result { then(.answered(status)) } else { then(result) }
        }
    }

    private func ask(
        _ questions: [NodeID: VolumeSweep.Question],
        for deploy: SwarmDeploy
    ) -> VolumeSweep.Answers {
        var answers: VolumeSweep.Answers = [:]
        for (node, question) in questions.sorted(by: { $0.key < $1.key }) {
            guard let machine = callee(node, of: deploy.manager) else { continue }
            for name in question.deletions.map(\.name) {
                if composeKeeps(name, at: deploy) {
                    fail("\(name) is deleted, which Compose keeps")
                }
                if !["data", "keys", "keys17"].contains(name) || !machine.users(of: name).isEmpty {
                    fail("\(name) must not be deleted")
                }
                note("\(name) is deleted on \(machine.name)")
                figures["deleted volumes", default: 0] += 1
                machine.engine.volumes.all[name] = nil
                extras.data.rows[name] = []
            }
            let disk = machine.engine.volumes
            answers[node] = disk.all.keys.sorted().filter { question.concerns($0, labels: [:]) }
                .compactMap(disk.sighting).map { volume in
                    var copy = VolumeSweep.Copy(volume)
                    copy.container =
                        disk.containers.first { $0.sources.contains(volume.name) }?.name
                    return copy
                }
        }
        return answers
    }

    func check(_ outcome: Deploy.Outcome, of request: ProjectRequest) {
        note("\(request.verb): \(outcome)")
        guard case .deployed = outcome else { return figures["failed commands", default: 0] += 1 }
        figures["\(request.verb)", default: 0] += 1
        guard request.verb == .stop || request.verb == .down else { return }
        extras.project.stopped.formUnion(names(in: request))
        for machine in machines where machine.node.flatMap(state.node) != nil {
            let running = machine.engine.running.compactMap {
                machine.engine.volumes.tasks[$0]?.serviceSlot.service
            }
            if running.contains(where: names(in: request).contains) {
                fail("\(request.verb) has left \(running.sorted()) on \(machine.name)")
            }
            let own = request.file == nil ? "keys" : "data"
            if request.deletesVolumes, machine.engine.volumes.all[own]?.rows.isEmpty == false,
                own == "keys" || machines.allSatisfy(\.engine.volumes.containers.isEmpty)
            {
                fail("\(own) is left on \(machine.name)")
            }
        }
    }
}
