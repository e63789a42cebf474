package import Base
import DNSWire
import LinuxSystem
import Names

/// One entry of the query log: a question and its result.
package struct QueryLogEntry: Hashable, Sendable {
    /// The source of an answer.
    package enum Source: UInt8, Sendable {
        /// Local names, or a refusal.
        case local
        /// A cached reply.
        case cache
        case upstream
    }

    package let sandbox: String
    package let client: SocketEndpoint
    package let name: DomainName
    package let type: RecordType
    /// The lower four bits of the reply's response code.
    package let code: UInt8
    package let isStream: Bool
    package let source: Source
    /// Time from query to reply; nil if it was not measured.
    package let microseconds: UInt64?
}

/// Passes a worker's query log to the thread that writes it.
///
/// Its memory is allocated once. If the reader is too slow, entries are dropped and counted, so
/// the log never delays an answer.
package final class QueryLogRing: Sendable {
    /// Maximum queued entries.
    static let entriesMax = 2048
    /// A header of 30 bytes, a name of at most 254 and a sandbox name of at most 253.
    private static let entryBytes = 30 + 254 + sandboxBytesMax
    private static let sandboxBytesMax = 253

    private let ring = RecordRing(capacity: entriesMax, recordBytes: entryBytes)

    init() {}

    /// Writes an entry without allocating; returns false if it was dropped.
    ///
    /// Only the worker may call it.
    func write(
        sandbox: String,
        client: SocketEndpoint,
        labels: Span<UInt8>,
        type: RecordType,
        code: UInt8,
        isStream: Bool,
        source: QueryLogEntry.Source,
        microseconds: UInt64?
    ) -> Bool {
        ring.write { out in
            out.append(source.rawValue)
            out.append(code)
            out.append(isStream ? 1 : 0)
            out.append(uint16: type.code)
            out.append(uint16: client.port)
            let address: (family: UInt8, high: UInt64, low: UInt64) =
                switch client.address {
                case .v4(let v4): (4, 0, UInt64(v4.value))
                case .v6(let v6): (6, v6.high, v6.low)
                }
            out.append(address.family)
            out.append(uint64: address.high)
            out.append(uint64: address.low)
            // 0 means unknown, so measured durations are at least 1 µs.
            let time = microseconds.map { UInt32(clamping: max(1, $0)) } ?? 0
            out.append(uint32: time)
            out.append(uint16: UInt16(labels.count))
            out.append(labels, labels.indices)
            for byte in sandbox.utf8.prefix(Self.sandboxBytesMax) { out.append(byte) }
        }
    }

    /// Removes the oldest entry, if any; only one reader may call it.
    package func next() -> QueryLogEntry? {
        var entry: QueryLogEntry?
        _ = ring.read { entry = QueryLogEntry(record: $0) }
        return entry
    }
}

extension QueryLogEntry {
    fileprivate init(record: Span<UInt8>) {
        guard let source = Source(rawValue: record[0]) else {
            preconditionFailure("a record of this ring names its source")
        }
        let high = record.uint64(at: 8)
        let low = record.uint64(at: 16)
        let address: IPAddress =
            record[7] == 4
            ? .v4(IPv4Address(UInt32(truncatingIfNeeded: low)))
            : .v6(IPv6Address(high: high, low: low))
        let time = UInt64(record.uint32(at: 24))
        let nameEnd = 30 + Int(record.uint16(at: 28))
        let wire = (30..<nameEnd).map { record[$0] }
        guard let name = try? DomainName(wire: wire) else {
            preconditionFailure("a question that was read has a well-formed name")
        }
        self.init(
            sandbox: String(decoding: (nameEnd..<record.count).map { record[$0] }, as: UTF8.self),
            client: SocketEndpoint(address: address, port: record.uint16(at: 5)),
            name: name,
            type: RecordType(record.uint16(at: 3)),
            code: record[1],
            isStream: record[2] == 1,
            source: source,
            microseconds: time == 0 ? nil : time
        )
    }
}

extension OutputSpan where Element == UInt8 {
    @_lifetime(self: copy self)
    fileprivate mutating func append(uint64 value: UInt64) {
        append(uint32: UInt32(truncatingIfNeeded: value >> 32))
        append(uint32: UInt32(truncatingIfNeeded: value))
    }
}

extension Span where Element == UInt8 {
    fileprivate func uint64(at index: Int) -> UInt64 {
        UInt64(uint32(at: index)) << 32 | UInt64(uint32(at: index + 4))
    }
}
