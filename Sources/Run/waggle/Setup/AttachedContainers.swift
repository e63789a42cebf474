import FoundationEssentials
import JSONWire
import LinuxSystem

/// The containers of `docker run` on networks of Docker's swarm, which dockerd loses with that swarm.
///
/// A file beside the parked directory lists them until they are connected again.
struct AttachedContainers {
    /// How long the first manager may take to create a network.
    private static let patience = Duration.seconds(60)

    private let path: String

    init(beside directory: DockerSwarmDirectory) { path = directory.parkedPath + ".json" }

    /// `local`: the names of the networks that dockerd keeps.
    func remember(in engine: LocalDockerd, besides local: [String]) async throws {
        // dockerd may have stopped them in an interrupted run.
        if Console.exists(path), !SetupPlan.files.isEmpty { return }
        var all: [JSONValue] = []
        for listed in try await engine.api.docker("GET", ["containers", "json"]).list
        where listed["Labels"]?["com.docker.swarm.task.id"] == nil {
            let id = listed["Id"]?.stringValue ?? ""
            // It may have been removed meanwhile.
            guard let shown = try? await engine.api.docker("GET", ["containers", id, "json"]) else {
                continue
            }
            let attached = (shown["NetworkSettings"]?["Networks"]?.objectValue ?? [])
                .filter { !local.contains($0.key) }
                .map { JSONMember($0.key, $0.value.only("Aliases")) }
            if attached.isEmpty || shown["HostConfig"]?["AutoRemove"] == true { continue }
            all.append([
                "Id": .string(id), "Name": shown["Name"] ?? "", "Networks": .object(attached),
            ])
        }
        try DurableFile.replace(path, with: JSONValue.array(all).bytes)
    }

    /// Connects and starts them; those that fail stay in the file for the next run.
    func reconnect(at waggle: LocalAPI) async {
        guard let bytes = try? TextFile.bytes(path: path, bytesMax: 16 << 20),
            let all = try? JSONValue(parsing: bytes), let engine = await LocalDockerd.find()
        else { return }
        var left: [JSONValue] = []
        for container in all.list {
            let name = container["Name"]?.stringValue?.dropFirst() ?? ""
            do {
                try await reconnect(container, waggle, engine.api)
                SetupCommand.say("container \(name): connected")
            } catch {
                left.append(container)
                Console.complain(
                    "container \(name): \(SetupCommand.reason(error)); "
                        + "run the command again, or create the container again"
                )
            }
        }
        // A file that stays only leads to another attempt.
        if left.isEmpty {
            try? FileManager.default.removeItem(atPath: path)
        } else {
            try? DurableFile.replace(path, with: JSONValue.array(left).bytes)
        }
    }

    private func reconnect(
        _ container: JSONValue,
        _ waggle: LocalAPI,
        _ engine: LocalAPI
    ) async throws {
        let id = container["Id"]?.stringValue ?? ""
        for network in container["Networks"]?.objectValue ?? [] {
            let body: JSONValue = [
                "Container": .string(id), "Force": true, "EndpointConfig": network.value,
            ]
            // Either may have no such connection.
            for api in [engine, waggle] {
                _ = try? await api.docker("POST", ["networks", network.key, "disconnect"], body)
            }
            try await waitingForNetworks {
                try await waggle.docker("POST", ["networks", network.key, "connect"], body)
            }
        }
        // A worker asks the managers for a network only when the container starts.
        try await waitingForNetworks {
            try await waggle.docker("POST", ["containers", id, "restart"])
        }
    }

    /// Repeats a request while it lacks a network: nodes join before the first manager creates those.
    private func waitingForNetworks(_ request: () async throws -> Void) async throws {
        let limit = ContinuousClock.now + Self.patience
        var isFirst = true
        while true {
            do {
                return try await request()
            } catch let failure as CommandFailure
                where failure.why.hasSuffix("not found") && .now < limit
            {
                if isFirst { SetupCommand.say("Waiting for the import: \(failure.why).") }
                isFirst = false
                // A worker gets no event for a new network.
                try await Task.sleep(for: .milliseconds(500))
            }
        }
    }
}
