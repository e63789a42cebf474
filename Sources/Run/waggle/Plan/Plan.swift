import HTTPAPI
import JSONWire
import LinuxSystem
import Terminal
import Waiting

/// What some runs of `docker` would change.
struct Plan {
    struct Fields: JSONFields {
        struct Unplaced: JSONFields { let task, reason: String }

        let deploy: JSONValue?
        let unplaced: [Unplaced]
    }

    private let report: JSONValue
    /// Why the runs have not come to their end.
    let failure: (any Error)?

    var fields: Fields { report.fields() }

    /// `query`: for the request that ends the plan.
    init(
        at daemon: LocalAPI,
        query: [APIRequest.Parameter] = [],
        _ runs: @escaping @Sendable (DockerCommand) throws -> Void
    ) async throws {
        let begun = try await daemon.client.send(
            APIRequest(method: "POST", path: WaggleRoute.prefix + ["swarm", "plans"])
        )
        if let failure = CommandFailure(begun, in: ["plan"]) { throw failure }
        let path = [
            "swarm", "plans", (try JSONValue(parsing: begun.body))["id"]?.stringValue ?? "",
        ]
        var failure: (any Error)?
        do {
            try await Self.serve(
                runs,
                at: WaggleRoute.prefix + path + ["docker"],
                of: daemon.client
            )
        } catch {
            failure = error
        }
        self.failure = failure
        report = try await daemon.send("DELETE", path, query: query).document(in: daemon.words)
    }

    /// Prints it, and throws if something has failed or would change.
    func show(asJSON: Bool) throws {
        if failure == nil || report["changes"] == true || report["refused"] != [] {
            if asJSON {
                Console.write(json: "\(report)")
            } else {
                Console.write(PlanView(report).text)
            }
        }
        if let failure { throw failure }
        if report["changes"] == true { throw PlanCommand.HasChanges() }
    }

    /// Gives `docker` a socket of its own, whose requests go to the plan's routes.
    private static func serve(
        _ runs: @escaping @Sendable (DockerCommand) throws -> Void,
        at prefix: [String],
        of daemon: APIClient
    ) async throws {
        let folder = try PrivateFolder()
        defer { folder.remove() }
        let path = folder.path + "/docker.sock"
        let server = try await APIServer.bind([
            APIListener(.unix(path: path, group: nil)) { request in
                var passed = APIRequest(
                    method: request.method,
                    path: prefix + request.path,
                    query: request.query,
                    body: request.body
                )
                passed.headers = request.headers.filter {
                    $0.name.lowercased() == "x-registry-auth"
                }
                do {
                    var response = try await daemon.send(passed)
                    response.headers.removeAll {
                        !["api-version", "ostype"].contains($0.name.lowercased())
                    }
                    return response
                } catch {
                    return .failure(502, "\(error)")
                }
            }
        ])
        let serving = Task { await server.run() }
        let result = await onThread { Result { try runs(DockerCommand(socket: path)) } }
        server.stop()
        await serving.value
        try result.get()
    }
}
