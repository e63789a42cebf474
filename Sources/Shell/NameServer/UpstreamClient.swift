import Base
import DNSWire
import LinuxSystem
import Names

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

    /// An answer that is ready to be sent.
    struct Delivery {
        let client: Client
        var bytes: [UInt8] = []
        /// The next query and its sandbox's slot, if an alias must be resolved first.
        var next: (question: ForwardQuestion, slot: Int)?
    }

    struct Waiting {
        let client: Client
        let question: ForwardQuestion
        let slot: Int
        let since: Moment
    }

    let counters: WorkerCounters
    private let opener: SocketOpener
    let inbox: WorkerInbox
    private let descriptorMax: Int32
    var forwarder: Forwarder
    var waiting: [Forwarder.ClientID: Waiting] = [:]
    /// When clients that wait for several exchanges get a failure.
    var deadlines = ClientDeadlines()
    /// Open attempts by the forwarder's numbers.
    private var sockets: [UInt64: AttemptSocket] = [:]
    /// The same by source port and id, to detect our own queries when they come back.
    private var ownQuestions: [UInt32: UInt64] = [:]
    /// Attempts whose queries have not been sent yet.
    private var unsent: [AttemptSocket] = []
    /// Answers from the cache for aliases' targets, until `settle` returns them.
    var known: [Delivery] = []
    /// Whether the cache may contain a reply with an unresolved alias.
    var hasOpenAliases = false
    private var nextClient: UInt64 = 0
    private var random = RandomPool()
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
        guard let next = forwarder.nextWake?.moment else { return deadlines.next }
        return min(next, deadlines.next ?? next)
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
    var isWaitedFor: Bool { !waiting.isEmpty }

    /// Answers all waiting clients with SERVFAIL.
    mutating func abandon() -> [Delivery] {
        let clients = waiting.sorted { $0.key.number < $1.key.number }.map { $0.value }
        waiting.removeAll()
        return clients.map { client in
            counters.add(.forwardFailures)
            counters.add(ResponseCode.servFail)
            return Delivery(
                client: client.client,
                bytes: ForwardedReply.failure(
                    ExtendedError(ExtendedError.Code.notReady),
                    for: client.question
                )
            )
        }
    }

    // MARK: Questions

    /// Answers from the cache; returns false if an upstream must be asked.
    mutating func answerFromCache(
        _ key: borrowing NameKey,
        _ query: borrowing QueryView,
        over transport: Transport,
        in published: PublishedView,
        _ group: UpstreamGroup,
        into out: inout OutputSpan<UInt8>
    ) -> Bool {
        if forwarder.cache.isEmpty { return false }
        let now = Clock.now()
        let selector = ReplyCache.Selector(
            type: query.type,
            dnssecOK: query.edns?.dnssecOK ?? false,
            checkingDisabled: query.flags.contains(.checkingDisabled),
            group: group.id
        )
        guard let found = forwarder.cache.find(key, selector, at: now) else { return false }
        if found.isStale, !found.isPostponed { return false }
        // The alias must be resolved first.
        if forwarder.cache[found.place].isOpenAlias, published.isModern { return false }
        let question = query.bytes.extracting(MessageSize.header..<query.questionEnd)
        let head = ForwardedReply.Head(
            id: query.id,
            flags: query.flags,
            edns: query.edns,
            limit: ForwardedReply.limit(query.edns, transport)
        )
        counters.sandboxes.add(.cached, 1, slot: published.slot)
        if found.isFailure {
            counters.add(.cacheFailures)
            counters.addGiven(UInt16(ResponseCode.servFail.rawValue), slot: published.slot)
            let failure = UpstreamReply(
                code: UInt16(ResponseCode.servFail.rawValue),
                extendedError: ExtendedError(.cachedError).infoCode
            )
            ForwardedReply.write(failure, .fresh, head, question, into: &out)
            return true
        }
        counters.add(found.isStale ? .cacheStale : .cacheHits)
        let reply = forwarder.cache[found.place]
        counters.addGiven(reply.code, slot: published.slot)
        ForwardedReply.write(
            reply,
            .init(seconds: found.age, isStale: found.isStale),
            head,
            question,
            into: &out
        )
        if found.wantsRefresh {
            counters.add(.cacheRefreshes)
            forwarder.refresh(
                Self.question(key.name, selector, group, slot: published.slot),
                at: now
            )
        }
        return true
    }

    private static func question(
        _ name: DomainName,
        _ selector: ReplyCache.Selector,
        _ group: UpstreamGroup,
        slot: Int
    ) -> Forwarder.Question {
        Forwarder.Question(
            name: name,
            type: selector.type,
            dnssecOK: selector.dnssecOK,
            checkingDisabled: selector.checkingDisabled,
            group: group,
            sandbox: slot
        )
    }

    /// Adds a query; `settle` sends the queries of a batch together.
    mutating func ask(
        _ question: ForwardQuestion,
        for client: Client,
        slot: Int,
        at now: Moment
    ) {
        if case .datagram(_, let from, _) = client,
            let attempt = ownQuestions[UInt32(from.port) << 16 | UInt32(question.id)]
        {
            counters.add(.forwardLoops)
            forwarder.handle(.looped(attempt: attempt), at: now)
            close(attempt)
            return
        }
        let asked = Forwarder.Question(
            name: question.askedName,
            type: question.type,
            dnssecOK: question.edns?.dnssecOK ?? false,
            checkingDisabled: question.flags.contains(.checkingDisabled),
            group: question.group,
            sandbox: slot
        )
        counters.add(.forwarded)
        let waiter = Waiting(
            client: client,
            question: question,
            slot: slot,
            since: question.askedAt ?? now
        )
        if question.chain != nil || hasOpenAliases,
            let delivery = answerFromCache(asked, for: waiter, at: now)
        {
            known.append(delivery)
            return
        }
        nextClient += 1
        let id = Forwarder.ClientID(number: nextClient)
        waiting[id] = waiter
        if question.askedAt != nil { bound(id, since: waiter.since) }
        forwarder.handle(.ask(asked, client: id), at: now)
    }

    /// Sends the pending queries to upstreams; returns the answers that are already available.
    mutating func settle(_ poller: borrowing Poller, at now: Moment) -> [Delivery] {
        execute(poller, at: now)
    }

    mutating func wake(poller: borrowing Poller, at now: Moment) -> [Delivery] {
        forwarder.wake(at: now)
        expireClients(at: now)
        return execute(poller, at: now)
    }

    // MARK: Sockets

    /// The open attempt with this token; its socket stays open while the result is kept.
    func socket(_ token: UInt64) -> AttemptSocket? { sockets[token & ~Worker.attemptBit] }

    /// Handles events of an attempt's socket.
    mutating func ready(
        token: UInt64,
        _ ready: Poller.Interest,
        poller: borrowing Poller,
        at now: Moment
    ) -> [Delivery] {
        guard let socket = socket(token) else { return [] }
        let number = socket.attempt.number
        do throws(SystemError) {
            if ready.isWritable, try socket.write() {
                try poller.change(socket.descriptor.raw, token: token, to: .read)
            }
            if ready.isReadable {
                switch socket.attempt.transport {
                case .datagram: try readDatagrams(socket, at: now)
                case .stream:
                    if let message = try socket.readStream(&buffer) {
                        take(Judgement(message.span, socket), from: socket, at: now)
                    }
                }
            }
        } catch {
            // An ICMP error reports an unreachable upstream, so there is no need to wait for the
            // timeout.
            counters.add(.upstreamUnreachable)
            close(number)
            forwarder.handle(.unreachable(attempt: number), at: now)
        }
        return execute(poller, at: now)
    }

    private mutating func readDatagrams(
        _ socket: AttemptSocket,
        at now: Moment
    ) throws(SystemError) {
        // The limit keeps a flood on one socket from delaying others.
        for _ in 0..<repliesPerTurnMax where !isSettled(socket) {
            guard
                let count = try Sockets.receive(
                    socket.descriptor.raw,
                    into: &buffer,
                    bytesMax: buffer.count
                )
            else { return }
            take(Judgement(buffer.span.extracting(0..<count), socket), from: socket, at: now)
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
    ) -> [Delivery] {
        let number = opening.attempt.number
        if let descriptor = opening.take() {
            start(opening.attempt, descriptor, port: opening.port, poller, at: now)
        } else {
            counters.add(.upstreamUnreachable)
            forwarder.handle(.unreachable(attempt: number), at: now)
        }
        return execute(poller, at: now)
    }

    private mutating func close(_ number: UInt64) {
        guard let socket = sockets.removeValue(forKey: number) else { return }
        socket.isWanted = false
        // Closing the descriptor also removes it from the poller.
        ownQuestions[UInt32(socket.port) << 16 | UInt32(socket.id)] = nil
    }

    // MARK: Outputs

    private mutating func execute(_ poller: borrowing Poller, at now: Moment) -> [Delivery] {
        var deliveries = known
        known = []
        repeat {
            while let output = forwarder.next() {
                carryOut(output, poller, at: now, &deliveries)
            }
        } while sendAll(at: now)
        return deliveries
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
                close(socket.attempt.number)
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
        at now: Moment,
        _ deliveries: inout [Delivery]
    ) {
        switch output {
        case .send(let attempt):
            open(attempt, poller, at: now)
        case .close(let attempt):
            close(attempt)
        case .answer(let client, let reply, let age, let isStale):
            guard let done = waiting.removeValue(forKey: client) else { return }
            let age = ForwardedReply.Age(seconds: age, isStale: isStale)
            deliveries.append(delivery(of: reply, age, to: done, at: now))
        case .fail(let client, let failure):
            guard let done = waiting.removeValue(forKey: client) else { return }
            counters.add(failure == .limit ? .forwardLimited : .forwardFailures)
            deliveries.append(self.failure(ExtendedError(failure), to: done, at: now))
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
                SocketOpening(attempt, port: random.port(), for: inbox),
                slot: attempt.question.sandbox
            )
            return
        }
        do throws(SystemError) {
            for _ in 0..<portTriesMax {
                let port = random.port()
                do throws(SystemError) {
                    let socket = try SocketOpening.socket(attempt, port: port)
                    start(attempt, socket, port: port, poller, at: now)
                    return
                } catch  where error.isAddressInUse {
                    // The port is in use; try another random one.
                }
            }
            let socket = try SocketOpening.socket(attempt, port: 0)
            let port = try Sockets.localEndpoint(of: socket.raw).port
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
        let id = random.uint16()
        let question = attempt.question
        let query = QueryWriter.query(
            id: id,
            labels: attempt.variesLetters
                ? random.letters(of: question.name.bytes) : question.name.bytes,
            type: question.type,
            checkingDisabled: question.checkingDisabled,
            dnssecOK: question.dnssecOK,
            hasEDNS: attempt.hasEDNS
        )
        let socket = AttemptSocket(
            attempt,
            id: id,
            port: port,
            query: query,
            at: now,
            descriptor
        )
        do throws(SystemError) {
            let token = attempt.number | Worker.attemptBit
            switch attempt.transport {
            case .datagram:
                try poller.add(socket.descriptor.raw, token: token, for: .read)
            case .stream:
                // The socket becomes writable once it is connected.
                try poller.add(socket.descriptor.raw, token: token, for: .write)
            }
            if case .datagram = attempt.transport { unsent.append(socket) }
            sockets[attempt.number] = socket
            ownQuestions[UInt32(port) << 16 | UInt32(id)] = attempt.number
        } catch {
            fail(attempt, error, at: now)
        }
    }
}

/// Maximum datagrams read from one upstream's socket per turn.
private let repliesPerTurnMax = 8
/// Random source ports to try before the kernel chooses one.
private let portTriesMax = 4
