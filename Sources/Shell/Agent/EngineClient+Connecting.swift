package import Base
package import HTTPClient
import JSONWire
import LinuxSystem
package import SwarmCore

extension EngineClient {
    /// Asks an engine who it is.
    ///
    /// Throws: `EngineProblem` for an engine that cannot run a swarm's tasks.
    package static func connect(
        _ http: HTTPClient,
        _ node: AgentNode
    ) async throws(EngineProblem) -> EngineClient {
        do {
            var engine = EngineClient(http: http, version: newest)
            let answer = try await engine.send("GET", path: "/version", timeoutMilliseconds: 10_000)
            engine.version = try version(in: answer, path: http.socketPath)
            engine.isPodman = try isPodman(answer)
            let info = try await engine.get("/info")
            let swarm = info["Swarm"]?["LocalNodeState"]?.stringValue ?? ""
            if swarm != "inactive", !swarm.isEmpty { throw EngineProblem.inSwarm(state: swarm) }
            if info["SecurityOptions"]?.arrayValue?.contains("name=rootless") == true {
                throw EngineProblem.rootless
            }
            engine.settings = EngineSettings(info: info, version: answer)
            let dockerd = try engine.settings.readProcess(
                named: engine.isPodman ? "podman" : "dockerd",
                at: http.socketPath
            )
            // Containers outlast podman's service, and a dockerd with `live-restore`.
            engine.startTime = ProcessWatch.unixStartTime(
                of: info["LiveRestoreEnabled"] == true ? nil : dockerd
            )
            engine.description = try await engine.description(info, node)
            return engine
        } catch let problem as EngineProblem {
            throw problem
        } catch {
            throw .unreachable(error as? EngineFault ?? .unreadable("\(error)"))
        }
    }

    /// Asks again what the node has: plugins are installed, and labels reloaded, while it runs.
    func currentDescription(
        _ node: AgentNode,
        timeoutMilliseconds: Int64
    ) async throws(EngineFault) -> (description: NodeDescription, hasRuntime: Bool) {
        let info = try await get("/info", timeoutMilliseconds: timeoutMilliseconds)
        return (try await description(info, node), info["ContainerdCommit"]?["ID"] != "N/A")
    }

    private func description(
        _ info: JSONValue,
        _ node: AgentNode
    ) async throws(EngineFault) -> NodeDescription {
        var description = Self.description(info, node)
        let drivers = ["bridge", "ipvlan", "macvlan"].map { Self.plugin("Network", $0) }
        let more =
            isPodman ? [Self.plugin("Log", Podman.logDriver)] : try await drivers + managedPlugins()
        for plugin in more where description.engine?.plugins.contains(plugin) == false {
            description.engine?.plugins.append(plugin)
        }
        return description
    }

    /// The enabled log and volume drivers of `docker plugin`, which `/info` leaves out.
    private func managedPlugins() async throws(EngineFault) -> [NodeDescription.Plugin] {
        let all: [JSONValue]
        do {
            all = try await get("/plugins").arrayValue ?? []
        } catch {
            // An engine without plugins, or a proxy that hides them.
            if error.status == nil { throw error }
            return []
        }
        let kinds = [("Log", "docker.logdriver/"), ("Volume", "docker.volumedriver/")]
        return all.flatMap { plugin -> [NodeDescription.Plugin] in
            guard plugin["Enabled"] == true, let name = plugin["Name"]?.stringValue else {
                return []
            }
            let types = plugin["Config"]?["Interface"]?["Types"]?.arrayValue ?? []
            return kinds.filter { kind in
                types.contains { $0.stringValue?.hasPrefix(kind.1) == true }
            }
            .map { Self.plugin($0.0, name) }
        }
    }

    /// The newest version that both sides speak.
    private static func version(
        in answer: JSONValue,
        path: String
    ) throws(EngineProblem) -> APIVersion {
        if isNamed("waggle", in: answer) { throw .ourselves }
        guard let text = answer["ApiVersion"]?.stringValue, let version = APIVersion(text) else {
            throw .foreign(path: path)
        }
        let oldest = answer["MinAPIVersion"]?.stringValue.flatMap { APIVersion($0) }
        if let oldest, oldest > newest { throw .tooNew(oldest: oldest) }
        return min(version, newest)
    }

    private static func isPodman(_ answer: JSONValue) throws(EngineProblem) -> Bool {
        guard isNamed("podman", in: answer) else { return false }
        let text = answer["Version"]?.stringValue ?? ""
        let version = APIVersion(text.split(separator: ".").prefix(2).joined(separator: "."))
        if let version, version < Podman.oldest { throw .oldPodman(version: text) }
        return true
    }

    private static func isNamed(_ name: String, in answer: JSONValue) -> Bool {
        ((answer["Components"]?.arrayValue ?? []) + [answer["Platform"] ?? .null])
            .contains { $0["Name"]?.stringValue?.lowercased().contains(name) == true }
    }

    private static func description(_ info: JSONValue, _ node: AgentNode) -> NodeDescription {
        var description = NodeDescription()
        description.hostname = node.hostname
        var platform = Platform()
        platform.architecture = info["Architecture"]?.stringValue ?? ""
        platform.os = info["OSType"]?.stringValue ?? ""
        description.platform = platform
        var resources = Resources()
        resources.nanoCPUs = Int64(clamping: info["NCPU"]?.intValue ?? 0) &* 1_000_000_000
        resources.memoryBytes = Int64(clamping: info["MemTotal"]?.intValue ?? 0)
        resources.generic = (info["GenericResources"]?.arrayValue ?? []).compactMap { resource($0) }
        description.resources = resources
        var engine = baseDescription
        engine.version = info["ServerVersion"]?.stringValue ?? ""
        for label in info["Labels"]?.arrayValue ?? [] {
            let parts = (label.stringValue ?? "").split(separator: "=", maxSplits: 1)
            if let key = parts.first {
                engine.labels[String(key)] = parts.dropFirst().first.map { String($0) } ?? ""
            }
        }
        for kind in ["Log", "Volume"] {
            let names = info["Plugins"]?[kind]?.arrayValue ?? []
            engine.plugins += names.compactMap(\.stringValue).map { plugin(kind, $0) }
        }
        description.engine = engine
        return description
    }

    /// A resource that the engine's operator has declared, such as `gpu=UUID1` or `ssd=3`.
    private static func resource(_ declared: JSONValue) -> GenericResource? {
        if let named = declared["NamedResourceSpec"], let kind = named["Kind"]?.stringValue,
            let value = named["Value"]?.stringValue
        {
            return .named(kind: kind, value: value)
        }
        guard let counted = declared["DiscreteResourceSpec"],
            let kind = counted["Kind"]?.stringValue, let value = counted["Value"]?.intValue
        else { return nil }
        return .discrete(kind: kind, value: Int64(value))
    }

    /// What is true of every engine, also before it has answered.
    package static var baseDescription: NodeDescription.Engine {
        var engine = NodeDescription.Engine()
        // The node connects these networks itself, whatever the engine has. Earlier versions do
        // not name `host`, and get no tasks on it.
        engine.plugins = [plugin("Network", "host"), plugin("Network", "overlay")]
        return engine
    }

    private static func plugin(_ kind: String, _ name: String) -> NodeDescription.Plugin {
        var plugin = NodeDescription.Plugin()
        plugin.kind = kind
        plugin.name = name
        return plugin
    }
}

/// Why an engine does not run this node's tasks.
package enum EngineProblem: Error, Hashable, Sendable, Complaining {
    case unreachable(EngineFault)
    case foreign(path: String)
    case oldPodman(version: String)
    case ourselves
    case rootless
    /// Without dockerd's settings, tasks could get other name servers, and ports other addresses.
    case settings(file: String, why: String)
    case tooNew(oldest: APIVersion)
    case inSwarm(state: String)

    package var complaint: Complaint {
        switch self {
        case .unreachable(let fault): "\(fault)"
        case .settings(let file, let why):
            Complaint("cannot read the engine's \(file): \(why)", fix: "correct that file")
        case .foreign(let path): "\(path) is not the socket of a container engine"
        case .oldPodman(let version):
            Complaint(
                "podman \(version) is too old",
                fix: "install version \(Podman.oldest) or a newer one"
            )
        case .ourselves: "the socket of the container engine leads back to this daemon"
        case .rootless:
            Complaint(
                "the container engine is rootless, so its containers cannot get networks of the swarm",
                fix: "use one that runs as root"
            )
        case .tooNew(let oldest):
            "the container engine needs API version \(oldest), which this node does not support yet"
        case .inSwarm(let state):
            Complaint(
                "the container engine is itself in a swarm (\(state))",
                fix: "move that swarm with `waggle import save`, or run `docker swarm leave` there"
            )
        }
    }
}
