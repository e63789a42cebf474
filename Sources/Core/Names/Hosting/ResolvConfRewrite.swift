package import Base

/// Rewrites a container's resolv.conf to point to the sandbox's resolver.
///
/// Computes the new file and the upstreams from the old one without I/O. The first lines and the
/// comments match those of dockerd, because images parse them: nameserver, search, options, the
/// remaining lines, then `ExtServers`.
package struct ResolvConfRewrite: Hashable, Sendable {
    /// Inputs other than the file's content.
    package struct Circumstances: Hashable, Sendable {
        /// The path on the host, for a comment in the file.
        package var path: String
        /// Address of the sandbox's resolver, on port 53.
        package var resolver: IPAddress
        /// Upstreams configured for this sandbox, which replace those of the file.
        package var named: [UpstreamChoice]
        /// Upstreams of a sandbox without its own.
        package var defaults: [UpstreamChoice]
        /// The servers in the host's own files; if a container's file contains them, they are
        /// asked from the host.
        package var hostServers: Set<IPAddress>
        package var history = ServerHistory()

        package init(
            path: String,
            resolver: IPAddress = ResolvConf.ownAddress,
            named: [UpstreamChoice] = [],
            defaults: [UpstreamChoice] = [],
            hostServers: Set<IPAddress> = []
        ) {
            self.path = path
            self.resolver = resolver
            self.named = named
            self.defaults = defaults
            self.hostServers = hostServers
        }
    }

    /// Maximum servers that glibc and dockerd read from a file (MAXNS).
    package static let serversMax = 3

    /// The content of the new file.
    package let text: String
    /// The servers of the old file in order, used unless others are configured.
    package let found: FoundSettings
    /// Differences from the old file, one sentence each.
    package let warnings: [String]

    /// `original` is the old file; nil if it does not exist.
    package init(_ original: String?, _ circumstances: Circumstances) {
        let old = ResolvConf(original ?? "")
        var warnings = old.warnings
        var found = FoundSettings(
            upstreams: Self.upstreams(of: old, circumstances.hostServers, &warnings),
            hasNdots: old.ndots != nil
        )
        found.search = old.search
        self.found = found
        self.warnings = warnings
        var asked = circumstances.named.isEmpty ? found.upstreams : circumstances.named
        if asked.isEmpty { asked = circumstances.defaults }
        text = Self.text(old, circumstances, asked: asked)
    }

    /// The upstreams, and where they are asked from.
    ///
    /// A loopback address means the host's loopback, because our resolver occupies the
    /// container's. Servers that the host also uses are asked from the host. All others are asked
    /// from the container's namespace, since they may be reachable only there.
    private static func upstreams(
        of old: ResolvConf,
        _ hostServers: Set<IPAddress>,
        _ warnings: inout [String]
    ) -> [UpstreamChoice] {
        var choices: [UpstreamChoice] = []
        for server in old.nameServers {
            let address = server.endpoint.address
            if choices.count == serversMax {
                warnings.append("\(address) is ignored: the limit is \(serversMax) servers")
            } else {
                let isHosts = address.isLoopback || hostServers.contains(address)
                choices.append(
                    UpstreamChoice(
                        server.endpoint,
                        scope: server.scope,
                        fromSandbox: !isHosts,
                        isStreamOnly: old.asksOverTCP
                    )
                )
            }
        }
        return choices
    }

    private static func text(
        _ old: ResolvConf,
        _ circumstances: Circumstances,
        asked: [UpstreamChoice]
    ) -> String {
        var lines = ["nameserver \(circumstances.resolver)"]
        if !old.searchWords.isEmpty {
            lines.append("search " + old.searchWords.joined(separator: " "))
        }
        // With 0, a name is tried unchanged before the search list.
        let options = old.options + (old.ndots == nil ? ["ndots:0"] : [])
        lines.append("options " + options.joined(separator: " "))
        lines += old.otherLines
        lines.append("")
        lines.append("# Based on host file: '\(oneLine(circumstances.path))' (internal resolver)")
        if asked.isEmpty {
            lines.append("# NO EXTERNAL NAMESERVERS DEFINED")
        } else {
            let servers = asked.map(shown).joined(separator: " ")
            lines.append("# ExtServers: [\(servers)]")
        }
        if !old.invalidServers.isEmpty {
            lines.append("# Invalid nameservers: [\(old.invalidServers.joined(separator: " "))]")
        }
        lines.append("# Overrides: [\(circumstances.named.isEmpty ? "" : "nameservers")]")
        lines.append("# Option ndots from: \(old.ndots == nil ? "internal" : "host")")
        lines += circumstances.history.comments
        lines.append("# Written by Waggle; what stood here comes back when the container goes.")
        return lines.joined(separator: "\n") + "\n"
    }

    /// `host(ADDRESS)` for an upstream that is asked from the host.
    private static func shown(_ choice: UpstreamChoice) -> String {
        choice.fromSandbox ? choice.text : "host(\(choice.text))"
    }

    /// Removes newlines from a path, which would end the comment.
    private static func oneLine(_ path: String) -> String {
        String(path.map { $0.isNewline ? "?" : $0 })
    }
}

extension ResolvConf {
    /// Where systemd-resolved listens, and the file with the servers that it asks.
    package static let systemdStub = SocketEndpoint(
        address: .v4(IPv4Address(127, 0, 0, 53)),
        port: 53
    )
    package static let systemdPath = "/run/systemd/resolve/resolv.conf"

    /// Where a sandbox with a redirect reaches the resolver that dockerd has in the same namespace.
    package static let engineAddress = IPAddress.v4(IPv4Address(127, 0, 0, 12))

    /// A file that an engine wrote, with the sandbox's resolver as its only server.
    ///
    /// As dockerd does for its own resolver, it adds `ndots:0` unless the file has a value.
    package static func withOwnServer(_ text: String) -> String {
        let old = ResolvConf(text)
        var lines = ["nameserver \(ownAddress)"]
        if !old.searchWords.isEmpty {
            lines.append("search " + old.searchWords.joined(separator: " "))
        }
        let options = old.options + (old.ndots == nil ? ["ndots:0"] : [])
        lines.append("options " + options.joined(separator: " "))
        return (lines + old.otherLines).joined(separator: "\n") + "\n"
    }
}
