import Base

/// Processes replies.
extension Forwarder {
    mutating func replied(_ number: UInt64, _ reply: UpstreamReply, at now: Moment) {
        guard let open = attempts[number] else { return }
        let elapsed = (now.nanoseconds - open.sentAt.nanoseconds) / 1000
        change(open.upstream) {
            $0.replied(after: elapsed, isUsable: reply.isConclusive, at: now)
            if reply.hasOPT, open.hasEDNS { $0.showsOPT = true }
        }
        _ = closed(number)
        let exchange = open.exchange
        if open.isProbe, overtakes(open.upstream, in: exchange) { return }
        exchange.sawReply = true
        if reply.isTruncated, open.transport == .datagram {
            exchange.truncated = reply
            send(
                exchange,
                to: open.upstream,
                over: .stream,
                round: 0,
                isPlain: !open.hasEDNS,
                at: now
            )
        } else if reply.isConclusive {
            if exchange.plain.contains(open.upstream) {
                change(open.upstream) { $0.lacksEDNS(at: now) }
            }
            conclude(exchange, reply, of: open.upstream, at: now)
        } else if open.hasEDNS, reply.mayRefuseEDNS {
            exchange.plain.append(open.upstream)
            send(exchange, to: open.upstream, over: open.transport, round: 0, at: now)
        } else {
            exchange.turns.failed[open.upstream] = reply.isRefusal
            if let error = reply.extendedError { exchange.extendedError = error }
            if reply.isLame, !exchange.lame.contains(open.upstream) {
                exchange.lame.append(open.upstream)
                exchange.lameReply = reply
            }
            moveOn(exchange, at: now)
        }
    }

    mutating func strange(_ number: UInt64, at now: Moment) {
        guard let open = attempts[number] else { return }
        let exchange = open.exchange
        exchange.strange += 1
        if exchange.strange == Self.strangeMax, open.transport == .datagram {
            // An attacker can keep guessing ids over UDP, but cannot join a TCP connection.
            _ = closed(number)
            send(exchange, to: open.upstream, over: .stream, round: 0, at: now)
        }
    }
}
