package import Base
package import Gossip

/// The origin of a remote endpoint.
package struct RemoteOrigin: Hashable, Sendable {
    /// The name of the owning node, which identifies one run of it.
    package var owner: NodeName
    /// How its entry arrived.
    package var path: NetworkDB.Path
    /// This node has its own endpoint with the same id on that network, which takes precedence.
    package internal(set) var isShadowed = false
    /// Its entry has left the tables with its silent owner; it stays as a last resort.
    package internal(set) var isHeld = false

    package init(owner: NodeName, path: NetworkDB.Path) {
        self.owner = owner
        self.path = path
    }
}

/// A change to an entry of a network's endpoint table, received by gossip.
package struct RemoteChange: Hashable, Sendable {
    package let network: DomainName
    /// The entry's key.
    package let key: [UInt8]
    package let owner: NodeName
    package let path: NetworkDB.Path
    /// When this node received it.
    package let since: Moment
    package let value: Value

    package enum Value: Hashable, Sendable {
        indirect case record(EndpointRecord)
        /// The entry exists, but its bytes are not a valid record, so it gives no names.
        case unreadable
        /// The entry was deleted.
        case gone
        /// The entry is hidden with its silent owner, and its endpoint stays as a last resort.
        case held
    }

    package init(
        network: DomainName,
        key: [UInt8],
        owner: NodeName,
        path: NetworkDB.Path,
        since: Moment,
        _ value: Value
    ) {
        self.network = network
        self.key = key
        self.owner = owner
        self.path = path
        self.since = since
        self.value = value
    }
}

/// The state of remote endpoints that is not in the endpoints themselves.
package struct Discovery: Sendable {
    /// Counters since the start.
    package struct Counts: Hashable, Sendable {
        package internal(set) var changes = 0
        /// Records without a name or an address, or with an invalid name.
        package internal(set) var invalid = 0
        /// Entries of networks that this node is not attached to.
        package internal(set) var strange = 0
        /// Endpoints refused because of the limit.
        package internal(set) var refusedBound = 0
        /// Names and entries that an audit found wrong and corrected.
        package internal(set) var drift = 0
        package internal(set) var audits = 0
    }

    package internal(set) var counts = Counts()
    /// Nodes whose endpoints are used only as a last resort: suspect, probably failed, or dead.
    package internal(set) var degradedOwners: Set<NodeName> = []
    /// The services that the swarm's managers have declared, by network.
    var directories: [DomainName: ServiceDirectory] = [:]
    /// The ids of the swarm's networks that commands have named, by their names.
    package internal(set) var overlays: [DomainName: String] = [:]
    /// Places of remote endpoints by owner.
    var placesByOwner: [NodeName: Set<UInt32>] = [:]

    package init() {}

    mutating func add(_ place: UInt32, of owner: NodeName) {
        placesByOwner[owner, default: []].insert(place)
    }

    mutating func remove(_ place: UInt32, of owner: NodeName) {
        placesByOwner[owner]?.remove(place)
        if placesByOwner[owner]?.isEmpty == true { placesByOwner[owner] = nil }
    }
}
