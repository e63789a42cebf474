import Base
import ClusterWire
import LinuxSystem
import OpenSSL
import SwarmCore

/// The port's only thread: it receives messages, passes them to the engine and carries out what
/// that decides.
struct PortLoop: ~Copyable {
    /// Connections accepted in one turn; a handshake takes longer than anything else here.
    private static let acceptedPerTurnMax = 16

    private let layout = PassedByAddress()
    let sockets: PortSockets
    var context: PortContext
    let limits: PortLimits
    let hooks: ManagerPort.Hooks
    let inbox: PortInbox
    let counters: PortCounters
    var dispatch: Dispatch
    var table = PortLinkTable()
    /// The readers of calls, and the connections on which nodes send them.
    var calls: [CallID: (pipe: CallPipe, link: PortLink?)] = [:]
    /// The connection whose message the engine handles.
    private(set) var speaker: PortLink?
    /// What one read has brought for a call; its reader wakes once for all of it.
    var arrived: (call: CallID, frames: [CallFrame])?
    /// Connections with frames to send in this turn.
    var queued: [PortLink] = []
    private var scratch = StreamScratch()

    /// Given up for a moment to accept a connection when no descriptor is left.
    private var spare = try? Descriptor.spare()
    private var isStopped = false

    init(
        _ sockets: PortSockets,
        _ context: PortContext,
        _ limits: PortLimits,
        _ hooks: ManagerPort.Hooks,
        _ inbox: PortInbox,
        _ counters: PortCounters,
        _ dispatch: consuming Dispatch
    ) {
        self.dispatch = dispatch
        self.sockets = sockets
        self.context = context
        self.limits = limits
        self.hooks = hooks
        self.inbox = inbox
        self.counters = counters
    }

    /// Runs until it is told to stop.
    mutating func run() {
        var events: [Poller.Event] = []
        while !isStopped {
            wait(into: &events)
            for event in events where event.token < PortSockets.listenerToken {
                if let link = table[event.token] {
                    serve(link, event.ready)
                } else {
                    table.passed.serve(event.token, &scratch.cipher, sockets.poller)
                }
            }
            if events.contains(where: { $0.token == PortSockets.inboxToken }) { takePosts() }
            if events.contains(where: { $0.token == PortSockets.listenerToken }) { accept() }
            if dispatch.wakeIfDue(at: Clock.now()) { execute() }
            flush()
            expire()
        }
        inbox.close()
        for (pipe, _) in calls.values { pipe.end(.busy) }
    }

    private func wait(into events: inout [Poller.Event]) {
        let due = min(dispatch.nextWake?.moment ?? .distantFuture, table.nextDeadline)
        do throws(SystemError) {
            try sockets.poller.wait(until: due == .distantFuture ? nil : due, into: &events)
        } catch {
            // epoll_wait fails only for a bad descriptor, and this one is valid.
            preconditionFailure("\(error)")
        }
    }

    private mutating func takePosts() {
        inbox.signal.clear()
        // The state is taken after the posts and comes first: it has the effects of proposals.
        let posts = inbox.take()
        if let news = inbox.takeState() {
            handle(
                .applied(
                    news.state,
                    news.changes,
                    isLeading: news.isLeading,
                    leader: news.leader
                )
            )
        }
        for post in posts {
            switch post {
            case .applied: break
            case .confirmed(let id, let isLeading):
                handle(.confirmed(id, isLeading: isLeading))
            case .proposed(let number, let isApplied):
                handle(.proposed(number, isApplied: isApplied))
            case .signed(let id, let result):
                signed(result, on: id)
                execute()
            case .requestCall(let id, let request, let pipe):
                calls[id] = (pipe, nil)
                handle(.requestCall(id, request))
            case .input(let id, let bytes): handle(.input(id, bytes))
            case .part(let id, let bytes):
                calls[id]?.link?.body?.unsentParts += 1
                handle(.input(id, bytes))
            case .dropCall(let id):
                calls[id] = nil
                handle(.dropCall(id))
            case .resumeCall(let id): if let link = calls[id]?.link { resume(link) }
            case .replace(let new): context = new
            case .stop: isStopped = true
            }
        }
    }

    mutating func handle(_ input: Dispatch.Input) {
        dispatch.handle(input, at: Clock.now())
        execute()
    }

    // MARK: Connections

    private mutating func accept() {
        let now = Clock.now()
        for _ in 0..<Self.acceptedPerTurnMax {
            let accepted: Sockets.Accepted
            do throws(SystemError) {
                guard let next = try Sockets.accept(sockets.listener.raw) else { return }
                accepted = next
            } catch {
                if error.isOutOfDescriptors { refuseOne() }
                return
            }
            let address = accepted.peer.address
            let token = table.newToken()
            let stream = SecureStream<NodeMessage>(
                accepting: accepted.takeDescriptor(),
                context.tls,
                token: token
            )
            let link = PortLink(Dispatch.LinkID(token), address, stream, at: now)
            guard (try? stream.open(sockets.poller)) != nil else { continue }
            table.add(link)
            counters.add(.accepted)
            settle(link, hasNews: false, at: now)
            if let excess = table.excess(limits) { drop(excess, .refusedNumber) }
        }
    }

    /// Closes a waiting connection for which no descriptor is left; it would wake this thread for
    /// ever.
    private mutating func refuseOne() {
        spare = nil
        _ = try? Sockets.accept(sockets.listener.raw)
        spare = try? Descriptor.spare()
        counters.add(.refusedNumber)
    }

    /// Only other managers are reached so, and they check the certificate.
    private mutating func pass(_ link: PortLink, by detour: Detour) {
        drop(link, nil)
        guard dispatch.isManager(at: detour.target),
            table.passed.admits(link.address, sockets.poller),
            let descriptor = link.stream.takeDescriptor()
        else { return counters.add(.refusedHandshake) }
        let tokens = (table.newToken(), table.newToken())
        if let connection = try? PassedConnection(
            descriptor,
            from: link.address,
            detour,
            tokens: tokens,
            sockets.poller
        ) {
            table.passed.add(connection)
        }
    }

    private mutating func serve(_ link: PortLink, _ ready: Poller.Interest) {
        if ready.isReadable, let detour = link.stream.takeDetour() { return pass(link, by: detour) }
        let wasOpen = link.stream.isOpen
        var fault: StreamFault?
        do throws(StreamFault) {
            try link.stream.serve(ready, &scratch)
        } catch { fault = error }
        if !wasOpen, link.stream.isOpen { open(link) }
        read(link, after: fault)
    }

    /// Passes on the messages that have arrived; `fault` is what came after them.
    private mutating func read(_ link: PortLink, after fault: StreamFault? = nil) {
        var hasNews = false
        speaker = link
        defer {
            deliver()
            speaker = nil
        }
        do throws(StreamFault) {
            while !link.stream.isPaused, !link.stream.isEnding,
                let message = try link.stream.next()
            {
                hasNews = true
                counters.add(.messagesIn)
                handle(.received(link.id, message))
                if message.isOfManagers, link.stream.isEnding { counters.add(.refusedManagers) }
            }
            deliver()
            if let fault, link.stream.isPaused {
                link.fault = fault
                settle(link, hasNews: hasNews, at: Clock.now())
                return link.stream.close(sockets.poller)
            }
            if let fault { throw fault }
            settle(link, hasNews: hasNews, at: Clock.now())
        } catch .frame(let fault) {
            refuse(link, fault)
        } catch { drop(link, Self.counter(of: error, link)) }
    }

    private static func counter(
        of fault: StreamFault,
        _ link: PortLink
    ) -> PortCounters.Counter? {
        switch fault {
        case .tls(.certificate): .refusedCertificate
        case .tls: .refusedHandshake
        case .frame: .refusedFrame
        case .ended, .system: link.stream.isOpen ? nil : .refusedHandshake
        }
    }

    /// Tells the engine who has connected.
    private mutating func open(_ link: PortLink) {
        var peer: Dispatch.Peer?
        if let certificate = link.stream.peer {
            peer = Dispatch.Peer(certificate, in: context.organization)
            guard let known = peer else {
                counters.add(.refusedCertificate)
                return end(
                    link,
                    SessionRefusal(.invalid, "the certificate belongs to another swarm")
                )
            }
            if known.expiredFor == nil {
                link.stream.trustPeer()
            } else {
                link.expiredKey = certificate.publicKeyBytes
            }
            table.welcome(link)
        }
        handle(.opened(link.id, peer, address: "\(link.address)"))
    }

    /// Ends a connection after a message that cannot be read.
    private mutating func refuse(_ link: PortLink, _ fault: WireFault) {
        counters.add(.refusedFrame)
        let reason = "this manager cannot read the node's message: \(fault); run the same version"
        end(link, SessionRefusal(.invalid, reason))
        handle(.closed(link.id))
    }

    private mutating func end(_ link: PortLink, _ refusal: SessionRefusal) {
        link.stream.send(DispatchMessage.refused(refusal).frame)
        link.stream.end()
        queue(link)
    }

    private mutating func resume(_ link: PortLink) {
        guard link.stream.isPaused else { return }
        link.stream.isPaused = false
        read(link, after: link.fault)
    }

    /// Has the link's frames sent at the end of this turn.
    mutating func queue(_ link: PortLink) {
        if link.isQueued { return }
        link.isQueued = true
        queued.append(link)
    }

    private mutating func flush() {
        // Dropping a connection may send something on another one.
        while let link = queued.popLast() {
            link.isQueued = false
            guard table[link.id.raw] != nil else { continue }
            do throws(StreamFault) {
                try link.stream.flush()
                settle(link, hasNews: false, at: Clock.now())
            } catch { drop(link, nil) }
        }
        guard table.unsent > limits.unsentBytesMax else { return }
        let slowest = table.links.values.max { $0.unsentCounted < $1.unsentCounted }
        if let slowest { drop(slowest, .refusedUnread) }
    }

    /// Notes what the connection waits for now.
    private mutating func settle(_ link: PortLink, hasNews: Bool, at now: Moment) {
        guard table[link.id.raw] != nil else { return }
        link.stream.watch(sockets.poller)
        link.admitParts()
        table.settle(link, limits, hasNews: hasNews, at: now)
        counters.set(.open, table.links.count)
    }

    private mutating func drop(_ link: PortLink, _ reason: PortCounters.Counter?) {
        guard table[link.id.raw] != nil else { return }
        if let reason { counters.add(reason) }
        table.remove(link)
        link.stream.close(sockets.poller)
        counters.set(.open, table.links.count)
        handle(.closed(link.id))
    }

    /// Closes connections whose time is over.
    private mutating func expire() {
        let now = Clock.now()
        for link in table.takeDue(limits, at: now) {
            if link.body != nil { link.stream.resetOnClose() }
            drop(link, link.stream.isEnding ? nil : link.deadline(limits)?.reason)
        }
    }
}
