// The static Swift runtime of release builds has no Testing.
#if canImport(Testing)
import Base
package import DockerWire
import FoundationEssentials
package import JSONWire
package import SwarmCore
import Raft
import Testing

/// A body for `POST /services/create` with additions to its template and container.
package func serviceBody(
    _ name: String,
    image: String = "bb:latest",
    mode: JSONValue = ["Replicated": ["Replicas": 2]],
    container: [JSONMember] = [],
    template: [JSONMember] = [],
    others: [JSONMember] = []
) -> JSONValue {
    let inner = JSONValue.object([JSONMember("Image", .string(image))] + container)
    let task = JSONValue.object([JSONMember("ContainerSpec", inner)] + template)
    return .object(
        [
            JSONMember("Name", .string(name)), JSONMember("TaskTemplate", task),
            JSONMember("Mode", mode),
        ] + others
    )
}

/// A swarm whose nodes are ready.
package func testSwarm(nodes: [String] = ["node-a", "node-b"]) throws -> ModelSwarm {
    var swarm = try ModelSwarm(
        nodes: nodes,
        start: Timestamp(nanoseconds: 1_795_422_474_000_000_000)
    )
    try swarm.run(seconds: 1)
    return swarm
}

/// A build whose digest repeats one digit.
package func testBuild(_ digit: Character, architecture: String = "amd64") throws -> ImageBuild {
    try #require(ImageBuild("sha256:\(String(repeating: digit, count: 64)) \(architecture) 0"))
}

extension ManagerImage {
    /// An image that was pulled after all builds were made.
    package static let pulled = ManagerImage(.registry, created: Timestamp(nanoseconds: .max))

    /// An image of `testBuild`; a higher digit is a later build.
    package static func local(_ build: ImageBuild, _ origin: Origin = .built) -> ManagerImage {
        ManagerImage(
            origin,
            [build],
            created: Timestamp(nanoseconds: Int64(build.digest.utf8.first ?? 0))
        )
    }
}

extension ModelSwarm {
    /// The id of the node with this name.
    package func id(_ name: String) throws -> NodeID {
        try #require(state.nodes(named: name).first).id
    }

    /// Changes what a node says about itself.
    package mutating func describe(_ name: String, _ edit: (inout NodeDescription) -> Void) throws {
        var description = try #require(state.node(id(name))?.description)
        edit(&description)
        _ = try propose([.describeNode(id(name), description)])
    }

    /// Creates or updates a service as `docker stack deploy` does; returns the warnings or the error.
    @discardableResult
    package mutating func deploy(_ body: JSONValue, query: String = "") throws -> String {
        let old = state.service(named: body["Name"]?.stringValue ?? "")
        let target = old.map { "/services/\($0.id)/update?version=\($0.meta.version.raw)\(query)" }
        let reply = try send("POST", target ?? "/services/create", body).json
        return "\(reply?["message"] ?? reply?["Warnings"] ?? .null)"
    }

    /// The tasks of a service that are meant to run.
    package func live(_ service: String) -> [SwarmTask] {
        state.service(named: service).map {
            state.tasks(of: $0.id).filter { $0.desired < .shutdown }
        } ?? []
    }
}

extension ModelSwarm {
    /// Sends a request as a client writes it.
    package mutating func send(
        _ method: String,
        _ target: String,
        _ body: JSONValue? = nil,
        auth: String? = nil
    ) throws -> DockerReply {
        let request: DockerRequest
        do throws(DockerFault) {
            request = try .init(method, target, body?.bytes ?? [], auth: auth)
        } catch {
            return .failure(error)
        }
        return try reply(to: request)
    }
}

extension DockerRequest {
    /// A request with its path and query as a client writes them.
    package init(
        _ method: String,
        _ target: String,
        _ body: [UInt8] = [],
        auth: String? = nil
    ) throws(DockerFault) {
        let parts = URLComponents(string: target)
        try self.init(
            method: method,
            path: (parts?.path ?? "").split(separator: "/").map { String($0) },
            query: (parts?.queryItems ?? []).map { ($0.name, $0.value ?? "") },
            contentType: body.isEmpty ? "" : "application/json",
            registryAuth: auth,
            body: body
        )
    }
}
#endif
