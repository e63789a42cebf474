import NodeRuntime
import Tasks
import Agent
import DockerWire
import HTTPAPI
import JSONWire
import LinuxSystem
import Manager
import Node
import SwarmCore

extension EngineProxy {
    /// Answers `docker container prune` if the engine would remove a pause container; nil if not.
    ///
    /// A stopped container on a swarm's network cannot start again without its pause container, and
    /// the engine's filters cannot exclude one more label.
    func prune(_ request: DockerRequest) async throws(DockerFault) -> DockerReply? {
        let stopped: JSONValue = ["status": ["created", "exited"]]
        var hidden = stopped
        hidden["label"] = [.string(PauseContainer.label)]
        func list(_ filters: JSONValue, _ more: [APIRequest.Parameter]) async -> DockerReply {
            let query = [.init("all", "1"), .init("filters", "\(filters)")] + more
            return await call("GET", ["containers", "json"], query)
        }
        if await list(hidden, []).json == [] { return nil }
        let filter = try PruneFilter(request, at: .now)
        let listed = await list(stopped, [.init("size", "1")])
        guard let containers = listed.json?.arrayValue else { return listed }
        var (removed, bytes): ([String], Int) = ([], 0)
        for container in containers where filter.admits(container: container) {
            guard container["Labels"]?[PauseContainer.label] == nil,
                let id = container["Id"]?.stringValue,
                await call("DELETE", ["containers", id]).status < 400
            else { continue }
            removed.append(id)
            bytes &+= container["SizeRw"]?.intValue ?? 0
        }
        return .json([
            "ContainersDeleted": removed.isEmpty ? .null : .strings(removed),
            "SpaceReclaimed": .integer(bytes),
        ])
    }

    /// All pause containers; empty if the engine does not answer in time.
    func pauses(within limit: Duration = timeout) async -> [JSONValue] {
        let filters: JSONValue = ["label": [.string(PauseContainer.label)]]
        let query: [APIRequest.Parameter] = [.init("all", "1"), .init("filters", "\(filters)")]
        return await call("GET", ["containers", "json"], query, within: limit).json?.arrayValue
            ?? []
    }

    /// Throws: `DockerFault` if the container's pause container cannot join a network of the engine.
    func checkPause(of record: StandaloneContainer) async throws(DockerFault) {
        guard let id = record.pause, let pause = await inspect(id),
            ContainerNamespace(pause).hasFirstFormat
        else { return }
        throw DockerFault(409, "an earlier version created this container; create it again")
    }

    /// The settings of an endpoint, with the names of the user's container if its pause container gets it.
    func addingPauseAliases(
        to network: JSONMember,
        of record: StandaloneContainer
    ) async -> JSONValue {
        guard record.pause != nil, network.key != "bridge" else { return network.value }
        let name = await inspect(record.container)?["Name"]?.stringValue?.dropFirst() ?? ""
        var settings = network.value
        let given = settings["Aliases"].texts
        let own = [String(name), String(record.container.prefix(12))].filter { !given.contains($0) }
        settings["Aliases"] = .strings(given + own)
        return settings
    }
}

extension DockerReply {
    /// An error of the engine with the user's container in place of its pause container.
    func naming(_ record: StandaloneContainer) -> DockerReply {
        guard let pause = record.pause, let message = json?["message"]?.stringValue else {
            return self
        }
        let name = record.setup.name == "" ? record.container : record.setup.name
        let text = message.replacing(pause, with: record.container)
            .replacing(PauseContainer.name(of: record.id), with: name)
        return .failure(DockerFault(status, text))
    }
}
