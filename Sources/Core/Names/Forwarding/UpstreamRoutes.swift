package import Base

/// An upstream as configured.
package struct UpstreamChoice: Hashable, Sendable {
    package let address: SocketEndpoint
    /// The interface of a link-local address.
    package let scope: InterfaceScope?
    /// Asked from the sandbox's namespace instead of the daemon's.
    package var fromSandbox: Bool
    /// Asked over TCP only (`options use-vc` of resolv.conf).
    package let isStreamOnly: Bool

    package init(
        _ address: SocketEndpoint,
        scope: InterfaceScope? = nil,
        fromSandbox: Bool = false,
        isStreamOnly: Bool = false
    ) {
        self.address = address
        self.scope = scope
        self.fromSandbox = fromSandbox
        self.isStreamOnly = isStreamOnly
    }

    /// The address with its interface; the port is omitted when it is 53.
    package var text: String { address.text(scope: scope) }
}

/// The resolver settings of a container's own resolv.conf.
package struct FoundSettings: Hashable, Sendable {
    /// Used for a sandbox without configured upstreams.
    package var upstreams: [UpstreamChoice]
    /// Whether the file sets `ndots`.
    package var hasNdots: Bool
    package var search: [DomainName] = []
    /// The names of the container's hosts file.
    package var hosts = ExtraHosts()

    package init(upstreams: [UpstreamChoice] = [], hasNdots: Bool = false) {
        self.upstreams = upstreams
        self.hasNdots = hasNdots
    }
}

/// The upstreams of each domain that is not local.
package struct UpstreamRoutes: Hashable, Sendable {
    package struct Domain: Hashable, Sendable {
        package let name: DomainName
        package let upstreams: [UpstreamChoice]

        package init(name: DomainName, upstreams: [UpstreamChoice]) {
            self.name = name
            self.upstreams = upstreams
        }
    }

    /// For sandboxes without upstreams of their own, in order of preference.
    package let defaults: [UpstreamChoice]
    /// Domains with their own upstreams, for every sandbox; the longest match wins.
    package let domains: [Domain]
    /// The servers that the host's stub asks, as far as they are known.
    package var behindStub: [UpstreamChoice] = []
    /// The search domains of containers without their own: the engine's, or else the host's.
    package var search: [DomainName] = []

    package init(defaults: [UpstreamChoice], domains: [Domain] = []) {
        self.defaults = defaults
        self.domains = domains.sorted {
            ($1.name.labelCount, $0.name) < ($0.name.labelCount, $1.name)
        }
    }
}

/// Assigns one group to equal lists of upstreams; a group is never reused for another list.
package struct UpstreamDirectory: Sendable {
    private var groups: [[Upstream]: UpstreamGroup] = [:]
    private var lastID: UInt64 = 0
    private var lastSweep = 16

    package init() {}

    package mutating func group(_ upstreams: [Upstream]) -> UpstreamGroup {
        if let known = groups[upstreams] { return known }
        lastID += 1
        let fresh = UpstreamGroup(id: lastID, upstreams: upstreams)
        groups[upstreams] = fresh
        return fresh
    }

    /// Whether enough groups were added since the last sweep to remove the unused ones.
    package var wantsSweep: Bool { groups.count > 2 * lastSweep }

    /// Removes the groups that are not in use; a list that is used again later gets a new group.
    package mutating func keep(_ used: Set<UInt64>) {
        groups = groups.filter { used.contains($0.value.id) }
        lastSweep = max(16, groups.count)
    }
}
