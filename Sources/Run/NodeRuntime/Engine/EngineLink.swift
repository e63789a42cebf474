package import Agent
package import Base
package import DockerWire
import HTTPClient
import JSONWire
import LinuxSystem
package import Overlay
import SwarmCore
import Synchronization

/// The container engine for requests that do not concern tasks.
///
/// A request asks the engine for its version, unless that was done in the last two seconds.
package actor EngineLink {
    /// What was found when the engine was last asked.
    package struct Finding: Sendable {
        package var version = ""
        /// Headers of the engine's answer to `/_ping`.
        package var features: [DockerReply.Header] = []
        /// Why the engine cannot run tasks.
        package var problem: Complaint?
        /// Whether the engine works but must not run tasks, because it is in a swarm itself.
        package var isInSwarm = false
        var isUnreachable = false
        /// Whether it has not answered yet.
        var isSlow = false
        /// Nil if the engine has not answered.
        var hasAuthorizationPlugin: Bool?
    }

    /// The last answer to a question that is asked once at a time.
    private struct Answer<Value> {
        var value: Value
        var validUntil = Moment.zero
        var isAsking = false

        /// Returns whether the caller has to ask.
        mutating func beginAsking() -> Bool {
            if isAsking || Clock.now() < validUntil { return false }
            isAsking = true
            return true
        }

        mutating func settle(_ value: Value) {
            self = Answer(value: value, validUntil: Clock.now().advanced(milliseconds: 2000))
        }
    }

    /// How long `look` waits; `waggle status` has to answer also when the engine hangs.
    private static let lookTimeout = Duration.seconds(1)
    /// After this the doctor takes an engine that has not answered for one that hangs.
    private static let hangTimeout = Duration.seconds(15)
    private static let slow = "the container engine timed out"
    package static let absent = "engine is null in the configuration"

    private let http: HTTPClient?
    private let node: AgentNode
    /// The API versions of the engine when it last answered.
    private let served = Mutex<ClosedRange<DockerVersion>?>(nil)
    private var askedAt = ContinuousClock.now
    private var hadAuthorizationPlugin = false
    private var finding = Answer(value: Finding())
    private var connection = Answer<Result<EngineProxy, EngineProblem>?>(value: nil)

    package init(socketPath: String?, machine: DockerNode.Machine) {
        http = socketPath.map { HTTPClient(socketPath: $0) }
        node = AgentNode(id: .none, hostname: machine.name, platform: machine.platform)
    }

    /// The API versions that the node serves: its own, and those of its engine.
    package nonisolated var versions: ClosedRange<DockerVersion> {
        let engine = served.withLock { $0 } ?? DockerVersion.own
        return min(engine.lowerBound, .oldest)...max(engine.upperBound, .newest)
    }

    /// The same for a client's request; asks an engine that may be new, or upgraded.
    package nonisolated func versions(
        for wanted: DockerVersion?
    ) async -> ClosedRange<DockerVersion> {
        if wanted.map(versions.contains) != true, wanted != nil || served.withLock({ $0 == nil }) {
            _ = await connect(within: wanted == nil ? .milliseconds(250) : .seconds(10))
        }
        return versions
    }

    /// What is known of the engine, at most two seconds old if it answers in time.
    package func look() async -> Finding {
        if finding.beginAsking() {
            askedAt = .now
            Task {
                let found = await ask()
                finding.settle(found)
            }
        }
        await wait(for: Self.lookTimeout) { finding.isAsking }
        if finding.isAsking, finding.value.problem == nil {
            (finding.value.problem, finding.value.isSlow) = ("\(Self.slow)", true)
        }
        return finding.value
    }

    /// Why the engine cannot run tasks or else its data directory.
    package func examine() async -> (problem: Complaint?, isBusy: Bool, directory: String?) {
        guard let http else { return (nil, false, nil) }
        var found = await look()
        // A busy engine gets a second chance.
        if found.isSlow { found = await look() }
        if var problem = found.problem {
            let unit = http.socketPath.contains("podman") ? "podman.socket" : "docker"
            let isDown = found.isUnreachable || found.isSlow && .now > askedAt + Self.hangTimeout
            if isDown { problem.fix = "systemctl restart \(unit)" }
            return (problem, found.isSlow && !isDown, nil)
        }
        let info = try? await http.send(HTTPRequest("GET", "/info"), timeoutMilliseconds: 1_000)
        return (
            nil, false,
            info.flatMap { try? JSONValue(parsing: $0.body) }?["DockerRootDir"]?.stringValue
        )
    }

    /// Whether the engine had an authorization plugin when it last answered.
    package func hasAuthorizationPlugin() async -> Bool {
        if let has = await look().hasAuthorizationPlugin { hadAuthorizationPlugin = has }
        return hadAuthorizationPlugin
    }

    /// The engine for users' requests, also if it cannot run tasks; waits while it starts.
    ///
    /// Throws: `DockerFault` with the reason why there is none.
    package func proxy(
        within limit: Duration = .milliseconds(EngineProxy.startMilliseconds)
    ) async throws(DockerFault) -> EngineProxy {
        let problem: String
        switch await connect(within: limit) {
        case .success(let proxy): return proxy
        case .failure(let failure): problem = "\(failure)"
        case nil: problem = http == nil ? Self.absent : Self.slow
        }
        throw DockerFault(503, "no container engine: \(problem)")
    }

    /// A client for a node that has no agent, since it is in no swarm.
    package func client() async throws(DockerFault) -> EngineClient {
        guard let http else { throw DockerFault(503, "no container engine: \(Self.absent)") }
        do { return try await EngineClient.connect(http, node) } catch {
            throw DockerFault(503, "no container engine: \(error)")
        }
    }

    /// The engine's networks and address pools; none if it does not answer in time.
    ///
    /// `waitsForSocket`: whether to wait for an engine that has not opened its socket yet.
    package func gatewayChoice(
        within limit: Duration,
        waitsForSocket: Bool = false
    ) async -> GatewayChoice {
        var choice = GatewayChoice()
        let end = ContinuousClock.now + limit
        while waitsForSocket, ContinuousClock.now < end,
            (try? await proxy(within: .seconds(1))) == nil
        {
            // Nothing announces a new socket file, so this polls until it is cancelled.
            guard (try? await Task.sleep(for: .milliseconds(250))) != nil else { return choice }
        }
        guard let engine = try? await proxy(within: max(end - .now, .seconds(1))) else {
            return choice
        }
        choice.engineSubnets = await engine.subnets().compactMap { CIDR($0) }
        choice.enginePools = await addressPools()
        return choice
    }

    /// `default-address-pools` of `daemon.json`; empty if the engine has its defaults.
    package func addressPools() async -> [GatewayChoice.Pool] {
        let info = await (try? proxy(within: .seconds(1)))?.document(at: "/info")
        return (info?["DefaultAddressPools"]?.arrayValue ?? []).compactMap { pool in
            pool["Base"]?.stringValue.flatMap { CIDR(loose: $0) }
                .flatMap { GatewayChoice.Pool(base: $0, bits: pool["Size"]?.intValue ?? 0) }
        }
    }

    private func connect(within limit: Duration) async -> Result<EngineProxy, EngineProblem>? {
        guard let http else { return nil }
        if connection.beginAsking() {
            Task {
                do throws(EngineProblem) {
                    let proxy = try await EngineProxy(http)
                    served.withLock { $0 = proxy.versions }
                    connection.settle(.success(proxy))
                } catch {
                    // The next request tries again at once.
                    connection = Answer(value: .failure(error))
                }
            }
        }
        await wait(for: limit) { connection.isAsking }
        return connection.isAsking ? nil : connection.value
    }

    /// An engine answers within some milliseconds; a task cannot wait for one of two events.
    private func wait(for limit: Duration, while isWaiting: () -> Bool) async {
        let deadline = Clock.now().advanced(milliseconds: UInt64(limit / .milliseconds(1)))
        var pause = Duration.milliseconds(1)
        while isWaiting(), Clock.now() < deadline {
            // A cancelled caller takes what is there.
            guard (try? await Task.sleep(for: pause)) != nil else { return }
            pause = min(pause * 1.25, .milliseconds(100))
        }
    }

    private func ask() async -> Finding {
        guard let http else { return Finding(problem: "\(Self.absent)") }
        var finding = Finding()
        do throws(EngineProblem) {
            let limit = Duration.milliseconds(EngineProxy.startMilliseconds)
            guard let proxy = try await connect(within: limit)?.get() else {
                return Finding(problem: "\(Self.slow)", isSlow: true)
            }
            finding.features = proxy.features
            let engine = try await EngineClient.connect(http, node)
            finding.version = engine.description.engine?.version ?? ""
            finding.hasAuthorizationPlugin = !engine.settings.authorizationPlugins.isEmpty
        } catch {
            finding.problem = "\(error)"
            if case .inSwarm = error { finding.isInSwarm = true }
            if case .unreachable = error { finding.isUnreachable = true }
        }
        return finding
    }
}
