import Agent
package import DockerWire
package import HTTPClient
import JSONWire

/// A container engine that has answered, for the requests of users.
package struct EngineProxy: Sendable {
    /// Time for an engine that is starting to answer; its own clients wait for that too.
    static let startMilliseconds: Int64 = 120_000
    /// Headers of `/_ping` by which clients choose how to use the engine.
    private static let featureHeaders = [
        "Builder-Version", "Docker-Experimental", "Libpod-Api-Version", "Libpod-Buildah-Version",
    ]

    package let http: HTTPClient
    /// The API versions that the engine serves.
    package let versions: ClosedRange<DockerVersion>
    let features: [DockerReply.Header]

    /// Asks the engine what it serves.
    init(_ http: HTTPClient) async throws(EngineProblem) {
        func get(_ path: String) async throws(EngineProblem) -> HTTPReply {
            do throws(HTTPClientError) {
                let request = HTTPRequest("GET", path)
                return try await http.send(request, timeoutMilliseconds: Self.startMilliseconds)
            } catch {
                throw .unreachable(.lost(error))
            }
        }
        let ping = try await get("/_ping").head
        if ping.header("Server")?.hasPrefix("Waggle/") == true { throw .ourselves }
        let body = try await get("/version").body
        let document = try? JSONValue(parsing: body)
        func version(_ key: String) -> DockerVersion? {
            document?[key]?.stringValue.flatMap { DockerVersion($0) }
        }
        guard let newest = version("ApiVersion") else { throw .foreign(path: http.socketPath) }
        self.http = http
        versions = min(version("MinAPIVersion") ?? .oldest, newest)...newest
        features = Self.featureHeaders.compactMap { name in
            ping.header(name).map { DockerReply.Header(name, $0) }
        }
    }

    /// The document at a path; nil if the engine has sent none in ten seconds.
    func document(at path: String) async -> JSONValue? {
        let reply = try? await http.send(HTTPRequest("GET", path), timeoutMilliseconds: 10_000)
        let limits = JSONLimits(bytesMax: http.limits.bodyBytesMax)
        return reply.flatMap { try? JSONValue(parsing: $0.body, limits: limits) }
    }

    /// The subnets of the engine's own networks; empty if it does not answer.
    package func subnets() async -> [String] {
        let networks = await document(at: "/networks")?.arrayValue ?? []
        return networks.flatMap { $0["IPAM"]?["Config"]?.arrayValue ?? [] }
            .compactMap { $0["Subnet"]?.stringValue }
    }
}
