import SwarmCore
import DockerWire
import HTTPAPI
import JSONWire
import Terminal

/// Creates what a saved swarm has and this one lacks, and says what became of each object.
struct SwarmCreation {
    enum Report {
        case progress(String)
        /// A refusal or a warning.
        case note(String)
    }

    /// The objects that an earlier run has created, such as `service db`; they may have been removed since.
    var skipped: Set<String> = []
    var didCreate: (String) throws -> Void = { _ in }
    var beforeServices: () async -> Void = {}
    /// Whether the swarm is Docker's, for which any value of `encrypted` means yes.
    var isOfDocker = false

    private let saved: SavedSwarm
    private let secrets: SecretSource
    private let send: (APIRequest) async throws -> APIResponse
    private let report: (Report) -> Void

    init(
        _ saved: SavedSwarm,
        secrets: SecretSource,
        send: @escaping (APIRequest) async throws -> APIResponse,
        report: @escaping (Report) -> Void
    ) {
        (self.saved, self.secrets, self.send, self.report) = (saved, secrets, send, report)
    }

    /// Creates at a daemon, and prints the reports.
    init(_ saved: SavedSwarm, secrets: String?, at api: LocalAPI) {
        self.init(saved, secrets: secrets.map(SecretSource.directory) ?? .prompt) {
            try await api.client.send($0)
        } report: {
            switch $0 {
            case .progress(let line): SetupCommand.say(line)
            case .note(let line): Console.complain(line)
            }
        }
    }

    /// Returns the objects that were refused; it throws if the daemon does not answer.
    func create() async throws -> [Consequence] {
        var ids: [SwarmSpecs.Kind: [String: String]] = [:]
        // Later runs leave alone what the user has changed since.
        if try await existing(.services).isEmpty, skipped.isEmpty {
            try await applySettings()
            try await replaceIngress()
        } else {
            try await checkIngress()
        }
        if !saved.nodes.isEmpty { _ = try await importing("nodes", ["Nodes": .array(saved.nodes)]) }
        var refusals: [Consequence] = []
        for kind in SwarmSpecs.Kind.allCases {
            if kind == .services { await beforeServices() }
            ids[kind] = try await existing(kind)
            for spec in saved.specs[kind] {
                let name = SwarmSpecs.name(of: spec) ?? ""
                if ids[kind]?[name] != nil {
                    report(.progress("\(kind.noun) \(name): exists"))
                    continue
                }
                if skipped.contains("\(kind.noun) \(name)") { continue }
                do {
                    let made = try await create(spec, named: name, kind, ids).fields(
                        Docker.Object.self
                    )
                    ids[kind]?[name] = made.id
                    report(.progress("\(kind.noun) \(name): created"))
                    try didCreate("\(kind.noun) \(name)")
                    for warning in made.warnings + [made.warning ?? ""] where warning != "" {
                        report(.note("\(kind.noun) \(name): \(warning)"))
                    }
                } catch let failure as CommandFailure {
                    refusals.append(.loss(name, "\(kind.noun) \(name): refused: \(failure.why)"))
                    report(.note("\(kind.noun) \(name): refused: \(failure.why)"))
                }
            }
        }
        return refusals
    }

    private func create(
        _ spec: JSONValue,
        named name: String,
        _ kind: SwarmSpecs.Kind,
        _ ids: [SwarmSpecs.Kind: [String: String]]
    ) async throws -> JSONValue {
        var spec = spec
        switch kind {
        case .networks: spec = keepingEncryption(spec)
        case .configs: break
        // An external driver has the value itself.
        case .secrets where spec.fields(Docker.SecretSpec.self).driver?.name ?? "" != "": break
        case .secrets: spec["Data"] = .string(Base64.encode(try secrets.value(of: name, in: saved)))
        case .services:
            spec = SwarmSpecs.service(spec, ids)
            guard var body = saved.history?[name] else {
                var request = APIRequest(
                    method: "POST",
                    path: ["services", "create"],
                    body: spec.bytes
                )
                request.headers +=
                    saved.keys.registryAuths[name].map {
                        [APIHeader("X-Registry-Auth", $0)]
                    } ?? []
                return try await send(request).document(in: [])
            }
            body["PreviousSpec"] = body["PreviousSpec"].map { SwarmSpecs.service($0, ids) }
            (body["Spec"], body["RegistryAuth"]) = (
                spec, saved.credentials?["RegistryAuths"]?[name]
            )
            return try await importing("services", body)
        }
        return try await call("POST", [kind.rawValue, "create"], spec)
    }

    /// Says outright whether a network was encrypted, so that no default changes it.
    private func keepingEncryption(_ network: JSONValue) -> JSONValue {
        guard !isOfDocker, network["Driver"] == "overlay" else { return network }
        var (network, options) = (network, JSONValue.object(network["Options"]?.objectValue ?? []))
        let old = options[NetworkSpec.encryptedOption]?.stringValue
        options[NetworkSpec.encryptedOption] = .string(
            old.map { NetworkSpec.isClear($0) ? "true" : $0 } ?? "false"
        )
        network["Options"] = options
        return network
    }

    /// The ids by name of what the swarm has.
    private func existing(_ kind: SwarmSpecs.Kind) async throws -> [String: String] {
        var ids: [String: String] = [:]
        // The machine's own networks are no obstacle.
        for object in try await call("GET", [kind.rawValue]).fields([Docker.Object].self)
        where object.scope != "local" {
            ids[object.name ?? object.spec.name] = object.id
        }
        return ids
    }

    // MARK: The swarm as a whole

    private func applySettings() async throws {
        guard let old = saved.swarm else { return }
        var body = old.only("Spec")
        body["UnlockKey"] = saved.credentials?["UnlockKey"]
        _ = try await importing("settings", body)
        if case .standIn = secrets { return }
        let new = try await call("GET", ["swarm"])
        let flags = [
            ("DefaultAddrPool", "--default-addr-pool"), ("DataPathPort", "--data-path-port"),
            ("SubnetSize", "--default-addr-pool-mask-length"),
        ]
        for (key, flag) in flags {
            guard let value = saved.initBody[key], value != new[key] else { continue }
            report(.note("swarm: \(flag) was \(value); only 'docker swarm init' sets it"))
        }
    }

    private func ingress() async throws -> Docker.Network? {
        try await call("GET", ["networks"]).fields([Docker.Network].self).first(where: \.ingress)
    }

    private func replaceIngress() async throws {
        guard let wanted = saved.ingress else { return }
        if let old = try await ingress() {
            if old.ingressTraits == saved.ingressNetwork.ingressTraits { return }
            _ = try await call("DELETE", ["networks", old.id])
        }
        guard wanted != .null else { return report(.progress("network ingress: removed")) }
        _ = try await call("POST", ["networks", "create"], keepingEncryption(wanted))
        report(.progress("network \(SwarmSpecs.name(of: wanted) ?? ""): created"))
    }

    /// Published ports must not lose their encryption without a word.
    private func checkIngress() async throws {
        guard saved.ingressNetwork.isEncrypted, try await ingress()?.isEncrypted != true
        else { return }
        throw CommandFailure(
            .failed,
            what: "",
            why: "the old swarm's ingress network was encrypted, and this one's is not",
            advice:
                "create it again with '--ingress --opt encrypted', or import into a swarm without services"
        )
    }

    // MARK: Requests

    private func importing(_ step: String, _ body: JSONValue) async throws -> JSONValue {
        try await call("POST", DockerRoute.importPrefix + [step], body)
    }

    private func call(
        _ method: String,
        _ path: [String],
        _ body: JSONValue? = nil
    ) async throws -> JSONValue {
        try await send(APIRequest(method: method, path: path, body: body?.bytes ?? [])).document(
            in: [])
    }
}

extension SavedSwarm {
    /// The members of `POST /swarm/init` that differ from Docker's defaults.
    ///
    /// Waggle's own default for the pools avoids the machine's routes.
    var initBody: JSONValue {
        let defaults: JSONValue = [
            "DefaultAddrPool": ["10.0.0.0/8"], "SubnetSize": 24, "DataPathPort": 4789,
        ]
        return .object(
            (swarm?.objectValue ?? []).filter { member in
                defaults[member.key].map { ![$0, 0, [], .null].contains(member.value) } ?? false
            }
        )
    }
}

extension Docker.Network {
    /// What makes two ingress networks differ for their users.
    fileprivate var ingressTraits: (String, [String: String], [String?]) {
        let body: Docker.Network = SwarmSpecs.network(self).fields()
        return (body.name, body.options, body.ipam.config.map(\.subnet))
    }
}
