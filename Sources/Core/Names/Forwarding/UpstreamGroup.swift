package import Base

/// A resolver for names that are not local.
package struct Upstream: Hashable, Comparable, Sendable {
    /// The network namespace from which it is asked.
    package enum Source: Hashable, Sendable {
        /// The daemon's namespace.
        case host
        /// The namespace of the sandbox with this name.
        case sandbox(String)
    }

    package let address: SocketEndpoint
    /// The interface of a link-local address, as named in that namespace.
    package let scope: InterfaceScope?
    package let source: Source
    /// Whether it is asked over TCP only.
    package let isStreamOnly: Bool
    /// Whether a container engine may run it, as podman does at the gateway of a network.
    package var isEngines = false
    /// Set for a server that a sandbox asks only while its traffic does not leave by the host.
    package var stub: HostStub?

    /// A server that only the host reaches, and that serves a sandbox whose traffic leaves by the host.
    package struct HostStub: Hashable, Sendable {
        package let address: SocketEndpoint
        package let scope: InterfaceScope?
        /// The routers that lead straight to the host, beside its own addresses.
        package let routers: [IPAddress]
    }

    package init(
        _ address: SocketEndpoint,
        scope: InterfaceScope? = nil,
        from source: Source = .host,
        isStreamOnly: Bool = false
    ) {
        self.address = address
        self.scope = scope
        self.source = source
        self.isStreamOnly = isStreamOnly
    }

    /// Whether it is a resolver on the same machine, which has its own cache.
    package var isStub: Bool { address.address.isLoopback || stub != nil }

    /// The names of an engine's resolver change at any moment, whatever their TTL; dockerd's runs in the sandbox.
    var isCached: Bool { !isEngines && (stub != nil || !isStub || source == .host) }

    /// Hashes the address only: upstreams that differ only in other fields are rare, and every
    /// question needs several hashes.
    package func hash(into hasher: inout Hasher) {
        switch address.address {
        case .v4(let v4): hasher.combine(UInt64(v4.value) << 16 | UInt64(address.port))
        case .v6(let v6):
            hasher.combine(v6.high)
            hasher.combine(v6.low ^ UInt64(address.port))
        }
    }

    package static func < (left: Upstream, right: Upstream) -> Bool {
        left.address == right.address
            ? left.order < right.order : left.address < right.address
    }

    /// The daemon's namespace sorts before those of sandboxes.
    private var order: (String, String, Int) {
        let place = if case .sandbox(let name) = source { name } else { "" }
        return (
            place, scope?.description ?? "",
            (stub == nil ? 0 : 4) + (isStreamOnly ? 2 : 0) + (isEngines ? 1 : 0)
        )
    }
}

/// An ordered list of upstreams for the same questions.
///
/// Sandboxes share replies and exchanges exactly when they have the same group, since they would
/// ask the same servers from the same namespace.
package final class UpstreamGroup: Sendable {
    /// Never reused for another list.
    package let id: UInt64
    /// In order of preference.
    package let upstreams: [Upstream]

    package init(id: UInt64, upstreams: [Upstream]) {
        self.id = id
        self.upstreams = upstreams
    }

    /// A reply in place of an engine's resolver would hide that resolver's names while it is cached.
    func caches(_ sender: Upstream) -> Bool {
        sender.isCached && upstreams.prefix { $0 != sender }.allSatisfy(\.isCached)
    }
}
