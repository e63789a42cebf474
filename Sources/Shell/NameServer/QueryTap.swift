import Base
import DNSWire
import LinuxSystem
import Names
import Synchronization

/// Passes one worker's queries to one reader.
///
/// Its memory is allocated once. If the reader is too slow, entries are dropped and counted, so
/// it never delays an answer.
final class QueryTap: Sendable {
    /// Maximum queued entries.
    static let entriesMax = 2048
    private static let headerBytes = 38
    private static let sandboxBytesMax = 253
    /// The header, a name, a sandbox's name, and addresses with their lengths.
    private static let entryBytes =
        headerBytes + 254 + sandboxBytesMax + 17 * QueryLogEntry.addressesMax

    let filter: QueryFilter
    /// One in this many queries is taken.
    let sample: Int
    /// Whether it is that of `log.queries`, which has metrics.
    let isLog: Bool
    private let ring = RecordRing(capacity: entriesMax, recordBytes: entryBytes)
    private let dropped = Atomic<Int>(0)

    init(_ filter: QueryFilter = QueryFilter(), sample: Int = 1, isLog: Bool = false) {
        (self.filter, self.sample, self.isLog) = (filter, sample, isLog)
    }

    /// Takes a reply of this server without allocating; only the worker may call it.
    func write(
        _ reply: Span<UInt8>,
        to asker: QueryLogEntry.Asker,
        source: QueryLogEntry.Source,
        nanoseconds: UInt64,
        _ counters: WorkerCounters
    ) {
        guard let walked = try? ReplyWalker(reply) else { return }
        let labels = reply.extracting(MessageSize.header..<walked.questionEnd - 5)
        let hasFailed = walked.responseCode != 0 || walked.type == .a && walked.answerCount == 0
        guard hasFailed || !filter.isFailedOnly, filter.admits(labels) else { return }
        let (seconds, fraction) = Clock.unixTime()
        let sandbox = asker.sandbox.utf8.prefix(Self.sandboxBytesMax)
        let isWritten = ring.write { out in
            out.append(source.rawValue)
            out.append(UInt8(clamping: walked.responseCode))
            out.append(asker.isStream ? 1 : 0)
            out.append(uint16: walked.type.code)
            out.append(uint16: asker.client.port)
            let address: (family: UInt8, high: UInt64, low: UInt64) =
                switch asker.client.address {
                case .v4(let v4): (4, 0, UInt64(v4.value))
                case .v6(let v6): (6, v6.high, v6.low)
                }
            out.append(address.family)
            out.append(uint64: address.high)
            out.append(uint64: address.low)
            out.append(uint16: UInt16(walked.answerCount))
            out.append(UInt8(labels.count))
            out.append(UInt8(sandbox.count))
            out.append(uint32: UInt32(clamping: max(1, nanoseconds / 1000)))
            out.append(uint32: UInt32(truncatingIfNeeded: seconds))
            out.append(uint16: UInt16(fraction / 1_000_000))
            out.append(labels, labels.indices)
            for byte in sandbox { out.append(byte) }
            var left = QueryLogEntry.addressesMax
            walked.records(reply) { record in
                guard left > 0, record.section == .answer, record.type == .a || record.type == .aaaa
                else { return }
                left -= 1
                out.append(UInt8(record.end - record.dataAt))
                out.append(reply, record.dataAt..<record.end)
            }
        }
        if !isWritten { dropped.add(1, ordering: .relaxed) }
        if isLog { counters.add(isWritten ? .queriesLogged : .queryLogDropped) }
    }

    /// Removes what has arrived, and counts what was dropped since the last call; only for one reader.
    func take() -> (entries: [QueryLogEntry], lost: Int) {
        var entries: [QueryLogEntry] = []
        while entries.count < Self.entriesMax, ring.read({ entries.append(Self.entry($0)) }) {}
        return (entries, dropped.exchange(0, ordering: .relaxed))
    }

    private static func entry(_ record: Span<UInt8>) -> QueryLogEntry {
        let nameEnd = headerBytes + Int(record[26])
        var at = nameEnd + Int(record[27])
        guard let source = QueryLogEntry.Source(rawValue: record[0]),
            let name = try? DomainName(labels: record.extracting(headerBytes..<nameEnd))
        else { preconditionFailure("the worker has written a source and a well-formed name") }
        let isShort = record[7] == 4
        let asker = QueryLogEntry.Asker(
            sandbox: String(decoding: (nameEnd..<at).map { record[$0] }, as: UTF8.self),
            client: SocketEndpoint(
                address: record.address(at: isShort ? 20 : 8, isShort: isShort),
                port: record.uint16(at: 5)
            ),
            isStream: record[2] == 1
        )
        var entry = QueryLogEntry(
            asker: asker,
            name: name,
            type: RecordType(record.uint16(at: 3)),
            source: source
        )
        entry.code = ResponseCode(rawValue: record[1])?.mnemonic ?? "RCODE\(record[1])"
        entry.answerCount = Int(record.uint16(at: 24))
        entry.microseconds = record.uint32(at: 28)
        entry.unixNanoseconds =
            (Int64(record.uint32(at: 32)) * 1000 + Int64(record.uint16(at: 36))) * 1_000_000
        while at < record.count {
            entry.addresses.append(record.address(at: at + 1, isShort: record[at] == 4))
            at += 1 + Int(record[at])
        }
        return entry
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
    private func uint64(at index: Int) -> UInt64 {
        UInt64(uint32(at: index)) << 32 | UInt64(uint32(at: index + 4))
    }

    fileprivate func address(at index: Int, isShort: Bool) -> IPAddress {
        isShort
            ? .v4(IPv4Address(uint32(at: index)))
            : .v6(IPv6Address(high: uint64(at: index), low: uint64(at: index + 8)))
    }
}
