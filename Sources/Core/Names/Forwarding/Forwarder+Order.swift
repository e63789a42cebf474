import Base
import HeapModule

/// Lets an earlier upstream's reply count, whatever a later one has said sooner.
///
/// A later one's reply is held while an earlier one that is up has the question. That one is asked
/// again, and gets a probe, which tells a slow name from a dead server.
extension Forwarder {
    /// What an upstream gets that answers nothing at all, and one that answers other questions.
    private static let (silentMilliseconds, slowMilliseconds): (UInt64, UInt64) = (1000, 3500)
    /// A single slow reply is no reason for a probe.
    private static let probeMilliseconds: UInt64 = 100
    /// Resolvers answer it without asking others.
    private static let probeName = try? DomainName("localhost")

    /// Ends the exchange with a reply, or holds that back.
    mutating func conclude(
        _ exchange: Exchange,
        _ reply: UpstreamReply,
        of upstream: Upstream,
        at now: Moment
    ) {
        let upstreams = exchange.question.group.upstreams
        if upstream == upstreams[0] { return finish(exchange, reply, of: upstream, at: now) }
        let known = exchange.turns.held?.upstream
        if upstreams.first(where: { $0 == upstream || $0 == known }) == upstream {
            exchange.turns.held = (reply, upstream)
        }
        for earlier in known == nil ? awaited(by: exchange, at: now).map(\.upstream) : [] {
            let last = exchange.open.last { attempts[$0]?.upstream == earlier }
            if let last, isOverdue(last, at: now) { askAgain(earlier, in: exchange, at: now) }
        }
        _ = settle(exchange, at: now)
    }

    /// Whether an earlier upstream that is up has not had the question yet.
    ///
    /// Only a probe gets ahead of one. Its reply then does not count, and its sender is asked in its turn.
    func overtakes(_ upstream: Upstream, in exchange: Exchange) -> Bool {
        let earlier = exchange.question.group.upstreams.prefix { $0 != upstream }
        return exchange.order.dropFirst(exchange.asked).contains {
            $0 < earlier.count && health[earlier[$0]]?.isDown != true
        }
    }

    /// Delivers a held reply once no earlier upstream is awaited; returns false if none is held.
    mutating func settle(_ exchange: Exchange, isOver: Bool = false, at now: Moment) -> Bool {
        guard var reply = exchange.turns.held?.reply, let sender = exchange.turns.held?.upstream
        else { return false }
        if !isOver, let due = awaited(by: exchange, at: now).map(\.until).max() {
            ends.insert(Timer(moment: due, subject: exchange.number, reason: .turnOver))
            return true
        }
        let earlier = exchange.question.group.upstreams.prefix { $0 != sender }
        reply.isSubstitute = !earlier.allSatisfy { exchange.turns.failed[$0] == true }
        finish(exchange, reply, of: sender, at: now)
        return true
    }

    /// An attempt has taken longer than usual; a late reply to it still counts.
    mutating func noteSilence(of open: OpenAttempt, at now: Moment) {
        let (exchange, upstream) = (open.exchange, open.upstream)
        if exchange.turns.held == nil {
            askNext(exchange, at: now)
        } else if awaited(by: exchange, at: now).contains(where: { $0.upstream == upstream }) {
            askAgain(upstream, in: exchange, at: now)
        }
        for earlier in exchange.question.group.upstreams.dropLast() {
            guard let state = health[earlier], !state.isDown, !state.isProbed,
                let first = turns(of: earlier, in: exchange).first, state.heardAt <= exchange.since,
                now.milliseconds(since: first.sentAt) >= Self.probeMilliseconds
            else { continue }
            sendOwnProbe(to: earlier, beside: exchange.question, at: now)
        }
    }

    /// Whether an attempt has taken longer than its upstream's usual round trip.
    func isOverdue(_ attempt: UInt64, at now: Moment) -> Bool {
        guard let open = attempts[attempt], let usual = health[open.upstream]?.waitMilliseconds
        else { return true }
        return now.milliseconds(since: open.sentAt) >= min(usual, UpstreamHealth.firstMilliseconds)
    }

    /// Asks an upstream for a name that says only whether it is alive.
    mutating func sendOwnProbe(to upstream: Upstream, beside question: Question, at now: Moment) {
        guard let name = Self.probeName else { return }
        let own = Question(
            name: name,
            type: .a,
            dnssecOK: false,
            checkingDisabled: false,
            group: question.group,
            sandbox: question.sandbox
        )
        change(upstream) { $0.isProbed = true }
        let exchange = beginProbe(own, at: now)
        send(exchange, to: upstream, over: .datagram, round: 0, isProbe: true, at: now)
    }

    /// Each wait is four times the last, so that few attempts cover a server's restart.
    private mutating func askAgain(_ upstream: Upstream, in exchange: Exchange, at now: Moment) {
        let open = turns(of: upstream, in: exchange)
        // The last attempts are kept for the first upstream, whose answer counts most.
        let limit = Self.attemptsMax - (upstream == exchange.question.group.upstreams[0] ? 0 : 2)
        guard exchange.asked < limit, open.last?.transport == .datagram else { return }
        exchange.asked += 1
        send(exchange, to: upstream, over: .datagram, round: 2 * open.count, at: now)
    }

    /// An upstream's open attempts without probes, the oldest first.
    func turns(of upstream: Upstream, in exchange: Exchange) -> [OpenAttempt] {
        exchange.open.compactMap { attempts[$0] }.filter { $0.upstream == upstream && !$0.isProbe }
    }

    /// The upstreams before the sender of the held reply that still have time.
    private func awaited(
        by exchange: Exchange,
        at now: Moment
    ) -> [(upstream: Upstream, until: Moment)] {
        exchange.question.group.upstreams.prefix { $0 != exchange.turns.held?.upstream }
            .compactMap { upstream in
                guard exchange.turns.failed[upstream] == nil, let state = health[upstream],
                    !state.isDown, let first = turns(of: upstream, in: exchange).first
                else { return nil }
                let isAlive = state.heardAt > exchange.since
                let until = first.sentAt.advanced(
                    milliseconds: isAlive ? Self.slowMilliseconds : Self.silentMilliseconds
                )
                return until > now ? (upstream, until) : nil
            }
    }
}
