import HTTPAPI
import JSONWire

/// dockerd, at whichever of its sockets a setup has left it.
struct LocalDockerd {
    let api: LocalAPI
    let info: JSONValue

    /// Nil if it does not answer.
    static func find() async -> LocalDockerd? {
        for path in [SetupPlan.engineSocket, DockerSocket.path] {
            if path == DockerSocket.path, await DockerSocket.isWaggle { continue }
            guard let info = await DockerSocket.get(["info"], at: path) else { continue }
            return LocalDockerd(
                api: LocalAPI(client: APIClient(socketPath: path), words: ["setup"]),
                info: info
            )
        }
        return nil
    }

    var isInSwarm: Bool { !["", "inactive"].contains(info["Swarm"]?["LocalNodeState"] ?? "") }
    var isManager: Bool { info["Swarm"]?["ControlAvailable"] == true }

    /// The names of its networks outside the swarm; a manager without a leader answers late.
    func localNetworks() async throws -> [String] {
        try await api.docker("GET", ["networks"]).list
            .filter { $0["Scope"] != "swarm" }.compactMap { $0["Name"]?.stringValue }
    }

    /// Its directory `swarm`; also while it is stopped in the middle of a setup.
    static func swarmDirectory(of engine: LocalDockerd?) -> DockerSwarmDirectory? {
        engine.map { DockerSwarmDirectory(info: $0.info) }
            ?? SetupPlan.dataRoot.map { DockerSwarmDirectory(root: $0) }
    }
}
