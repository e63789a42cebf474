package import Base
package import Gossip

/// One member, as a node sees it.
package struct MemberReport: Hashable, Sendable {
    package let name: NodeName
    /// nil if the member's address is invalid.
    package let address: PeerAddress?
    package let state: MemberState
    /// Serf's status of the member, if the delegate is serf.
    ///
    /// It includes announced leaves, but no suspicions.
    package let status: SerfMember.Status?
    package let incarnation: Incarnation
    package let meta: [UInt8]
    package let versions: VersionVector
    /// Whether it should receive no traffic, though it is not dead.
    package let isDegraded: Bool
    /// The round-trip time of its last probe, in microseconds; nil before the first.
    package let roundTrip: UInt64?
    /// When it entered its state.
    package let since: Moment
    /// Whether it is the node itself.
    package let isOwn: Bool
}

/// A membership event, with the member's description at that time.
package struct GossipEvent: Hashable, Sendable {
    package let moment: Moment
    package let event: MembershipEvent
    package let member: MemberReport?
}

/// Events in the order in which they happened.
package struct GossipEvents: Hashable, Sendable {
    /// The number of events before the first one that were dropped.
    package let dropped: UInt64
    package let events: [GossipEvent]
    /// User events, in the order in which they arrived.
    package let userEvents: [SerfEvent]
}

/// A serf user event to broadcast to all members.
package struct UserEvent: Hashable, Sendable {
    package let name: [UInt8]
    package let payload: [UInt8]
    /// Whether a member may report only the last of several events with the same name.
    package let coalesces: Bool

    package init(name: [UInt8], payload: [UInt8], coalesces: Bool = false) {
        self.name = name
        self.payload = payload
        self.coalesces = coalesces
    }
}

/// A listed key, without its bytes.
package struct KeyReport: Hashable, Sendable {
    /// The first 8 hexadecimal digits of the key's SHA-256.
    package let fingerprint: String
    /// 128, 192 or 256.
    package let bits: Int
    /// Whether it is the one that encrypts.
    package let isPrimary: Bool
}

/// Counters of a node's engine; `GossipCounters` has those of its shell.
package struct NodeCounts: Hashable, Sendable {
    package let membership: MembershipCounts
    /// Members in each state, the node itself among them.
    package let alive: Int
    package let suspected: Int
    package let dead: Int
    package let left: Int
    /// Members that should receive no traffic.
    package let degraded: Int
    /// Broadcasts in the queues.
    package let queueDepth: Int
    /// The node's health score: 0 is best.
    package let awareness: Int
    /// Whether the node hears no member.
    package let isIsolated: Bool
    /// Open streams, including those that peers opened.
    package let streams: Int
    package let acceptedStreams: Int
    /// The counters of serf's layer, if there is one.
    package let serf: Serf.Counts?
    package let tables: TableReport?
}

/// Contents and counters of a node's tables.
package struct TableReport: Hashable, Sendable {
    package struct Network: Hashable, Sendable {
        package let id: NetworkID
        /// Whether this node has the network's table.
        package let isSynced: Bool
        /// Other active nodes attached to it, ascending.
        package let participants: [NodeName]
        package let liveEntries: Int
    }

    package let counts: NetworkDB.Counts
    /// Readings of both clocks; a later run has to begin at or after them.
    package let networkTime: LamportTime
    package let tableTime: LamportTime
    /// Ascending by id.
    package let networks: [Network]
    /// Broadcasts in the queues.
    package let queueDepth: Int
    /// Entries that wait until their owner is attached.
    package let parked: Int
}
