import Base

/// One entry of the replicated log.
public struct LogEntry: Hashable, Sendable {
    /// What an entry does once it is committed.
    public enum Content: Hashable, Sendable {
        /// Nothing: a new leader's first entry, by which it commits those of its predecessors.
        case empty
        /// A command for the state machine; its bytes are opaque to Raft.
        case command([UInt8])
        /// A change of the members or their roles.
        case membership(MembershipChange)
    }

    /// Its term and index.
    public let position: LogPosition
    /// Its content.
    public let content: Content

    /// Creates one from its parts.
    public init(position: LogPosition, content: Content) {
        self.position = position
        self.content = content
    }

    /// Its index in the log.
    public var index: LogIndex { position.index }
    /// The term in which it was appended.
    public var term: Term { position.term }

    /// The bytes of its content, which count toward the limits on uncommitted and in-flight
    /// entries.
    package var payloadBytes: Int { content.bytes }

    /// About its bytes on the wire and on disk: its content and the fields around it, as in
    /// SwarmKit's protocol.
    package var bytes: Int {
        let payload = payloadBytes
        let fields = 4 + Varint.bytes(of: position.term.raw) + Varint.bytes(of: position.index.raw)
        return payload == 0 ? fields : fields + 1 + Varint.bytes(of: UInt64(payload)) + payload
    }
}

extension LogEntry.Content {
    package var bytes: Int {
        switch self {
        case .empty: 0
        case .command(let payload): payload.count
        case .membership(let change): change.bytes
        }
    }

    /// The bytes that count toward the limit on uncommitted entries.
    ///
    /// They include an overhead, so that empty commands are limited too; a leader's own empty entry
    /// is free.
    package var charge: Int { self == .empty ? 0 : bytes + 32 }

    package var isMembership: Bool {
        if case .membership = self { return true }
        return false
    }
}
