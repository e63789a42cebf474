package import Base
package import DNSWire
import LinuxSystem
package import Names

/// The transport of a query.
package enum Transport: Sendable {
    case datagram
    case stream
}

/// Answers queries: parses them, decides and writes the replies.
///
/// Each worker has one. Answers from the tables need no allocation.
package struct Responder: ~Copyable {
    /// Handles a question that is not local: answers it from the cache or forwards it to an
    /// upstream.
    package typealias Forward = (
        borrowing QueryView,
        borrowing NameKey,
        ForwardRoute,
        inout OutputSpan<UInt8>
    ) -> Outcome

    package enum Outcome {
        /// A reply has been written.
        case replied
        /// A reply from the cache has been written.
        case cached
        /// No reply will be sent.
        case dropped
        /// The query has been forwarded.
        case forwarded
    }

    let counters: WorkerCounters
    var key: NameKey
    var watch: QuestionWatch
    var generator: SeededGenerator
    /// Buffer for the order of an answer's records.
    var order: [UInt16]
    /// The time of the queries, for views with a rate limit.
    package var now = Moment.zero
    private var rate: ReplyRate
    /// A query whose alias leads to an upstream, after the outcome `forwarded`.
    private var aliased: ForwardQuestion?

    /// Maximum records to shuffle; the rest of a longer set keeps its order.
    static let shuffledMax = 4096

    /// Creates the responder of one worker.
    ///
    /// `nameSeed` is that of the name tables. `generatorSeed` determines the order of records and
    /// must be secret from clients.
    package init(counters: WorkerCounters, nameSeed: UInt64, generatorSeed: UInt64) {
        self.init(
            counters: counters,
            nameSeed: nameSeed,
            generatorSeed: generatorSeed,
            watch: QuestionWatch(WatchLimits())
        )
    }

    /// The same with sampling of queries.
    init(
        counters: WorkerCounters,
        nameSeed: UInt64,
        generatorSeed: UInt64,
        watch: consuming QuestionWatch
    ) {
        self.counters = counters
        self.watch = watch
        key = NameKey(seed: nameSeed)
        generator = SeededGenerator(seed: generatorSeed)
        rate = ReplyRate(seed: generatorSeed &* 0x9e37_79b9_7f4a_7c15)
        order = [UInt16](repeating: 0, count: Self.shuffledMax)
    }

    /// Answers a query from `client` in the sandbox of `published` with the names in `tables`.
    @_lifetime(out: copy out)
    package mutating func respond(
        to query: Span<UInt8>,
        from client: SocketEndpoint,
        over transport: Transport,
        as published: PublishedView,
        in tables: NameTables,
        into out: inout OutputSpan<UInt8>,
        forward: Forward
    ) -> Outcome {
        if transport == .datagram, Self.isEchoPort(client.port) {
            counters.add(.droppedSource)
            return .dropped
        }
        do throws(QueryFault) {
            let question = try QueryView(query)
            let arrival = watch.chooseTakers(for: published) ? Clock.now() : nil
            let outcome = decide(
                question,
                client,
                transport,
                published,
                tables,
                &out,
                forward
            )
            // The low byte of the count of answers rules out nearly all replies.
            if outcome == .replied || outcome == .cached, out.span[7] == 0 {
                noteFailure(of: question, published, out)
            }
            if watch.picksName() {
                key.load(question.labels)
                watch.names.note(key)
            }
            if let arrival, outcome == .replied || outcome == .cached {
                let asker = QueryLogEntry.Asker(
                    sandbox: published.view.sandbox,
                    client: client,
                    isStream: transport == .stream
                )
                show(
                    out.span,
                    to: asker,
                    from: outcome == .cached ? .cache : .local,
                    since: arrival
                )
            }
            return outcome
        } catch {
            counters.add(error.reason)
            guard let code = error.responseCode else { return .dropped }
            let flags = Self.refusalFlags(query, published.view)
            write(
                code,
                flags: flags,
                question: query,
                end: error.questionEnd,
                edns: error.edns,
                error: nil,
                into: &out
            )
            return .replied
        }
    }

    @inline(never)
    private func noteFailure(
        of query: borrowing QueryView,
        _ published: PublishedView,
        _ out: borrowing OutputSpan<UInt8>
    ) {
        guard query.type == .a, out.span[6] == 0,
            out.span.uint16(at: 2) & HeaderFlags.truncated.rawValue == 0
        else { return }
        watch.failures.note(
            query.labels,
            from: published.view.sandbox,
            code: UInt16(out.span[3] & 15)
        )
    }

    /// Passes a reply to the readers; a forwarded query gets there with its reply.
    @inline(never)
    private func show(
        _ reply: Span<UInt8>,
        to asker: QueryLogEntry.Asker,
        from source: QueryLogEntry.Source,
        since arrival: Moment
    ) {
        let took = Clock.now().nanoseconds &- arrival.nanoseconds
        for tap in watch.takers {
            tap.write(reply, to: asker, source: source, nanoseconds: took, counters)
        }
    }

    /// Whether the port belongs to echo, daytime, chargen or time, which answer every datagram and
    /// would cause an endless loop.
    ///
    /// Port 53 is allowed: name servers do not answer replies, and some send queries from it.
    private static func isEchoPort(_ port: UInt16) -> Bool {
        port == 0 || port == 7 || port == 13 || port == 19 || port == 37
    }

    /// The bits of a query that every reply repeats.
    private static func echoed(_ query: Span<UInt8>) -> UInt16 {
        query.uint16(at: 2) & (HeaderFlags.opcodeBits | HeaderFlags.echoedBits)
            | HeaderFlags.response.rawValue
    }

    /// The header flags of a refusal: the repeated bits, and RA if the sandbox forwards names.
    private static func refusalFlags(_ query: Span<UInt8>, _ view: View) -> UInt16 {
        let isRecursive = !view.isInternal && view.profile == .waggle
        return echoed(query) | (isRecursive ? HeaderFlags.recursionAvailable.rawValue : 0)
    }

    @_lifetime(out: copy out)
    private mutating func decide(
        _ query: borrowing QueryView,
        _ client: SocketEndpoint,
        _ transport: Transport,
        _ published: PublishedView,
        _ tables: NameTables,
        _ out: inout OutputSpan<UInt8>,
        _ forward: Forward
    ) -> Outcome {
        let view = published.view
        guard view.admits(client.address, tables, key: &key) else {
            return refuse(query, .refused, .prohibited, view, &out)
        }
        guard query.questionClass == 1 else {
            return refuse(query, .refused, .notSupported, view, &out)
        }
        if query.type.isMeta, let refusal = Self.refusal(of: query.type) {
            return refuse(query, refusal.code, refusal.error, view, &out)
        }
        if published.rateLimit > 0, transport == .datagram,
            !rate.admits(client.address, limit: published.rateLimit, at: now)
        {
            return truncate(query, published, &out)
        }
        key.load(query.labels)
        let verdict = view.verdict(key, type: query.type, in: tables)
        var reply = Reply(query, transport, published)
        if query.type == .a || query.type == .aaaa, published.hides(key, from: client.address) {
            deny(.nxDomain, .resolver, query, published, tables, &reply, &out, ttlMax: 0)
            counters.add(.localAnswers)
            return .replied
        }
        switch verdict {
        case .answer(let handle):
            answer(handle, query, published, tables, &reply, &out)
        case .noData(let authority):
            if query.type == .a, case .network = authority {
                published.noteEmpty(key, to: client.address)
            }
            deny(.noError, authority, query, published, tables, &reply, &out)
        case .nxDomain(let absence):
            if absence.isBlocked { reply.error = ExtendedError(.blocked) }
            deny(.nxDomain, absence.authority, query, published, tables, &reply, &out)
        case .alias(let handle, let target):
            aliased = follow(handle, target, query, transport, published, tables, &reply, &out)
            if aliased != nil { return .forwarded }
        case .synthetic(let synthetic):
            synthesise(synthetic, query, published, &reply, &out)
        case .refuse(.internalSandbox):
            return refuse(query, .servFail, nil, view, &out)
        case .refuse(.transfer):
            return refuse(query, .refused, .prohibited, view, &out)
        case .refuse(.obsoleteType):
            return refuse(query, .notImp, nil, view, &out)
        case .refuse(.otherZone):
            return refuse(query, .refused, .notAuthoritative, view, &out)
        case .forward(let group):
            return pass(query, to: group, isNameKnown: false, view, &out, forward)
        case .supplement(let group):
            return pass(query, to: group, isNameKnown: true, view, &out, forward)
        case .refuse(.unknown):
            return refuse(query, .servFail, .notReady, view, &out)
        }
        counters.add(.localAnswers)
        return .replied
    }

    /// Sends the client to TCP, where its address cannot be forged; the reply is as short as the query.
    @_lifetime(out: copy out)
    private func truncate(
        _ query: borrowing QueryView,
        _ published: PublishedView,
        _ out: inout OutputSpan<UInt8>
    ) -> Outcome {
        var reply = Reply(query, .datagram, published)
        reply.flags |= HeaderFlags.truncated.rawValue
        counters.add(.truncated)
        begin(query, reply, .noError, answers: 0, authorities: 0, additionals: 0, &out)
        end(reply, .noError, &out)
        return .replied
    }

    /// Takes the query that must be forwarded because of an alias; `Forward` was not called for
    /// it.
    mutating func takeAliased() -> ForwardQuestion? {
        if aliased == nil { return nil }
        defer { aliased = nil }
        return aliased
    }

    /// The response to types that are never looked up.
    private static func refusal(
        of type: RecordType
    ) -> (code: ResponseCode, error: ExtendedError.Code?)? {
        switch type {
        case RecordType(0), .opt, .tsig: (.formErr, nil)
        case .tkey: (.notImp, nil)
        case .axfr, .ixfr: (.refused, .prohibited)
        default: nil
        }
    }

    @_lifetime(out: copy out)
    private mutating func pass(
        _ query: borrowing QueryView,
        to group: UpstreamGroup,
        isNameKnown: Bool,
        _ view: View,
        _ out: inout OutputSpan<UInt8>,
        _ forward: Forward
    ) -> Outcome {
        guard query.flags.contains(.recursionDesired) || view.profile == .docker || view.isOfSwarm
        else {
            return refuse(query, .refused, .notAuthoritative, view, &out)
        }
        guard !group.upstreams.isEmpty else {
            return refuse(query, .servFail, .noReachableAuthority, view, &out)
        }
        var route = ForwardRoute(group: group)
        route.isNameKnown = isNameKnown
        route.sandbox = view.sandbox
        route.isOfListener = view.clients != nil
        // Only for a client that shows it knows the flag (RFC 6840 §5.8).
        route.passesAuthentic =
            view.isOfSwarm && (query.edns?.dnssecOK == true || query.flags.contains(.authenticData))
        return forward(query, key, route, &out)
    }

    @_lifetime(out: copy out)
    private mutating func refuse(
        _ query: borrowing QueryView,
        _ code: ResponseCode,
        _ error: ExtendedError.Code?,
        _ view: View,
        _ out: inout OutputSpan<UInt8>
    ) -> Outcome {
        write(
            code,
            flags: Self.refusalFlags(query.bytes, view),
            question: query.bytes,
            end: query.questionEnd,
            edns: view.profile == .docker ? nil : query.edns,
            error: error.map { ExtendedError($0) },
            into: &out
        )
        return .replied
    }

    /// Writes a reply without records: the header, the question if it can be repeated, and an OPT
    /// record if the query had one.
    @_lifetime(out: copy out)
    private func write(
        _ code: ResponseCode,
        flags: UInt16,
        question: Span<UInt8>,
        end: Int,
        edns: EDNS?,
        error: ExtendedError?,
        into out: inout OutputSpan<UInt8>
    ) {
        ReplyWriter.header(
            &out,
            id: question.uint16(at: 0),
            flags: flags | UInt16(code.rawValue & 15),
            questions: end > MessageSize.header ? 1 : 0,
            answers: 0,
            authorities: 0,
            additionals: edns == nil ? 0 : 1
        )
        out.append(question, MessageSize.header..<end)
        if let edns { ReplyWriter.opt(&out, code: code, dnssecOK: edns.dnssecOK, error: error) }
        counters.add(code)
    }
}

/// The parts of a reply that do not depend on its records.
struct Reply {
    /// Maximum reply size that the client accepts, in bytes.
    let limit: Int
    let opt: Bool
    let dnssecOK: Bool
    /// Idle timeout in tenths of a second, for a TCP client that asked for it (RFC 7828).
    let keepalive: UInt16?
    /// An extended error, if one applies.
    var error: ExtendedError?
    var flags: UInt16

    init(_ query: borrowing QueryView, _ transport: Transport, _ published: PublishedView) {
        let edns = query.edns
        switch transport {
        case .stream:
            limit = MessageSize.streamMax
            keepalive =
                edns?.asksKeepalive == true ? StreamLimits.idleMilliseconds.keepaliveUnits : nil
        case .datagram:
            limit = min(edns?.datagramMax ?? MessageSize.datagramDefault, published.datagramMax)
            keepalive = nil
        }
        opt = edns != nil && published.isModern
        dnssecOK = edns?.dnssecOK ?? false
        flags = published.replyBits | query.flags.rawValue & HeaderFlags.echoedBits
    }

    var optBytes: Int { opt ? ReplyWriter.optBytes(error: error, keepalive: keepalive) : 0 }
}

/// Size of a reply buffer in bytes, and of the largest UDP reply to a container.
let datagramBytesMax = 8192

extension UInt64 {
    /// Milliseconds in the unit of RFC 7828, tenths of a second.
    fileprivate var keepaliveUnits: UInt16 { UInt16(clamping: self / 100) }
}
