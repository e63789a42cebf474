import Agent
import DockerWire
import JSONWire
import Logging
import Node
import NodeRuntime
import SwarmCore
import Transfers
import Waiting

/// Refuses the requests for the engine that would lose or hide the data of a project's volume.
struct VolumeGuard {
    private static let composeProject = "com.docker.compose.project"
    /// The engine deletes a volume's files one by one.
    private static let removalTimeout = Duration.seconds(24 * 3_600)

    let swarm: NodeRuntime
    let proxy: EngineProxy

    private var node: NodeID { swarm.member?.id ?? .none }

    /// Answers `docker volume rm` if a deploy has to learn of it; nil if the engine answers alone.
    ///
    /// A refusal has the status 403, since Compose takes 409 for a volume in use, and goes on.
    func remove(_ name: String, by request: ClientRequest) async throws -> DockerReply? {
        var meant = try await volume(named: name).map { [$0] } ?? []
        // podman also takes the beginning of a name.
        if meant.isEmpty, let engine = swarm.parts?.agent?.engine, engine.isPodman {
            meant = try await engine.volumes().filter { $0.name.hasPrefix(name) }
        }
        var deletion: VolumeReset.Deletion?
        for volume in meant {
            let copy = await onThread { try? volume.sighting() }
            let homes = homes(of: volume.name)
            if let why = homes.refusalToDelete(copy, on: node) { throw DockerFault(403, why) }
            deletion = copy.flatMap { homes.deletion(of: $0, on: node) }
        }
        guard let deletion, meant.count == 1, swarm.member != nil else { return nil }
        let reply = await proxy.send(request, within: Self.removalTimeout)
        guard reply.status == 204 else { return reply }
        do {
            try await onThread { [swarm] in try swarm.deletedVolumes.add(deletion) }
        } catch {
            swarm.logger.warning(
                "cannot store that a volume was deleted, so its next task waits for 'waggle volume accept'",
                metadata: ["volume": "\(deletion.name)", "error": "\(error)"]
            )
        }
        return reply
    }

    /// Checks the body of `POST /containers/create`.
    func checkCreation(_ body: JSONValue) async throws {
        if body["Labels"]?[ServiceLabel.volumes] == "anywhere" { return }
        for name in await volumes(in: body["HostConfig"]) {
            let volume = try await volume(named: name)
            let homes = homes(of: name)
            // Without a home, as outside a swarm, only its mark protects a volume of Compose.
            let isComposes =
                body["Labels"]?[Self.composeProject] != nil
                || volume?.labels[Self.composeProject] != nil
            if homes.isEmpty, volume == nil || !isComposes { continue }

            let copy = try await onThread { volume?.name == name ? try volume?.sighting() : nil }
            if let why = homes.refusalToMount(
                copy,
                on: node,
                named: await swarm.node().machine.name,
                isOneOff: body["Labels"]?[ComposeLabel.oneOff] == "True"
            ) {
                throw DockerFault(403, why)
            }
        }
    }

    private func volume(named name: String) async throws(DockerFault) -> LocalVolume? {
        let reply = await proxy.call("GET", ["volumes", name])
        if reply.status == 200, let json = reply.json {
            return LocalVolume(json, swarm.parts?.agent?.engine?.settings ?? EngineSettings())
        }
        if reply.status == 404 || homes(of: name).isEmpty { return nil }
        throw DockerFault(
            503,
            "cannot check the volume \(name), since the engine does not show it; try again"
        )
    }

    /// The last known homes, so that no leader is needed.
    private func homes(of name: String) -> [ProjectVolume] {
        if let state = swarm.manager?.state, state.cluster != nil {
            return state.projectVolumes(named: name)
        }
        return swarm.parts?.node.orders.value.swarm?.projectVolumes.filter { $0.name == name } ?? []
    }

    private func volumes(in host: JSONValue?) async -> [String] {
        func source(_ entry: String) -> String { String(entry.prefix { $0 != ":" }) }
        var names = (host?["Binds"]).texts.map(source)
        names += (host?["Mounts"]?.arrayValue ?? []).filter { $0["Type"] == "volume" }.compactMap {
            $0["Source"]?.stringValue
        }
        for entry in (host?["VolumesFrom"]).texts {
            names += (await proxy.inspect(source(entry))?["Mounts"]?.arrayValue ?? []).compactMap {
                $0["Name"]?.stringValue
            }
        }
        return Set(names).filter { $0 != "" && $0.isVolumeName }.sorted()
    }
}
