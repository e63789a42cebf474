import Base

/// The sum over the active nodes, their attachments and their notes, by which nodes compare them.
extension NetworkDB {
    /// Puts a node's note into the member digest, since nothing else shows that one was missed.
    mutating func countNote(of node: NodeName, _ alive: Alive?, at now: Moment) {
        guard let alive, let old = node == own ? ownNoteHash : nodes[node]?.noteHash else { return }
        let new = Self.hash(of: node, note: codec.note(alive.meta))
        if node == own { ownNoteHash = new } else { nodes[node]?.noteHash = new }
        guard new != old, node == own || nodes[node]?.presence == .active else { return }
        countMembers(new &- old, isAdded: true, at: now)
        scheduleAck(at: now)
    }

    mutating func countMembers(_ hash: UInt64, isAdded: Bool, at now: Moment) {
        membersRoot = isAdded ? membersRoot &+ hash : membersRoot &- hash
        membersChangedAt = now
    }

    static func hash(of node: NodeName) -> UInt64 {
        let hash = SipHash(key: 0x6d65_6d62, 0x6572_73)
        return hash.value(node.bytes, 0..<node.bytes.count, and: 0)
    }

    static func hash(of node: NodeName, _ network: NetworkID) -> UInt64 {
        let hash = SipHash(key: 0x6174_7461, 0x6368_6564)
        return hash.value(network.bytes, 0..<network.bytes.count, and: Self.hash(of: node))
    }

    /// Zero without a note, as in releases whose digest has no notes.
    static func hash(of node: NodeName, note: [UInt8]) -> UInt64 {
        let hash = SipHash(key: 0x6e6f_7465, 0x73)
        return note.isEmpty ? 0 : hash.value(note, 0..<note.count, and: Self.hash(of: node))
    }
}
