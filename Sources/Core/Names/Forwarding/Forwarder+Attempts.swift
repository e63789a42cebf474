import Base
import HeapModule

/// Chooses the upstream for each attempt, and sends it.
extension Forwarder {
    /// Upstreams that are up in the given order, then the others.
    func order(_ group: UpstreamGroup, into order: inout [Int]) {
        // A single upstream is asked whatever its state.
        if group.upstreams.count == 1 { return order.append(0) }
        var up = 0
        for place in group.upstreams.indices {
            let isDown = health[group.upstreams[place]]?.isDown == true
            order.insert(place, at: isDown ? place : up)
            if !isDown { up += 1 }
        }
    }

    /// Sends the next attempt in turn, unless the limit is reached.
    mutating func askNext(_ exchange: Exchange, at now: Moment) {
        guard exchange.asked < Self.attemptsMax else { return }
        let upstreams = exchange.question.group.upstreams
        var next = (
            upstream: upstreams[exchange.order[exchange.asked % exchange.order.count]], round: 0
        )
        if exchange.asked >= exchange.order.count {
            let silent = exchange.order.map { upstreams[$0] }.filter {
                exchange.turns.failed[$0] == nil
            }
            .map { (upstream: $0, round: max(1, turns(of: $0, in: exchange).count)) }
            guard let least = silent.min(by: { $0.round < $1.round }) else { return }
            next = least
        }
        exchange.asked += 1
        send(exchange, to: next.upstream, over: .datagram, round: next.round, at: now)
    }

    /// Sends the question also to an upstream that is down, if a probe is due, to see whether it
    /// has recovered.
    mutating func probe(_ exchange: Exchange, at now: Moment) {
        guard exchange.open.count == 1, exchange.order.count > 1 else { return }
        let first = attempts[exchange.open[0]]?.upstream
        for upstream in exchange.question.group.upstreams
        where upstream != first && health[upstream]?.isDueForProbe(at: now) == true {
            // The client's name may be one that hangs there, so every other probe has its own.
            if health[upstream]?.takesOwnProbe() == true {
                return sendOwnProbe(to: upstream, beside: exchange.question, at: now)
            }
            change(upstream) { $0.isProbed = true }
            send(exchange, to: upstream, over: .datagram, round: 0, isProbe: true, at: now)
            return
        }
    }

    mutating func send(
        _ exchange: Exchange,
        to upstream: Upstream,
        over transport: Transport,
        round: Int,
        isPlain: Bool = false,
        isProbe: Bool = false,
        at now: Moment
    ) {
        var state = UpstreamHealth()
        change(upstream) {
            $0.asked(at: now)
            state = $0
        }
        let transport = upstream.isStreamOnly ? .stream : transport
        // Some upstreams drop messages with an OPT record; retry without one if the upstream never
        // sent any.
        let isPlain = isPlain || round > 0 && !state.showsOPT
        nextNumber += 1
        let attempt = Attempt(
            number: nextNumber,
            upstream: upstream,
            transport: transport,
            hasEDNS: !isPlain && !exchange.plain.contains(upstream)
                && state.speaksEDNS(at: now),
            variesLetters: state.keepsLetters && !upstream.address.address.isPrivate,
            question: exchange.question
        )
        let open = OpenAttempt(
            exchange: exchange,
            upstream: upstream,
            transport: transport,
            hasEDNS: attempt.hasEDNS,
            isProbe: isProbe,
            sentAt: now
        )
        attempts.set(attempt.number, to: open)
        exchange.open.append(attempt.number)
        outputs.append(.send(attempt))
        if isProbe { return }
        // The timeout doubles with each round over the list.
        var wait = min(
            state.waitMilliseconds << UInt64(min(round, 4)),
            UpstreamHealth.waitMillisecondsMax
        )
        // The next upstream's reply, that to a probe, and this one's after a restart have to come within its second.
        let isLastBesideSilent = exchange.asked == exchange.order.count && exchange.open.count > 1
        let isAwaited = exchange.turns.held != nil && state.heardAt <= exchange.since
        if exchange.asked < exchange.order.count || isLastBesideSilent || isAwaited {
            wait = min(wait, UpstreamHealth.firstMilliseconds)
        }
        let patience = transport == .stream ? UpstreamHealth.waitMillisecondsMax : wait
        silences.insert(
            Timer(
                moment: now.advanced(milliseconds: patience),
                subject: attempt.number,
                reason: .attemptSilent
            )
        )
    }
}
