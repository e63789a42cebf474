import Base
package import Gossip

/// The addresses of containers on other nodes, by the ids of the networks.
///
/// A network is missing until its table has arrived; the kernel keeps what it has meanwhile.
package typealias Peers = [String: [PeerRecord]]

/// The addresses of other nodes' containers in one network, from `overlay_peer_table`.
struct PeerTable {
    private struct Peer {
        /// Counts on with each new entry.
        let number: UInt64
        let owner: NodeName
        let record: PeerRecord
    }

    private var peers: [[UInt8]: Peer] = [:]
    private var count: UInt64 = 0

    var keys: Set<[UInt8]> { Set(peers.keys) }

    /// Sets or removes an entry; returns whether that changes the table.
    mutating func set(_ key: [UInt8], _ record: PeerRecord?, of owner: NodeName) -> Bool {
        let known = peers[key]
        if known?.record == record, record == nil || known?.owner == owner { return false }
        count += 1
        peers[key] = record.map { Peer(number: known?.number ?? count, owner: owner, record: $0) }
        return true
    }

    /// The data path address of an owner; nil if it has no entry.
    func node(of owner: NodeName) -> IPAddress? {
        // Unordered: all entries of an owner have the same.
        peers.values.first { $0.owner == owner }?.record.tunnelAddress
    }

    /// Returns whether the node had any.
    mutating func remove(of owner: NodeName) -> Bool {
        let count = peers.count
        peers = peers.filter { $0.value.owner != owner }
        return peers.count < count
    }

    /// The nodes that have entries, and whether all of their entries have an owner that is present.
    func nodes(absent: Set<NodeName>) -> [IPAddress: Bool] {
        // Unordered: the result is a dictionary.
        let all = peers.values.lazy.map { ($0.record.tunnelAddress, !absent.contains($0.owner)) }
        return Dictionary(all) { $0 && $1 }
    }

    /// One peer for each address, except those at `own`, which are from an earlier run of this node.
    ///
    /// Of two with one address, that of a node which is not `absent` counts. Otherwise the first one
    /// keeps it: a node that returns may have lost the task meanwhile.
    func list(besides own: IPAddress?, absent: Set<NodeName>) -> [PeerRecord] {
        let all = peers.values.sorted { $0.number < $1.number }
        let ranked =
            all.filter { !absent.contains($0.owner) } + all.filter { absent.contains($0.owner) }
        var addresses: Set<IPv4Address> = []
        return ranked.map(\.record).filter {
            $0.tunnelAddress != own && addresses.insert($0.address).inserted
        }
    }
}
