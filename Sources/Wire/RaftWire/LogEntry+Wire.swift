package import Base
package import Raft

extension LogEntry.Content {
    private static let emptyKind: UInt8 = 0
    private static let commandKind: UInt8 = 1
    private static let membershipKind: UInt8 = 2

    /// The byte in front of `wireBytes`, in messages and in the journal.
    package var wireKind: UInt8 {
        switch self {
        case .empty: Self.emptyKind
        case .command: Self.commandKind
        case .membership: Self.membershipKind
        }
    }

    package var wireBytes: [UInt8] {
        switch self {
        case .empty: []
        case .command(let bytes): bytes
        case .membership(let change): change.wireBytes
        }
    }

    /// Throws: `WireFault` for an unknown kind or invalid bytes.
    package init(wireKind kind: UInt8, bytes: [UInt8]) throws(WireFault) {
        switch kind {
        case Self.emptyKind:
            guard bytes.isEmpty else { throw .trailing(offset: 0) }
            self = .empty
        case Self.commandKind: self = .command(bytes)
        case Self.membershipKind: self = .membership(try MembershipChange(wireBytes: bytes.span))
        default: throw .kind(kind, offset: 0)
        }
    }
}

extension MembershipChange {
    /// Layout: transition (0 automatic, 1 implicit, 2 explicit), number of steps, for each its
    /// kind (1 voter, 2 learner, 3 remove, 4 update, 5 join) and node, then the length and bytes
    /// of the context.
    package var wireBytes: [UInt8] {
        var writer = WireWriter(capacity: 4 + 4 * steps.count + context.count)
        switch transition {
        case .automatic: writer.byte(0)
        case .implicit: writer.byte(1)
        case .explicit: writer.byte(2)
        }
        writer.number(steps.count)
        for step in steps {
            let (kind, id): (UInt8, RaftID) =
                switch step {
                case .addVoter(let id): (1, id)
                case .addLearner(let id): (2, id)
                case .remove(let id): (3, id)
                case .update(let id): (4, id)
                case .join(let id): (5, id)
                }
            writer.byte(kind)
            writer.number(id.raw)
        }
        writer.run(context)
        return writer.bytes
    }

    /// Throws: `WireFault`.
    package init(wireBytes bytes: Span<UInt8>) throws(WireFault) {
        var reader = WireReader(bytes)
        let transition: Transition
        switch try reader.byte() {
        case 0: transition = .automatic
        case 1: transition = .implicit
        case 2: transition = .explicit
        case let kind: throw .kind(kind, offset: 0)
        }
        var steps: [Step] = []
        for _ in 0..<(try reader.count(max: WireLimits.membersMax, bytes: 2)) {
            let offset = reader.at
            let kind = try reader.byte()
            let id = RaftID(try reader.number())
            switch kind {
            case 1: steps.append(.addVoter(id))
            case 2: steps.append(.addLearner(id))
            case 3: steps.append(.remove(id))
            case 4: steps.append(.update(id))
            case 5: steps.append(.join(id))
            default: throw .kind(kind, offset: offset)
            }
        }
        let context = try reader.bytes(max: WireLimits.contextBytesMax)
        try reader.end()
        self.init(steps, transition: transition, context: context)
    }
}

extension WireWriter {
    /// Layout: number of entries, for each its term, kind, length and bytes; their indexes follow
    /// from the first.
    mutating func entries(_ entries: [LogEntry]) {
        number(entries.count)
        for entry in entries {
            number(entry.term.raw)
            byte(entry.content.wireKind)
            if case .command(let bytes) = entry.content {
                run(bytes)
            } else {
                run(entry.content.wireBytes)
            }
        }
    }
}

extension WireReader {
    @_lifetime(self: copy self)
    mutating func entries(after previous: LogIndex) throws(WireFault) -> [LogEntry] {
        let count = try count(bytes: 3)
        var entries: [LogEntry] = []
        entries.reserveCapacity(count)
        var index = previous
        for _ in 0..<count {
            let term = Term(try number())
            let offset = at
            let kind = try byte()
            let bytes = try bytes(max: WireLimits.commandBytesMax)
            let content: LogEntry.Content
            do {
                content = try LogEntry.Content(wireKind: kind, bytes: bytes)
            } catch .kind {
                throw .kind(kind, offset: offset)
            } catch {
                throw error
            }
            index = index.next
            entries.append(
                LogEntry(position: LogPosition(term: term, index: index), content: content)
            )
        }
        return entries
    }
}
