package import Base
import Configuration
import Containers
import HTTPAPI
import LinuxSystem
import Logging
import NameServer
import Names

/// An error that prevents a start or a reload, as one line with a remedy.
package struct StartupError: Error, Complaining, Sendable {
    package let complaint: Complaint
    /// Whether the configuration is at fault (exit status 2) or the host (1).
    package let isConfiguration: Bool

    init(_ cause: String, fix: String = "", isConfiguration: Bool = false) {
        complaint = Complaint("\(cause)", fix: fix)
        self.isConfiguration = isConfiguration
    }
}

extension ControlState {
    /// Starts what a configuration and the state directory ask for.
    ///
    /// `inherited`: sockets that the service manager kept from an earlier process.
    /// `engineServers`: needed before the first query of a running task. `isMember`: of a swarm.
    static func start(
        _ configuration: Configuration,
        zone: StaticZone = StaticZone(),
        inherited: [InheritedSocket],
        engineServers: [String] = [],
        isMember: Bool = false,
        logger: Logger
    ) throws -> ControlState {
        let now = Clock.now()
        var objects = SavedObjects()
        let log = try StartupFiles.openLog(configuration.stateDirectory, at: now, into: &objects)
        let files = try StartupFiles.openFiles(configuration.stateDirectory, logger)
        let dns = configuration.dns
        let seed = KernelRandom.uint64()
        let shares = DescriptorShares(limit: Host.descriptorsMax)
        var host = try ContainerHost(files: files, inherited: inherited, logger: logger)
        host.upstreams.engineServers = engineServers.compactMap { IPAddress($0) }

        let server = try NameServer(limits: limits(configuration, shares, seed: seed))
        var queryLog: QueryLogWriter?
        do {
            queryLog = try QueryLogWriter.start(for: server, logger)
            var state = ControlState(
                logger: logger,
                startedAt: now,
                configuration: configuration,
                registry: Registry(policy: NamePolicy(dns), seed: seed, compiler: .images),
                keeper: SandboxKeeper(
                    descriptorsMax: shares.sandboxCount,
                    socketsPerSandbox: server.socketsPerSandbox,
                    rewrittenFiles: host.files.paths
                ),
                saved: log,
                server: server,
                queryLog: queryLog,
                host: host
            )
            state.gossip.holdQueries(of: server, configuration, isMember: isMember, at: now)
            try state.restore(objects, zone, at: now)
            // Free the memory that replaying the log has used.
            objects = SavedObjects()
            Heap.giveBack()
            return state
        } catch {
            server.stop()
            queryLog?.stop()
            throw error
        }
    }

    private static func limits(
        _ configuration: Configuration,
        _ shares: DescriptorShares,
        seed: UInt64
    ) -> NameServer.Limits {
        NameServer.Limits(
            threads: configuration.dns.threads,
            forwardLimit: configuration.dns.forwardLimit,
            cacheEntries: configuration.dns.cacheEntries,
            nameSeed: seed,
            clientDescriptorMax: shares.clientMax,
            watch: WatchLimits(
                nameSample: configuration.metrics.nameSample,
                querySample: configuration.log.querySample
            )
        )
    }

    /// Fills the registry, then opens the sandboxes: the first question finds every name in its place.
    private mutating func restore(
        _ objects: SavedObjects,
        _ zone: StaticZone,
        at now: Moment
    ) throws(StartupError) {
        watchHostUpstreams()
        publication.routes = routes(else: host.upstreams.usual)
        if saved.tornBytes > 0 {
            logger.warning(
                "truncated an incomplete record",
                metadata: ["octets": "\(saved.tornBytes)"]
            )
        }
        if saved.unreadCount > 0 {
            logger.error(
                "skipped unknown records in the state directory",
                metadata: ["count": "\(saved.unreadCount)"]
            )
        }
        follow(registry.replace(zone: zone))
        follow(
            registry.restore(objects, displaced: &saved.displaced, at: now, isAlive: Self.isAlive)
        )
        try applyFile(configuration)
        follow(registry.remember(objects.services, at: now))
        keeper.handle(.openAll, at: now)
        runKeeper()
        host.store.settle()
    }

    private static func isAlive(_ endpoint: Endpoint) -> Bool {
        guard case .process(let pid, let startTime) = endpoint.tie else { return true }
        return isRunning(pid, since: startTime)
    }

    private static func isRunning(_ pid: Int32, since startTime: UInt64) -> Bool {
        (try? ProcessWatch.startTime(pid: pid)) == startTime
    }

    // MARK: The configuration

    /// Changes the file's sandboxes, endpoints and networks into those of a configuration.
    ///
    /// Planned as a whole first: on an error nothing has changed.
    private mutating func applyFile(_ configuration: Configuration) throws(StartupError) {
        let plan = try FilePlan(configuration, registry: registry)
        saved.cancelRewrite()
        follow(registry.apply(plan, displaced: &saved.displaced, at: Clock.now()))
        saved.displaced.forgetEnded(isAlive: Self.isRunning)
    }

    /// Applies a new configuration without closing sockets that stay.
    ///
    /// `zone`: nil if its files are unchanged.
    mutating func reload(_ fresh: Configuration, zone: CompiledZone?) throws(StartupError) {
        try applyFile(fresh)
        for key in fresh.keysAwaitingRestart(running: configuration) {
            logger.warning("this key takes effect at the next start", metadata: ["key": "\(key)"])
        }
        configuration = fresh
        watchHostUpstreams()
        // A file that cannot be read now leaves the upstreams as they were.
        publication.routes = routes(else: publication.routes.defaults)
        follow(registry.replace(zone, policy: NamePolicy(fresh.dns)))
        keeper.handle(.openAll, at: Clock.now())
        runKeeper()
    }

    // MARK: Upstreams

    /// The configured upstreams; where none are named those of the host, or `usual` if its file cannot be
    /// read.
    private func routes(else usual: [UpstreamChoice]) -> UpstreamRoutes {
        let dns = configuration.dns
        return host.upstreams.routes(
            defaults: dns.upstreams ?? host.upstreams.read() ?? usual,
            domains: dns.domains.map { rule in
                .init(name: rule.domain, upstreams: rule.upstreams)
            }
        )
    }

    /// Forwards to the engine's servers, unless the configuration names others.
    mutating func follow(engineServers: [String], search: [String]) {
        host.upstreams.engineServers = engineServers.compactMap { IPAddress($0) }
        host.upstreams.engineSearch = search.compactMap { try? DomainName($0) }
        rereadHostUpstreams()
    }

    /// Watches the host's resolv.conf from now on if the configuration names no upstreams.
    private mutating func watchHostUpstreams() {
        host.upstreams.renewWatch(
            isNeeded: configuration.dns.upstreams == nil,
            host.watch.poller,
            token: Self.upstreamsToken
        )
    }

    /// Takes up the host's resolv.conf, which has changed, without touching a socket.
    mutating func rereadHostUpstreams() {
        // Before it is read, so that no later change is missed.
        watchHostUpstreams()
        let fresh = routes(else: publication.routes.defaults)
        if fresh == publication.routes { return }
        publication.routes = fresh
        logger.info(
            "the host's upstreams have changed",
            metadata: ["count": "\(fresh.defaults.count)"]
        )
        follow(.allViews)
    }
}

extension NamePolicy {
    fileprivate init(_ dns: Configuration.DNS) {
        self.init(
            profile: dns.profile == .docker ? .docker : .waggle,
            taskTTL: dns.ttl.task,
            vipTTL: dns.ttl.vip,
            negativeTTL: dns.ttl.negative
        )
    }
}
