package import Base

extension Forwarder {
    package struct Limits: Hashable, Sendable {
        /// Maximum number of open exchanges.
        package let exchanges: Int
        /// Maximum number of clients that wait for exchanges, and of those that wait to begin one.
        package let waiters: Int
        package let cacheEntries: Int
        /// Maximum cache time for replies of a resolver on the same machine.
        ///
        /// That resolver has its own cache and notices sooner when the machine changes networks.
        package let stubSeconds: UInt32

        package init(exchanges: Int, cacheEntries: Int, stubSeconds: UInt32 = 5) {
            precondition(exchanges > 0, "a forwarder needs room for one exchange")
            self.exchanges = exchanges
            self.stubSeconds = stubSeconds
            waiters = exchanges * 16
            self.cacheEntries = cacheEntries
        }
    }

    /// A client that waits for an answer; the name server assigns the number.
    package struct ClientID: Hashable, Sendable {
        package let number: UInt64

        package init(number: UInt64) {
            self.number = number
        }
    }

    /// A question and the upstreams to ask.
    package struct Question: Sendable {
        /// Folded labels, without the root byte.
        package let name: DomainName
        package let type: RecordType
        package let dnssecOK: Bool
        package let checkingDisabled: Bool
        /// Whether to ask with the AD flag (RFC 6840 §5.7).
        package var asksAuthentic = false
        package let group: UpstreamGroup
        /// The slot of the asking sandbox; capacity is shared fairly between sandboxes.
        package let sandbox: Int

        package init(
            name: DomainName,
            type: RecordType,
            dnssecOK: Bool,
            checkingDisabled: Bool,
            group: UpstreamGroup,
            sandbox: Int
        ) {
            self.name = name
            self.type = type
            self.dnssecOK = dnssecOK
            self.checkingDisabled = checkingDisabled
            self.group = group
            self.sandbox = sandbox
        }

        package var selector: ReplyCache.Selector {
            var selector = ReplyCache.Selector(
                type: type,
                dnssecOK: dnssecOK,
                checkingDisabled: checkingDisabled,
                group: group.id
            )
            selector.asksAuthentic = asksAuthentic
            return selector
        }
    }

    package enum Transport: Hashable, Sendable {
        case datagram
        case stream
    }

    /// One message to one upstream, from a new socket with a new id.
    package struct Attempt: Sendable {
        /// Ascending; never reused.
        package let number: UInt64
        package let upstream: Upstream
        package let transport: Transport
        package let hasEDNS: Bool
        /// Whether to randomise the case of the name's letters and check it in the reply.
        package let variesLetters: Bool
        package let question: Question
    }

    package enum Input: Sendable {
        case ask(Question, client: ClientID)
        /// A reply to the question of the attempt with this number.
        case reply(attempt: UInt64, UpstreamReply)
        /// A message that is not a reply to the question.
        case strange(attempt: UInt64)
        /// A reply whose name differs from the question only in the case of letters.
        case otherLetters(attempt: UInt64)
        /// The port is closed, or the connection ended.
        case unreachable(attempt: UInt64)
        /// No socket was available, which is not a failure of the upstream.
        case noSocket(attempt: UInt64)
        /// The upstream sent the question back to this server as a client.
        case looped(attempt: UInt64)
    }

    package enum Output: Sendable {
        case send(Attempt)
        /// The attempt's socket is no longer needed; sent once for each attempt.
        case close(attempt: UInt64)
        /// `age`: seconds since the reply arrived.
        case answer(ClientID, UpstreamReply, age: UInt32, isStale: Bool)
        case fail(ClientID, Failure)
    }

    package enum Failure: Hashable, Sendable {
        case noUpstream
        /// The maximum number of exchanges is open, and the query cannot wait any longer.
        case limit
        case noReply
        /// Every upstream replied, none conclusively; with the last extended error.
        case noUsableReply(extendedError: UInt16?)
        /// The question returns to its sender.
        case loop
    }

    package enum WakeReason: Sendable {
        case attemptSilent
        case clientImpatient
        case turnOver
        case exchangeOver
        case queueOver
    }

    /// The state of an upstream for reports.
    package struct UpstreamReport: Hashable, Sendable {
        package let upstream: Upstream
        package let isDown: Bool
        package let roundTripMicroseconds: UInt64
        /// Consecutive failures.
        package let failures: Int
        /// Attempts, conclusive replies and failures since the upstream was first asked.
        package let askedCount: UInt64
        package let replyCount: UInt64
        package let failureCount: UInt64

        init(_ upstream: Upstream, _ health: UpstreamHealth) {
            self.upstream = upstream
            isDown = health.isDown
            roundTripMicroseconds = health.smoothedMicroseconds
            failures = health.failures
            askedCount = health.askedCount
            replyCount = health.replyCount
            failureCount = health.failureCount
        }
    }
}
