import Agent
import Base
import DockerWire
package import JSONWire
import NodeRuntime
import SwarmCore
import Transfers

/// What `waggle deploy` asks of a manager beyond Docker's API.
extension ServiceRoutes {
    /// The progress of each service of a stack.
    package func rollouts(ofStack stack: String, isStartEnough: Bool) async throws -> JSONValue {
        let (state, node) = (try await state(isWriting: false), await swarm.node())
        guard node.hasLeader, let time = swarm.manager?.time else { throw DockerFault.noLeader }
        return .array(
            state.rollouts(
                ofStack: stack,
                on: node.id ?? .none,
                isStartEnough: isStartEnough,
                at: time
            ).map { service, rollout in
                [
                    "name": .string(service.name),
                    "phase": .string(rollout.phase.rawValue),
                    "detail": .string(rollout.detail),
                    "startingSeconds": .integer(rollout.startingSeconds),
                    "hasEnded": .bool(rollout.hasEnded), "nodes": .strings(rollout.nodes),
                    "neededNodes": .strings(rollout.neededNodes),
                    "problems": .strings(rollout.problems),
                ]
            }
        )
    }

    /// Tells the managers that a deploy has sent all its changes; the body is a `DeployEnd`.
    package func finishDeploy(_ body: [UInt8]) async throws {
        guard let end = try? DeployEnd(callBytes: body) else {
            throw DockerFault(400, "expected the services and the version of a deploy")
        }
        let commands = try await state(isWriting: true).commands(toFinish: end)
        if commands.isEmpty { return }
        let outcomes = try await swarm.manager?.propose(commands, mayUseReservedDisk: false)
        if let rejection = outcomes?.compactMap(\.rejection).first {
            throw DockerFault(503, rejection.message)
        }
    }

    /// Carries out a `VolumeReset` for the names in the body, and returns a `ProjectStatus`.
    package func resetVolumes(_ body: [UInt8]) async throws -> JSONValue {
        guard let names = try? [String](callBytes: body) else {
            throw DockerFault(400, "expected the names of volumes")
        }
        var reset = VolumeReset(names, in: try await state(isWriting: true))
        guard let manager = swarm.manager else { throw DockerFault.noLeader }
        reset.replies = await manager.ask(reset.questions)
        if reset.refusals.isEmpty { reset.replies.merge(await manager.ask(reset.asides)) { $1 } }
        let status = ProjectStatus(notes: reset.asideNotes, obstacles: reset.failures)
        if status.obstacles.isEmpty {
            let outcomes = try await manager.propose(reset.commands, mayUseReservedDisk: true)
            if let rejection = outcomes.compactMap(\.rejection).first {
                throw DockerFault(503, rejection.message)
            }
            // A deletion that a node still remembers matches no home any more.
            _ = await manager.ask(reset.settlements)
        }
        return try JSONValue(parsing: status.callBytes)
    }

    /// The settings of this manager's engine that Compose would get from it.
    package func engineDefaults() async throws -> JSONValue {
        try await swarm.node().checkManager()
        guard let settings = swarm.parts?.agent?.engine?.settings else {
            throw DockerFault(503, "this manager's engine does not answer; see 'waggle status'")
        }
        return ["portAddress": .optional(settings.portAddress)]
    }

    /// Whether other nodes can pull this manager's image of a name.
    package func origin(ofImage name: String) async throws -> JSONValue {
        try await swarm.node().checkManager()
        guard let parts = swarm.parts, let engine = parts.agent?.engine else {
            throw DockerFault(503, "this manager's engine does not answer; see 'waggle status'")
        }
        return [
            "fromRegistry": .bool(try await parts.images.isFromRegistry(ImageName(name), engine))
        ]
    }
}
