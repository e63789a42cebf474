import Base
import DNSWire
import Names

/// Writes the records of a reply from the tables' bytes.
extension Responder {
    /// Answers from one record set in uniformly random order, truncated to the client's limit.
    @_lifetime(out: copy out)
    mutating func answer(
        _ handle: SetHandle,
        _ query: borrowing QueryView,
        _ published: PublishedView,
        _ tables: NameTables,
        _ reply: inout Reply,
        _ out: inout OutputSpan<UInt8>
    ) {
        let bytes = published.view.table(handle.table, in: tables).bytes(of: handle.set)
        answer(RecordImage(handle.set, bytes), bytes, query, published, &reply, &out)
    }

    @_lifetime(out: copy out)
    private mutating func answer(
        _ set: RecordImage,
        _ bytes: [UInt8],
        _ query: borrowing QueryView,
        _ published: PublishedView,
        _ reply: inout Reply,
        _ out: inout OutputSpan<UInt8>
    ) {
        let room = reply.limit - query.questionEnd - reply.optBytes
        if !published.isModern {
            // dockerd repeats the owner's name while the reply fits.
            let longer = set.count * (query.nameEnd + 1 - MessageSize.header - 2)
            if set.all.count + longer <= room {
                writeDocker(set, bytes, query, reply, &out)
                return
            }
        }
        let fitting = choose(set, bytes, room: room)
        let isCut = fitting.count < set.count
        let glue =
            !isCut && !set.glue.isEmpty && fitting.bytes + set.glue.count <= room
            ? set.glueCount : 0
        if isCut {
            reply.flags |= HeaderFlags.truncated.rawValue
            counters.add(.truncated)
        }
        begin(
            query,
            reply,
            .noError,
            answers: fitting.count,
            authorities: 0,
            additionals: glue,
            &out
        )
        for index in 0..<fitting.count {
            out.append(bytes: bytes, set.record(record(index, of: set), bytes))
        }
        if glue > 0 { out.append(bytes: bytes, set.glue) }
        end(reply, .noError, &out)
    }

    /// Shuffles the records and returns how many of them fit.
    private mutating func choose(
        _ set: RecordImage,
        _ bytes: [UInt8],
        room: Int
    ) -> (count: Int, bytes: Int) {
        shuffle(set.count)
        if set.stride > 0 {
            let count = min(set.count, room / set.stride)
            return (count, count * set.stride)
        }
        var taken = 0
        for index in 0..<set.count {
            let next = set.record(record(index, of: set), bytes).count
            if taken + next > room { return (index, taken) }
            taken += next
        }
        return (set.count, taken)
    }

    /// Fills `order` with a uniform permutation (Fisher-Yates).
    private mutating func shuffle(_ count: Int) {
        if count == 1 { return }
        let shuffled = min(count, Self.shuffledMax)
        for index in 0..<shuffled { order[index] = UInt16(index) }
        for index in 0..<shuffled - 1 {
            let other = index + Int(generator.below(UInt32(shuffled - index)))
            order.swapAt(index, other)
        }
    }

    /// The record at a position in the shuffled order.
    private func record(_ place: Int, of set: RecordImage) -> Int {
        set.count == 1 || place >= Self.shuffledMax ? place : Int(order[place])
    }

    @_lifetime(out: copy out)
    private mutating func writeDocker(
        _ set: RecordImage,
        _ bytes: [UInt8],
        _ query: borrowing QueryView,
        _ reply: Reply,
        _ out: inout OutputSpan<UInt8>
    ) {
        shuffle(set.count)
        begin(query, reply, .noError, answers: set.count, authorities: 0, additionals: 0, &out)
        for index in 0..<set.count {
            out.append(query.bytes, MessageSize.header..<query.nameEnd + 1)
            // The record without the two-byte pointer to the question.
            for byte in set.record(record(index, of: set), bytes).dropFirst(2) {
                out.append(bytes[byte])
            }
        }
        end(reply, .noError, &out)
    }

    /// NODATA or NXDOMAIN with the SOA record that limits its lifetime (RFC 2308 §2).
    @_lifetime(out: copy out)
    func deny(
        _ code: ResponseCode,
        _ authority: Authority,
        _ query: borrowing QueryView,
        _ published: PublishedView,
        _ tables: NameTables,
        _ reply: inout Reply,
        _ out: inout OutputSpan<UInt8>,
        ttlMax: UInt32 = .max
    ) {
        var soa = DenialRecord(authority, key, published.view, tables)
        soa.ttl = min(soa.ttl, ttlMax)
        let hasSOA = published.isModern && fits(soa.count, query, &reply)
        begin(
            query,
            reply,
            code,
            answers: 0,
            authorities: hasSOA ? 1 : 0,
            additionals: 0,
            &out
        )
        if hasSOA { soa.write(ownedBy: key, into: &out) }
        end(reply, code, &out)
    }

    @_lifetime(out: copy out)
    func synthesise(
        _ synthetic: Synthetic,
        _ query: borrowing QueryView,
        _ published: PublishedView,
        _ reply: inout Reply,
        _ out: inout OutputSpan<UInt8>
    ) {
        // RFC 8482 §4.2. The name is not ours, so the answer is not authoritative.
        if synthetic == .minimalAny { reply.flags &= ~HeaderFlags.authoritative.rawValue }
        let record = Self.record(synthetic, published.view)
        let answers = fits(record.count, query, &reply) ? 1 : 0
        begin(query, reply, .noError, answers: answers, authorities: 0, additionals: 0, &out)
        if answers > 0 { out.append(bytes: record) }
        end(reply, .noError, &out)
    }

    /// A generated record, owned by the query's name.
    static func record(_ synthetic: Synthetic, _ view: View) -> [UInt8] {
        var record: [UInt8] = []
        switch synthetic {
        case .loopback(let type):
            let data = type == .a ? [127, 0, 0, 1] : [UInt8](repeating: 0, count: 15) + [1]
            RecordEncoder.append(
                .question,
                type: type,
                ttl: loopbackTTL,
                data: data,
                to: &record
            )
        case .loopbackPointer:
            let data = [9] + Array("localhost".utf8) + [0]
            RecordEncoder.append(
                .question,
                type: .ptr,
                ttl: loopbackTTL,
                data: data,
                to: &record
            )
        case .networkSOA(let index):
            let zone = view.networks[index].name
            RecordEncoder.append(
                .question,
                type: .soa,
                ttl: view.negativeTTL,
                data: RecordEncoder.soa(zone: zone, minimum: view.negativeTTL),
                to: &record
            )
        case .networkNS(let index):
            let zone = view.networks[index].name
            RecordEncoder.append(
                .question,
                type: .ns,
                ttl: view.negativeTTL,
                data: [2] + Array("ns".utf8) + RecordEncoder.wire(zone),
                to: &record
            )
        case .resolverAddress:
            let type: RecordType
            let data: [UInt8]
            switch view.resolverAddress {
            case .v4(let address): (type, data) = (.a, address.bytes)
            case .v6(let address): (type, data) = (.aaaa, address.bytes)
            }
            RecordEncoder.append(
                .question,
                type: type,
                ttl: view.negativeTTL,
                data: data,
                to: &record
            )
        case .minimalAny:
            let data = [7] + Array("RFC8482".utf8) + [0]
            RecordEncoder.append(
                .question,
                type: .hinfo,
                ttl: loopbackTTL,
                data: data,
                to: &record
            )
        }
        return record
    }

    /// Whether this many bytes of records fit after the question.
    ///
    /// If not, sets TC, so that the client retries over TCP (RFC 2181 §9).
    func fits(
        _ bytes: Int,
        _ query: borrowing QueryView,
        _ reply: inout Reply
    ) -> Bool {
        if query.questionEnd + bytes + reply.optBytes <= reply.limit { return true }
        reply.flags |= HeaderFlags.truncated.rawValue
        counters.add(.truncated)
        return false
    }

    @inline(__always)
    @_lifetime(out: copy out)
    func begin(
        _ query: borrowing QueryView,
        _ reply: Reply,
        _ code: ResponseCode,
        answers: Int,
        authorities: Int,
        additionals: Int,
        _ out: inout OutputSpan<UInt8>
    ) {
        ReplyWriter.header(
            &out,
            id: query.id,
            flags: reply.flags | UInt16(code.rawValue & 15),
            questions: 1,
            answers: UInt16(truncatingIfNeeded: answers),
            authorities: UInt16(truncatingIfNeeded: authorities),
            additionals: UInt16(truncatingIfNeeded: additionals + (reply.opt ? 1 : 0))
        )
        out.append(query.bytes, MessageSize.header..<query.questionEnd)
    }

    @inline(__always)
    func end(
        _ reply: Reply,
        _ code: ResponseCode,
        _ out: inout OutputSpan<UInt8>
    ) {
        if reply.opt {
            ReplyWriter.opt(
                &out,
                code: code,
                dnssecOK: reply.dnssecOK,
                error: reply.error,
                keepalive: reply.keepalive
            )
        }
        counters.add(code)
    }
}

/// TTL in seconds of answers that never change.
private let loopbackTTL: UInt32 = 3600
