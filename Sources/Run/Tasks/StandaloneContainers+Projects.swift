import Agent
import JSONWire
import Node

/// Finds the names that a container's own Compose project has, so that another project's do not hide them.
extension StandaloneContainers {
    private static let projectLabel = "com.docker.compose.project"

    /// An image that Compose has built passes the project's label on, but not the second one.
    private static func project(in labels: JSONValue?) -> String? {
        labels?["com.docker.compose.oneoff"] == .none ? nil : labels?[projectLabel]?.stringValue
    }

    /// The ids of a project's containers in a list.
    static func members(of name: String, in list: [JSONValue]) -> Set<String> {
        Set(list.filter { project(in: $0["Labels"]) == name }.compactMap { $0["Id"]?.stringValue })
    }

    /// Compose creates all of a project's containers before it starts one.
    func project(
        of container: JSONValue,
        _ record: StandaloneContainer,
        _ engine: EngineClient
    ) async throws -> StandaloneContainer.Project? {
        guard let name = Self.project(in: container["Config"]?["Labels"]) else { return nil }
        var (project, names) = (StandaloneContainer.Project(name: name), Set<String>())
        let known = byContainer
        project.containers = Self.members(of: name, in: try await engine.allContainers())
        let networks = Set(record.connections.map(\.network))
        for id in project.containers {
            let other: JSONValue
            do throws(EngineFault) { other = try await engine.get("/containers/\(id)/json") } catch
            {
                if error.status == 404 { continue }
                throw error
            }
            for network in other["NetworkSettings"]?["Networks"]?.objectValue ?? []
            where container["NetworkSettings"]?["Networks"]?[network.key] != .none {
                names.formUnion(
                    (network.value["Aliases"]?.arrayValue ?? []).compactMap(\.stringValue)
                )
            }
            let shared = known[id]?.connections.filter { networks.contains($0.network) } ?? []
            names.formUnion(shared.flatMap(\.aliases))
        }
        project.names = names.sorted()
        return project
    }
}
