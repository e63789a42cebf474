import Base
import Gossip
import GossipWire

/// The addresses of containers on other nodes, by the ids of the networks.
typealias Peers = [String: [PeerRecord]]

/// The addresses of other nodes' containers, from `overlay_peer_table`.
struct PeerTable {
    private struct Peer {
        /// Counts on with each new entry.
        let number: UInt64
        let record: PeerRecord
    }

    private var peers: [NetworkID: [[UInt8]: Peer]] = [:]
    private var count: UInt64 = 0
    /// Networks whose tables have arrived.
    private var complete: Set<NetworkID> = []
    /// Networks that have changed since the last `publish`.
    private var changed: Set<NetworkID> = []
    private let board: Watched<Peers?>
    /// What the board has; nil before the first tables have arrived.
    private var shown: Peers?

    init(board: Watched<Peers?>) {
        self.board = board
    }

    mutating func take(_ change: NetworkDB.Change) {
        set(change.entry.key, in: change.network, change.value)
    }

    private mutating func set(_ key: [UInt8], in id: NetworkID, _ value: [UInt8]?) {
        let record = value.flatMap { try? PeerRecord($0.span) }
        let known = peers[id]?[key]
        if known?.record == record { return }
        changed.insert(id)
        count += 1
        peers[id, default: [:]][key] = record.map {
            Peer(number: known?.number ?? count, record: $0)
        }
    }

    /// Takes all entries of other nodes in a network.
    mutating func replace(_ id: NetworkID, with entries: [TableEntry]) {
        let keys = Set(entries.map(\.entry.key))
        for key in peers[id]?.keys.filter({ !keys.contains($0) }) ?? [] { set(key, in: id, nil) }
        for entry in entries { set(entry.entry.key, in: id, entry.value) }
    }

    /// Notes that all entries of a network have arrived.
    mutating func complete(_ id: NetworkID) {
        if complete.insert(id).inserted { changed.insert(id) }
    }

    func isComplete(_ id: NetworkID) -> Bool { complete.contains(id) }

    mutating func remove(_ id: NetworkID) {
        peers[id] = nil
        complete.remove(id)
        changed.insert(id)
    }

    /// Passes on what has changed in those of `networks` whose tables have arrived.
    ///
    /// In the other networks the kernel keeps the peers that it knew before the daemon's start.
    /// `own`: the address of this node, whose earlier run may still have entries.
    mutating func publish(_ networks: Set<NetworkID>, besides own: IPAddress) {
        if shown == nil, complete.isEmpty, !networks.isEmpty { return }
        if shown != nil, changed.isEmpty { return }
        var peers = shown ?? [:]
        for id in changed { peers["\(id)"] = list(of: id, besides: own) }
        changed = []
        shown = peers
        board.publish(peers)
    }

    /// The peers of a network; nil until its table has arrived.
    ///
    /// If two have one address, the first one keeps it: a node that returns may have lost the task
    /// meanwhile.
    private func list(of id: NetworkID, besides own: IPAddress) -> [PeerRecord]? {
        guard complete.contains(id) else { return nil }
        var addresses: Set<IPv4Address> = []
        return (peers[id] ?? [:]).values.sorted { $0.number < $1.number }.map(\.record)
            .filter { $0.tunnelAddress != own && addresses.insert($0.address).inserted }
    }
}
