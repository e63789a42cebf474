import Base
package import DNSWire
package import Names

/// Converts an upstream's reply to the client's: id, letter case, size limit and OPT record.
package enum ForwardedReply {
    /// The parts of a client's reply that do not depend on its records.
    struct Head {
        let id: UInt16
        let flags: HeaderFlags
        let edns: EDNS?
        /// Maximum reply size that the client accepts, in bytes.
        let limit: Int

        init(_ query: borrowing QueryView, over transport: Transport, datagramMax: Int) {
            (id, flags, edns) = (query.id, query.flags, query.edns)
            limit =
                transport == .stream
                ? MessageSize.streamMax
                : min(edns?.datagramMax ?? MessageSize.datagramDefault, datagramMax)
        }
    }

    /// The age of a reply, and whether it is stale.
    package struct Age: Hashable, Sendable {
        package let seconds: UInt32
        package let isStale: Bool

        package init(seconds: UInt32, isStale: Bool) {
            self.seconds = seconds
            self.isStale = isStale
        }

        package static let fresh = Age(seconds: 0, isStale: false)
    }

    package static func bytes(
        _ reply: UpstreamReply,
        _ age: Age,
        for question: ForwardQuestion
    ) -> [UInt8] {
        var bytes: [UInt8] = []
        append(reply, age, for: question, to: &bytes)
        return bytes
    }

    static func append(
        _ reply: UpstreamReply,
        _ age: Age,
        for question: ForwardQuestion,
        to bytes: inout [UInt8]
    ) {
        // A header, an OPT record with one extended error, and the reply's records.
        let room = MessageSize.header + question.questionBytes + reply.body.count + 32
        bytes.append(addingCapacity: min(room, question.head.limit)) { out in
            write(reply, age, question.head, questionBytes: question.questionBytes, into: &out) {
                question.writeQuestion(into: &$0)
            }
        }
    }

    /// Writes a reply with its TTLs reduced by its age, truncated to the client's limit.
    static func write(
        _ reply: UpstreamReply,
        _ age: Age,
        _ head: Head,
        questionBytes: Int,
        into out: inout OutputSpan<UInt8>,
        question: (inout OutputSpan<UInt8>) -> Void
    ) {
        let error = extendedError(reply, age)
        let optBytes = head.edns == nil ? 0 : ReplyWriter.optBytes(error: error, keepalive: nil)
        let room = head.limit - MessageSize.header - questionBytes - optBytes
        let cut = cut(reply, room: room, dnssecOK: head.edns?.dnssecOK ?? false)
        // Building an option set of another module is several times slower than plain bits.
        var bits = HeaderFlags.response.rawValue | HeaderFlags.recursionAvailable.rawValue
        bits |= head.flags.rawValue & HeaderFlags.echoedBits
        // The signatures of a stale reply may have expired.
        if reply.isAuthentic, !age.isStale { bits |= HeaderFlags.authenticData.rawValue }
        if cut.isTruncated { bits |= HeaderFlags.truncated.rawValue }
        ReplyWriter.header(
            &out,
            id: head.id,
            flags: bits | reply.code & 15,
            questions: 1,
            answers: cut.answers,
            authorities: cut.authorities,
            additionals: cut.additionals + (head.edns == nil ? 0 : 1)
        )
        question(&out)
        var at = 0
        while at < cut.bytes {
            let (ttlAt, end) = reply.record(at: at)
            out.append(bytes: reply.body, at..<ttlAt)
            out.append(uint32: aged(reply.body, at: ttlAt, age, max: reply.ttlMax))
            out.append(bytes: reply.body, ttlAt + 4..<end)
            at = end
        }
        if let edns = head.edns {
            ReplyWriter.opt(&out, code: .noError, dnssecOK: edns.dnssecOK, error: error)
        }
    }

    private struct Cut {
        var bytes: Int
        var answers: UInt16
        var authorities: UInt16
        var additionals: UInt16
        var isTruncated = false
    }

    /// Selects the records that fit; additional records are dropped first, then the authority
    /// section of an answer, then answers, which sets TC.
    private static func cut(_ reply: UpstreamReply, room: Int, dnssecOK: Bool) -> Cut {
        var cut = Cut(
            bytes: reply.body.count,
            answers: reply.answerCount,
            authorities: reply.authorityCount,
            additionals: reply.additionalCount
        )
        cut.isTruncated = reply.isTruncated
        if cut.bytes <= room { return cut }
        cut.additionals = 0
        cut.bytes = end(of: Int(reply.answerCount) + Int(reply.authorityCount), in: reply)
        if cut.bytes <= room { return cut }
        cut.authorities = 0
        cut.bytes = end(of: Int(reply.answerCount), in: reply)
        // A negative answer without its authority section is incomplete; so is any answer for a
        // client that validates DNSSEC.
        if reply.answerCount == 0 || dnssecOK { cut.isTruncated = true }
        if cut.bytes <= max(room, 0) { return cut }
        (cut.bytes, cut.answers, cut.isTruncated) = (0, 0, true)
        while case let end = reply.record(at: cut.bytes).end, end <= room {
            (cut.bytes, cut.answers) = (end, cut.answers + 1)
        }
        return cut
    }

    private static func end(of records: Int, in reply: UpstreamReply) -> Int {
        (0..<records).reduce(0) { at, _ in reply.record(at: at).end }
    }

    /// The TTL at an offset, reduced by the reply's age.
    static func aged(_ body: [UInt8], at offset: Int, _ age: Age, max limit: UInt32) -> UInt32 {
        if age.isStale { return staleTTL }
        let ttl =
            UInt32(body[offset]) << 24 | UInt32(body[offset + 1]) << 16
            | UInt32(body[offset + 2]) << 8 | UInt32(body[offset + 3])
        // RFC 2181 §8: the highest bit means 0.
        let life = min(ttl, limit)
        return ttl > UInt32(Int32.max) || life < age.seconds ? 0 : life - age.seconds
    }

    private static func extendedError(_ reply: UpstreamReply, _ age: Age) -> ExtendedError? {
        if age.isStale {
            return ExtendedError(
                reply.code == UpstreamReply.nxDomainCode ? .staleNXDomain : .staleAnswer
            )
        }
        return reply.extendedError.map { ExtendedError(infoCode: $0) }
    }

    /// SERVFAIL with an extended error for clients that support it (RFC 8914).
    package static func failure(
        _ error: ExtendedError,
        for question: ForwardQuestion
    ) -> [UInt8] {
        [UInt8](capacity: question.questionBytes + 64) { out in
            let isDocker = question.profile == .docker
            var bits = HeaderFlags.response.rawValue
            if !isDocker { bits |= HeaderFlags.recursionAvailable.rawValue }
            bits |= question.head.flags.rawValue & HeaderFlags.echoedBits
            let edns = isDocker ? nil : question.head.edns
            ReplyWriter.header(
                &out,
                id: question.head.id,
                flags: bits | UInt16(ResponseCode.servFail.rawValue),
                questions: 1,
                answers: 0,
                authorities: 0,
                additionals: edns == nil ? 0 : 1
            )
            question.writeQuestion(into: &out)
            if let edns {
                ReplyWriter.opt(
                    &out,
                    code: .servFail,
                    dnssecOK: edns.dnssecOK,
                    error: error
                )
            }
        }
    }
}

/// TTL of a stale answer in seconds (RFC 8767 §4).
private let staleTTL: UInt32 = 30

extension ExtendedError {
    /// The extended error for an exchange that ended without an answer.
    init(_ failure: Forwarder.Failure) {
        switch failure {
        case .noUpstream, .noReply, .noUsableReply(nil): self.init(.noReachableAuthority)
        case .noUsableReply(let code?): self.init(infoCode: code)
        case .limit, .loop: self.init(.networkError)
        }
    }
}
