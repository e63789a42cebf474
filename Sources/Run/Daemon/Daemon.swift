import SwarmCore
import NodeRuntime
import Tasks
import Agent
import Base
import ClusterPort
package import Configuration
import FoundationEssentials
import HTTPAPI
import HTTPClient
import LinuxSystem
import Logging
import NameServer
import Names
import Node
import NodeStore
import Routes
import UnixSignals
import Waiting

/// Runs the daemon: loads the configuration, starts all services, prints `ready`, and stops them
/// in order.
package struct Daemon: Sendable {
    /// A build sends its arguments and the credentials of all registries in the request's head.
    private static let headBytesMax = 256 << 10

    private let configuration: Configuration
    /// Changes with a reload.
    private let overlay: Watched<Configuration.Overlay>
    private let external: Watched<Configuration.External?>
    /// Loads the configuration again on SIGHUP.
    private let reread: @Sendable () throws -> Configuration

    /// `reread` loads the configuration again on SIGHUP.
    package init(
        _ configuration: Configuration,
        reread: @escaping @Sendable () throws -> Configuration
    ) {
        self.configuration = configuration
        overlay = Watched(configuration.overlay)
        external = Watched(configuration.dns.external)
        self.reread = reread
    }

    /// Runs until SIGTERM or SIGINT.
    ///
    /// Throws: `StartupError` or an `APIServerError` if the start fails. It leaves nothing
    /// running.
    package func run() async throws {
        var passed = InheritedSockets.take()
        let sockets = APISockets(configuration.api, taking: &passed)
        let inherited = passed
        let logger = Self.logger(configuration.log)
        defer { LogQueue.standardError.flush() }
        Host.raiseDescriptorLimit()
        HTTPClient.prepare()
        for warning in configuration.warnings { logger.warning("\(warning)") }
        var loaded = self.configuration
        let zoneFiles = Watched(try ZoneFiles().loading(&loaded.dns, isReload: false, logger))
        let configuration = loaded
        let engine = configuration.engine.socketPath(besides: sockets.paths)
        let servers =
            // The agent reports settings that cannot be read.
            (isMember ? engine : nil).flatMap { try? EngineSettings(ofDockerdAt: $0).dnsServers }
            ?? []
        let loop = try await ControlLoop.start {
            try ControlState.start(
                configuration,
                zone: zoneFiles.value.zone,
                inherited: inherited,
                engineServers: servers,
                isMember: isMember,
                logger: logger
            )
        }
        let gossip = GossipControl(configuration, loop: loop, logger: logger)
        let swarm: NodeRuntime
        let machine: LinuxMachine
        do {
            // A member of a swarm gossips once the swarm has told its networks' ids.
            if !isMember { try await gossip.begin() }
            (swarm, machine) = try self.swarm(engine, besides: sockets.paths, loop, gossip, logger)
        } catch {
            loop.stop()
            throw error
        }
        try await loop.perform { $0.upkeep.swarmState = { swarm.manager?.state } }
        await swarm.begin(createsSwarm: configuration.cluster?.begins ?? false)
        let api: APIServer
        do {
            api = try await bind(sockets, swarm, machine, logger)
        } catch {
            await swarm.end()
            await gossip.end(isLeaving: false)
            loop.stop()
            throw error
        }
        // Install the handlers before the ready line: its reader may send a signal at once, which
        // must not kill the process.
        let hangups = await UnixSignalsSequence(trapping: .sighup)
        let ends = await UnixSignalsSequence(trapping: .sigterm, .sigint)
        let reload = ReloadService(
            hangups: hangups,
            loop: loop,
            gossip: gossip,
            overlay: overlay,
            external: external,
            zoneFiles: zoneFiles,
            reread: reread,
            logger: logger
        )
        let ending = try Ending { step in
            logger.error(
                "shutdown timed out; exiting now",
                metadata: ["while": "\(step.rawValue)"]
            )
            LogQueue.standardError.flush()

            // Exit with success: after a failure the service manager would restart the daemon.
            Host.exit()
        }
        let balance = HandmadeBalance(
            overlay,
            loop: loop,
            stateDirectory: configuration.stateDirectory,
            logger: logger
        )
        let services = DaemonServices(api: api, reload: reload, balance: balance, ends: ends)
        let problems = try await loop.perform { state in Reports.problems(state) }
        for problem in problems { logger.warning("\(problem.text)") }
        LogQueue.standardError.flush()
        StandardStream.output.write(
            "ready node=\(configuration.nodeName) socket=\(configuration.api.socket)"
                + " version=\(WaggleVersion.text)\n"
        )
        ServiceNotification.send(.ready)
        // Beside the requests, since it reads the mounts of every container.
        if Host.isRoot { Task { await onThread { sockets.renewMounts(logger) } } }
        let zone = Task { await swarm.zone.run(on: swarm) }
        let checks = Task { await NodeChecks.run(on: swarm) }
        let signal = await services.run(ending)
        checks.cancel()
        zone.cancel()
        ServiceNotification.send(.stopping)
        ending.enter(.swarm)
        await swarm.end()
        // SIGTERM means a restart, so the node announces its return to the cluster. After SIGINT
        // it leaves.
        ending.enter(.farewell)
        await gossip.end(isLeaving: signal == .sigint)
        ending.enter(.closing)
        loop.stop()
        ending.finish()
    }

    /// Whether this node is in a swarm, also if its files cannot be read.
    private var isMember: Bool {
        let folder = SwarmFolder(stateDirectory: configuration.stateDirectory)
        do {
            return try folder.member() != nil
        } catch {
            return true
        }
    }

    private func swarm(
        _ engineSocket: String?,
        besides ownSockets: [String],
        _ loop: ControlLoop,
        _ gossip: GossipControl,
        _ logger: Logger
    ) throws -> (NodeRuntime, LinuxMachine) {
        var conflicts: [String] = []
        if configuration.gossip?.join.isEmpty == false { conflicts.append("gossip.join") }
        if configuration.gossip?.keys.isEmpty == false { conflicts.append("gossip.keys") }
        var settings = NodeSettings(
            name: configuration.nodeName,
            stateDirectory: configuration.stateDirectory,
            engineSocket: engineSocket,
            tasks: TaskSettings(
                runtimeDirectory: configuration.runtimeDirectory,
                socket: MountedSocket(engine: engineSocket, own: ownSockets),
                devices: NodeDevices(allowed: configuration.allowed.devices),
                security: configuration.allowed.security
            )
        )
        settings.listen = configuration.cluster?.listen
        settings.advertise = configuration.cluster?.advertise
        let environment = LinuxMachine.Environment(
            loop: loop,
            gossip: gossip,
            overlay: overlay,
            external: external,
            settings: settings,
            logger: logger
        )
        let machine = LinuxMachine(environment, conflicts: conflicts)
        let swarm = try NodeRuntime(settings, machine: machine, logger: logger)
        swarm.serveCalls()
        return (swarm, machine)
    }

    private func bind(
        _ sockets: APISockets,
        _ swarm: NodeRuntime,
        _ machine: LinuxMachine,
        _ logger: Logger
    ) async throws -> APIServer {
        let local = LocalAPI(swarm: swarm, machine: machine)
        let access = EngineAccess(socketPath: swarm.settings.engineSocket)
        let docker = DockerRoutes(swarm: swarm, access: access)
        let backups = SwarmRoutes(swarm: swarm, access: access)
        @Sendable func isLocal(_ request: APIRequest) -> Bool {
            request.path.first == WaggleRoute.prefix.first && !DockerRoutes.isImport(request)
        }
        let handler = APIExchangeHandler(
            bodyMode: { request in
                if SwarmRoutes.concerns(request) { return SwarmRoutes.bodyMode(of: request) }
                return isLocal(request) ? .collected : DockerRoutes.bodyMode(of: request)
            },
            answer: { [isGroupChosen = configuration.api.isGroupExplicit] request, input in
                if !isGroupChosen,
                    let refusal = await access.refusal(of: request.peer, beside: swarm.engine)
                {
                    return .whole(refusal)
                }
                if SwarmRoutes.concerns(request) {
                    return await backups.answer(request, input)
                }
                return isLocal(request)
                    ? .whole(await local.answer(request)) : await docker.answer(request, input)
            }
        )
        var limits = APILimits()
        limits.connectionCountMax = DescriptorShares(limit: Host.descriptorsMax).commandCount
        limits.headBytesMax = Self.headBytesMax
        var listeners = sockets.listeners(handler)
        if let listen = configuration.metrics.listen {
            var observer = APIListener(.tcp(listen)) { await Self.observe($0, swarm, machine) }
            // The default address was not configured, so its failure is only a warning.
            observer.isOptional = !configuration.metrics.isExplicit
            listeners.append(observer)
        }
        let server = try await APIServer.bind(listeners, limits: limits) { Heap.giveBack() }
        if let listen = configuration.metrics.listen, server.addresses.isEmpty {
            logger.warning(
                "no metrics: the default address is already in use; set metrics.listen",
                metadata: ["address": "\(listen)"]
            )
        }
        sockets.warn(of: server.notices, engine: swarm.settings.engineSocket, logger)
        return server
    }

    /// Answers `/metrics` and `/healthz`.
    private static func observe(
        _ request: APIRequest,
        _ swarm: NodeRuntime,
        _ machine: LinuxMachine
    ) async -> APIResponse {
        let loop = machine.environment.loop
        guard request.method == "GET" else { return .failure(405, "only GET is allowed") }
        switch request.path {
        case ["metrics"]:
            let reading = await machine.environment.gossip.service?.reading()
            let (part, problems) = (swarm.reading(machine.networks), await swarm.problems().count)
            let text = try? await loop.perform { state in
                MetricsText.text(state, reading, part, problems: problems)
            }
            return text.map { .text($0) } ?? .failure(503, "the daemon is stopping")
        case ["healthz"]:
            // An answer from the control thread proves that it runs and is not blocked by the
            // disk.
            let alive = try? await loop.perform { state in state.registry.sandboxes.count }
            return alive == nil ? .failure(503, "the daemon is stopping") : .text("ok\n")
        default:
            return .failure(404, "here are /metrics and /healthz")
        }
    }

    private static func logger(_ log: Configuration.Log) -> Logger {
        Logger(label: "waggle") { _ in
            LineLogHandler(format: log.format, logLevel: log.level.level)
        }
    }
}

extension Configuration.Engine {
    private static let standardPaths = ["/run/docker.sock", "/run/podman/podman.sock"]

    /// The engine's socket; nil if this node runs no tasks.
    ///
    /// `own`: the daemon's sockets, one of which may have the place of Docker's.
    fileprivate func socketPath(besides own: [String]) -> String? {
        let paths = Self.standardPaths.filter { !own.contains($0) }
        return switch self {
        case .socket(let path): path
        case .absent: nil
        case .standard:
            paths.first { FileManager.default.fileExists(atPath: $0) } ?? paths.first
        }
    }
}

extension Configuration.Log.Level {
    fileprivate var level: Logger.Level {
        Logger.Level(rawValue: rawValue) ?? .info
    }
}
