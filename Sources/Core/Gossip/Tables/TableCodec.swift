/// Encodes and decodes table messages for a core that has no codec.
///
/// Made by `GossipWire`; nil means unreadable bytes.
package struct TableCodec: Sendable {
    /// A broadcast with that content and its bytes.
    package let broadcast: @Sendable (TableBroadcast.Content) -> TableBroadcast
    /// The bytes of a user message.
    package let message: @Sendable (TableMessage) -> [UInt8]
    /// The decoded user message, and the number of its unreadable parts.
    package let read: @Sendable ([UInt8]) -> (message: TableMessage, malformed: Int)?
    package let state: @Sendable (TableState) -> [UInt8]
    package let readState: @Sendable ([UInt8]) -> TableState?
    package let ack: @Sendable (AckDigest) -> [UInt8]
    package let readAck: @Sendable ([UInt8]) -> AckDigest?
    /// The capabilities in a node's meta; empty for any other program.
    package let capabilities: @Sendable (_ meta: [UInt8]) -> TableCapabilities
    /// The node and run in a node's meta; nil for any other program.
    package let identity: @Sendable (_ meta: [UInt8]) -> NodeIdentity?
    /// What follows the fixed part of a node's meta; empty for any other program.
    package let note: @Sendable (_ meta: [UInt8]) -> [UInt8]
    /// The bytes that a broadcast of this length adds to a compound.
    package let compoundOverhead: @Sendable (_ bytes: Int) -> Int

    package init(
        broadcast: @escaping @Sendable (TableBroadcast.Content) -> TableBroadcast,
        message: @escaping @Sendable (TableMessage) -> [UInt8],
        read: @escaping @Sendable ([UInt8]) -> (message: TableMessage, malformed: Int)?,
        state: @escaping @Sendable (TableState) -> [UInt8],
        readState: @escaping @Sendable ([UInt8]) -> TableState?,
        ack: @escaping @Sendable (AckDigest) -> [UInt8],
        readAck: @escaping @Sendable ([UInt8]) -> AckDigest?,
        capabilities: @escaping @Sendable (_ meta: [UInt8]) -> TableCapabilities,
        identity: @escaping @Sendable (_ meta: [UInt8]) -> NodeIdentity?,
        note: @escaping @Sendable (_ meta: [UInt8]) -> [UInt8],
        compoundOverhead: @escaping @Sendable (_ bytes: Int) -> Int
    ) {
        self.broadcast = broadcast
        self.message = message
        self.read = read
        self.state = state
        self.readState = readState
        self.ack = ack
        self.readAck = readAck
        self.capabilities = capabilities
        self.identity = identity
        self.note = note
        self.compoundOverhead = compoundOverhead
    }
}

/// Optional features that two nodes use when both announce them, as bits of `NodeMeta`.
package struct TableCapabilities: OptionSet, Hashable, Sendable {
    package let rawValue: UInt32

    package init(rawValue: UInt32) {
        self.rawValue = rawValue
    }

    /// Its acks carry an `AckDigest`.
    package static let ackDigest = TableCapabilities(rawValue: 1 << 0)
    /// Reads `TableDigest`s and answers with what the other node lacks.
    package static let deltaSync = TableCapabilities(rawValue: 1 << 1)
    /// Passes new events on at once.
    package static let immediateRelay = TableCapabilities(rawValue: 1 << 2)
    /// Its acks also cover members and attachments.
    package static let memberDigest = TableCapabilities(rawValue: 1 << 3)

    package static let all: TableCapabilities = [
        .ackDigest, .deltaSync, .immediateRelay, .memberDigest,
    ]
}

/// One run of one node; the node's name in the cluster changes at each start.
package struct NodeIdentity: Hashable, Sendable {
    /// The node's own id, kept across restarts; 16 bytes.
    package let id: [UInt8]
    /// Higher for each run of the same node.
    package let boot: UInt64

    package init(id: [UInt8], boot: UInt64) {
        self.id = id
        self.boot = boot
    }
}
