package import Base

/// Where the name servers of a container's resolv.conf came from, so that it can follow changes.
///
/// It is kept in comments of the rewritten file, whose text outlasts a restart of the daemon.
package struct ServerHistory: Hashable, Sendable {
    private static let copiedPrefix = "# Copied from the host:"
    private static let addedPrefix = "# Added later:"

    /// The servers that the engine has copied from the host's file.
    private var copied: [IPAddress] = []
    /// The servers that the engine has put before Waggle's, the newest first.
    private var added: [IPAddress] = []

    /// The history of a file that follows nothing.
    package init() {}

    /// Reads a file's history, and adds what has happened since.
    ///
    /// `written`: Waggle's last text; nil the first time. `host`: the host's servers in order.
    package init(original: String, written: String?, current: String, host: [IPAddress]) {
        func noted(_ prefix: String) -> [IPAddress] {
            let line = written?.split(separator: "\n").first { $0.hasPrefix(prefix) } ?? ""
            return line.dropFirst(prefix.count).split(separator: " ").compactMap { IPAddress($0) }
        }
        copied = noted(Self.copiedPrefix)
        let own = ResolvConf(original).nameServers.map(\.endpoint.address)
        // Without the host's first server, the user has chosen them.
        if copied.isEmpty, let first = host.first(where: { !$0.isLoopback }), own.contains(first) {
            copied = own.filter(host.contains)
        }
        let new = written == nil ? [] : Self.serversBeforeOwn(in: current)
        added = Array(
            (new + noted(Self.addedPrefix).filter { !new.contains($0) }).prefix(
                ResolvConfRewrite.serversMax
            )
        )
    }

    /// The servers that an engine has put before 127.0.0.11, as podman does for each new network.
    ///
    /// A file without that address was replaced on purpose, and one that begins with a loopback
    /// address has a resolver of its own in the container.
    package static func serversBeforeOwn(in text: String) -> [IPAddress] {
        let all = ResolvConf(text, own: nil).nameServers.map(\.endpoint.address)
        let before = all[..<(all.firstIndex(of: ResolvConf.ownAddress) ?? 0)]
        return before.allSatisfy { $0.isPrivate && !$0.isLoopback } ? Array(before) : []
    }

    /// The lines for the rewritten file.
    var comments: [String] {
        [(Self.copiedPrefix, copied), (Self.addedPrefix, added)].filter { !$1.isEmpty }.map {
            prefix,
            servers in
            prefix + servers.map { " \($0)" }.joined()
        }
    }

    /// The upstreams of the original file, with the added servers and with those that the host has now.
    package func upstreams(of original: [UpstreamChoice], host: [IPAddress]) -> [UpstreamChoice] {
        func choice(_ address: IPAddress, fromSandbox: Bool) -> UpstreamChoice {
            UpstreamChoice(
                SocketEndpoint(address: address, port: 53),
                fromSandbox: fromSandbox,
                isStreamOnly: original.contains(where: \.isStreamOnly)
            )
        }
        let usable = host.filter { !$0.isV6 || !$0.isLinkLocal }
        let outer = usable.filter { !$0.isLoopback }
        let current = (outer.isEmpty ? usable : outer).map { choice($0, fromSandbox: false) }
        let all =
            added.map { choice($0, fromSandbox: true) }
            + original.flatMap {
                copied.contains($0.address.address) && !current.isEmpty ? current : [$0]
            }
        var seen: Set<SocketEndpoint> = []
        return all.filter { seen.insert($0.address).inserted }
    }
}
