package import Agent
import DockerWire
import HTTPAPI
import JSONWire
import LinuxSystem
import Manager
import Node
package import SwarmCore

/// What the daemon does for containers that an earlier version has created with a pause container.
extension PauseContainer {
    /// Whether a process is the program of one.
    static func isOne(_ pid: Int32) -> Bool { ProcessWatch.command(of: pid).first == program }

    /// The ports of a standalone container that `containers.json` does not have yet; nil for any
    /// other process.
    package static func ports(of pid: Int32) -> [PortConfig]? {
        let words = ProcessWatch.command(of: pid)
        return words.first == program
            ? words.dropFirst().compactMap { PortConfig(argument: $0) } : nil
    }

    /// Kills the process if it is one's program, which ignores SIGTERM.
    ///
    /// An engine that shuts down takes no more requests, and would wait ten seconds for it.
    package static func end(_ pid: Int32) { ProcessWatch.kill(pid: pid, running: program) }

    /// Copies the names of a standalone container of podman to the files in memory that it has mounted.
    package static func copy(
        _ paths: NameFiles.Paths?,
        to folders: TaskFolders,
        of id: TaskID
    ) throws {
        guard let hosts = paths?.hosts, let resolvConf = paths?.resolvConf else { return }
        let files = try [hosts, resolvConf].map { path in
            let bytes = try TextFile.bytes(path: path, bytesMax: ForeignFile.bytesMax)
            return ContainerFile(path: path, bytes: bytes, user: 0, group: 0, mode: 0o644)
        }
        try folders.renew(files, for: id)
    }

    /// The standalone containers that only their pause containers know of; removes those without a user.
    static func records(
        in engine: EngineClient,
        isKnown: (TaskID) -> Bool
    ) async throws -> [StandaloneContainer] {
        let filters: JSONValue = ["label": [.string(standaloneLabel)]]
        let query = "?all=1&filters=" + EngineClient.escape("\(filters)")
        var (records, all): ([StandaloneContainer], [JSONValue]?) = ([], nil)
        for pause in try await engine.get("/containers/json" + query).arrayValue ?? [] {
            guard let id = pause["Names"].texts.lazy.compactMap(task(named:)).first,
                let container = pause["Id"]?.stringValue, !isKnown(id)
            else { continue }
            if all == nil { all = try await engine.get("/containers/json?all=1").arrayValue }
            let user = all?.first {
                $0["HostConfig"]?["NetworkMode"] == .string("container:\(container)")
            }
            if let user = user?["Id"]?.stringValue {
                if let record = ContainerNamespace(pause).migrated(user, id: id) {
                    records.append(record)
                }
            } else {
                // The next connection to the engine tries again.
                try? await engine.delete("/containers/\(container)?force=1")
            }
        }
        return records
    }
}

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
