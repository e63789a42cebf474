/// A node announces that it joins or leaves.
package struct NodeEvent: Hashable, Sendable {
    package enum Kind: UInt8, Hashable, Sendable, CaseIterable {
        case join = 1
        case leave = 2
    }

    /// nil for an unknown kind; such an event has no effect.
    package var kind: Kind?
    /// A reading of the sender's clock of networks.
    package var time: LamportTime
    package var node: NodeName
    /// The node restarts and is back within this many seconds; 0 without a restart.
    ///
    /// Field 100.
    package var backSeconds: UInt32

    package init(
        _ kind: Kind?,
        _ node: NodeName,
        at time: LamportTime,
        backSeconds: UInt32 = 0
    ) {
        self.kind = kind
        self.node = node
        self.time = time
        self.backSeconds = backSeconds
    }
}

/// A node attaches to a network, or detaches from it.
package struct NetworkEvent: Hashable, Sendable {
    package enum Kind: UInt8, Hashable, Sendable, CaseIterable {
        case join = 1
        case leave = 2
    }

    /// nil for an unknown kind; such an event has no effect.
    package var kind: Kind?
    /// A reading of the node's clock of networks.
    package var time: LamportTime
    package var node: NodeName
    package var network: NetworkID

    package init(_ kind: Kind?, _ node: NodeName, _ network: NetworkID, at time: LamportTime) {
        self.kind = kind
        self.node = node
        self.network = network
        self.time = time
    }
}

/// An entry of a table was created, changed or deleted by its owner.
package struct TableEvent: Hashable, Sendable {
    package enum Kind: UInt8, Hashable, Sendable, CaseIterable {
        case create = 1
        case update = 2
        case delete = 3
    }

    /// nil for an unknown kind; such an event has no effect.
    package var kind: Kind?
    /// A reading of the owner's clock of tables.
    package var time: LamportTime
    /// The node that wrote the entry, not one that passed it on.
    package var owner: NodeName
    package var network: NetworkID
    package var entry: EntryKey
    /// Not interpreted here; a deletion carries the deleted value.
    package var value: [UInt8]
    /// Seconds for which a deletion is still to be remembered; 0: the receiver decides.
    package var residualSeconds: UInt32

    package init(
        _ kind: Kind?,
        _ entry: EntryKey,
        in network: NetworkID,
        owner: NodeName,
        at time: LamportTime,
        value: [UInt8],
        residualSeconds: UInt32 = 0
    ) {
        self.kind = kind
        self.entry = entry
        self.network = network
        self.owner = owner
        self.time = time
        self.value = value
        self.residualSeconds = residualSeconds
    }
}

/// One event about a node, an attachment or an entry, with its original bytes.
///
/// Events are passed on as these bytes, so that unknown fields survive.
package struct TableBroadcast: Hashable, Sendable {
    package enum Content: Hashable, Sendable {
        case node(NodeEvent)
        case network(NetworkEvent)
        case table(TableEvent)
    }

    package let content: Content
    /// A whole `GossipMessage` of one event.
    package let bytes: [UInt8]

    package init(_ content: Content, bytes: [UInt8]) {
        self.content = content
        self.bytes = bytes
    }
}

/// A bulk sync over a stream: all entries of some networks, or the entries that a peer lacks.
package struct BulkSync: Hashable, Sendable {
    /// A reading of the sender's clock of tables; an answer's is later than its request's.
    package var time: LamportTime
    /// Whether the sender began this and expects an answer.
    package var isUnsolicited: Bool
    package var node: NodeName
    package var networks: [NetworkID]
    package var broadcasts: [TableBroadcast]
    /// The number of attached nodes to which the sender sent these itself; 0 if unknown.
    ///
    /// It tells a receiver whether to pass them on. Field 100.
    package var reach: UInt32

    package init(
        time: LamportTime,
        isUnsolicited: Bool,
        node: NodeName,
        networks: [NetworkID],
        broadcasts: [TableBroadcast],
        reach: UInt32 = 0
    ) {
        self.time = time
        self.isUnsolicited = isUnsolicited
        self.node = node
        self.networks = networks
        self.broadcasts = broadcasts
        self.reach = reach
    }
}

/// One attachment in the table state of a push/pull.
package struct Attachment: Hashable, Sendable {
    package var network: NetworkID
    package var time: LamportTime
    package var node: NodeName
    package var isLeaving: Bool

    package init(_ node: NodeName, _ network: NetworkID, at time: LamportTime, isLeaving: Bool) {
        self.node = node
        self.network = network
        self.time = time
        self.isLeaving = isLeaving
    }
}

/// The attachments of nodes to networks, sent as the user state of a push/pull.
package struct TableState: Hashable, Sendable {
    package var time: LamportTime
    package var node: NodeName
    package var attachments: [Attachment]

    package init(time: LamportTime, node: NodeName, attachments: [Attachment]) {
        self.time = time
        self.node = node
        self.attachments = attachments
    }
}

/// A checksum of one owner's entries: equal for equal entries.
package struct EntrySum: Hashable, Sendable {
    package var count: UInt32
    /// The latest time among them.
    package var latest: LamportTime
    /// Sum of the hashes of all of them, modulo 2^64.
    package var sum: UInt64

    package init(count: UInt32 = 0, latest: LamportTime = LamportTime(0), sum: UInt64 = 0) {
        self.count = count
        self.latest = latest
        self.sum = sum
    }
}

/// Checksums of a node's entries of one network, for a peer with different entries.
///
/// Only for nodes that announce support (`NodeMeta.Capabilities`). Its bytes begin with 0xF7,
/// unlike any protobuf message. Source: docs/internals/decisions.md, 0010.
package struct TableDigest: Hashable, Sendable {
    package enum Content: Hashable, Sendable {
        /// The sender's checksum of each owner. `isWhole`: the sender has no entries of other
        /// owners.
        case owners([Owner], isWhole: Bool)
        /// The checksums of sixteen ranges of each owner's entries, by the hash of their keys.
        case ranges([Ranges])
    }

    /// The sending node, which the address of a stream does not identify.
    package var sender: NodeName
    package var network: NetworkID
    /// Whether the receiver should answer with its checksums where they differ.
    package var wantsAnswer: Bool
    package var content: Content

    package init(
        from sender: NodeName,
        of network: NetworkID,
        wantsAnswer: Bool,
        _ content: Content
    ) {
        self.sender = sender
        self.network = network
        self.wantsAnswer = wantsAnswer
        self.content = content
    }

    package struct Owner: Hashable, Sendable {
        package var node: NodeName
        package var sum: EntrySum

        package init(_ node: NodeName, _ sum: EntrySum) {
            self.node = node
            self.sum = sum
        }
    }

    package struct Ranges: Hashable, Sendable {
        package static let count = 16

        package var node: NodeName
        /// Sixteen sums of hashes, modulo 2^64.
        package var sums: [UInt64]

        package init(_ node: NodeName, sums: [UInt64]) {
            precondition(sums.count == Self.count, "\(sums.count) ranges")
            self.node = node
            self.sums = sums
        }
    }
}

/// The payload of a capable node's ack: whether it has the same tables as the prober.
///
/// At most 64 bytes, so that no probe grows by much.
package struct AckDigest: Hashable, Sendable {
    package struct Root: Hashable, Sendable {
        /// A hash of the network's id.
        package var network: UInt32
        /// Sum of the hashes of all its entries, modulo 2^64.
        package var root: UInt64

        package init(network: UInt32, root: UInt64) {
            self.network = network
            self.root = root
        }
    }

    /// The most networks in one ack; they take turns.
    package static let rootsMax = 3

    /// The fill level of the receive queue, 0 to 255.
    package var fill: UInt8
    /// Sum of the hashes of all members and attachments that the sender knows, modulo 2^64.
    package var members: UInt64
    package var roots: [Root]

    package init(fill: UInt8, members: UInt64, roots: [Root]) {
        self.fill = fill
        self.members = members
        self.roots = roots
    }
}

/// The content of a user message in a NetworkDB cluster.
package enum TableMessage: Hashable, Sendable {
    /// One or more broadcasts: a `GossipMessage`, or a compound of them in order.
    case broadcasts([TableBroadcast])
    case bulkSync(BulkSync)
    case digest(TableDigest)
}
