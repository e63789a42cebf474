import Base

/// The rows that lead one network's packets to the containers of other nodes.
struct PeerRows: Sendable {
    /// All that the wanted rows follow from.
    struct Source: Equatable {
        let network: OverlayNetwork
        let node: IPAddress
        /// Nil until the network's table has arrived; the rows stay meanwhile.
        let peers: [OverlayPeer]?
        /// The interfaces of this node, which keep their addresses whatever other nodes say.
        let own: [ContainerLeg]
        let spared: Set<IPAddress>
    }

    private(set) var source: Source
    private(set) var wanted: [String: TunnelRows] = [:]
    /// The complete tunnels; nil until they were read.
    private(set) var shown: [String: TunnelRows]?
    /// Whether the kernel may differ from `shown`.
    var isOutdated = true
    /// The addresses to which packets get through; nil if that is not known.
    private(set) var reached: Set<IPv4Address>?

    /// The addresses that only have rows because their nodes are spared, or their table has not arrived.
    private(set) var doubted: Set<IPv4Address> = []

    init(_ source: Source) { self.source = source }

    /// The other nodes that have rows, or will.
    var nodes: [IPAddress] {
        // Unordered: the caller makes a set of them.
        [wanted, shown ?? [:]].flatMap(\.values).flatMap(\.nodes.values).filter {
            !$0.isUnspecified
        }
    }

    /// Whether the address is on a node whose silence says nothing about its tasks.
    func spares(_ address: IPv4Address) -> Bool {
        // Unordered: any one will do.
        wanted.values.contains { $0.node(of: address).map(source.spared.contains) == true }
    }

    mutating func read(_ kernel: inout some SteeredKernel) throws {
        let names = source.network.tunnels.values.sorted().map(NetworkTunnels.name)
        let new = try kernel.rows(of: names, in: source.network.id)
        // Those of an earlier daemon count as wanted, until a table says otherwise.
        for name in names where shown?[name] == nil {
            wanted[name] = new[name]?.adding(wanted[name]) ?? wanted[name]
        }
        (shown, isOutdated) = (new, false)
    }

    /// Returns the addresses that have lost their owners.
    mutating func follow(_ new: Source) -> [IPv4Address] {
        source = new
        let own =
            new.own
            + new.network.gateways.map { ContainerLeg(network: new.network.id, address: $0) }
        let (addresses, hardware) = (Set(own.map(\.address.address)), Set(own.map(\.hardware)))
        let old = wanted
        var lost: [IPv4Address] = []
        (wanted, doubted) = ([:], [])
        for (subnet, number) in new.network.tunnels.sorted(by: { $0.key < $1.key }) {
            let name = NetworkTunnels.name(number)
            let former = old[name]?.peers ?? []
            let kept = former.filter { new.peers == nil || new.spared.contains($0.node) }
            var rows = TunnelRows()
            // Of several with one address the last one counts.
            for peer in (kept + (new.peers ?? [])).reversed()
            where peer.node != new.node && peer.node.isV6 == new.node.isV6
                && subnet.contains(.v4(peer.address))
                && !addresses.contains(peer.address) && !hardware.contains(peer.hardware)
                && rows.neighbours[peer.address] == nil
                && rows.nodes[peer.hardware, default: peer.node] == peer.node
            {
                (rows.neighbours[peer.address], rows.nodes[peer.hardware]) = (
                    peer.hardware, peer.node
                )
            }
            wanted[name] = rows
            let left = kept.filter {
                rows.node(of: $0.address) == $0.node
            }
            if !left.isEmpty {
                doubted.formUnion(
                    Set(left.map(\.address)).subtracting((new.peers ?? []).map(\.address))
                )
            }
            lost += former.filter { rows.node(of: $0.address) != $0.node }.map(\.address)
        }
        return lost
    }

    /// Writes the wanted rows; `removes`: whether the others go.
    mutating func write(removes: Bool, _ kernel: inout some SteeredKernel) throws {
        for (name, old) in (shown ?? [:]).sorted(by: { $0.key < $1.key }) where !isOutdated {
            let new = removes ? wanted[name] ?? old : old.adding(wanted[name])
            if new == old { continue }
            isOutdated = true
            try kernel.change(old.changes(to: new), of: name, in: source.network.id)
            shown?[name] = new
            isOutdated = false
        }
    }

    /// `isOpen`: whether packets pass to a node and back.
    mutating func findReached(through isOpen: (IPAddress) -> Bool) {
        guard let shown else { return }
        // Unordered: the result is a set.
        let peers = shown.flatMap { name, rows in
            rows.peers.filter { wanted[name]?.node(of: $0.address) == $0.node && isOpen($0.node) }
        }
        reached = Set(peers.map(\.address) + source.own.map(\.address.address))
    }
}

extension TunnelRows {
    /// The addresses that have both rows.
    var peers: [OverlayPeer] {
        // Unordered: each has its own address.
        neighbours.compactMap { address, hardware in
            nodes[hardware].flatMap { OverlayPeer(address: address, hardware: hardware, node: $0) }
        }
    }

    fileprivate func node(of address: IPv4Address) -> IPAddress? {
        neighbours[address].flatMap { nodes[$0] }
    }

    fileprivate func adding(_ other: TunnelRows?) -> TunnelRows {
        var all = self
        all.nodes.merge(other?.nodes ?? [:]) { _, new in new }
        all.neighbours.merge(other?.neighbours ?? [:]) { _, new in new }
        return all
    }

    /// Who gets an answer can send at once, so the ways to the nodes come first.
    fileprivate func changes(to new: TunnelRows) -> [RowChange] {
        changedKeys(nodes, new.nodes).map { .node(new.nodes[$0], of: $0) }
            + changedKeys(neighbours, new.neighbours).map { .neighbour($0, new.neighbours[$0]) }
    }
}

/// The keys with a value in one of the tables that the other does not have, in ascending order.
private func changedKeys<Key: Comparable & Hashable, Value: Equatable>(
    _ old: [Key: Value],
    _ new: [Key: Value]
) -> [Key] {
    Set(old.keys).union(new.keys).filter { old[$0] != new[$0] }.sorted()
}
