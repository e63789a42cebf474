package import Base
import HeapModule

/// Decides which upstream to ask and when, which replies to cache, and when to give up.
///
/// It has no sockets and no clock.
///
/// - Equal questions share one *exchange*. An exchange is a series of *attempts*, each one message
///   from one socket; a late reply to an earlier attempt still counts.
/// - Upstreams are asked in the given order, since a second one often knows fewer names than the
///   first; upstreams that are down come last. When an upstream is silent for longer than usual,
///   the next one is asked as well (a hedged attempt).
/// - A reply counts only after every upstream listed before its sender has had time to give one
///   (`Forwarder+Order.swift`).
/// - After a truncated reply the same server is asked again over TCP. The same happens after
///   several mismatched replies, which indicate forgery (RFC 5452 §9).
/// - Every question is answered or fails within `exchangeMilliseconds`, before the client's usual
///   timeout of five seconds.
/// - When all exchanges are in use, further queries wait in a bounded queue. The sandbox with the most
///   exchanges gives one up for another sandbox, so a flood delays only its sender.
///
/// It never handles message bytes. Source: RFC 5452, 7766, 8767, 9520.
package struct Forwarder: ~Copyable, Engine {
    /// Timeout of the whole exchange; clients time out after 5 s.
    package static let exchangeMilliseconds: UInt64 = 4000
    /// A client gets an available stale answer after waiting this long (RFC 8767 §5).
    package static let staleMilliseconds: UInt64 = 1800
    /// After a failed refresh of a stale answer, upstreams are not asked again for this long (RFC
    /// 8767 §5).
    package static let staleRetryMilliseconds: UInt64 = 30_000
    /// Maximum number of attempts of one exchange, over all upstreams.
    package static let attemptsMax = 8
    /// Number of mismatched replies after which the question is sent over TCP.
    package static let strangeMax = 3
    /// An upstream that was silent for less than this has not failed; another one was faster.
    static let silenceMilliseconds: UInt64 = 400

    /// Ended exchanges that are kept for later questions.
    private static let sparesMax = 64

    /// Maximum number of upstreams with stored health; the one asked longest ago is evicted first.
    package static let upstreamsMax = 1024

    let limits: Limits
    package var cache: ReplyCache
    var health: [Upstream: UpstreamHealth] = [:]
    var exchanges = NumberTable<Exchange>()
    private var spares: [Exchange] = []
    private var shared: [SharedKey: UInt64] = [:]
    var attempts = NumberTable<OpenAttempt>()

    private var waiterCount = 0
    var queue = QueryQueue()
    var nextNumber: UInt64 = 0
    var silences = Heap<Timer>()
    var ends = Heap<Timer>()
    var outputs: [Output] = []
    private var taken = 0
    private var key: NameKey

    /// `hash`: with a secret key, since untrusted clients choose the cached names.
    package init(limits: Limits, hash: SipHash) {
        self.limits = limits
        cache = ReplyCache(limits: .init(entries: limits.cacheEntries), hash: hash)
        key = NameKey(seed: 0)
    }

    package var inFlight: Int { exchanges.count }

    /// Whether a reply to this attempt is still expected.
    package func isWaiting(for attempt: UInt64) -> Bool { attempts.contains(attempt) }

    /// Whether an equal question is open.
    package func isAsking(_ question: Question) -> Bool {
        shared[SharedKey(name: question.name, selector: question.selector)] != nil
    }

    /// All upstreams asked so far, in a fixed order.
    package var reports: [UpstreamReport] {
        health.map { UpstreamReport($0, $1) }.sorted { $0.upstream < $1.upstream }
    }

    // MARK: Engine

    package mutating func handle(_ input: consuming Input, at now: Moment) {
        switch input {
        case .ask(let question, let client):
            ask(question, client, since: now, at: now)
        case .reply(let attempt, let reply):
            replied(attempt, reply, at: now)
        case .strange(let attempt):
            strange(attempt, at: now)
        case .otherLetters(let attempt):
            if let open = attempts[attempt] { change(open.upstream) { $0.changedLetters() } }
            strange(attempt, at: now)
        case .unreachable(let attempt):
            guard let open = closed(attempt) else { return }
            change(open.upstream) { $0.failed(at: now) }
            open.exchange.turns.failed[open.upstream] = false
            moveOn(open.exchange, at: now)
        case .noSocket(let attempt):
            lackedSocket(attempt, at: now)
        case .looped(let attempt):
            guard let open = closed(attempt) else { return }
            change(open.upstream) { $0.looped(at: now) }
            open.exchange.turns.failed[open.upstream] = false
            open.exchange.isLooped = true
            moveOn(open.exchange, at: now)
        }
        serveQueue(at: now)
        forgetTimers()
    }

    package mutating func wake(at now: Moment) {
        while let timer = ends.min, timer.moment <= now {
            ends.removeMin()
            switch timer.reason {
            case .exchangeOver:
                if let exchange = exchanges[timer.subject], !settle(exchange, isOver: true, at: now)
                {
                    giveUp(exchange, at: now)
                }
            case .clientImpatient:
                if let exchange = exchanges[timer.subject] { answerStale(exchange, at: now) }
            case .turnOver:
                if let exchange = exchanges[timer.subject] { _ = settle(exchange, at: now) }
            case .attemptSilent, .queueOver: break
            }
        }
        while let timer = silences.min, timer.moment <= now {
            silences.removeMin()
            if let open = attempts[timer.subject] { noteSilence(of: open, at: now) }
        }
        serveQueue(at: now)
        forgetTimers()
    }

    /// Removes the next timers in line if their attempt or exchange has ended.
    ///
    /// Nearly every question is answered long before its timeouts. Without this, thousands of dead
    /// timers would fill the heap and wake the owner for nothing.
    private mutating func forgetTimers() {
        while let timer = silences.min, !attempts.contains(timer.subject) { silences.removeMin() }
        while let timer = ends.min, !exchanges.contains(timer.subject) { ends.removeMin() }
    }

    package var nextWake: (moment: Moment, reason: WakeReason)? {
        let timer = nextTimer
        guard queue.count > 0, let deadline = queue.nextDeadline,
            deadline < timer?.moment ?? .distantFuture
        else { return timer }
        return (deadline, .queueOver)
    }

    private var nextTimer: (moment: Moment, reason: WakeReason)? {
        switch (silences.min, ends.min) {
        case (let silence?, let end?):
            silence.moment < end.moment
                ? (silence.moment, silence.reason) : (end.moment, end.reason)
        case (let timer?, nil), (nil, let timer?): (timer.moment, timer.reason)
        case (nil, nil): nil
        }
    }

    package mutating func next() -> Output? {
        guard taken < outputs.count else {
            outputs.removeAll(keepingCapacity: true)
            taken = 0
            return nil
        }
        taken += 1
        return outputs[taken - 1]
    }

    // MARK: Asking

    mutating func ask(_ question: Question, _ client: ClientID, since: Moment, at now: Moment) {
        if question.group.upstreams.isEmpty {
            outputs.append(.fail(client, .noUpstream))
            return
        }
        guard waiterCount < limits.waiters else {
            outputs.append(.fail(client, .limit))
            return
        }
        let sharedKey = SharedKey(name: question.name, selector: question.selector)
        if let number = shared[sharedKey] {
            exchanges[number]?.waiters.append(client)
            waiterCount += 1
            return
        }
        guard makeRoom(for: question.sandbox, at: now) else {
            return enqueue(QueryQueue.Entry(question: question, client: client, since: since))
        }
        begin(question, sharedKey, for: client, since: since, at: now)
    }

    /// Prefetches a cache entry that is about to expire.
    package mutating func refresh(_ question: Question, at now: Moment) {
        let sharedKey = SharedKey(name: question.name, selector: question.selector)
        // A prefetch never takes the slot of a client's question.
        guard !question.group.upstreams.isEmpty, shared[sharedKey] == nil,
            exchanges.count < limits.exchanges
        else { return }
        begin(question, sharedKey, for: nil, since: now, at: now)
    }

    private mutating func begin(
        _ question: Question,
        _ sharedKey: SharedKey,
        for client: ClientID?,
        since: Moment,
        at now: Moment
    ) {
        nextNumber += 1
        let number = nextNumber
        let exchange = spares.popLast() ?? Exchange(question)
        exchange.begin(question, number: number, at: now)
        exchange.askedAt = since
        order(question.group, into: &exchange.order)
        if !cache.isEmpty {
            key.load(question.name)
            exchange.hasStale = cache.find(key, question.selector, at: now)?.isStale == true
        }
        if let client {
            exchange.waiters.append(client)
            waiterCount += 1
        }
        exchanges.set(number, to: exchange)
        shared[sharedKey] = number
        addLoad(1, to: question.sandbox)
        ends.insert(
            Timer(
                moment: since.advanced(milliseconds: Self.exchangeMilliseconds),
                subject: number,
                reason: .exchangeOver
            )
        )
        if exchange.hasStale {
            ends.insert(
                Timer(
                    moment: now.advanced(milliseconds: Self.staleMilliseconds),
                    subject: number,
                    reason: .clientImpatient
                )
            )
        }
        askNext(exchange, at: now)
        probe(exchange, at: now)
    }

    // MARK: Ending exchanges

    /// Gives an open probe an exchange of its own, so that a slower upstream can recover too.
    private mutating func detachProbe(of exchange: Exchange, at now: Moment) {
        guard let place = exchange.open.firstIndex(where: { attempts[$0]?.isProbe == true }),
            var probe = attempts[exchange.open[place]]
        else { return }
        let attempt = exchange.open.remove(at: place)
        probe.exchange = beginProbe(exchange.question, at: now)
        probe.exchange.open = [attempt]
        attempts.set(attempt, to: probe)
    }

    /// An exchange without clients, retries and a place in the cache.
    mutating func beginProbe(_ question: Question, at now: Moment) -> Exchange {
        let own = Exchange(question)
        nextNumber += 1
        own.begin(question, number: nextNumber, at: now)
        own.asked = Self.attemptsMax
        own.isOutdated = true
        exchanges.set(own.number, to: own)
        addLoad(1, to: own.question.sandbox)
        let limit = now.advanced(milliseconds: UpstreamHealth.waitMillisecondsMax)
        ends.insert(Timer(moment: limit, subject: own.number, reason: .exchangeOver))
        return own
    }

    /// An attempt failed: asks the next upstream, or gives up when none is left.
    mutating func moveOn(_ exchange: Exchange, at now: Moment) {
        // A held reply may have waited for this attempt.
        if settle(exchange, at: now) { return }
        if exchange.asked < exchange.order.count {
            askNext(exchange, at: now)
        } else if exchange.open.isEmpty {
            giveUp(exchange, at: now)
        } else if exchange.open.allSatisfy({ isOverdue($0, at: now) }) {
            // No timer is left that would ask the silent ones again.
            askNext(exchange, at: now)
        }
    }

    mutating func finish(
        _ exchange: Exchange,
        _ reply: UpstreamReply,
        of upstream: Upstream,
        at now: Moment
    ) {
        detachProbe(of: exchange, at: now)
        end(exchange, at: now)
        if !exchange.isOutdated, reply.lifetimeSeconds > 0 || !cache.isEmpty {
            key.load(exchange.question.name)
            cache.insert(
                key,
                exchange.question.selector,
                reply,
                secondsMax: !exchange.question.group.caches(upstream)
                    ? 0 : upstream.isStub ? limits.stubSeconds : .max,
                name: exchange.question.name,
                at: now
            )
        }
        for client in exchange.waiters {
            outputs.append(.answer(client, reply, age: 0, isStale: false))
        }
    }

    private mutating func giveUp(_ exchange: Exchange, at now: Moment) {
        end(exchange, at: now)
        // A truncated reply is better than none: the client may retry over TCP. The same holds for
        // the reply of a server that does not recurse, when all upstreams are of that kind.
        let isAllLame = exchange.lame.count == exchange.order.count
        if let reply = exchange.truncated ?? (isAllLame ? exchange.lameReply : nil) {
            for client in exchange.waiters {
                outputs.append(.answer(client, reply, age: 0, isStale: false))
            }
            return
        }
        key.load(exchange.question.name)
        let selector = exchange.question.selector
        if exchange.hasStale, let cached = cache.find(key, selector, at: now), cached.isStale {
            cache.postpone(cached.place, at: now, milliseconds: Self.staleRetryMilliseconds)
            answer(exchange.waiters, from: cached)
            return
        }
        let failure: Failure =
            if exchange.isLooped { .loop } else if exchange.sawReply {
                .noUsableReply(extendedError: exchange.extendedError)
            } else { .noReply }
        let note = UpstreamReply(code: 2, extendedError: exchange.extendedError)
        if !exchange.isOutdated { cache.insertFailure(key, selector, note, at: now) }
        for client in exchange.waiters { outputs.append(.fail(client, failure)) }
    }

    /// The clients have waited long enough and get the stale reply; the exchange continues for the
    /// cache.
    private mutating func answerStale(_ exchange: Exchange, at now: Moment) {
        key.load(exchange.question.name)
        guard let cached = cache.find(key, exchange.question.selector, at: now), cached.isStale
        else {
            return
        }
        waiterCount -= exchange.waiters.count
        answer(exchange.waiters, from: cached)
        exchange.waiters = []
    }

    private mutating func answer(_ clients: [ClientID], from cached: ReplyCache.Found) {
        for client in clients {
            outputs.append(.answer(client, cache[cached.place], age: cached.age, isStale: true))
        }
    }

    /// Removes an exchange with its attempts.
    mutating func end(_ exchange: Exchange, at now: Moment) {
        guard exchanges.remove(exchange.number) != nil else { return }
        // Callers may read it until the next one begins.
        if spares.count < Self.sparesMax { spares.append(exchange) }
        let question = exchange.question
        let sharedKey = SharedKey(name: question.name, selector: question.selector)
        // After a flush of the cache, a later exchange may have taken this key.
        if !exchange.isOutdated { shared.removeValue(forKey: sharedKey) }
        waiterCount -= exchange.waiters.count
        addLoad(-1, to: question.sandbox)
        for attempt in exchange.open {
            guard let open = attempts.remove(attempt) else { continue }
            if open.isProbe { change(open.upstream) { $0.isProbed = false } }
            if open.isProbe || now.milliseconds(since: open.sentAt) >= Self.silenceMilliseconds {
                change(open.upstream) { $0.stayedSilent(since: exchange.since, at: now) }
            }
            outputs.append(.close(attempt: attempt))
        }
    }

    mutating func closed(_ number: UInt64) -> OpenAttempt? {
        guard let open = attempts.remove(number) else { return nil }
        open.exchange.open.removeAll { $0 == number }
        if open.isProbe { change(open.upstream) { $0.isProbed = false } }
        outputs.append(.close(attempt: number))
        return open
    }

    mutating func change(
        _ upstream: Upstream,
        _ body: (inout UpstreamHealth) -> Void
    ) {
        if health.count >= Self.upstreamsMax, health[upstream] == nil { forgetUpstream() }
        body(&health[upstream, default: UpstreamHealth()])
    }

    /// Evicts the upstream asked longest ago.
    ///
    /// Removed sandboxes leave behind the upstreams that were asked from their namespaces.
    private mutating func forgetUpstream() {
        func askedAt(_ upstream: Upstream) -> Moment { health[upstream]?.askedAt ?? .zero }
        let oldest = health.keys.sorted().min { askedAt($0) < askedAt($1) }
        if let oldest { health[oldest] = nil }
    }

    // MARK: Flushing

    /// Flushes a name and the names below it from the cache, or all names; returns the number of
    /// removed replies.
    ///
    /// Replies to open exchanges may be outdated: they still go to the waiting clients, but not to
    /// the cache.
    package mutating func flush(_ name: DomainName?) -> Int {
        for number in exchanges.keys {
            guard let exchange = exchanges[number] else { continue }
            let question = exchange.question
            if let name, !question.name.isAtOrBelow(name) { continue }
            exchange.isOutdated = true
            shared[SharedKey(name: question.name, selector: question.selector)] = nil
        }
        return cache.forget(atOrBelow: name ?? .root)
    }
}
