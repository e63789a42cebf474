import Base

/// The state of open exchanges.
extension Forwarder {
    struct SharedKey: Hashable {
        let name: DomainName
        let selector: ReplyCache.Selector

        func hash(into hasher: inout Hasher) {
            hasher.combine(name)
            hasher.combine(selector.word)
        }
    }

    /// An open question.
    ///
    /// A class, so that it is changed in place; only this engine holds references to it.
    final class Exchange {
        private(set) var number: UInt64 = 0
        private(set) var question: Question
        /// Indices into the group's upstreams, in the order in which they are asked.
        var order: [Int] = []
        private(set) var since = Moment.zero
        /// When its first client asked, who may have waited in the queue.
        var askedAt = Moment.zero
        var waiters: [ClientID] = []
        /// Number of attempts in turn, retransmissions included.
        var asked = 0
        /// Attempts that may still receive a reply.
        var open: [UInt64] = []
        var strange = 0
        var truncated: UpstreamReply?
        /// Upstreams that cannot parse a question with an OPT record.
        var plain: [Upstream] = []
        /// Upstreams that do not recurse, and the reply of one of them.
        var lame: [Upstream] = []
        var lameReply: UpstreamReply?
        var turns = Turns()
        /// Whether its reply stays out of the cache: that was flushed since, or has the answer already.
        var isOutdated = false
        var sawReply = false
        var isLooped = false
        var extendedError: UInt16?
        /// Whether the cache has a stale reply for the clients.
        var hasStale = false

        init(_ question: Question) { self.question = question }

        /// Starts anew, and keeps the memory of its lists.
        func begin(_ question: Question, number: UInt64, at now: Moment) {
            (self.question, self.number, since) = (question, number, now)
            order.removeAll(keepingCapacity: true)
            waiters.removeAll(keepingCapacity: true)
            open.removeAll(keepingCapacity: true)
            if truncated != nil || lameReply != nil || !plain.isEmpty {
                (truncated, lameReply, plain, lame) = (nil, nil, [], [])
            }
            if turns.held != nil || !turns.failed.isEmpty { turns = Turns() }
            (asked, strange, extendedError) = (0, 0, nil)
            (isOutdated, sawReply, isLooped, hasStale) = (false, false, false, false)
        }
    }

    /// What the upstreams of an exchange have said so far.
    struct Turns {
        /// The reply of the earliest upstream that has given one, while others before it may still answer.
        var held: (reply: UpstreamReply, upstream: Upstream)?
        /// Those that will not answer, and whether they have refused the name.
        var failed: [Upstream: Bool] = [:]
    }

    struct OpenAttempt {
        var exchange: Exchange
        let upstream: Upstream
        let transport: Transport
        let hasEDNS: Bool
        let isProbe: Bool
        let sentAt: Moment
    }

    struct Timer: Comparable {
        let moment: Moment
        /// The number of an attempt or an exchange.
        let subject: UInt64
        let reason: WakeReason

        static func < (left: Timer, right: Timer) -> Bool {
            let (earlier, later) = (left.moment.nanoseconds, right.moment.nanoseconds)
            return earlier == later ? left.subject < right.subject : earlier < later
        }

        static func == (left: Timer, right: Timer) -> Bool {
            left.moment.nanoseconds == right.moment.nanoseconds && left.subject == right.subject
        }
    }
}
