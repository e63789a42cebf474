import Base
import DNSWire
import LinuxSystem
import Names
import Synchronization

/// The number of a sandbox's socket within its worker.
struct SocketToken: Hashable, Sendable {
    let value: UInt64
}

/// One thread of the name server: polls, receives a batch, answers and sends it.
///
/// Only this thread accesses its state; other threads use `WorkerInbox`.
struct Worker: ~Copyable {
    /// Maximum datagrams per turn from a socket if no other one is ready.
    static let batchMax = 64
    /// Maximum datagrams per turn from a socket while others are ready.
    static let sharedBatchMax = 8
    /// Maximum query size; longer queries are dropped.
    static let queryBytesMax = 4096
    /// Token bits of sockets to upstreams and of TCP connections, and the inbox's token.
    static let attemptBit: UInt64 = 1 << 63
    static let streamBit: UInt64 = 1 << 62
    private static let inboxToken = UInt64.max
    /// One in this many batches is timed, because reading the clock for each would cost too much.
    private static let timedBatches = 64

    let index: Int
    private var inbox: WorkerInbox { upstreamClient.inbox }
    let board: SnapshotBoard
    let counters: WorkerCounters
    let poller: Poller
    private var batch: DatagramBatch
    var responder: Responder
    var upstreamClient: UpstreamClient
    private var sockets: [UInt64: SandboxSocket] = [:]
    var streams: StreamTable
    let descriptorMax: Int32
    /// A spare descriptor, closed for a moment to accept a connection when no other is free.
    var spare: Descriptor?
    /// Listeners with pending connections, served after the open connections.
    private var ringing: [SandboxSocket] = []
    /// The queries of the current batch that go to upstreams.
    private var forwards: [(index: Int, question: ForwardQuestion)] = []
    private var untimedBatches = 0
    private var times = Times()

    private struct Times {
        /// The deadline for ending, once a stop was requested.
        var stopsAt: Moment?
        /// Until then the sockets with these tokens are not read.
        var heldUntil: Moment?
        var held: [UInt64] = []
    }

    private var stopsAt: Moment? { times.stopsAt }

    /// Time for pending upstream replies before a worker ends; most upstreams answer sooner, and a
    /// restart takes longer by this time.
    private static let drainMilliseconds: UInt64 = 250

    init(
        index: Int,
        inbox: WorkerInbox,
        board: SnapshotBoard,
        opener: SocketOpener,
        limits: NameServer.Limits
    ) throws(SystemError) {
        let poller = try Poller()
        try poller.add(inbox.signal.raw, token: Self.inboxToken, for: .read)
        let batch = try DatagramBatch(
            capacity: Self.batchMax,
            receiveBytes: Self.queryBytesMax,
            sendBytes: datagramBytesMax
        )
        let spare = try Descriptor.spare()
        self.init(index, inbox, board, opener, limits, poller, batch, spare)
    }

    private init(
        _ index: Int,
        _ inbox: WorkerInbox,
        _ board: SnapshotBoard,
        _ opener: SocketOpener,
        _ limits: NameServer.Limits,
        _ poller: consuming Poller,
        _ batch: consuming DatagramBatch,
        _ spare: consuming Descriptor
    ) {
        self.index = index
        self.board = board
        self.poller = poller
        counters = inbox.counters
        self.batch = batch
        responder = Responder(
            counters: inbox.counters,
            nameSeed: limits.nameSeed,
            generatorSeed: KernelRandom.uint64(),
            watch: QuestionWatch(limits.watch, failures: inbox.failedQueries)
        )
        upstreamClient = UpstreamClient(
            inbox: inbox,
            opener: opener,
            limits: Forwarder.Limits(
                exchanges: max(1, limits.forwardLimit / limits.threads),
                cacheEntries: limits.cacheEntries / limits.threads,
                stubSeconds: limits.stubSeconds
            ),
            descriptorMax: limits.clientDescriptorMax
        )
        descriptorMax = limits.clientDescriptorMax
        streams = StreamTable(counters: inbox.counters)
        self.spare = consume spare
    }

    /// Runs until a stop is requested.
    mutating func run() {
        var events: [Poller.Event] = []
        events.reserveCapacity(64)
        while !isOver(at: stopsAt == nil ? nil : Clock.now()) {
            do throws(SystemError) {
                if upstreamClient.sockets.beside.isEmpty {
                    try poller.wait(until: deadline(), into: &events)
                } else if try poller.wait(
                    until: deadline(),
                    and: upstreamClient.sockets.beside,
                    into: &events
                ) {
                    upstreamClient.sockets.handOver(to: poller)
                }
            } catch {
                // epoll_wait only fails for an invalid descriptor, and ours is valid.
                preconditionFailure("\(error)")
            }
            // Do not count events of the inbox alone, so that reading the counters does not change
            // them.
            if events.count != 1 || events[0].token != Self.inboxToken { counters.add(.waits) }
            takeTurn(events)
        }
        // After a SERVFAIL a client retries at once instead of after seconds.
        upstreamClient.abandon()
        settle(at: Clock.now())
        sockets.removeAll()
        streams.closeAll(poller)
    }

    /// Serves each ready socket once, up to its limit per turn.
    ///
    /// New connections come last, because they may evict idle ones. By then all received queries
    /// have been answered.
    private mutating func takeTurn(_ events: [Poller.Event]) {
        let limit =
            events.count == 1 && !streams.hasQueued ? Self.batchMax : Self.sharedBatchMax
        resumeStreams()
        // Replies first and together, so that a client with several queries wakes once.
        var repliedAt: Moment?
        for event in events where Self.isAttempt(event.token) {
            let now = repliedAt ?? Clock.now()
            upstreamClient.ready(token: event.token, event.ready, poller: poller, at: now)
            repliedAt = now
        }
        if let repliedAt { settle(at: repliedAt) }
        for event in events where !Self.isAttempt(event.token) { serve(event, limit: limit) }
        while let socket = ringing.popLast() { acceptStreams(socket) }
        tick()
    }

    private static func isAttempt(_ token: UInt64) -> Bool {
        token & attemptBit != 0 && token != inboxToken
    }

    /// `now` is nil until a stop is requested.
    private func isOver(at now: Moment?) -> Bool {
        guard let now, let stopsAt else { return false }
        return now >= stopsAt || !(upstreamClient.isWaitedFor || streams.hasQueued)
    }

    private mutating func deadline() -> Moment? {
        streams.hasQueued ? .zero : Self.earlier(nextWake, stopsAt)
    }

    private var nextWake: Moment? {
        mutating get {
            Self.earlier(
                times.heldUntil,
                Self.earlier(upstreamClient.nextWake, streams.nextDeadline())
            )
        }
    }

    private static func earlier(_ left: Moment?, _ right: Moment?) -> Moment? {
        switch (left, right) {
        case (let left?, let right?): min(left, right)
        case (let either, nil), (nil, let either): either
        }
    }

    private mutating func tick() {
        if nextWake == nil { return }
        let now = Clock.now()
        if let due = times.heldUntil, due <= now { endHold() }
        if let due = upstreamClient.nextWake, due <= now {
            upstreamClient.wake(at: now)
            settle(at: now)
        }
        if let due = streams.nextDeadline(), due <= now { streams.expire(poller, at: now) }
    }

    /// `limit` is the maximum number of datagrams.
    private mutating func serve(_ event: Poller.Event, limit: Int) {
        let token = event.token
        if token == Self.inboxToken {
            takeCommands()
        } else if token & Self.streamBit != 0 {
            serveStream(token, event.ready)
        } else if let socket = sockets[token] {
            switch socket.kind {
            case .datagram: serveDatagrams(socket, token: token, limit: limit)
            case .listener: ringing.append(socket)
            }
        }
    }

    // MARK: Datagrams

    private mutating func serveDatagrams(_ socket: SandboxSocket, token: UInt64, limit: Int) {
        let descriptor = socket.descriptor.raw
        let count: Int
        counters.add(.receives)
        do throws(SystemError) {
            count = try batch.receive(from: descriptor, limit: limit)
        } catch {
            // An ICMP error for an earlier reply; the next call continues reading.
            return
        }
        guard count > 0 else { return }
        let arrival = isTimed() ? Clock.now() : nil
        let tally = BatchTally(counters)
        counters.add(.datagramQueries, UInt64(count))
        let snapshot = board.read(reader: index)
        if let snapshot, let published = snapshot.view(at: socket.slot) {
            if let tables = published.ownTables {
                responder.now = Clock.now()
                for item in 0..<count { answer(item, at: socket, published, tables) }
            } else {
                for item in 0..<count {
                    answer(item, at: socket, published, snapshot.tables)
                }
            }
        } else {
            counters.add(.droppedNoView, UInt64(count))
        }
        _ = consume snapshot
        board.done(reader: index)
        // Count before sending, so that a client with a reply finds its query counted.
        tally.close(counters, slot: socket.slot, questions: count, forwarded: forwards.count)
        let queued = batch.queued
        if queued > 0 {
            counters.add(.sends)
            let sent = batch.send(to: descriptor) { TruncatedReply.of($0) }
            if sent < queued { counters.add(.repliesUnsent, UInt64(queued - sent)) }
            if let arrival {
                let took = Clock.now().nanoseconds &- arrival.nanoseconds
                counters.answering.note(nanoseconds: took, count: UInt64(queued))
            }
        }
        forward(from: socket, token: token)
    }

    private mutating func isTimed() -> Bool {
        untimedBatches -= 1
        if untimedBatches > 0 { return false }
        untimedBatches = Self.timedBatches
        return true
    }

    /// Answers one datagram of the batch, or adds its query to `forwards`.
    private mutating func answer(
        _ item: Int,
        at socket: SandboxSocket,
        _ published: PublishedView,
        _ tables: NameTables
    ) {
        batch.reply(to: item) { datagram, out in
            if datagram.isTooLong {
                counters.add(.droppedTooLong)
                return
            }
            // A reply to our own address would loop forever.
            guard let client = datagram.source, !(client == socket.endpoint) else {
                counters.add(.droppedSource)
                return
            }
            _ = responder.respond(
                to: datagram.bytes,
                from: client,
                over: .datagram,
                as: published,
                in: tables,
                into: &out
            ) { query, key, route, out in
                if upstreamClient.answerFromCache(
                    key,
                    query,
                    over: .datagram,
                    in: published,
                    route,
                    into: &out
                ) {
                    return .cached
                }
                let question = ForwardQuestion(
                    query,
                    over: .datagram,
                    route: route,
                    profile: published.view.profile,
                    datagramMax: published.forwardedDatagramMax
                )
                forwards.append((item, question))
                return .forwarded
            }
            if let question = responder.takeAliased() { forwards.append((item, question)) }
            let last = forwards.count - 1
            if last >= 0, forwards[last].index == item,
                let logged = responder.watch.logged(from: client, in: published, isStream: false)
            {
                forwards[last].question.logged = logged
            }
        }
    }

    private mutating func forward(
        from socket: SandboxSocket,
        token: UInt64
    ) {
        if forwards.isEmpty { return }
        defer { forwards.removeAll(keepingCapacity: true) }
        let now = Clock.now()
        for (item, question) in forwards {
            guard let client = batch.source(of: item) else { continue }
            let waiting = UpstreamClient.Client.datagram(
                socket: SocketToken(value: token),
                to: client,
                control: batch.control(of: item)
            )
            upstreamClient.ask(question, for: waiting, slot: socket.slot, at: now)
        }
        settle(at: now)
    }

    /// Carries out what the forwarder has decided, and sends the answers that are ready.
    mutating func settle(at now: Moment) {
        upstreamClient.settle(poller, at: now)
        while !upstreamClient.outbox.isEmpty, let item = upstreamClient.outbox.next() {
            switch (item.content, item.client) {
            case (.question(let question, let slot), _):
                resume(question, for: item.client, slot: slot, at: now)
            case (.reply(let range), .stream(let token)):
                streams.deliver(
                    Array(upstreamClient.outbox.bytes[range]),
                    to: token,
                    poller,
                    at: now
                )
            case (.reply(let range), .datagram(let token, let address, let control)):
                // If the sandbox has been removed meanwhile, drop its answers.
                guard let socket = sockets[token.value] else { continue }
                do throws(SystemError) {
                    try Self.send(
                        upstreamClient.outbox.bytes[range],
                        from: socket,
                        to: address,
                        control
                    )
                } catch {
                    counters.add(.repliesUnsent)
                }
            }
        }
        upstreamClient.sockets.closeEnded()
    }

    /// Continues at an alias that an upstream left unresolved, from the tables or with another
    /// query.
    private mutating func resume(
        _ question: ForwardQuestion,
        for client: UpstreamClient.Client,
        slot: Int,
        at now: Moment
    ) {
        var question = question
        var reply: [UInt8]?
        let snapshot = board.read(reader: index)
        if let snapshot, let published = snapshot.view(at: slot) {
            reply = responder.resume(&question, published, snapshot.tables)
        } else {
            // The sandbox has been removed.
            reply = ForwardedReply.failure(ExtendedError(.notReady), for: question)
        }
        _ = consume snapshot
        board.done(reader: index)
        if let reply {
            upstreamClient.queue(
                for: client,
                question,
                from: .upstream,
                since: question.askedAt ?? now,
                at: now
            ) { $0 += reply }
        } else {
            upstreamClient.ask(question, for: client, slot: slot, at: now)
            upstreamClient.settle(poller, at: now)
        }
    }

    /// Sends the reply to a forwarded query, truncated if it exceeds the interface's limit.
    private static func send(
        _ reply: ArraySlice<UInt8>,
        from socket: SandboxSocket,
        to client: SocketEndpoint,
        _ control: [UInt8]
    ) throws(SystemError) {
        let raw = socket.descriptor.raw
        do throws(SystemError) {
            try Sockets.send(raw, part: reply, to: client, control: control)
        } catch  where error.isTooLong {
            try Sockets.send(raw, TruncatedReply.of(Array(reply)), to: client, control: control)
        }
    }

    // MARK: Commands

    private mutating func read(_ socket: SandboxSocket, _ token: UInt64) {
        do throws(SystemError) {
            try poller.add(socket.descriptor.raw, token: token, for: .read)
            sockets[token] = socket
        } catch {
            inbox.report(error)
        }
    }

    private mutating func endHold() {
        for token in times.held { if let socket = sockets[token] { read(socket, token) } }
        (times.heldUntil, times.held) = (nil, [])
    }

    private mutating func takeCommands() {
        for command in inbox.take() {
            switch command {
            case .add(let socket, let token):
                if times.heldUntil == nil || socket.slot == Snapshot.zoneSlot {
                    read(socket, token)
                } else {
                    sockets[token] = socket
                    times.held.append(token)
                }
            case .hold(let until): if until == nil { endHold() } else { times.heldUntil = until }
            case .tap(let tap, let isOpen): responder.watch.change(tap, isOpen: isOpen)
            case .opened(let opening):
                let now = Clock.now()
                upstreamClient.opened(opening, poller: poller, at: now)
                settle(at: now)
            case .remove(let slots, let done):
                for (token, socket) in sockets where slots.contains(socket.slot) {
                    poller.remove(socket.descriptor.raw)
                    sockets[token] = nil
                }
                streams.close(slots: slots, poller)
                done.raise()
            case .look(let done):
                inbox.show(upstreamClient.stats(names: responder.watch.names.entries))
                done.raise()
            case .find(let question, let done):
                let now = Clock.now()
                let found = upstreamClient.cached(question, at: now)
                inbox.cached.withLock { $0 = found }
                done.raise()
                settle(at: now)
            case .flush(let name, let count, let done):
                count.add(upstreamClient.flush(name))
                done.raise()
            case .stop(let keepsReading):
                times = Times(stopsAt: Clock.now().advanced(milliseconds: Self.drainMilliseconds))
                if keepsReading { continue }
                for socket in sockets.values { poller.remove(socket.descriptor.raw) }
            }
        }
    }
}
