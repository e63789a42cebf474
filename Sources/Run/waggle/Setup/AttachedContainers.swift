import DockerWire
import FoundationEssentials
import HTTPAPI
import JSONWire
import LinuxSystem
import Terminal

/// The containers of `docker run` and Compose, which stop with dockerd and lose their swarm's networks.
///
/// A file beside the parked directory lists them until they are connected and run again.
struct AttachedContainers {
    /// A container as the file has it.
    struct Entry: JSONFields {
        let json, networks: JSONValue
        let id, name: String
        let running: Bool?
        let autoRemove: Bool
        let project, foreign: String?

        var containerName: String { String(name.dropFirst()) }

        /// Whether it asks for an address on one of the swarm's networks.
        var hasAddress: Bool {
            networks.fields([String: Docker.Container.Attachment].self).values.contains {
                $0.ipamConfig != nil
            }
        }
    }

    /// How long the managers may take to create a network, or to elect a leader.
    private static let patienceSeconds = 60

    private let path: String

    init(beside directory: DockerSwarmDirectory) { path = directory.parkedPath + ".json" }

    /// The containers that run or are on a network of the swarm, as the file has them.
    static func read(at api: LocalAPI) async throws -> [Entry] {
        let networks = try await api.networks()
        let local = networks.filter { $0.scope != "swarm" }.map(\.name)
        var all: [Entry] = []
        for listed in try await api.containers(withStopped: true) where !listed.isTask {
            // It may have been removed meanwhile.
            guard
                let shown = try? await api.docker(
                    "GET",
                    ["containers", listed.id, "json"]
                ).fields(Docker.Container.self)
            else { continue }
            let attached = (shown.networkSettings.networks.objectValue ?? []).filter {
                !local.contains($0.key)
            }
            var entry = shown.json.only("Id", "Name")
            entry["Networks"] = .object(
                attached.map { network in
                    var endpoint = network.value.only("Aliases")
                    if let address = network.value.fields(Docker.Container.Attachment.self)
                        .ipamConfig?.ipv4Address, address != ""
                    {
                        endpoint["IPAMConfig"] = ["IPv4Address": .string(address)]
                    }
                    return JSONMember(network.key, endpoint)
                }
            )
            (entry["Running"], entry["AutoRemove"]) = (
                .bool(shown.state.running), .bool(shown.hostConfig.autoRemove)
            )
            entry["Project"] = listed.labels["com.docker.compose.project"].map { .string($0) }
            entry["Foreign"] = networks.first {
                $0.driver != "overlay" && attached.map(\.key).contains($0.name)
            }.map { .string($0.name) }
            if shown.state.running || !attached.isEmpty { all.append(entry.fields()) }
        }
        return all
    }

    /// What a move does to them.
    static func consequences(for all: [Entry], isBack: Bool) -> [Consequence] {
        all.map { entry in
            let name = entry.containerName
            if entry.running == true, entry.autoRemove {
                return .loss(name, "container \(name) has --rm, and is removed when dockerd stops")
            }
            if let network = entry.foreign {
                let text =
                    "container \(name) stays down, since \(network) will be only for services; give it a local network"
                return entry.running == true ? .loss(name, text) : .note(text)
            }
            let fate = entry.running == true ? "is restarted" : "stays stopped"
            if isBack || entry.networks == [:] { return .note("container \(name) \(fate)") }
            let mending =
                entry.project.map {
                    "'docker compose -p \($0) up -d --force-recreate'"
                } ?? "'docker rm -f \(name)' and its 'docker run' again"
            return .note(
                "container \(name) \(fate). Its program will start before the swarm's network is there; to mend that, run \(mending)"
            )
        }
    }

    func remember(at api: LocalAPI) async throws {
        try write(
            try await Self.read(at: api).filter { !$0.autoRemove && $0.foreign == nil }
        )
    }

    private func write(_ all: [Entry]) throws {
        if !all.isEmpty {
            return try DurableFile.replace(path, with: JSONValue.array(all.map(\.json)).bytes)
        }
        if Console.exists(path) { try FileManager.default.removeItem(atPath: path) }
    }

    /// Connects and starts them, but creates none again.
    ///
    /// Throws: `CommandFailure` for those that stay in the file for the next run.
    func restart(at api: LocalAPI, besides accepted: [String]) async throws {
        guard Console.exists(path) else { return }
        let all = try JSONValue(file: try TextFile.bytes(path: path, bytesMax: 16 << 20)).fields(
            [Entry].self
        )
        let engine = try await LocalDockerd.required().api
        let limit = ContinuousClock.now + .seconds(Self.patienceSeconds)
        var left: [Entry] = []
        // Those with an address first, before another one takes it.
        for entry in all.filter(\.hasAddress) + all.filter({ !$0.hasAddress }) {
            do {
                if try await engine.status(
                    "GET",
                    ["containers", entry.id, "json"]
                ) == 404 {
                    continue
                }
                try await restart(entry, api, engine, until: limit)
                SetupCommand.say(
                    "container \(entry.containerName): \(entry.networks == [:] ? "started" : "connected")"
                )
            } catch {
                Console.complain("container \(entry.containerName): \(SetupCommand.reason(error))")
                if entry.running != false, !accepted.contains(entry.containerName) {
                    left.append(entry)
                }
            }
        }
        try write(left)
        try left.map { .loss($0.containerName, "container \($0.containerName) does not run") }
            .refuse(besides: [])
    }

    private func restart(
        _ entry: Entry,
        _ api: LocalAPI,
        _ engine: LocalAPI,
        until limit: ContinuousClock.Instant
    ) async throws {
        let (id, networks) = (entry.id, entry.networks.objectValue ?? [])
        let isWaggle = api.client.socketPath != engine.client.socketPath
        // Its restart policy may have started it without its networks.
        if !networks.isEmpty {
            try await send(["containers", id, "stop"], nil, to: api, waits: false, until: limit)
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
                waits: entry.running != false,
                until: limit
            )
        }
        // A worker asks the managers for a network only when the container starts.
        if entry.running != false {
            try await send(["containers", id, "start"], nil, to: api, waits: true, until: limit)
        }
    }

    /// Repeats a request while it lacks a network: nodes join before the first manager creates those.
    ///
    /// An error of the server, such as a swarm without a leader, is repeated until `limit`. All containers share
    /// that time, since some of these errors stay.
    private func send(
        _ path: [String],
        _ body: JSONValue?,
        to api: LocalAPI,
        waits: Bool,
        until limit: ContinuousClock.Instant
    ) async throws {
        var last: APIResponse?
        try await awaitNothingMissing(seconds: waits ? Self.patienceSeconds : 5) {
            last = try await api.client.send(
                APIRequest(method: "POST", path: path, body: body?.bytes ?? [])
            )
            if let last, last.status == 404 || last.status >= 500 && .now < limit {
                _ = try last.document(in: api.words)
            }
            return nil
        }
        if last?.status != 304 { _ = try last?.document(in: api.words) }
    }

    /// The containers that need Waggle to start: those of earlier versions.
    static func needingWaggle(
        in engine: LocalDockerd
    ) async throws -> [(name: String, isRunning: Bool)] {
        try await engine.api.containers(withStopped: true).filter {
            !$0.isTask && GateLabel(of: $0.json)?.opensAlone == false
        }
        .map { (String($0.names.first?.dropFirst() ?? ""), $0.state == "running") }
    }
}

extension LocalAPI {
    fileprivate func status(_ method: String, _ path: [String]) async throws -> Int {
        try await client.send(APIRequest(method: method, path: path)).status
    }
}
