package import Base

/// A change to the registry, from a command or the configuration file.
package enum Change: Hashable, Sendable {
    case addSandbox(Sandbox)
    case removeSandbox(String)
    /// Changes the view of a sandbox that stays at the same place.
    case replaceSandbox(Sandbox)
    /// Adds all endpoints or none.
    case addEndpoints([Endpoint])
    case removeEndpoint(String)
    case drainEndpoint(String)
    case undrainEndpoint(String)
    /// The result of an endpoint's check, which is not stored.
    case setHealth(String, CheckResult?)
    /// Only for an endpoint with a time to live.
    case renewEndpoint(String, until: Moment)
    case attach(DomainName, subnets: [CIDR], origin: Origin)
    case detach(DomainName)
    /// From now on a name means the network of the swarm with this id; nil ends that.
    case setOverlay(DomainName, id: String?)
}

/// The consequences of a change.
package struct Effect: Sendable {
    /// Networks whose tables were added, changed or removed.
    package internal(set) var networks: Set<DomainName> = []
    /// Every view changed, whatever its networks.
    package internal(set) var everyView = false
    /// Sandboxes that are new, or on other networks or upstreams than before.
    package internal(set) var openedSandboxes: [Sandbox] = []
    package internal(set) var closedSandboxes: [String] = []
    package internal(set) var removedEndpoints: [String] = []
    /// Own endpoints that were added, changed or removed; an endpoint may appear twice.
    package internal(set) var ownEndpoints: [OwnEndpoint] = []
    /// Own endpoints whose entries another node has replaced by equal ones.
    var copiedEndpoints: [OwnEndpoint] = []
    /// Networks that this node left, even if only for a moment; their remote entries are gone.
    package internal(set) var detachedNetworks: Set<DomainName> = []
    /// Processes that now have an endpoint tied to them.
    package internal(set) var watchedProcesses: [Int32] = []
    /// Processes that no longer have an endpoint tied to them.
    package internal(set) var releasedProcesses: [Int32] = []

    /// An effect without consequences.
    package init() {}

    /// Every view changed, and nothing else.
    package static var allViews: Effect {
        var effect = Effect()
        effect.everyView = true
        return effect
    }

    mutating func touch(_ network: DomainName?) {
        if let network { networks.insert(network) }
    }

    /// Whether tables or views changed.
    package var isVisible: Bool {
        everyView || !networks.isEmpty || !openedSandboxes.isEmpty || !closedSandboxes.isEmpty
    }

    /// Adds the effect of a later change.
    package mutating func merge(_ other: Effect) {
        networks.formUnion(other.networks)
        everyView = everyView || other.everyView
        openedSandboxes += other.openedSandboxes
        closedSandboxes += other.closedSandboxes
        removedEndpoints += other.removedEndpoints
        ownEndpoints += other.ownEndpoints
        copiedEndpoints += other.copiedEndpoints
        detachedNetworks.formUnion(other.detachedNetworks)
        watchedProcesses += other.watchedProcesses
        releasedProcesses += other.releasedProcesses
    }
}

/// An endpoint of this node, present or removed.
package struct OwnEndpoint: Hashable, Sendable {
    package let network: DomainName
    package let id: String

    package init(network: DomainName, id: String) {
        self.network = network
        self.id = id
    }
}

/// The reason why a change is refused; a refused change has no effect.
package enum RegistryError: Error, Hashable, Sendable {
    case sandboxExists(String)
    case noSandbox(String)
    case noNetworks(String)
    case repeatedNetwork(String)
    case placeTaken(by: String)
    /// A sandbox cannot move to another place.
    case placeChanged(String)
    case tooManySandboxes(limit: Int)
    case endpointExists(String)
    /// The endpoint with this id belongs to something that a command does not replace, given in words.
    case endpointOfAnother(String, String)
    case noEndpoint(String)
    case noAddress(String)
    case notRenewable(String)
    case tooManyEndpoints(limit: Int)
    /// A service has one set of virtual addresses per network; none means DNSRR.
    case serviceClash(
        service: DomainName,
        network: DomainName,
        has: [IPAddress],
        wants: [IPAddress]
    )
    case noNetwork(DomainName)
    /// A service of the swarm has a name that an endpoint wants.
    case nameOfService(DomainName, network: DomainName)
    /// Earlier endpoints or sandboxes use an overlay's name for a network of their own.
    case otherNetwork(DomainName)
    /// The configuration file declares it.
    case ownedByFile(String)
    case networkInUse(DomainName, sandboxes: Int, endpoints: Int)

    /// The kind of error that an API client sees.
    package enum Kind: Sendable {
        case invalid, conflict, notFound
    }

    package var kind: Kind {
        switch self {
        case .noSandbox, .noEndpoint, .noNetwork: .notFound
        case .noNetworks, .repeatedNetwork, .placeChanged, .noAddress, .notRenewable: .invalid
        case .sandboxExists, .placeTaken, .tooManySandboxes, .endpointExists, .endpointOfAnother,
            .tooManyEndpoints,
            .serviceClash, .networkInUse, .ownedByFile, .nameOfService, .otherNetwork:
            .conflict
        }
    }
}

extension RegistryError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .sandboxExists(let name):
            "sandbox \(name): it already exists; remove it first or choose another name"
        case .noSandbox(let name):
            "sandbox \(name): no such sandbox; see 'waggle sandbox ls'"
        case .noNetworks(let name):
            "sandbox \(name): it has no network; specify at least one with --network"
        case .repeatedNetwork(let name):
            "sandbox \(name): a network is listed twice; list each once, in lookup order"
        case .placeTaken(let other):
            "sandbox: the address is already in use by sandbox \(other); remove it or choose another address"
        case .placeChanged(let name):
            "sandbox \(name): it listens on another address; remove it and add it again"
        case .tooManySandboxes(let limit):
            "sandbox: this node has reached the limit of \(limit); remove some first"
        case .endpointExists(let id):
            "endpoint \(id): it already exists; give each endpoint its own id, or ask to replace it"
        case .endpointOfAnother(let id, let keeper):
            "endpoint \(id): it belongs to \(keeper), and is not replaced; choose another id, or remove it first"
        case .noEndpoint(let id):
            "endpoint \(id): no such endpoint; see 'waggle endpoint ls'"
        case .noAddress(let id):
            "endpoint \(id): it has no address; specify --ip, --ip6 or --target"
        case .notRenewable(let id):
            "endpoint \(id): it has no TTL to renew; it was added without --ttl"
        case .tooManyEndpoints(let limit):
            "endpoint: this node would exceed the limit of \(limit); remove some first"
        case .serviceClash(let service, let network, let has, let wants):
            "service \(service) on network \(network): it has \(Self.mode(has)), the endpoint "
                + "says \(Self.mode(wants)); use the same --vip for every task of a service"
        case .noNetwork(let name):
            "network \(name): this node is not attached to it; see 'waggle network ls'"
        case .nameOfService(let name, let network):
            "endpoint: a service on the network \(network) has the name \(name); choose another name"
        case .otherNetwork(let name):
            "network \(name): this node has endpoints or sandboxes on a network of that name, which is not the swarm's; "
                + "remove them first, and add them again if they belong on the swarm's network"
        case .ownedByFile(let what):
            "\(what): it is defined in the configuration file; remove it there and send SIGHUP"
        case .networkInUse(let name, let sandboxes, let endpoints):
            "network \(name): in use by \(sandboxes) sandboxes and \(endpoints) endpoints; "
                + "remove them first"
        }
    }

    private static func mode(_ addresses: [IPAddress]) -> String {
        addresses.isEmpty
            ? "no VIP (DNSRR)" : "VIP " + addresses.map { "\($0)" }.joined(separator: " and ")
    }
}
