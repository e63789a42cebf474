import Base
import ClusterWire
import SwarmCore

/// The connection of a node, or of a stranger.
final class PortLink {
    let id: Dispatch.LinkID
    let address: IPAddress
    let stream: SecureStream<NodeMessage>
    /// Whether the other side has a certificate of this swarm.
    var isKnown = false
    /// The public key of a certificate that has expired; only a request for it may renew it.
    var expiredKey: [UInt8]?
    /// What came after the messages that wait while the stream is paused.
    var fault: StreamFault?
    /// The call whose body TCP holds back while the node is slow, and its parts that wait here.
    var body: (pipe: CallPipe, unsentParts: Int)?
    /// Whether frames wait to be sent in this turn.
    var isQueued = false
    /// The unsent bytes that the table has counted.
    fileprivate(set) var unsentCounted = 0
    private var sentCounted = 0
    private let acceptedAt: Moment
    private var partSince: Moment?
    private var unsentSince: Moment?
    private var endingSince: Moment?

    init(
        _ id: Dispatch.LinkID,
        _ address: IPAddress,
        _ stream: SecureStream<NodeMessage>,
        at now: Moment
    ) {
        self.id = id
        self.address = address
        self.stream = stream
        acceptedAt = now
    }

    /// Lets the writer of a body go on once the socket has taken most of it.
    func admitParts() {
        guard let (pipe, parts) = body, parts > 0, stream.unsentCount <= NodeCall.partBytes else {
            return
        }
        body?.unsentParts = 0
        pipe.addCredits(parts)
    }

    /// Notes since when the other side lets this one wait.
    fileprivate func note(hasNews: Bool, at now: Moment) {
        let isWaiting = stream.hasPart && !stream.isPaused
        partSince = isWaiting ? (hasNews ? now : partSince ?? now) : nil
        let hasSent = stream.sentTotal != sentCounted
        sentCounted = stream.sentTotal
        unsentSince =
            stream.unsentCount == 0 || body != nil ? nil : hasSent ? now : unsentSince ?? now
        endingSince = stream.isEnding ? endingSince ?? now : nil
    }

    /// When the connection is closed if nothing happens, and how that is counted.
    func deadline(_ limits: PortLimits) -> (moment: Moment, reason: PortCounters.Counter)? {
        if let endingSince {
            return (endingSince.advanced(milliseconds: limits.endMilliseconds), .refusedUnread)
        }
        if !stream.isOpen {
            let end = acceptedAt.advanced(milliseconds: limits.handshakeMilliseconds)
            return (end, .refusedHandshakeTime)
        }
        let part = partSince?.advanced(milliseconds: limits.frameMilliseconds)
        let unread = unsentSince?.advanced(milliseconds: limits.unreadMilliseconds)
        if let part, part <= unread ?? .distantFuture { return (part, .refusedFrameTime) }
        return unread.map { ($0, .refusedUnread) }
    }
}

/// All connections, and how many strangers are among them.
struct PortLinkTable {
    private(set) var links: [UInt64: PortLink] = [:]
    var passed = PassedConnections()
    private var strangers: [IPAddress: Int] = [:]
    private var strangerCount = 0
    private var last: UInt64 = 0
    /// The bytes that wait for all nodes.
    private(set) var unsent = 0
    /// No connection has a deadline before.
    private(set) var nextDeadline = Moment.distantFuture

    subscript(token: UInt64) -> PortLink? { links[token] }

    mutating func newToken() -> UInt64 {
        last += 1
        return last
    }

    mutating func add(_ link: PortLink) {
        links[link.id.raw] = link
        strangers[link.address, default: 0] += 1
        strangerCount += 1
    }

    mutating func remove(_ link: PortLink) {
        guard links.removeValue(forKey: link.id.raw) != nil else { return }
        unsent -= link.unsentCounted
        if !link.isKnown { release(link) }
    }

    /// Notes what a connection waits for now.
    ///
    /// `hasNews`: whether a message arrived just before.
    mutating func settle(_ link: PortLink, _ limits: PortLimits, hasNews: Bool, at now: Moment) {
        link.note(hasNews: hasNews, at: now)
        unsent += link.stream.unsentCount - link.unsentCounted
        link.unsentCounted = link.stream.unsentCount
        nextDeadline = min(nextDeadline, link.deadline(limits)?.moment ?? .distantFuture)
    }

    /// The connections whose time is over.
    mutating func takeDue(_ limits: PortLimits, at now: Moment) -> [PortLink] {
        if nextDeadline > now { return [] }
        var due: [PortLink] = []
        nextDeadline = .distantFuture
        for link in links.values {
            guard let moment = link.deadline(limits)?.moment else { continue }
            if moment <= now { due.append(link) } else { nextDeadline = min(nextDeadline, moment) }
        }
        return due
    }

    /// The other side has proved to be a node.
    mutating func welcome(_ link: PortLink) {
        if !link.isKnown { release(link) }
        link.isKnown = true
    }

    private mutating func release(_ link: PortLink) {
        strangerCount -= 1
        let count = strangers[link.address, default: 1] - 1
        strangers[link.address] = count == 0 ? nil : count
    }

    /// The connection that has to go because there are too many; nil if there are not.
    ///
    /// It is the oldest one of the address with the most strangers, so that many connections from
    /// one address do not harm another.
    func excess(_ limits: PortLimits) -> PortLink? {
        guard let most = strangers.max(by: { $0.value < $1.value }),
            links.count > limits.linksMax || strangerCount > limits.strangersMax
                || most.value > limits.strangersPerAddressMax
        else { return nil }
        return links.values.filter { !$0.isKnown && $0.address == most.key }
            .min { $0.id < $1.id }
    }
}
