import Base
import Gossip
import GossipWire
import LinuxSystem

/// A node's sockets.
///
/// They open before the node's thread starts, so that its creator gets the errors.
final class NodeSockets: Sendable {
    let datagrams: Descriptor
    let listener: Descriptor
    let poller: Poller
    /// The address to which both are bound.
    let endpoint: SocketEndpoint

    /// Attempts to find a port that is free for both, if any port is wanted.
    private static let triesMax = 16

    init(boundTo wanted: SocketEndpoint, signal: WakeSignal) throws(SystemError) {
        var tries = wanted.port == 0 ? Self.triesMax : 1
        let poller = try Poller()
        while true {
            tries -= 1
            let listener = try Sockets.listener(boundTo: wanted, shared: false)
            let endpoint = try Sockets.localEndpoint(of: listener.raw)
            let datagrams: Descriptor
            do throws(SystemError) {
                datagrams = try Sockets.datagram(boundTo: endpoint, shared: false)
            } catch {
                if error.isAddressInUse, tries > 0 { continue }
                throw error
            }
            try Sockets.keepErrors(datagrams.raw)
            try poller.add(signal.raw, token: GossipLoop.inboxToken, for: .read)
            try poller.add(datagrams.raw, token: GossipLoop.datagramsToken, for: .read)
            try poller.add(listener.raw, token: GossipLoop.listenerToken, for: .read)
            self.datagrams = datagrams
            self.listener = listener
            self.poller = poller
            self.endpoint = endpoint
            return
        }
    }
}

/// A node's only thread: it receives messages, passes them to the engines and executes their
/// outputs.
///
/// The engines make all decisions, such as deadlines and the choice of peers. Only this thread
/// touches the state here; others reach it through `NodeInbox`.
struct GossipLoop: ~Copyable {
    static let inboxToken = UInt64.max
    static let datagramsToken = UInt64.max - 1
    static let listenerToken = UInt64.max - 2

    /// The most datagrams per system call.
    static let batchMax = 64
    /// The most batches per turn; then streams and commands have their turn.
    static let batchesPerTurnMax = 4
    /// The most turns that read waiting messages before the engine handles deadlines.
    private static let turnsBeforeWakeMax = 32
    /// The longest datagram that is received, in bytes; peers read as much.
    private static let receiveBytesMax = 65_536
    /// Datagrams up to this length are sent in batches, longer ones one by one.
    private static let batchedBytesMax = 2048

    private let layout = PassedByAddress()
    let inbox: NodeInbox
    let counters: GossipCounters
    let sockets: NodeSockets
    let settings: GossipSettings
    var batch: DatagramBatch
    var sender: DatagramSender
    var codec: GossipCodec
    var streams: GossipStreamTable
    var membership: Membership
    var delegate: GossipDelegate
    /// Callers that wait until the leave is broadcast.
    var leaving: [GossipReply<Void>] = []
    /// Callers that wait until the restart is broadcast.
    var restarting: [GossipReply<Void>] = []
    var isStopped = false
    private var events: [Poller.Event] = []

    init(
        _ settings: GossipSettings,
        sockets: NodeSockets,
        inbox: NodeInbox,
        seed: UInt64
    ) throws(SystemError) {
        let batch = try DatagramBatch(
            capacity: Self.batchMax,
            receiveBytes: Self.receiveBytesMax,
            sendBytes: 1
        )
        let sender = try DatagramSender(
            capacity: Self.batchMax,
            bytesMax: Self.batchedBytesMax
        )
        self.init(settings, sockets, inbox, seed, batch, sender)
    }

    private init(
        _ settings: GossipSettings,
        _ sockets: NodeSockets,
        _ inbox: NodeInbox,
        _ seed: UInt64,
        _ batch: consuming DatagramBatch,
        _ sender: consuming DatagramSender
    ) {
        self.inbox = inbox
        self.sockets = sockets
        self.settings = settings
        self.batch = batch
        self.sender = sender
        counters = inbox.counters
        codec = GossipCodec(settings)
        streams = GossipStreamTable(limits: settings.limits, counters: inbox.counters)
        let advertised =
            settings.advertised ?? sockets.endpoint
        let own = Alive(
            node: settings.name,
            incarnation: settings.incarnation,
            address: AddressBytes(advertised.address),
            port: advertised.port == 0 ? sockets.endpoint.port : advertised.port,
            meta: settings.meta,
            versions: settings.versions
        )
        let now = Clock.now()
        delegate = GossipDelegate(settings.delegate, own: own, seed: seed, at: now)
        membership = Membership(
            own: own,
            rules: settings.rules,
            seed: seed,
            encode: { $0.bytes },
            at: now
        )
        events.reserveCapacity(64)
    }

    /// Runs until a `stop` command.
    mutating func run() {
        while !isStopped {
            wait(until: nextWake)
            serve()
            judge()
            publishWaiting(at: Clock.now())
            flush()
        }
        inbox.close()
        for reply in leaving + restarting { reply(.failure(.stopped)) }
    }

    private mutating func wait(until due: Moment?) {
        counters.add(.waits)
        do throws(SystemError) {
            try sockets.poller.wait(until: due, into: &events)
        } catch {
            // epoll_wait fails only for a bad descriptor, and this one is valid.
            preconditionFailure("\(error)")
        }
    }

    private var nextWake: Moment? {
        var earliest = membership.nextWake?.moment
        for moment in [streams.nextDeadline, delegate.nextWake] {
            if let moment { earliest = earliest.map { min($0, moment) } ?? moment }
        }
        return earliest
    }

    /// Serves each ready descriptor once; remaining data waits for the next turn.
    private mutating func serve() {
        let ready = events
        events.removeAll(keepingCapacity: true)
        var isRinging = false
        for event in ready {
            switch event.token {
            case Self.inboxToken: takeCommands()
            case Self.datagramsToken: receiveDatagrams(event.ready)
            case Self.listenerToken: isRinging = true
            default: serveStream(StreamID(event.token), event.ready)
            }
        }
        if isRinging { acceptStreams() }
    }

    /// Lets the engines handle their deadlines.
    ///
    /// A process that was stalled has missed deadlines, while the answers may wait in its sockets:
    /// these are read first.
    private mutating func judge() {
        let isDue = nextWake.map { $0 <= Clock.now() } ?? false
        if !isDue { return }
        for _ in 0..<Self.turnsBeforeWakeMax where !isStopped {
            wait(until: .zero)
            if events.isEmpty { break }
            serve()
        }
        let now = Clock.now()
        membership.wakeIfDue(at: now)
        if let due = delegate.nextWake, due <= now { delegate.wake(at: now) }
        execute(at: now)
        expireStreams(at: now)
    }
}
