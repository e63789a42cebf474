import Base
import DNSWire
import Names

/// Follows aliases through the tables, and then through upstreams.
extension Responder {
    private enum ChainEnd {
        case here(ResponseCode)
        case outside(UpstreamGroup)
        /// A loop or a chain that is too long.
        case endless
    }

    /// Writes the alias and the records of its target; returns the query to forward if the target
    /// is an outside name.
    @_lifetime(out: copy out)
    mutating func follow(
        _ handle: SetHandle,
        _ target: DomainName,
        _ query: borrowing QueryView,
        _ transport: Transport,
        _ published: PublishedView,
        _ tables: NameTables,
        _ reply: inout Reply,
        _ out: inout OutputSpan<UInt8>
    ) -> ForwardQuestion? {
        var chain = AliasChain(at: key.name, start: query.questionEnd)
        let bytes = published.view.table(handle.table, in: tables).bytes(of: handle.set)
        chain.follow(RecordImage(handle.set, bytes), bytes, to: target)
        switch search(&chain, query.type, published, tables) {
        case .here(let code):
            write(chain.reply, code, query, &reply, &out)
        case .outside(let group) where group.upstreams.isEmpty:
            fail(query, &reply, &out)
        case .outside(let group):
            guard query.flags.contains(.recursionDesired) || !published.isModern else {
                write(chain.reply, .noError, query, &reply, &out)
                break
            }
            var question = ForwardQuestion(
                query,
                over: transport,
                route: ForwardRoute(group: group),
                profile: published.view.profile,
                datagramMax: published.forwardedDatagramMax
            )
            question.chain = chain
            return question
        case .endless:
            fail(query, &reply, &out)
        }
        return nil
    }

    /// Continues at an alias whose target an upstream did not resolve.
    ///
    /// Returns the reply, or nil if the updated query must be forwarded again.
    func resume(
        _ question: inout ForwardQuestion,
        _ published: PublishedView,
        _ tables: NameTables
    ) -> [UInt8]? {
        guard var chain = question.chain else {
            preconditionFailure("only a question with aliases is taken up again")
        }
        switch search(&chain, question.type, published, tables) {
        case .here(let code):
            chain.end(code)
            return ForwardedReply.bytes(chain.reply, .fresh, for: question)
        case .outside(let group) where !group.upstreams.isEmpty:
            question.chain = chain
            question.route = ForwardRoute(group: group)
            return nil
        case .outside, .endless:
            return ForwardedReply.failure(ExtendedError(.noReachableAuthority), for: question)
        }
    }

    /// Follows aliases through the tables.
    private func search(
        _ chain: inout AliasChain,
        _ type: RecordType,
        _ published: PublishedView,
        _ tables: NameTables
    ) -> ChainEnd {
        let view = published.view
        var next = NameKey(seed: tables.zone.seed)
        // For a DNAME record the answer is the CNAME record derived from it.
        if type == .cname { return .here(.noError) }
        while !chain.isEndless {
            next.load(chain.target)
            let code: ResponseCode
            switch view.verdict(next, type: type, in: tables) {
            case .alias(let handle, let further):
                let bytes = view.table(handle.table, in: tables).bytes(of: handle.set)
                chain.follow(RecordImage(handle.set, bytes), bytes, to: further)
                continue
            case .answer(let handle):
                let bytes = view.table(handle.table, in: tables).bytes(of: handle.set)
                chain.add(RecordImage(handle.set, bytes), bytes)
                return .here(.noError)
            case .synthetic(let synthetic):
                chain.add(Self.record(synthetic, view)[...])
                return .here(.noError)
            case .forward(let group), .supplement(let group): return .outside(group)
            // The alias exists, but the rest must not be forwarded.
            case .refuse: return .here(published.isModern ? .nxDomain : .servFail)
            case .noData(let authority):
                code = .noError
                deny(authority, next, published, tables, &chain)
            case .nxDomain(let absence):
                code = .nxDomain
                deny(absence.authority, next, published, tables, &chain)
            }
            return .here(code)
        }
        return .endless
    }

    /// Adds the SOA record of the last name's zone (RFC 2308 §3).
    private func deny(
        _ authority: Authority,
        _ name: borrowing NameKey,
        _ published: PublishedView,
        _ tables: NameTables,
        _ chain: inout AliasChain
    ) {
        guard published.isModern else { return }
        let soa = DenialRecord(authority, name, published.view, tables)
        chain.deny(soa.bytes, owner: name.name(labels: soa.labels..<name.labelCount))
    }

    @_lifetime(out: copy out)
    private func write(
        _ chain: UpstreamReply,
        _ code: ResponseCode,
        _ query: borrowing QueryView,
        _ reply: inout Reply,
        _ out: inout OutputSpan<UInt8>
    ) {
        let isFitting = !chain.isTruncated && fits(chain.body.count, query, &reply)
        if chain.isTruncated { reply.flags |= HeaderFlags.truncated.rawValue }
        begin(
            query,
            reply,
            code,
            answers: isFitting ? Int(chain.answerCount) : 0,
            authorities: isFitting ? Int(chain.authorityCount) : 0,
            additionals: 0,
            &out
        )
        if isFitting { out.append(bytes: chain.body) }
        end(reply, code, &out)
    }

    @_lifetime(out: copy out)
    private func fail(
        _ query: borrowing QueryView,
        _ reply: inout Reply,
        _ out: inout OutputSpan<UInt8>
    ) {
        reply.flags &= ~HeaderFlags.authoritative.rawValue
        begin(query, reply, .servFail, answers: 0, authorities: 0, additionals: 0, &out)
        end(reply, .servFail, &out)
    }
}

/// The SOA record of a negative answer, as stored in the tables.
struct DenialRecord {
    private let source: [UInt8]
    /// The record with a two-byte pointer in place of its owner.
    private let place: Range<Int>
    var ttl: UInt32
    /// Labels of the denied name in front of the record's owner, its zone; 0 if the name is in no
    /// zone and owns the record itself.
    let labels: Int

    init(
        _ authority: Authority,
        _ name: borrowing NameKey,
        _ view: View,
        _ tables: NameTables
    ) {
        switch authority {
        case .network(let index):
            source = tables[view.networks[index].table].denial
            place = source.indices
            labels = name.labels(before: view.networks[index].name.bytes) ?? 0
        case .zone(let set, let below):
            source = tables.zone.bytes(of: set)
            place = RecordImage(set, source).record(0, source)
            labels = below
        case .resolver:
            source = tables.zone.denial
            place = source.indices
            labels = 0
        }
        // RFC 2308 §3: the lower of the record's own TTL and its MINIMUM field.
        ttl = min(
            Self.number(source, at: place.lowerBound + 6),
            Self.number(source, at: place.upperBound - 4)
        )
    }

    var count: Int { place.count }

    /// Writes the record with a pointer to its owner within the question's `name`.
    func write(ownedBy name: borrowing NameKey, into out: inout OutputSpan<UInt8>) {
        out.append(uint16: 0xc000 | UInt16(MessageSize.header + name.prefixBytes(labels)))
        out.append(bytes: source, place.lowerBound + 2..<place.lowerBound + 6)
        out.append(uint32: ttl)
        out.append(bytes: source, place.lowerBound + 10..<place.upperBound)
    }

    /// The record with a two-byte pointer in place of its owner.
    var bytes: [UInt8] {
        var bytes = Array(source[place])
        for index in 0..<4 {
            bytes[6 + index] = UInt8(truncatingIfNeeded: ttl >> UInt32(24 - 8 * index))
        }
        return bytes
    }

    private static func number(_ bytes: [UInt8], at start: Int) -> UInt32 {
        (0..<4).reduce(0) { $0 << 8 | UInt32(bytes[start + $1]) }
    }
}
