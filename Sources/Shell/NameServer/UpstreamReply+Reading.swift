import Base
package import DNSWire
package import Names

extension UpstreamReply {
    /// Creates a reply from a header without a question.
    init(_ bare: BareReply) {
        self.init(code: UInt16(bare.code), isTruncated: bare.isTruncated, hasOPT: false)
        isBare = true
    }

    /// Extracts the records to cache from a reply that the walker has accepted.
    ///
    /// Drops answers that do not belong to the query's name or its aliases, because an upstream is
    /// only trusted for what it was asked (RFC 2181 §5.4.1).
    package init(_ input: Span<UInt8>, _ walked: ReplyWalker) {
        var records: [ReplyWalker.Record] = []
        self.init(input, walked, &records)
    }

    /// The same with a list to reuse, so that a usual reply takes one allocation.
    init(_ input: Span<UInt8>, _ walked: ReplyWalker, _ records: inout [ReplyWalker.Record]) {
        records.removeAll(keepingCapacity: true)
        walked.records(input) { records.append($0) }
        let isPlain = records.allSatisfy { Self.isPlain(input, $0) }
        let isChain =
            isPlain || Self.isOrderedChain(input, records) ? [] : Self.chain(input, records)
        self.init(
            code: walked.responseCode,
            isTruncated: walked.flags.contains(.truncated),
            hasOPT: walked.opt != nil,
            extendedError: walked.extendedError(input)
        )
        isAuthentic = walked.flags.rawValue & HeaderFlags.authenticData.rawValue != 0
        var hasData = walked.type == .any
        for (index, record) in records.enumerated() {
            let ttl = Self.ttl(input, record)
            switch record.section {
            case .answer where isChain.isEmpty || isChain[index]:
                answerTTL = min(answerTTL ?? .max, ttl)
                hasData = hasData || record.type == walked.type
            case .authority where record.type == .soa && denialTTL == nil:
                denialTTL = min(ttl, input.uint32(at: record.end - 4))
            case .authority, .additional:
                if record.type != .opt { secondsMax = min(secondsMax, ttl) }
            case .answer: break
            }
        }
        if !isPlain, isChain.contains(false) || Self.readsTTL(input, walked, records) {
            rebuild(input, records, isChain)
        } else {
            copy(input, walked)
        }
        if denialTTL != nil { boundDenial() }
        isOpenAlias =
            code == Self.noErrorCode && denialTTL == nil
            && !walked.flags.contains(.recursionAvailable)
            && walked.type != .cname && walked.type != .any
            && records.contains { $0.section == .answer && $0.type == .cname }
            && !records.contains { $0.section == .answer && $0.type == walked.type }
        // Aliases that lead to no record are a denial, which only a SOA record lets a cache keep.
        if !hasData, denialTTL == nil, !isOpenAlias { secondsMax = 0 }
        isLame =
            code == Self.noErrorCode && answerCount == 0 && denialTTL == nil && !isTruncated
            && !walked.flags.contains(.authoritative)
            && !walked.flags.contains(.recursionAvailable)
    }

    /// Limits the TTL of a negative answer's SOA record to its MINIMUM field (RFC 2308 §5).
    private mutating func boundDenial() {
        var next = 0
        for number in 0..<Int(answerCount) + Int(authorityCount) {
            let (at, end) = record(at: next)
            next = end
            guard number >= answerCount, body[at - 4] == 0,
                body[at - 3] == UInt8(RecordType.soa.code),
                body[end - 4..<end].lexicographicallyPrecedes(body[at..<at + 4])
            else { continue }
            for byte in 0..<4 { body[at + byte] = body[end - 4 + byte] }
        }
    }

    /// The offsets in `body` of a record's TTL and of the next record.
    func record(at start: Int) -> (ttlAt: Int, end: Int) {
        var at = start
        while body[at] != 0, body[at] < 0xc0 { at += 1 + Int(body[at]) }
        at += body[at] == 0 ? 1 : 2
        return (at + 4, at + 10 + (Int(body[at + 8]) << 8 | Int(body[at + 9])))
    }

    /// Whether the record is OPT, or an answer owned by the query's name without names in its
    /// data; such a record needs no check and no expansion.
    private static func isPlain(_ input: Span<UInt8>, _ record: ReplyWalker.Record) -> Bool {
        if nameCount(record.type) > 0 { return false }
        if record.type == .opt { return true }
        return record.section == .answer
            && input.uint16(at: record.ownerAt) == 0xc000 | UInt16(MessageSize.header)
    }

    /// Copies all bytes before the OPT record unchanged, which is the usual case.
    private mutating func copy(_ input: Span<UInt8>, _ walked: ReplyWalker) {
        let range = walked.questionEnd..<(walked.opt?.lowerBound ?? input.count)
        body = [UInt8](capacity: range.count) { $0.append(input, range) }
        answerCount = UInt16(walked.answerCount)
        authorityCount = UInt16(walked.authorityCount)
        additionalCount = UInt16(walked.additionalBeforeOPT)
    }

    /// Writes the records that belong to the answer without compression, since the targets of
    /// their pointers may be missing.
    private mutating func rebuild(
        _ input: Span<UInt8>,
        _ records: [ReplyWalker.Record],
        _ isChain: [Bool]
    ) {
        for (index, record) in records.enumerated() {
            guard record.section != .additional, isChain.isEmpty || isChain[index] else { continue }
            let bytes = Self.expanded(input, record)
            guard body.count + bytes.count <= MessageSize.streamMax / 2 else { break }
            body += bytes
            if record.section == .answer { answerCount += 1 } else { authorityCount += 1 }
        }
    }

    /// Whether a compression pointer makes bytes of a TTL part of a name; counting down the TTL
    /// would then change the name.
    private static func readsTTL(
        _ input: Span<UInt8>,
        _ walked: ReplyWalker,
        _ records: [ReplyWalker.Record]
    ) -> Bool {
        var isRead = false
        func check(_ name: Int) {
            MessageName.parts(input, name) { part in
                // Parts in the question and parts at the name's own position contain no TTL.
                if isRead || part.upperBound <= walked.questionEnd || part.lowerBound >= name {
                    return
                }
                isRead = holdsTTL(part, records)
            }
        }
        for record in records where !isRead {
            check(record.ownerAt)
            var at = record.dataAt + fixedBytes(record.type)
            for _ in 0..<nameCount(record.type) {
                check(at)
                at = MessageName.end(input, at)
            }
        }
        return isRead
    }

    /// Whether this part of the message overlaps a record's TTL.
    ///
    /// Uses binary search, because an upstream may send thousands of records with as many names.
    private static func holdsTTL(_ part: Range<Int>, _ records: [ReplyWalker.Record]) -> Bool {
        let low = records.partitioningIndex { $0.ttlAt + 4 > part.lowerBound }
        return low < records.count && records[low].ttlAt < part.upperBound
    }

    /// Length of the data before its first name.
    private static func fixedBytes(_ type: RecordType) -> Int {
        switch type {
        case .mx: 2
        case .srv: 6
        default: 0
        }
    }

    /// Number of names in the data, for types whose data the walker has checked.
    private static func nameCount(_ type: RecordType) -> Int {
        switch type {
        case .ns, .cname, .ptr, .mx, .srv, .dname: 1
        case .soa: 2
        default: 0
        }
    }

    /// RFC 2181 §8: a TTL with its highest bit set is 0.
    private static func ttl(_ input: Span<UInt8>, _ record: ReplyWalker.Record) -> UInt32 {
        let value = input.uint32(at: record.ttlAt)
        return value > UInt32(Int32.max) ? 0 : value
    }

    /// Whether each answer belongs to the name that the aliases before it lead to, as is usual.
    private static func isOrderedChain(
        _ input: Span<UInt8>,
        _ records: [ReplyWalker.Record]
    ) -> Bool {
        guard records.count <= 4 * aliasesMax else { return false }
        var (name, aliases) = (MessageSize.header, 0)
        for record in records where record.section == .answer {
            guard aliases <= aliasesMax, MessageName.same(input, name, record.ownerAt) else {
                return false
            }
            if record.type == .cname { (name, aliases) = (record.dataAt, aliases + 1) }
        }
        return true
    }

    /// Whether each record may stay: answers for the query's name or its aliases, and all records
    /// of other sections.
    private static func chain(_ input: Span<UInt8>, _ records: [ReplyWalker.Record]) -> [Bool] {
        var belongs = records.map { $0.section != .answer }
        if !belongs.contains(false) { return belongs }
        let owners = records.map { MessageName.digest(input, $0.ownerAt) }
        // Names that belong to the answer and are not yet compared with the records.
        var names = [NameDigests(input, MessageSize.header)]
        var aliases = 0
        // Repeat, because aliases may be in any order and each may add a name.
        while !names.isEmpty {
            var found: [NameDigests] = []
            for (index, record) in records.enumerated() where !belongs[index] {
                let isOurs = names.contains { name in
                    name.isMaybe(owners[index])
                        && MessageName.same(input, name.start, record.ownerAt)
                        || record.type == .dname && name.isMaybeBelow(owners[index])
                            && MessageName.isBelow(input, name.start, record.ownerAt)
                }
                guard isOurs else { continue }
                belongs[index] = true
                if record.type == .cname, aliases < aliasesMax {
                    aliases += 1
                    found.append(NameDigests(input, record.dataAt))
                }
            }
            names = found
        }
        return belongs
    }

    /// A record with all its names uncompressed.
    static func expanded(_ input: Span<UInt8>, _ record: ReplyWalker.Record) -> [UInt8] {
        var data: [UInt8] = []
        func copy(_ range: Range<Int>) { for index in range { data.append(input[index]) } }
        var at = record.dataAt
        copy(at..<at + fixedBytes(record.type))
        at += fixedBytes(record.type)
        for _ in 0..<nameCount(record.type) {
            data += MessageName.expanded(input, at)
            at = MessageName.end(input, at)
        }
        copy(at..<record.end)
        var bytes = MessageName.expanded(input, record.ownerAt)
        for index in MessageName.end(input, record.ownerAt)..<record.dataAt - 2 {
            bytes.append(input[index])
        }
        bytes.append(uint16: UInt16(data.count))
        return bytes + data
    }
}

/// Maximum aliases followed within one reply.
private let aliasesMax = 16
