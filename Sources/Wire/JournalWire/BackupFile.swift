import Base

/// A backup of a manager's log and newest snapshot in one file.
///
/// Each record has a checksum that includes the previous one, so that missing, repeated or
/// reordered records are detected. The last record holds their number.
///
/// Layout of a record: length 4, kind 1, 0 3, payload, checksum 4. The first follows `WAGLOG06`
/// and the version. Payloads are not encrypted; `SealedBackup` encrypts the file as a whole.
package enum BackupFile {
    package static let headBytes = 12
    package static let recordBytesMax = 17 << 20

    private static let magic: UInt64 = 0x3630_474f_4c47_4157

    package enum Record: Hashable, Sendable {
        /// The journal's identity, and the last entry before the start of the log.
        case origin(JournalIdentity, previousIndex: UInt64, previousTerm: UInt64)
        case state(JournalHardState)
        /// The snapshot whose pieces follow.
        case mark(JournalMark)
        case piece([UInt8])
        case entry(JournalEntry)
        /// Number of records before this one.
        case end(UInt64)
        /// The journal's own keys, if files beside it depend on them.
        case keys([KeyFile.Key])
        /// The identity of the swarm's manager that has made the backup, as in its `member.json`.
        case member([UInt8])

        fileprivate var kind: UInt8 {
            switch self {
            case .origin: 1
            case .state: 2
            case .mark: 3
            case .piece: 4
            case .entry: 5
            case .end: 6
            case .keys: 7
            case .member: 8
            }
        }
    }

    /// The reason why a file is not a valid backup.
    package enum Fault: Error, Hashable, Sendable {
        case head(FileFault)
        /// The record at this offset is damaged.
        case record(offset: Int)
        /// The file ends before its last record, or continues after it.
        case length(offset: Int)
    }

    /// The header of the file.
    package static var head: [UInt8] {
        var out: [UInt8] = []
        out.put(magic)
        out.put(UInt32(JournalFormat.version))
        return out
    }

    package static func check(head span: Span<UInt8>) throws(Fault) {
        guard span.count >= headBytes else {
            throw .head(.short(needed: headBytes, have: span.count))
        }
        guard span.number64(at: 0) == magic else { throw .head(.notOurs) }
        guard span.number16(at: 8) == JournalFormat.version else {
            throw .head(.version(span.number16(at: 8)))
        }
    }
}

/// Encodes records one after another.
package struct BackupWriter: Sendable {
    private var chain: UInt32 = 0
    private var records: UInt64 = 0

    package init() {}

    package mutating func bytes(of record: BackupFile.Record) -> [UInt8] {
        let payload = Self.payload(of: record)
        var out: [UInt8] = []
        out.reserveCapacity(payload.count + 12)
        out.put(UInt32(payload.count))
        out.put(UInt32(record.kind))
        out += payload
        chain = Self.sum(after: chain, out.span)
        out.put(chain)
        records += 1
        return out
    }

    /// The last record.
    package mutating func end() -> [UInt8] { bytes(of: .end(records)) }

    static func sum(after chain: UInt32, _ span: Span<UInt8>) -> UInt32 {
        var sum = CRC32()
        sum.add(UInt64(chain))
        sum.add(span)
        return sum.value
    }

    private static func payload(of record: BackupFile.Record) -> [UInt8] {
        var out: [UInt8] = []
        switch record {
        case .origin(let identity, let index, let term):
            for number in [identity.high, identity.low, identity.node, index, term] {
                out.put(number)
            }
            out.put(identity.epoch)
            if identity.holdsSecrets { out.put(UInt32(1)) }
        case .state(let state):
            for number in [state.term, state.vote, state.commit, state.fence] { out.put(number) }
            out.put(state.boots)
            out.put(UInt32(state.isIncomplete ? 1 : 0))
        case .mark(let mark):
            for number in [mark.index, mark.term, mark.id, mark.bytes] { out.put(number) }
            out += mark.membership
        case .piece(let bytes), .member(let bytes): out = bytes
        case .entry(let entry):
            out.put(entry.term)
            out.put(entry.index)
            out.put(UInt32(entry.kind))
            out += entry.payload
        case .end(let count): out.put(count)
        case .keys(let keys): out = KeyFile.encoded(keys)
        }
        return out
    }
}

/// Reads the records of a backup: the length of the next record, then the record.
package struct BackupReader: Sendable {
    package private(set) var offset = BackupFile.headBytes
    private var chain: UInt32 = 0
    private var records: UInt64 = 0

    package init() {}

    /// Size of the record that starts with these eight bytes, checksum included.
    package func length(of front: Span<UInt8>) throws(BackupFile.Fault) -> Int {
        guard front.count == 8 else { throw .length(offset: offset + front.count) }
        let payload = Int(front.number32(at: 0))
        guard payload <= BackupFile.recordBytesMax else { throw .record(offset: offset) }
        return payload + 12
    }

    package mutating func record(_ span: Span<UInt8>) throws(BackupFile.Fault) -> BackupFile.Record
    {
        guard span.count >= 12 else { throw .length(offset: offset + span.count) }
        let end = span.count - 4
        let sum = BackupWriter.sum(after: chain, span.extracting(0..<end))
        guard sum == span.number32(at: end),
            let record = Self.record(span.number32(at: 4), span, 8..<end)
        else { throw .record(offset: offset) }
        if case .end(let count) = record, count != records { throw .record(offset: offset) }
        chain = sum
        records += 1
        offset += span.count
        return record
    }

    private static func record(
        _ kind: UInt32,
        _ span: Span<UInt8>,
        _ payload: Range<Int>
    ) -> BackupFile.Record? {
        let start = payload.lowerBound
        func number(_ place: Int) -> UInt64 { span.number64(at: start + 8 * place) }
        switch (kind, payload.count) {
        case (1, 44), (1, 48):
            let identity = JournalIdentity(
                high: number(0),
                low: number(1),
                epoch: span.number32(at: start + 40),
                node: number(2),
                holdsSecrets: payload.count == 48
            )
            return .origin(identity, previousIndex: number(3), previousTerm: number(4))
        case (2, 40):
            return .state(
                JournalHardState(
                    term: number(0),
                    vote: number(1),
                    commit: number(2),
                    fence: number(3),
                    boots: span.number32(at: start + 32),
                    isIncomplete: span.number32(at: start + 36) & 1 == 1
                )
            )
        case (3, 32...(32 + JournalMark.membershipBytesMax)):
            return .mark(
                JournalMark(
                    index: number(0),
                    term: number(1),
                    id: number(2),
                    bytes: number(3),
                    membership: span.copy(start + 32..<payload.upperBound)
                )
            )
        case (4, _): return .piece(span.copy(payload))
        case (5, 20...):
            let bytes = span.copy(start + 20..<payload.upperBound)
            let kind = UInt8(truncatingIfNeeded: span.number32(at: start + 16))
            return .entry(
                JournalEntry(term: number(0), index: number(1), kind: kind, payload: bytes)
            )
        case (6, 8): return .end(number(0))
        case (7, _): return (try? KeyFile.keys(span.extracting(payload))).map { .keys($0) }
        case (8, _): return .member(span.copy(payload))
        default: return nil
        }
    }
}

extension BackupFile.Fault: CustomStringConvertible {
    package var description: String {
        switch self {
        case .head(let fault): "byte 0: \(fault)"
        case .record(let offset): "byte \(offset): the record that begins there is damaged"
        case .length(let offset):
            "byte \(offset): the file is truncated there, or has trailing data"
        }
    }
}
