import Base
import LinuxSystem
import OpenSSL
import Raft
import RaftWire

/// What the connections with other members bring.
enum PeerNews: Sendable {
    case received(ManagerMessage)
    /// Messages to this member were lost.
    case unreachable(RaftID)
    /// This member's process has ended.
    case gone(RaftID)
    /// A connection was closed because of what it brought, or because there were too many.
    case refused
}

/// The connections with other members, and the poller that watches them.
///
/// Each carries messages in one direction: a member opens those on which it sends.
struct PeerConnections: ~Copyable {
    private enum Token {
        static let inbox: UInt64 = 1
        static let listener: UInt64 = 2
        /// Connections to members, then those from members.
        static let links: UInt64 = 1 << 32
        static let streams: UInt64 = 1 << 48
    }

    private static let readBytesMax = 256 << 10

    let poller: Poller
    private let inbox: WakeSignal
    private let listener: Descriptor?
    private let settings: RaftNodeSettings
    private var security: PeerSecurity?
    var addresses: [RaftID: PeerAddress]
    private var members: [RaftID] = []
    private var links: [PeerLink] = []
    private var nextLink = Token.links
    private var streams: [UInt64: PeerStream] = [:]
    private var nextStream = Token.streams
    private var scratch = [UInt8](repeating: 0, count: readBytesMax)
    private var news: [PeerNews] = []
    /// As in `RaftNodeStatus`.
    private(set) var reachable: Set<RaftID> = []
    private(set) var faults: [RaftID: PeerFault] = [:]

    init(
        _ settings: RaftNodeSettings,
        _ inbox: WakeSignal,
        listener: consuming Descriptor?
    ) throws(SystemError) {
        let poller = try Poller()
        try poller.add(inbox.raw, token: Token.inbox, for: .read)
        if let raw = Self.raw(of: listener) {
            try poller.add(raw, token: Token.listener, for: .read)
        }
        self.init(settings, inbox, listener, poller)
    }

    private init(
        _ settings: RaftNodeSettings,
        _ inbox: WakeSignal,
        _ listener: consuming Descriptor?,
        _ poller: consuming Poller
    ) {
        self.settings = settings
        self.inbox = inbox
        self.listener = listener
        security = settings.security
        addresses = settings.addresses.mapValues { PeerAddress(endpoint: $0) }
        self.poller = poller
    }

    private static func raw(of descriptor: borrowing Descriptor?) -> Int32? {
        switch descriptor {
        case let descriptor?: descriptor.raw
        case nil: nil
        }
    }

    /// Removes and returns what happened since the last call, in order.
    mutating func takeNews() -> [PeerNews] {
        if news.isEmpty { return [] }
        defer { news = [] }
        return news
    }

    /// Handles an event of the poller.
    mutating func handle(_ event: Poller.Event, at now: Moment) {
        switch event.token {
        case Token.inbox: inbox.clear()
        case Token.listener: accept()
        case Token.streams...: if let stream = streams[event.token] { read(stream) }
        default:
            guard let link = links.first(where: { $0.token == event.token }) else { return }
            do throws(PeerFault) {
                try link.receive(event.ready, at: now, poller)
            } catch { isBroken(link, error, at: now) }
        }
    }

    // MARK: - Messages from members

    private mutating func accept() {
        guard let listening = Self.raw(of: listener) else { return }
        for _ in 0..<16 {
            guard let accepted = try? Sockets.accept(listening) else { return }
            open(PeerStream(token: nextStream, accepted.takeDescriptor()))
        }
    }

    /// Takes over a connection that `sender` opened; nil if another call has taken it.
    mutating func adopt(_ connection: consuming TLSConnection?, from sender: RaftID) {
        guard let connection else { return }
        let stream = PeerStream(token: nextStream, connection, from: sender)
        open(stream)
        // Messages may have come together with the greeting.
        read(stream)
    }

    private mutating func open(_ stream: PeerStream) {
        nextStream += 1
        if streams.count >= settings.streamsMax {
            // The oldest is closed; a peer that still needs it opens another.
            if let oldest = streams.keys.min() { close(oldest) }
            news.append(.refused)
        }
        let raw = stream.raw
        guard (try? poller.add(raw, token: stream.token, for: .read)) != nil else { return }
        streams[stream.token] = stream
    }

    private mutating func close(_ token: UInt64) {
        if let stream = streams.removeValue(forKey: token) { poller.remove(stream.raw) }
    }

    private mutating func read(_ stream: PeerStream) {
        let reading = stream.read(&scratch) { message in
            if case .raft(let message) = message {
                links.first { $0.peer == message.from && !$0.isForSnapshots }?.isReceived()
            }
            news.append(.received(message))
        }
        if case .nothing = reading { return }
        if case .refused = reading { news.append(.refused) }
        close(stream.token)
    }

    // MARK: - Messages to members

    /// Keeps connections to these members from now on.
    mutating func follow(_ members: [RaftID]) {
        self.members = members
        for peer in members where peer != settings.id { _ = link(to: peer, forSnapshots: false) }
        links = links.filter { $0.stage != .down || isWanted($0) }
        noteReachable()
    }

    /// The connection to a member, created when it is first needed.
    private mutating func link(to peer: RaftID, forSnapshots: Bool) -> PeerLink {
        let known = links.first { $0.peer == peer && $0.isForSnapshots == forSnapshots }
        if let known { return known }
        let made = PeerLink(
            to: peer,
            isForSnapshots: forSnapshots,
            token: nextLink,
            bytesMax: settings.outboxBytesMax
        )
        nextLink += 1
        links.append(made)
        return made
    }

    /// Queues a message, which `send(at:)` sends; false if there is no room for it.
    mutating func send(_ message: ManagerMessage, to peer: RaftID) -> Bool {
        let isForSnapshots = if case .snapshot = message { true } else { false }
        let link = link(to: peer, forSnapshots: isForSnapshots)
        guard link.stage != .down || link.bytes < settings.outboxBytesMax / 4 else { return false }
        return link.queue(message.bytes)
    }

    /// Connects where that is due, and sends what is queued.
    mutating func send(at now: Moment) {
        for link in links {
            link.measure(at: now)
            if link.settles(at: now) { noteReachable() }
            do throws(PeerFault) {
                if link.stage == .up, link.detour.isTaken, let address = addresses[link.peer],
                    link.detour.isNeedless(to: address.endpoint, at: now)
                {
                    link.drop(nil, at: now, poller)
                    news.append(.unreachable(link.peer))
                }
                if let address = addresses[link.peer], let at = dialAt(link), at <= now {
                    try link.dial(address, security, relays: relays(to: link.peer), at: now, poller)
                }
                try link.flush(poller)
            } catch { isBroken(link, error, at: now) }
        }
    }

    /// The other members that this one reaches on the straight way.
    private func relays(to peer: RaftID) -> [SocketEndpoint] {
        links.filter {
            $0.peer != peer && !$0.isForSnapshots && $0.isReachable && !$0.detour.isTaken
        }
        .compactMap { addresses[$0.peer]?.endpoint }
    }

    /// The distance of one member, or of the farthest; a snapshot fills queues, so its connection does not count.
    func distance(to member: RaftID?) -> Distance {
        links.reduce(.local) { farthest, link in
            link.isForSnapshots || link.peer != member ?? link.peer
                ? farthest : max(farthest, link.distance)
        }
    }

    /// When to connect next.
    var nextDial: Moment? {
        var next: Moment?
        for link in links {
            if let at = dialAt(link) { next = min(next ?? at, at) }
        }
        return next
    }

    private func dialAt(_ link: PeerLink) -> Moment? {
        if link.stage != .down { return link.dialAt }
        // With TLS, a member is reached by its name.
        guard isWanted(link), let address = addresses[link.peer],
            security == nil || !address.name.isEmpty
        else { return nil }
        return link.dialAt
    }

    /// Whether a connection is kept open, or needed for a message.
    private func isWanted(_ link: PeerLink) -> Bool {
        link.bytes > 0 || !link.isForSnapshots && members.contains(link.peer)
    }

    private mutating func isBroken(_ link: PeerLink, _ fault: PeerFault, at now: Moment) {
        link.drop(fault, at: now, poller)
        if !link.isForSnapshots, !link.detour.isTaken, members.contains(link.peer) {
            faults[link.peer] = fault
        }
        noteReachable()
        news.append(.unreachable(link.peer))
        if fault.isGone, link.wasUp, !link.detour.isTaken {
            link.wasUp = false
            news.append(.gone(link.peer))
        }
    }

    private mutating func noteReachable() {
        let up = links.filter { !$0.isForSnapshots && $0.isReachable }.map(\.peer) + [settings.id]
        reachable = Set(up).intersection(members)
        faults = faults.filter { members.contains($0.key) && !reachable.contains($0.key) }
    }

    // MARK: - Changes of members

    /// Uses other TLS settings for new connections.
    mutating func secure(_ security: PeerSecurity) {
        self.security = security
        for link in links { link.retry() }
    }

    /// Closes the connections with a node.
    mutating func hangUp(on peer: RaftID, at now: Moment) {
        for stream in streams.values where stream.sender == peer { close(stream.token) }
        for link in links where link.peer == peer { link.drop(nil, at: now, poller) }
        links.removeAll { $0.peer == peer }
        noteReachable()
    }
}
