import ArgumentParser
import HTTPAPI
import JSONWire
import LinuxSystem
import Waiting

struct PlanCommand: AsyncParsableCommand {
    /// Ends the command with its own status, and without a message.
    struct HasChanges: Error {}

    static let configuration = CommandConfiguration(
        commandName: "plan",
        abstract: "Show what a docker command would change, and change nothing.",
        discussion: """
            For example: waggle plan stack deploy -c compose.yml --prune shop

            It exits with 0 if nothing would change, and with 5 if something would.
            """
    )

    /// Options before these words could send `docker` to the real swarm.
    private static let objects = ["stack", "service", "network", "secret", "config", "node"]

    @OptionGroup var json: JSONFlag
    @OptionGroup var socket: SocketOption
    @Argument(parsing: .captureForPassthrough, help: "The words after 'docker'.")
    var arguments: [String] = []

    func run() async throws {
        if arguments == ["--help"] || arguments == ["-h"] { throw CleanExit.helpRequest(self) }
        let words = try Self.detached(arguments)
        let daemon = socket.daemon(for: "plan")
        let begun = try await daemon.client.send(
            APIRequest(method: "POST", path: WaggleRoute.prefix + ["swarm", "plans"])
        )
        if begun.status == 404 {
            throw CommandFailure(
                .failed,
                what: "plan",
                why: "the daemon is too old",
                advice: "upgrade and restart it"
            )
        }
        if let failure = CommandFailure(begun, in: ["plan"]) { throw failure }
        let path = [
            "swarm", "plans", (try JSONValue(parsing: begun.body))["id"]?.stringValue ?? "",
        ]
        var failure: (any Error)?
        do {
            try await Self.run(words, at: WaggleRoute.prefix + path + ["docker"], of: daemon.client)
        } catch {
            failure = error
        }
        let response = try await daemon.send("DELETE", path)
        let limits = JSONLimits(bytesMax: response.body.count, depthMax: 32, valueCountMax: .max)
        let report = try JSONValue(parsing: response.body, limits: limits)
        if failure == nil || report["changes"] == true || report["refused"] != [] {
            if json.json {
                Console.write(json: "\(report)")
            } else {
                Console.write(PlanView(report).text)
            }
        }
        if let failure { throw failure }
        if report["changes"] == true { throw HasChanges() }
    }

    /// The words for a `docker` that does not wait for tasks, which never start in a plan.
    static func detached(_ arguments: [String]) throws -> [String] {
        var words = arguments.first == "docker" ? Array(arguments.dropFirst()) : arguments
        guard words.count >= 2, objects.contains(words[0]), !words[1].hasPrefix("-") else {
            throw CommandFailure(
                .usage,
                what: "plan",
                why: "expected a command of \(objects.joined(separator: ", "))",
                advice: "for example: waggle plan stack deploy -c compose.yml shop"
            )
        }
        words = words.map { $0.hasPrefix("--detach=") || $0 == "-d=false" ? "--detach=true" : $0 }
        if words[0] == "service", ["create", "update", "scale", "rollback"].contains(words[1]) {
            words.insert("--detach", at: 2)
        }
        return words
    }

    /// Runs `docker` at a socket of its own, whose requests go to the plan's routes.
    private static func run(
        _ words: [String],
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
        let result = await onThread {
            Result {
                try Program.relay(
                    ["env", "-u", "DOCKER_CONTEXT", "-u", "DOCKER_TLS", "-u", "DOCKER_TLS_VERIFY"]
                        + ["docker", "--host", "unix://\(path)"] + words
                )
            }
        }
        server.stop()
        await serving.value
        let status = try result.get()
        if status == 0 { return }
        throw CommandFailure(
            .failed,
            what: "plan",
            why: status == 127
                ? "docker is not installed" : "docker has failed with status \(status)",
            advice: status == 127 ? "install it" : "the real command would stop at the same place"
        )
    }
}
