package import Base
package import LinuxSystem
package import Logging
package import Names

/// The upstreams of this machine, from its own resolv.conf, and the watch on that file: a laptop changes
/// networks more often than its daemons are started.
package struct HostUpstreams: Sendable {
    /// The configuration of the machine's own resolver (resolv.conf(5)).
    package static let file = "/etc/resolv.conf"
    /// The file's writers take several steps; it is read this long after the last one.
    private static let settleMilliseconds: UInt64 = 200
    /// A file that changes all the time is read after this time.
    private static let settleMillisecondsMax: UInt64 = 1000

    private let path: String
    private let logger: Logger
    private var watch: FileWatch?
    /// When the file is to be read again; nil while nothing has happened to it.
    package private(set) var due: Moment?
    private var latest: Moment?
    /// `dns` of the engine's `daemon.json`, which counts before the file.
    package var engineServers: [IPAddress] = []
    /// Its `dns-search`, likewise.
    package var engineSearch: [DomainName] = []

    package init(path: String = Self.file, logger: Logger) {
        self.path = path
        self.logger = logger
    }

    /// The upstreams that the C library would ask; nil when the file cannot be read.
    package func read() -> [UpstreamChoice]? {
        if !engineServers.isEmpty {
            return engineServers.map { UpstreamChoice(SocketEndpoint(address: $0, port: 53)) }
        }
        do {
            return upstreams(try SavedText.text(try TextFile.bytes(path: path, bytesMax: 1 << 20)))
        } catch {
            logger.warning(
                "cannot read the host's resolv.conf",
                metadata: ["error": "\(error)"]
            )
            return nil
        }
    }

    /// The upstreams with what else the host's files say.
    package func routes(
        defaults: [UpstreamChoice],
        domains: [UpstreamRoutes.Domain]
    ) -> UpstreamRoutes {
        func file(_ path: String) -> ResolvConf {
            // `read` reports a file that cannot be read.
            ResolvConf((try? TextFile.text(ifAny: path, bytesMax: 1 << 20)) ?? "", own: nil)
        }
        var routes = UpstreamRoutes(defaults: defaults, domains: domains)
        routes.search = engineSearch.isEmpty ? file(path).search : engineSearch
        routes.behindStub = file(ResolvConf.systemdPath).nameServers
            .filter { !$0.endpoint.address.isLoopback && $0.scope == nil }
            .prefix(ResolvConfRewrite.serversMax).map { UpstreamChoice($0.endpoint) }
        return routes
    }

    /// The same for an empty file.
    package var usual: [UpstreamChoice] { upstreams("") }

    private func upstreams(_ text: String) -> [UpstreamChoice] {
        let host = ResolvConf(text, own: nil)
        for warning in host.warnings {
            logger.warning("resolv.conf", metadata: ["what": "\(warning)"])
        }
        return host.askedServers.map { server in
            UpstreamChoice(
                server.endpoint,
                scope: server.scope,
                isStreamOnly: host.asksOverTCP
            )
        }
    }

    /// Watches the file anew, or no longer; the old watch may be on a file that had the name before.
    package mutating func renewWatch(
        isNeeded: Bool,
        _ poller: borrowing Poller,
        token: UInt64
    ) {
        due = nil
        latest = nil
        if let watch { poller.remove(watch.raw) }
        watch = nil
        guard isNeeded else { return }
        do throws(SystemError) {
            let fresh = try FileWatch(path: path)
            try poller.add(fresh.raw, token: token, for: .read)
            watch = fresh
        } catch {
            logger.warning(
                "cannot watch the host's resolv.conf; SIGHUP reads it again",
                metadata: ["error": "\(error)"]
            )
        }
    }

    /// Takes the events of the watch; the file is read when its writer has finished.
    package mutating func takeEvents(at now: Moment) {
        guard let watch, watch.takeEvents() else { return }
        let latest = self.latest ?? now.advanced(milliseconds: Self.settleMillisecondsMax)
        self.latest = latest
        due = min(now.advanced(milliseconds: Self.settleMilliseconds), latest)
    }
}
