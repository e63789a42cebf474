import Base
import HeapModule

/// What happens when exchanges or sockets run out.
extension Forwarder {
    mutating func addLoad(_ difference: Int, to sandbox: Int) {
        let (number, new) = (UInt64(sandbox) + 1, queue.load(of: sandbox) + difference)
        if new > 0 { queue.loads.set(number, to: new) } else { queue.loads.remove(number) }
    }

    /// Makes room for one more exchange of a sandbox; false when that sandbox already has its
    /// share.
    mutating func makeRoom(for sandbox: Int, at now: Moment) -> Bool {
        if exchanges.count < limits.exchanges { return true }
        let own = queue.load(of: sandbox)
        let active = queue.loads.count + (own == 0 ? 1 : 0)
        if own >= max(1, limits.exchanges / active) { return false }
        var greediest = sandbox
        for other in queue.loads.keys.map({ Int($0 - 1) })
        where queue.load(of: other) > queue.load(of: greediest) {
            greediest = other
        }
        let newest = exchanges.keys.last { exchanges[$0]?.question.sandbox == greediest }
        guard greediest != sandbox, let yielded = newest.flatMap({ exchanges[$0] }) else {
            return false
        }
        end(yielded, at: now)
        for client in yielded.waiters {
            enqueue(
                QueryQueue.Entry(question: yielded.question, client: client, since: yielded.askedAt)
            )
        }
        return true
    }

    mutating func enqueue(_ entry: QueryQueue.Entry) {
        queue.add(entry)
        if queue.count > limits.waiters, let surplus = queue.takeSurplus() {
            outputs.append(.fail(surplus.client, .limit))
        }
    }

    /// Gives the free exchanges to queries that wait, and fails those whose time is over.
    mutating func serveQueue(at now: Moment) {
        if queue.count == 0 { return }
        while let late = queue.takeExpired(at: now) { outputs.append(.fail(late.client, .limit)) }
        while exchanges.count < limits.exchanges,
            let next = queue.takeNext()
        {
            ask(next.question, next.client, since: next.since, at: now)
        }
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
