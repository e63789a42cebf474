import Base

/// Replaces the keys of gossip between nodes every 12 hours, and after a node was removed.
///
/// Each subsystem has three keys: nodes encrypt with the middle one and accept all. A rotation
/// drops the oldest and adds a new one, which nodes have for 12 hours before the first of them
/// encrypts with it. The bytes of new keys come from the driver, since engines have no secrets.
///
/// Nodes whose keys are one rotation apart understand each other. A leader whose calendar is ahead
/// would begin with a rotation, perhaps at once after that of its predecessor, so it waits first:
/// a node that has not heard of the previous keys by then counts as down.
///
/// A removed node has all three keys, so three rotations follow each other quickly. The low half of
/// a key's `lamportTime` stands for the last node that was removed before the key was made. So
/// any leader can tell from the state which keys must go, without trusting a clock.
struct KeyRotation: Sendable {
    static let period = Duration.seconds(12 * 3600)
    private static let pause = Duration.seconds(60)
    /// Between the rotations after a removal; nodes with a session need milliseconds for one.
    private static let removalPause = Duration.seconds(10)
    private static let keyBytes = 16

    /// When the leader's term began.
    private let begin: Timestamp
    /// Bytes for new keys that no key has yet.
    private var fresh: [UInt8] = []
    /// The clock of the keys that were proposed with these bytes.
    private var proposed: UInt64?

    init(from begin: Timestamp) { self.begin = begin }

    var isEmpty: Bool { fresh.isEmpty }

    mutating func offer(_ bytes: [UInt8]) {
        fresh = bytes
        proposed = nil
    }

    /// When the keys have to be replaced; nil if that is not possible now.
    func due(in state: ClusterState) -> Timestamp? {
        guard !isEmpty, let cluster = state.cluster?.value, !cluster.keys.isEmpty else {
            return nil
        }
        if let mark = Self.removalMark(cluster),
            cluster.keys.contains(where: { UInt32(truncatingIfNeeded: $0.lamportTime) != mark })
        {
            return max(cluster.keysRotatedAt, begin).advanced(by: Self.removalPause)
        }
        return max(cluster.keysRotatedAt.advanced(by: Self.period), begin.advanced(by: Self.pause))
    }

    /// A hash (FNV-1a) of the node that was removed last; nil if none was.
    private static func removalMark(_ cluster: Cluster) -> UInt32? {
        cluster.blacklist.last?.commonName.utf8
            .reduce(2_166_136_261) { ($0 ^ UInt32($1)) &* 16_777_619 }
    }

    mutating func proposals(for state: ClusterState, at time: Timestamp) -> [Command] {
        guard let cluster = state.cluster?.value else { return [] }
        // Keys in the log are never used again.
        if let proposed, cluster.keyClock >= proposed { offer([]) }
        guard let due = due(in: state), due <= time else { return [] }
        var new = ClusterKeys(version: cluster.meta.version)
        new.keyClock = cluster.keyClock
        var ring: [EncryptionKey] = []
        var rest = fresh[...]
        for subsystem in Set(cluster.keys.map(\.subsystem)).sorted() {
            let old = cluster.keys.filter { $0.subsystem == subsystem }
                .sorted { $0.lamportTime < $1.lamportTime }
            guard rest.count >= Self.keyBytes, var key = old.last else { return [] }
            new.keyClock =
                Self.removalMark(cluster).map { (new.keyClock >> 32 + 1) << 32 | UInt64($0) }
                ?? new.keyClock + 1
            key.lamportTime = new.keyClock
            key.key = Array(rest.prefix(Self.keyBytes))
            rest = rest.dropFirst(Self.keyBytes)
            ring += old.dropFirst() + [key]
        }
        new.keys = ring
        proposed = new.keyClock
        return [.setKeys(new)]
    }
}

extension [EncryptionKey] {
    /// The keys of the gossip between nodes, in the order in which nodes use them: the second oldest
    /// encrypts, all decrypt.
    package var ofGossip: [EncryptionKey] {
        var ring = filter { $0.subsystem == "networking:gossip" }
            .sorted { $0.lamportTime < $1.lamportTime }
        if ring.count > 1 { ring.swapAt(0, 1) }
        return ring
    }
}
