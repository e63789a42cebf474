package import Agent
import DockerWire
import JSONWire
import LinuxSystem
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
