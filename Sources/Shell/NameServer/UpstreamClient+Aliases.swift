import Base
import DNSWire
import Names

/// Converts upstream replies to the clients' answers and follows their aliases.
extension UpstreamClient {
    /// Queues the answer for a client, or the next query if the reply leaves an alias unresolved.
    mutating func deliver(
        _ reply: UpstreamReply,
        _ age: ForwardedReply.Age,
        to done: Waiting,
        at now: Moment
    ) {
        let isOpen = reply.isOpenAlias && done.question.profile == .waggle
        var (reply, age) = (reply, age)
        let source: QueryLogEntry.Source = age.isStale ? .cache : .upstream
        if isOpen || done.question.hasChain {
            var question = done.question
            let start = MessageSize.header + question.questionBytes
            var chain = question.chain ?? AliasChain(at: question.askedName, start: start)
            guard chain.add(reply, age, type: question.type) else {
                counters.add(.forwardFailures)
                return deliver(ExtendedError(.networkError), to: done, at: now)
            }
            if isOpen {
                hasOpenAliases = true
                counters.add(.forwardAnswers)
                question.chain = chain
                question.askedAt = done.since
                return outbox.add(question, slot: done.slot, for: done.client)
            }
            (reply, age) = (chain.reply, .fresh)
        }
        done.question.route.adapt(&reply)
        counters.add(.forwardAnswers)
        counters.addGiven(reply.code, slot: done.slot)
        counters.forwarding.note(from: done.since, to: now)
        if reply.answerCount == 0, !reply.isTruncated {
            noteFailure(of: done.question, code: reply.code)
        }
        queue(for: done.client, done.question, from: source, since: done.since, at: now) {
            ForwardedReply.append(reply, age, for: done.question, to: &$0)
        }
    }

    /// Limits the time of all exchanges for a client together to that of one.
    mutating func bound(_ client: Forwarder.ClientID, since start: Moment) {
        deadlines.add(client, start.advanced(milliseconds: Forwarder.exchangeMilliseconds))
    }

    /// Answers clients whose exchanges took too long with a failure.
    mutating func expireClients(at now: Moment) {
        let expired = deadlines.expire(at: now) { [waiting] in waiting.contains($0.number) }
        for client in expired {
            guard let done = waiting.remove(client.number) else { continue }
            counters.add(.forwardFailures)
            deliver(ExtendedError(.noReachableAuthority), to: done, at: now)
        }
    }

    /// SERVFAIL, including its counters and log entry.
    mutating func deliver(_ error: ExtendedError, to done: Waiting, at now: Moment) {
        counters.add(ResponseCode.servFail)
        counters.sandboxes.add(.servFail, 1, slot: done.slot)
        counters.forwarding.note(from: done.since, to: now)
        noteFailure(of: done.question, code: UpstreamReply.servFailCode)
        queue(for: done.client, done.question, from: .upstream, since: done.since, at: now) {
            $0 += ForwardedReply.failure(error, for: done.question)
        }
    }

    private func noteFailure(of question: ForwardQuestion, code: UInt16) {
        guard question.type == .a else { return }
        let labels = question.askedName.bytes
        inbox.failedQueries.note(labels.span, from: question.route.sandbox, code: code)
    }

    /// Puts the reply that `write` appends into the outbox, and passes it to the query's readers.
    mutating func queue(
        for client: Client,
        _ question: ForwardQuestion,
        from source: QueryLogEntry.Source,
        since: Moment,
        at now: Moment,
        _ write: (inout [UInt8]) -> Void
    ) {
        let start = outbox.bytes.count
        outbox.add(for: client, write)
        guard let logged = question.logged else { return }
        let (reply, took) = (Array(outbox.bytes[start...]), now.nanoseconds &- since.nanoseconds)
        for tap in logged.taps {
            tap.write(reply.span, to: logged.asker, source: source, nanoseconds: took, counters)
        }
    }

    /// Answers from the cached reply for an alias's target; false if an upstream must be asked.
    mutating func answerFromCache(
        _ question: Forwarder.Question,
        for client: Waiting,
        at now: Moment
    ) -> Bool {
        key.load(question.name)
        guard let found = forwarder.cache.find(key, question.selector, at: now),
            !found.isStale || found.isPostponed
        else { return false }
        if found.isFailure {
            counters.add(.cacheFailures)
            deliver(ExtendedError(.cachedError), to: client, at: now)
            return true
        }
        counters.add(found.isStale ? .cacheStale : .cacheHits)
        let age = ForwardedReply.Age(seconds: found.age, isStale: found.isStale)
        deliver(forwarder.cache[found.place], age, to: client, at: now)
        if found.wantsRefresh { forwarder.refresh(question, at: now) }
        return true
    }
}
