import Base
import DNSWire
import LinuxSystem
import Names
import Synchronization

/// Executes the decisions of the `Forwarder`.
///
/// Every attempt gets a new socket, port and id. Replies are validated before they count, and then
/// converted to the clients' answers.
struct UpstreamClient: ~Copyable {
    /// The client that waits for an answer.
    enum Client: Sendable {
        case datagram(socket: SocketToken, to: SocketEndpoint, control: [UInt8])
        case stream(token: UInt64)
    }

    struct Waiting {
        let client: Client
        let question: ForwardQuestion
        let slot: Int
        let since: Moment
        /// The upstream from whose address this query has come while that had the same question.
        var echoed: SocketEndpoint?
    }

    let counters: WorkerCounters
    private let opener: SocketOpener
    let inbox: WorkerInbox
    private let descriptorMax: Int32
    var forwarder: Forwarder
    /// By the numbers of the clients.
    var waiting = NumberTable<Waiting>()
    /// When clients that wait for several exchanges get a failure.
    var deadlines = ClientDeadlines()
    var sockets = AttemptSockets()
    /// Attempts whose queries have not been sent yet.
    private var unsent: [AttemptSocket] = []
    var outbox = ReplyOutbox()
    /// Whether the cache may contain a reply with an unresolved alias.
    var hasOpenAliases = false
    /// For names that aliases lead to.
    var key = NameKey(seed: 0)
    private var nextClient: UInt64 = 0
    private var records: [ReplyWalker.Record] = []
    private var buffer = [UInt8](repeating: 0, count: 65_536)

    /// `descriptorMax` is the highest descriptor number for a socket to an upstream.
    init(
        inbox: WorkerInbox,
        opener: SocketOpener,
        limits: Forwarder.Limits,
        descriptorMax: Int32
    ) {
        counters = inbox.counters
        self.inbox = inbox
        self.opener = opener
        self.descriptorMax = descriptorMax
        let hash = SipHash(key: KernelRandom.uint64(), KernelRandom.uint64())
        forwarder = Forwarder(limits: limits, hash: hash)
    }

    var nextWake: Moment? {
        let never = Moment.distantFuture
        let next = min(forwarder.nextWake?.moment ?? never, deadlines.next ?? never)
        return next == never ? nil : next
    }

    /// Statistics that only this worker has.
    func stats(names: [BusyNames.Entry]) -> WorkerStats {
        WorkerStats(
            upstreams: forwarder.reports,
            cacheCount: forwarder.cache.count,
            cacheBytes: forwarder.cache.byteCount,
            cacheEvictions: UInt64(forwarder.cache.evictionCount),
            exchangeCount: forwarder.inFlight,
            names: names
        )
    }

    /// Flushes the cached replies for a name and its subdomains, or for all names; returns their
    /// number.
    mutating func flush(_ name: DomainName?) -> Int { forwarder.flush(name) }

    /// Whether any client waits for an answer.
    var isWaitedFor: Bool { waiting.count > 0 }

    /// Answers all waiting clients with SERVFAIL.
    mutating func abandon() {
        for number in waiting.keys {
            guard let done = waiting.remove(number) else { continue }
            counters.add(.forwardFailures)
            counters.add(ResponseCode.servFail)
            outbox.add(for: done.client) {
                $0 += ForwardedReply.failure(ExtendedError(.notReady), for: done.question)
            }
        }
    }

    // MARK: Questions

    /// Answers from the cache; returns false if an upstream must be asked.
    @_lifetime(out: copy out)
    mutating func answerFromCache(
        _ key: borrowing NameKey,
        _ query: borrowing QueryView,
        over transport: Transport,
        in published: PublishedView,
        _ route: ForwardRoute,
        into out: inout OutputSpan<UInt8>
    ) -> Bool {
        if forwarder.cache.isEmpty { return false }
        // Without recursion, a cached reply would tell what others have asked.
        if query.flags.rawValue & HeaderFlags.recursionDesired.rawValue == 0, published.isModern {
            return false
        }
        let now = Clock.now()
        var selector = ReplyCache.Selector(
            type: query.type,
            dnssecOK: query.edns?.dnssecOK ?? false,
            checkingDisabled: query.flags.contains(.checkingDisabled),
            group: route.group.id
        )
        selector.asksAuthentic = route.asksAuthentic(query.flags)
        guard let found = forwarder.cache.find(key, selector, at: now) else { return false }
        if found.isStale, !found.isPostponed { return false }
        // The alias must be resolved first.
        if forwarder.cache[found.place].isOpenAlias, published.isModern { return false }
        var reply = forwarder.cache[found.place]
        var age = ForwardedReply.Age(seconds: found.age, isStale: found.isStale)
        if found.isFailure {
            let error = ExtendedError(.cachedError).infoCode
            (reply, age) = (
                UpstreamReply(code: UpstreamReply.servFailCode, extendedError: error), .fresh
            )
        }
        route.adapt(&reply)
        counters.sandboxes.add(.cached, 1, slot: published.slot)
        counters.add(found.isFailure ? .cacheFailures : found.isStale ? .cacheStale : .cacheHits)
        counters.addGiven(reply.code, slot: published.slot)
        let head = ForwardedReply.Head(
            query,
            over: transport,
            datagramMax: published.forwardedDatagramMax
        )
        let question = MessageSize.header..<query.questionEnd
        ForwardedReply.write(reply, age, head, questionBytes: question.count, into: &out) {
            $0.append(query.bytes, question)
        }
        if found.wantsRefresh {
            counters.add(.cacheRefreshes)
            forwarder.refresh(
                Self.question(key.name, query.type, head, route, slot: published.slot),
                at: now
            )
        }
        return true
    }

    private static func question(
        _ name: DomainName,
        _ type: RecordType,
        _ head: ForwardedReply.Head,
        _ route: ForwardRoute,
        slot: Int
    ) -> Forwarder.Question {
        var question = Forwarder.Question(
            name: name,
            type: type,
            dnssecOK: head.edns?.dnssecOK ?? false,
            checkingDisabled: head.flags.rawValue & HeaderFlags.checkingDisabled.rawValue != 0,
            group: route.group,
            sandbox: slot
        )
        question.asksAuthentic = route.asksAuthentic(head.flags)
        return question
    }

    /// Adds a query; `settle` sends the queries of a batch together.
    mutating func ask(
        _ question: ForwardQuestion,
        for client: Client,
        slot: Int,
        at now: Moment
    ) {
        if case .datagram(_, let from, _) = client,
            let attempt = sockets.attempt(port: from.port, id: question.head.id)
        {
            counters.add(.forwardLoops)
            forwarder.handle(.looped(attempt: attempt), at: now)
            sockets.end(attempt)
            return
        }
        let asked = Self.question(
            question.askedName,
            question.type,
            question.head,
            question.route,
            slot: slot
        )
        counters.add(.forwarded)
        var waiter = Waiting(
            client: client,
            question: question,
            slot: slot,
            since: question.askedAt ?? now
        )
        if question.hasChain || hasOpenAliases, answerFromCache(asked, for: waiter, at: now) {
            return
        }
        if question.route.isOfListener, case .datagram(_, let from, _) = client,
            forwarder.isAsking(asked)
        {
            waiter.echoed = asked.group.upstreams.map(\.address).first {
                $0.address == from.address || $0.address.isLoopback && from.address.isLoopback
            }
        }
        nextClient += 1
        let id = Forwarder.ClientID(number: nextClient)
        waiting.set(id.number, to: waiter)
        if question.askedAt != nil { bound(id, since: waiter.since) }
        forwarder.handle(.ask(asked, client: id), at: now)
    }

    mutating func wake(at now: Moment) {
        forwarder.wake(at: now)
        expireClients(at: now)
    }

    // MARK: Sockets

    /// Handles events of an attempt's socket.
    mutating func ready(
        token: UInt64,
        _ ready: Poller.Interest,
        poller: borrowing Poller,
        at now: Moment
    ) {
        guard let socket = sockets[token & ~Worker.attemptBit] else { return }
        let number = socket.attempt.number
        do throws(SystemError) {
            if ready.isWritable, try socket.write() {
                try poller.change(socket.raw, token: token, to: .read)
            }
            if ready.isReadable {
                switch socket.attempt.transport {
                case .datagram: try readDatagrams(socket, at: now)
                case .stream:
                    if let message = try socket.readStream(&buffer) {
                        take(Judgement(message.span, socket, &records), from: socket, at: now)
                    }
                }
            }
        } catch {
            // An ICMP error reports an unreachable upstream, so there is no need to wait for the
            // timeout.
            counters.add(.upstreamUnreachable)
            sockets.end(number)
            forwarder.handle(.unreachable(attempt: number), at: now)
        }
    }

    private mutating func readDatagrams(
        _ socket: AttemptSocket,
        at now: Moment
    ) throws(SystemError) {
        // The limit keeps a flood on one socket from delaying others.
        for _ in 0..<repliesPerTurnMax where !isSettled(socket) {
            guard
                let count = try Sockets.receive(
                    socket.raw,
                    into: &buffer,
                    bytesMax: buffer.count
                )
            else { return }
            var records: [ReplyWalker.Record] = []
            swap(&records, &self.records)
            let judgement = Judgement(buffer.span.extracting(0..<count), socket, &records)
            self.records = consume records
            take(judgement, from: socket, at: now)
        }
    }

    /// Whether the attempt has its reply, so that no more needs to be read.
    private func isSettled(_ socket: AttemptSocket) -> Bool {
        !forwarder.isWaiting(for: socket.attempt.number)
    }

    private mutating func take(
        _ judgement: Judgement,
        from socket: AttemptSocket,
        at now: Moment
    ) {
        if let fault = judgement.fault {
            counters.add(fault)
        } else {
            counters.roundTrips.note(from: socket.since, to: now)
        }
        forwarder.handle(judgement.input, at: now)
    }

    /// Handles a socket from another namespace, or the failure to open it.
    mutating func opened(
        _ opening: SocketOpening,
        poller: borrowing Poller,
        at now: Moment
    ) {
        let number = opening.attempt.number
        // Another upstream may have answered meanwhile.
        guard forwarder.isWaiting(for: number) else { return }
        let outcome = opening.outcome.withLock { $0 }
        if case .opened(let port) = outcome, let descriptor = opening.take() {
            start(opening.attempt, descriptor, port: port, poller, at: now)
        } else if case .byHost = outcome {
            openOnHost(opening.attempt, poller, at: now)
        } else if case .failed(let error) = outcome {
            fail(opening.attempt, error, at: now)
        } else {
            counters.add(.upstreamUnreachable)
            forwarder.handle(.unreachable(attempt: number), at: now)
        }
    }

    // MARK: Outputs

    /// Sends the pending queries to upstreams, and puts the finished answers into the outbox.
    mutating func settle(_ poller: borrowing Poller, at now: Moment) {
        repeat {
            while let output = forwarder.next() { carryOut(output, poller, at: now) }
        } while sendAll(at: now)
    }

    /// Sends the queries of new attempts back to back, so that an upstream wakes only once;
    /// returns whether one could not be sent.
    private mutating func sendAll(at now: Moment) -> Bool {
        if unsent.isEmpty { return false }
        var hasFailed = false
        for socket in unsent where socket.isWanted {
            do throws(SystemError) {
                _ = try socket.write()
            } catch {
                sockets.end(socket.attempt.number)
                fail(socket.attempt, error, at: now)
                hasFailed = true
            }
        }
        unsent.removeAll(keepingCapacity: true)
        return hasFailed
    }

    private mutating func carryOut(
        _ output: Forwarder.Output,
        _ poller: borrowing Poller,
        at now: Moment
    ) {
        switch output {
        case .send(let attempt):
            open(attempt, poller, at: now)
        case .close(let attempt):
            sockets.end(attempt)
        case .answer(let client, let reply, let age, let isStale):
            guard let done = waiting.remove(client.number) else { return }
            let age = ForwardedReply.Age(seconds: age, isStale: isStale)
            deliver(reply, age, to: done, at: now)
        case .fail(let client, let failure):
            guard let done = waiting.remove(client.number) else { return }
            if let upstream = done.echoed, failure != .limit {
                inbox.echoes.withLock { $0[upstream] = now }
            }
            counters.add(failure == .limit ? .forwardLimited : .forwardFailures)
            deliver(ExtendedError(failure), to: done, at: now)
        }
    }

    private mutating func open(
        _ attempt: Forwarder.Attempt,
        _ poller: borrowing Poller,
        at now: Moment
    ) {
        counters.add(attempt.transport == .stream ? .upstreamStreams : .upstreamDatagrams)
        if case .sandbox = attempt.upstream.source {
            opener.open(
                SocketOpening(attempt, for: inbox),
                slot: attempt.question.sandbox
            )
            return
        }
        openOnHost(attempt, poller, at: now)
    }

    private mutating func openOnHost(
        _ attempt: Forwarder.Attempt,
        _ poller: borrowing Poller,
        at now: Moment
    ) {
        do throws(SystemError) {
            var port: UInt16 = 0
            let socket = try SocketOpening.socket(attempt, port: &port, byHost: true) {
                sockets.random.port()
            }
            start(attempt, socket, port: port, poller, at: now)
        } catch {
            fail(attempt, error, at: now)
        }
    }

    /// Reports an attempt that could not start: either no descriptor was free, or the upstream is
    /// unreachable.
    private mutating func fail(
        _ attempt: Forwarder.Attempt,
        _ error: SystemError,
        at now: Moment
    ) {
        if error.isOutOfDescriptors {
            forwarder.handle(.noSocket(attempt: attempt.number), at: now)
        } else {
            counters.add(.upstreamUnreachable)
            forwarder.handle(.unreachable(attempt: attempt.number), at: now)
        }
    }

    private mutating func start(
        _ attempt: Forwarder.Attempt,
        _ descriptor: consuming Descriptor,
        port: UInt16,
        _ poller: borrowing Poller,
        at now: Moment
    ) {
        if descriptor.raw > descriptorMax {
            fail(attempt, .outOfDescriptors("socket"), at: now)
            return
        }
        do throws(SystemError) {
            let socket = try sockets.add(attempt, descriptor, port: port, poller, at: now)
            if case .datagram = attempt.transport { unsent.append(socket) }
        } catch {
            fail(attempt, error, at: now)
        }
    }
}

/// Maximum datagrams read from one upstream's socket per turn.
private let repliesPerTurnMax = 8
