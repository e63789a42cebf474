import DockerWire
import FoundationEssentials
import HTTPAPI
import JSONWire
import LinuxSystem

/// The containers of `docker run` and Compose, which stop with dockerd and lose their swarm's networks.
///
/// A file beside the parked directory lists them until they are connected and run again.
struct AttachedContainers {
    /// How long the first manager may take to create a network.
    private static let patienceSeconds = 60

    private let path: String

    init(beside directory: DockerSwarmDirectory) { path = directory.parkedPath + ".json" }

    /// The containers that run or are on a network of the swarm, as the file has them.
    static func read(at api: LocalAPI) async throws -> [JSONValue] {
        let networks = try await api.docker("GET", ["networks"]).list
        let local = networks.filter { $0["Scope"] != "swarm" }.map { $0["Name"]?.stringValue }
        var all: [JSONValue] = []
        for listed in try await api.docker(
            "GET",
            ["containers", "json"],
            query: [.init("all", "1")]
        ).list where listed["Labels"]?["com.docker.swarm.task.id"] == nil {
            // It may have been removed meanwhile.
            guard
                let shown = try? await api.docker(
                    "GET",
                    ["containers", listed["Id"]?.stringValue ?? "", "json"]
                )
            else { continue }
            let attached = (shown["NetworkSettings"]?["Networks"]?.objectValue ?? []).filter {
                !local.contains($0.key)
            }
            var entry = shown.only("Id", "Name")
            entry["Networks"] = .object(
                attached.map { network in
                    var endpoint = network.value.only("Aliases")
                    if network.value["IPAMConfig"]?["IPv4Address"] ?? "" != "" {
                        endpoint["IPAMConfig"] = network.value["IPAMConfig"]?.only("IPv4Address")
                    }
                    return JSONMember(network.key, endpoint)
                }
            )
            (entry["Running"], entry["AutoRemove"]) = (
                shown["State"]?["Running"], shown["HostConfig"]?["AutoRemove"]
            )
            entry["Project"] = listed["Labels"]?["com.docker.compose.project"]
            entry["Foreign"] =
                networks.first {
                    $0["Driver"] != "overlay"
                        && entry["Networks"]?[$0["Name"]?.stringValue ?? ""] != nil
                }?["Name"]
            if entry["Running"] == true || !attached.isEmpty { all.append(entry) }
        }
        return all
    }

    /// What a move does to them.
    static func consequences(for all: [JSONValue], isBack: Bool) -> [Consequence] {
        all.map { entry in
            let name = entry.containerName
            if entry["Running"] == true, entry["AutoRemove"] == true {
                return .loss(name, "container \(name) has --rm, and is removed when dockerd stops")
            }
            if let network = entry["Foreign"]?.stringValue {
                let text =
                    "container \(name) stays down, since \(network) will be only for services; give it a local network"
                return entry["Running"] == true ? .loss(name, text) : .note(text)
            }
            let fate = entry["Running"] == true ? "is restarted" : "stays stopped"
            if isBack || entry["Networks"] == [:] { return .note("container \(name) \(fate)") }
            let mending =
                entry["Project"]?.stringValue.map {
                    "'docker compose -p \($0) up -d --force-recreate'"
                } ?? "'docker rm -f \(name)' and its 'docker run' again"
            return .note(
                "container \(name) \(fate). Its program will start before the swarm's network is there; to mend that, run \(mending)"
            )
        }
    }

    func remember(at api: LocalAPI) async throws {
        try write(
            try await Self.read(at: api).filter { $0["AutoRemove"] != true && $0["Foreign"] == nil }
        )
    }

    private func write(_ all: [JSONValue]) throws {
        if !all.isEmpty { return try DurableFile.replace(path, with: JSONValue.array(all).bytes) }
        if Console.exists(path) { try FileManager.default.removeItem(atPath: path) }
    }

    /// Connects and starts them, but creates none again.
    ///
    /// Throws: `CommandFailure` for those that stay in the file for the next run.
    func restart(at api: LocalAPI, besides accepted: [String]) async throws {
        guard Console.exists(path) else { return }
        let all = try JSONValue(parsing: try TextFile.bytes(path: path, bytesMax: 16 << 20)).list
        let engine = try await LocalDockerd.required().api
        var left: [JSONValue] = []
        // Those with an address first, before another one takes it.
        for entry in all.filter(\.hasAddress) + all.filter({ !$0.hasAddress }) {
            do {
                if try await engine.status(
                    "GET",
                    ["containers", entry["Id"]?.stringValue ?? "", "json"]
                ) == 404 {
                    continue
                }
                try await restart(entry, api, engine)
                SetupCommand.say(
                    "container \(entry.containerName): \(entry["Networks"] == [:] ? "started" : "connected")"
                )
            } catch {
                Console.complain("container \(entry.containerName): \(SetupCommand.reason(error))")
                if entry["Running"] != false, !accepted.contains(entry.containerName) {
                    left.append(entry)
                }
            }
        }
        try write(left)
        try left.map { .loss($0.containerName, "container \($0.containerName) does not run") }
            .refuse(besides: [])
    }

    private func restart(_ entry: JSONValue, _ api: LocalAPI, _ engine: LocalAPI) async throws {
        let (id, networks) = (entry["Id"]?.stringValue ?? "", entry["Networks"]?.objectValue ?? [])
        let isWaggle = api.client.socketPath != engine.client.socketPath
        // Its restart policy may have started it without its networks.
        if !networks.isEmpty {
            try await send(["containers", id, "stop"], nil, to: api, waits: false)
        }
        for network in networks {
            let body: JSONValue = [
                "Container": .string(id), "Force": true, "EndpointConfig": network.value,
            ]
            // Each may have no such connection. Waggle has left its own containers on `none`.
            for (api, name) in [(engine, network.key), (api, isWaggle ? network.key : "none")] {
                _ = try? await api.docker("POST", ["networks", name, "disconnect"], body)
            }
            try await send(
                ["networks", network.key, "connect"],
                body,
                to: api,
                waits: entry["Running"] != false
            )
        }
        // A worker asks the managers for a network only when the container starts.
        if entry["Running"] != false {
            try await send(["containers", id, "start"], nil, to: api, waits: true)
        }
    }

    /// Repeats a request while it lacks a network: nodes join before the first manager creates those.
    private func send(
        _ path: [String],
        _ body: JSONValue?,
        to api: LocalAPI,
        waits: Bool
    ) async throws {
        var last: APIResponse?
        try await awaitNothingMissing(seconds: waits ? Self.patienceSeconds : 5) {
            last = try await api.client.send(
                APIRequest(method: "POST", path: path, body: body?.bytes ?? [])
            )
            if last?.status == 404 { _ = try last?.document(in: api.words) }
            return nil
        }
        if last?.status != 304 { _ = try last?.document(in: api.words) }
    }

    /// The containers that need Waggle to start: those of earlier versions.
    static func needingWaggle(
        in engine: LocalDockerd
    ) async throws -> [(name: String, isRunning: Bool)] {
        let all = try await engine.api.docker(
            "GET",
            ["containers", "json"],
            query: [.init("all", "1")]
        ).list
        let pauses = all.filter(LocalContainers.isPause).map {
            "container:\($0["Id"]?.stringValue ?? "")"
        }
        return all.filter { listed in
            listed["Labels"]?["com.docker.swarm.task.id"] == nil
                && (GateLabel(of: listed)?.opensAlone == false
                    || pauses.contains(listed["HostConfig"]?["NetworkMode"]?.stringValue ?? ""))
        }
        .map {
            (
                String($0["Names"].list.first?.stringValue?.dropFirst() ?? ""),
                $0["State"] == "running"
            )
        }
    }
}

extension JSONValue {
    fileprivate var containerName: String { String(self["Name"]?.stringValue?.dropFirst() ?? "") }

    /// Whether a standalone container asks for an address on one of the swarm's networks.
    var hasAddress: Bool {
        self["Networks"]?.objectValue?.contains { $0.value["IPAMConfig"] != nil } == true
    }
}

extension LocalAPI {
    fileprivate func status(_ method: String, _ path: [String]) async throws -> Int {
        try await client.send(APIRequest(method: method, path: path)).status
    }
}
