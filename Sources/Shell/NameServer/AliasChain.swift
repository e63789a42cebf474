import Base
import DNSWire
import Names

/// The aliases from a query's name to another name, and the records found there.
///
/// All of them form one reply. They come from the tables and, for an alias to an outside name,
/// from upstreams.
struct AliasChain: Sendable {
    /// Maximum aliases in a chain (RFC 1034 §3.6.2 sets no limit).
    static let stepsMax = 8

    /// The records so far; names in them may point to the question, which precedes them.
    private(set) var reply = UpstreamReply()
    /// The name where the search continues.
    private(set) var target: DomainName
    private(set) var steps = 0
    /// Offset of the records in the message.
    private let start: Int
    /// Owner of the next records: a pointer, or the target in full.
    private var owner = Self.pointer(to: MessageSize.header)

    /// Starts at the query's own name.
    ///
    /// `start` is the end of the question in the message.
    init(at name: DomainName, start: Int) {
        target = name
        self.start = start
    }

    /// Whether the chain is too long, for example because of a loop.
    var isEndless: Bool { steps > Self.stepsMax }

    /// Adds the alias at the target and continues at its destination.
    mutating func follow(_ set: RecordImage, _ bytes: [UInt8], to next: DomainName) {
        let alias = bytes[set.record(0, bytes)]
        let isMoved = alias.dropFirst(2).starts(with: [0, UInt8(RecordType.dname.code)])
        if isMoved { move(alias, to: next) }
        // This record's data contains the next name in full, so later records can point to it.
        let data = start + reply.body.count + owner.count + 10
        if isMoved { add(Self.alias(like: alias, to: next)[...]) } else { add(set, bytes) }
        target = next
        steps += 1
        owner = data < 0x4000 ? Self.pointer(to: data) : RecordEncoder.wire(next)
    }

    /// Adds the DNAME record that maps the target to `next`, with its own owner.
    private mutating func move(_ record: ArraySlice<UInt8>, to next: DomainName) {
        // A DNAME keeps the first labels of the target and replaces the rest, which is its owner.
        let kept = next.bytes.count + 1 - record.dropFirst(12).count
        guard hasRoom(for: DomainName.bytesMax + record.count) else { return }
        reply.body += target.bytes.dropFirst(kept) + [0]
        reply.body += record.dropFirst(2)
        reply.answerCount += 1
    }

    /// The CNAME record for a DNAME record, with the same TTL.
    private static func alias(like record: ArraySlice<UInt8>, to next: DomainName) -> [UInt8] {
        let data = RecordEncoder.wire(next)
        var alias = pointer(to: MessageSize.header)
        alias.append(uint16: RecordType.cname.code)
        alias += record.dropFirst(4).prefix(6)
        alias.append(uint16: UInt16(data.count))
        return alias + data
    }

    /// Adds the records of the target.
    mutating func add(_ set: RecordImage, _ bytes: [UInt8]) {
        for index in 0..<set.count { add(bytes[set.record(index, bytes)]) }
    }

    /// Adds a record and replaces the pointer to its owner by the target.
    mutating func add(_ record: ArraySlice<UInt8>) {
        guard hasRoom(for: owner.count + record.count) else { return }
        reply.body += owner
        reply.body += record.dropFirst(2)
        reply.answerCount += 1
    }

    /// Adds the SOA record of a negative answer, with its owner in full.
    mutating func deny(_ record: [UInt8], owner: DomainName) {
        guard hasRoom(for: DomainName.bytesMax + record.count) else { return }
        reply.body += RecordEncoder.wire(owner)
        reply.body += record.dropFirst(2)
        reply.authorityCount += 1
    }

    /// Sets the response code of the last name.
    mutating func end(_ code: ResponseCode) { reply.code = UInt16(code.rawValue) }

    /// Whether this many bytes fit; if not, marks the reply as truncated.
    private mutating func hasRoom(for bytes: Int) -> Bool {
        if reply.body.count + bytes <= MessageSize.streamMax / 2 { return true }
        reply.isTruncated = true
        return false
    }

    private static func pointer(to offset: Int) -> [UInt8] {
        [0xc0 | UInt8(offset >> 8), UInt8(truncatingIfNeeded: offset)]
    }

    // MARK: Upstreams

    /// Adds an upstream's reply for the target and follows its aliases.
    ///
    /// Their names point into another message. So each is written in full, and owners point to those.
    /// Returns false if the reply cannot be parsed again or does not fit.
    mutating func add(
        _ other: UpstreamReply,
        _ age: ForwardedReply.Age,
        type: RecordType
    ) -> Bool {
        let message = Self.message(other, target, type)
        guard let walked = try? ReplyWalker(message.span) else { return false }
        var records: [ReplyWalker.Record] = []
        walked.records(message.span) { if $0.section != .additional { records.append($0) } }
        var owners = [target: owner]
        for record in records {
            var bytes = UpstreamReply.expanded(message.span, record)
            let whole = MessageName.expanded(message.span, record.ownerAt)
            let written = Self.name(at: record.ownerAt, in: message).flatMap { owners[$0] } ?? whole
            bytes.replaceSubrange(..<whole.count, with: written)
            let ttlAt = written.count + 4
            let data = start + reply.body.count + written.count + 10
            if record.type == .cname, data < 0x4000,
                let next = Self.name(at: record.dataAt, in: message)
            {
                owners[next] = Self.pointer(to: data)
            }
            let ttl = ForwardedReply.aged(bytes, at: ttlAt, age, max: other.ttlMax)
            for byte in 0..<4 {
                bytes[ttlAt + byte] = UInt8(truncatingIfNeeded: ttl >> UInt32(24 - 8 * byte))
            }
            guard hasRoom(for: bytes.count) else { return false }
            reply.body += bytes
            if record.section == .answer {
                reply.answerCount += 1
            } else {
                reply.authorityCount += 1
            }
        }
        reply.code = other.code
        reply.extendedError = other.extendedError
        followAliases(of: records, in: message)
        return true
    }

    private static func name(at start: Int, in message: [UInt8]) -> DomainName? {
        try? DomainName(wire: MessageName.expanded(message.span, start).dropLast())
    }

    private mutating func followAliases(of records: [ReplyWalker.Record], in message: [UInt8]) {
        func name(_ start: Int) -> DomainName? { Self.name(at: start, in: message) }
        while !isEndless {
            let alias = records.first {
                $0.section == .answer && $0.type == .cname && name($0.ownerAt) == target
            }
            guard let next = alias.flatMap({ name($0.dataAt) }) else { break }
            target = next
            steps += 1
        }
        owner = RecordEncoder.wire(target)
    }

    /// A reply in its original form: header, question and the cached sections.
    static func message(
        _ reply: UpstreamReply,
        _ name: DomainName,
        _ type: RecordType
    ) -> [UInt8] {
        var message: [UInt8] = []
        let counts = [1, reply.answerCount, reply.authorityCount, reply.additionalCount]
        for word in [0, HeaderFlags.response.rawValue] + counts { message.append(uint16: word) }
        message += RecordEncoder.wire(name)
        message.append(uint16: type.code)
        message.append(uint16: 1)
        return message + reply.body
    }
}
