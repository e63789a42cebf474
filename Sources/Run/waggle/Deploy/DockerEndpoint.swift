import FoundationEssentials
import HTTPAPI
import JSONWire
import LinuxSystem
import Terminal
import Waiting

/// Keeps commands for the whole swarm from acting on another swarm than `docker` in the same shell.
///
/// These commands talk to this machine's daemon, while `DOCKER_HOST` or a context may lead `docker`
/// anywhere. They go on only if it reaches this node's engine or a node of this swarm. An endpoint
/// that does not answer may be another swarm, so it is refused too.
enum DockerEndpoint {
    /// How long `docker` may take, which includes a login by SSH.
    private static let timeoutSeconds = 30
    private static let unixScheme = "unix://"

    /// The `config.json` of the user's `docker`.
    static var clientSettings: JSONValue? {
        let folder =
            variable("DOCKER_CONFIG") ?? "\(variable("HOME") ?? URL.homeDirectory.path)/.docker"
        return try? JSONValue(
            file: TextFile.bytes(path: folder + "/config.json", bytesMax: 1 << 20)
        )
    }

    private static var context: String? {
        [variable("DOCKER_CONTEXT") ?? clientSettings?["currentContext"]?.stringValue]
            .compactMap(\.self).first { $0 != "" && $0 != "default" }
    }

    private static var setting: String? {
        variable("DOCKER_HOST").map { "DOCKER_HOST=\($0)" } ?? context.map { "the context \($0)" }
    }

    /// What to do if no daemon answers here while `docker` may lead to another machine.
    static var remoteAdvice: String? {
        guard let setting, !setting.contains(unixScheme) else { return nil }
        return
            "waggle does not follow \(setting), so run it on that machine, as with 'ssh HOST waggle ...'"
    }

    /// Asks nothing if the user has named Waggle's socket, or `docker` has its default.
    ///
    /// Throws: `CommandFailure` unless both reach the same swarm.
    static func check(against option: SocketOption) async throws {
        guard option.socket == nil, APISocketPath.named(in: Console.environment) == nil else {
            return
        }
        let (host, context) = (variable("DOCKER_HOST"), context)
        guard let setting else { return }
        let daemon = option.daemon()
        do {
            let address =
                try context == nil
                ? host ?? ""
                : await ask(["context", "inspect", "--format", "{{json .Endpoints.docker.Host}}"])
                    .stringValue ?? ""
            if isSocket(address, at: daemon.client.socketPath) { return }
            if try await isOfSwarm(address, daemon) { return }
        } catch let failure as Program.Failure {
            let why =
                failure.isTimeout
                ? "it does not answer" : failure.message.split(separator: "\n").last ?? ""
            throw refusal("cannot tell which swarm \(setting) leads to (\(why))")
        } catch is APIClientError {
            throw refusal("docker uses \(setting), and Waggle does not answer on this machine")
        }
        throw refusal("\(setting) leads docker to another swarm or engine than this node's")
    }

    private static func isOfSwarm(_ address: String, _ daemon: LocalAPI) async throws -> Bool {
        let status = try await daemon.send("GET", ["status"]).document(in: [])
        // podman has another id in each answer.
        if isSocket(address, at: status["engine"]?["socket"]?.stringValue ?? "") { return true }
        let other = try await ask(["info", "--format", "{{json .}}"])
        // Some versions of `docker` exit with 0 although they have reached nothing.
        if let error = other["ServerErrors"]?.arrayValue?.first?.stringValue {
            throw Program.Failure(program: "docker", status: 1, message: error)
        }
        let own = try await daemon.docker("GET", ["info"])
        // Cloned machines have the same id of their engines, so a node's id comes first.
        guard let node = other["Swarm"]?["NodeID"]?.stringValue, node != "" else {
            return other["ID"]?.stringValue?.isEmpty == false && other["ID"] == own["ID"]
        }
        if own["Swarm"]?["NodeID"] == .string(node) { return true }
        guard own["Swarm"]?["ControlAvailable"] == true else { return false }
        return try await daemon.nodes().contains { $0.id == node }
    }

    private static func isSocket(_ address: String, at path: String) -> Bool {
        guard address.hasPrefix(unixScheme) else { return false }
        let named = String(address.dropFirst(unixScheme.count))
        return named == path || (try? FileIdentity(path: named) == FileIdentity(path: path)) == true
    }

    /// Runs `docker` as the user's shell would.
    private static func ask(_ arguments: [String]) async throws -> JSONValue {
        let text = try await onThread {
            try Program.output(
                of: "docker",
                arguments,
                outputBytesMax: 1 << 20,
                seconds: timeoutSeconds
            )
        }
        return (try? JSONValue(parsing: text)) ?? .null
    }

    private static func variable(_ name: String) -> String? {
        Console.environment[name].flatMap { $0 == "" ? nil : $0 }
    }

    private static func refusal(_ why: String) -> CommandFailure {
        CommandFailure(
            .failed,
            what: "",
            why: "\(why), so nothing was changed",
            advice:
                "run this command on a manager of that swarm, by SSH as in \"From CI\" of the guide compose.md; for this machine's swarm, unset DOCKER_HOST and run 'docker context use default'"
        )
    }
}
