package import Base

/// A domain and the upstreams for its names.
package struct DomainRoute: Sendable {
    package let domain: DomainName
    package let upstreams: UpstreamGroup
}

/// The configuration of one sandbox's answers without the names themselves, immutable.
///
/// Networks are referred to by the places of their tables, so that a view stays valid when names
/// change. A class, so that a question borrows it instead of retaining each of its fields.
package final class View: Sendable {
    /// A network that the sandbox is on.
    package struct Network: Hashable, Sendable {
        package let name: DomainName
        /// The place of its table in `NameTables`.
        package let table: Int

        package init(name: DomainName, table: Int) {
            self.name = name
            self.table = table
        }
    }

    /// The names that mean something else for this container than for others on its networks.
    package struct OwnNames: Sendable {
        /// As in `Sandbox.Owner`.
        var project: [DomainName] = []
        var hosts = ExtraHosts()
        /// The records of `hosts`; nil without any.
        var table: NetworkTable?
        /// The domains that its clients may have in their search lists.
        var search: [DomainName] = []

        package init() {}
    }

    /// What the zones in its tables are to a view.
    package enum ZoneKind: Sendable {
        case none
        case beside
        case only
        /// The only one, and names may be missing in it.
        case partial
    }

    package let sandbox: String
    /// In priority order.
    package let networks: [Network]
    /// Indices into `networks`, shortest name first: the order in which `NAME.NETWORK` is tried.
    package let suffixOrder: [Int]
    /// Names at which a zone file has a SOA record.
    package let zoneApexes: [DomainName]
    let zoneKind: ZoneKind
    /// Whether zone files may answer for names that they do not contain.
    var hasZones: Bool { zoneKind != .none }
    package let profile: NamePolicy.Profile
    var isDocker: Bool { profile == .docker }
    /// Seconds.
    package let negativeTTL: UInt32
    /// For names without local records.
    package let upstreams: UpstreamGroup
    /// Domains with their own upstreams, the longest name first.
    package let domains: [DomainRoute]
    package let isInternal: Bool
    /// Whether Docker's resolver would leave names of one label to the client's search list.
    let hasNdots: Bool
    /// Blocks that are allowed in addition to the networks' subnets; nil when any client in the
    /// namespace may ask.
    package let clients: [CIDR]?
    /// The address of the resolver, and of `ns.NETWORK`.
    package let resolverAddress: IPAddress
    let scopes: NameScopes
    let own: OwnNames
    /// The domains that its clients may have in their search lists.
    package var search: [DomainName] { own.search }
    /// Whether it belongs to a container of a swarm.
    package var isOfSwarm: Bool { scopes.service != 0 }
    /// Whether its clients ask over the loopback of their own namespace, which has no fragments.
    package var isInContainer: Bool { clients == nil && !isAuthority }
    /// Whether it answers for the zones in its tables alone, as an `AuthoritativeZone` does.
    var isAuthority: Bool { zoneKind == .only || zoneKind == .partial }

    package init(
        sandbox: String,
        networks: [Network],
        zoneApexes: [DomainName],
        zoneKind: ZoneKind,
        policy: NamePolicy,
        upstreams: UpstreamGroup,
        domains: [DomainRoute],
        isInternal: Bool,
        hasNdots: Bool,
        clients: [CIDR]?,
        resolverAddress: IPAddress,
        scopes: NameScopes,
        own: OwnNames = OwnNames()
    ) {
        self.scopes = scopes
        self.own = own
        self.sandbox = sandbox
        self.networks = networks
        suffixOrder = networks.indices.sorted {
            (networks[$0].name.labelCount, $0) < (networks[$1].name.labelCount, $1)
        }
        self.zoneApexes = zoneApexes
        self.zoneKind = zoneKind
        profile = policy.profile
        negativeTTL = policy.negativeTTL
        self.upstreams = upstreams
        self.domains = domains
        self.isInternal = isInternal
        self.hasNdots = hasNdots
        self.clients = clients
        self.resolverAddress = resolverAddress
    }

    /// Whether a client at `address` may use this sandbox's resolver.
    ///
    /// `key` is overwritten.
    package func admits(_ address: IPAddress, _ tables: NameTables, key: inout NameKey) -> Bool {
        if address.isLoopback { return true }
        guard let clients else { return true }
        let isInBlock =
            clients.contains { $0.contains(address) }
            || networks.contains { network in
                tables[network.table].subnets.contains { $0.contains(address) }
            }
        if isInBlock { return true }
        // Without stated subnets, only the endpoints' own addresses count.
        key.load(ReverseName.name(of: address))
        return networks.contains { network in
            let table = tables[network.table]
            return table.subnets.isEmpty
                && table.find(key, labels: key.labelCount)?.setCount ?? 0 > 0
        }
    }
}
