import DockerWire
import HTTPAPI
package import JSONWire
import NodeRuntime
import SwarmCore
import Synchronization
import Transfers

/// What `waggle project` asks of a manager.
extension ServiceRoutes {
    /// Carries out the `ProjectRequest` in the body, and returns its `ProjectStatus`.
    package func controlProject(_ body: [UInt8]) async throws -> JSONValue {
        guard let request = try? ProjectRequest(callBytes: body) else {
            throw DockerFault(400, "expected a phase of 'waggle project'")
        }
        let state = try await state(isWriting: true)
        guard let manager = swarm.manager else { throw DockerFault.noLeader }
        let control = ProjectControl(request, in: state, on: manager.node, at: manager.time)
        swarm.restarts.withLock { $0.note(control, at: manager.time) }
        var (status, commands) = (control.status, control.commands)
        switch request.phase {
        case _ where request.verb == .rollback && status.obstacles.isEmpty:
            status = try await rollBack(request)

        case .find where !state.isDeployed(request.project):
            if try await (try? swarm.engine.proxy())?.runsPlainly(request.project) == true {
                status.obstacles = [
                    "Compose itself runs \(request.project) on this node; use 'docker compose \(request.verb)'"
                ]
            }
        case _ where !status.obstacles.isEmpty: break
        case .remove:
            commands += state.removalsOfFiles(inStack: request.project)
            commands += ProjectHistory(of: request.project, in: state).removals
            if status.isWaiting { break }
            let sweep = VolumeSweep(request, in: state)
            let answers: VolumeSweep.Answers = await manager.ask(
                sweep.questionsAfterRemoval,
                about: .sweep,
                within: \.timeout
            )
            sweep.awaitContainers(in: answers, for: &status)
        case .survey, .delete:
            let sweep = VolumeSweep(request, in: state)
            let answers = await manager.carryOut(sweep)
            (status, commands) = (sweep.status(answers), sweep.commands(after: answers))
        case .find, .stop, .start, .restore: break
        }
        if let rejection = try await manager.propose(commands, mayUseReservedDisk: true).compactMap(
            \.rejection
        ).first {
            throw DockerFault(503, rejection.message)
        }
        return try JSONValue(parsing: status.callBytes)
    }
}

extension EngineProxy {
    /// Whether the engine has containers of `docker compose up` under a project's name.
    func runsPlainly(_ project: String) async throws(DockerFault) -> Bool {
        try await containers(labelled: [
            "\(ComposeLabel.project)=\(project)", "\(ComposeLabel.oneOff)=False",
        ]).contains { $0["Labels"]?[ContainerLabel.task] == nil }
    }

    func containers(labelled labels: [String]) async throws(DockerFault) -> [JSONValue] {
        let filters: JSONValue = ["label": .strings(labels)]
        guard
            let all = await call(
                "GET",
                ["containers", "json"],
                [.init("all", "1"), .init("filters", "\(filters)")]
            ).json?.arrayValue
        else {
            throw DockerFault(503, "the container engine does not list its containers; try again")
        }
        return all
    }
}
