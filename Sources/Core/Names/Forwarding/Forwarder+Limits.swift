import Base
import HeapModule

/// What happens when exchanges or sockets run out.
extension Forwarder {
    private func load(of sandbox: Int) -> Int { loads[UInt64(sandbox) + 1] ?? 0 }

    mutating func addLoad(_ difference: Int, to sandbox: Int) {
        let (number, new) = (UInt64(sandbox) + 1, load(of: sandbox) + difference)
        if new > 0 { loads.set(number, to: new) } else { loads.remove(number) }
    }

    /// Makes room for one more exchange of a sandbox; false when that sandbox already has its
    /// share.
    mutating func makeRoom(for sandbox: Int, at now: Moment) -> Bool {
        if exchanges.count < limits.exchanges { return true }
        let own = load(of: sandbox)
        let active = loads.count + (own == 0 ? 1 : 0)
        if own >= max(1, limits.exchanges / active) { return false }
        var greediest = sandbox
        for other in loads.keys.map({ Int($0 - 1) }) where load(of: other) > load(of: greediest) {
            greediest = other
        }
        let oldest = exchanges.keys.first { exchanges[$0]?.question.sandbox == greediest }
        guard greediest != sandbox, let yielded = oldest.flatMap({ exchanges[$0] }) else {
            return false
        }
        end(yielded, at: now)
        for client in yielded.waiters { outputs.append(.fail(client, .limit)) }
        return true
    }

    /// Fails the query of an attempt without a socket, unless another attempt can get a reply.
    mutating func lackedSocket(_ attempt: UInt64, at now: Moment) {
        guard let exchange = closed(attempt)?.exchange else { return }
        if let other = exchange.open.last {
            // The timer of the lost attempt would have started the next one.
            let retry = now.advanced(milliseconds: Self.silenceMilliseconds)
            silences.insert(Timer(moment: retry, subject: other, reason: .attemptSilent))
            return
        }
        end(exchange, at: now)
        for client in exchange.waiters { outputs.append(.fail(client, .limit)) }
    }
}
