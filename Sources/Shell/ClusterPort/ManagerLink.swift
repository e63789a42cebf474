package import Base
import ClusterWire
import DequeModule
package import LinuxSystem
import OpenSSL
package import SwarmCore

/// A node's connections to the managers of its swarm, and its certificate.
///
/// It belongs to the thread that drives the engine `NodeSession`: that thread waits here, passes
/// the events to the engine, and the engine's outputs back.
package final class ManagerLink {
    package enum Event: Sendable {
        case session(NodeSession.Input)
        /// The node has a new certificate, and perhaps a new key or root: keep them.
        case renewed(PortIdentity)
        /// A problem with the certificate, for the operator; nil once it is solved.
        case trouble(Complaint?)
        /// The manager has read everything on a session that was closed, or never will.
        case closed
    }

    /// A call cannot be sent.
    package struct Failure: Error, CustomStringConvertible {
        package let description: String

        static let stopped = Failure(description: "the node's connection to managers has stopped")
    }

    /// The connection of the session.
    private struct Session {
        var stream: SecureStream<DispatchMessage>?
        /// What happened to it before its next message.
        var inputs = Deque<NodeSession.Input>()
        /// What ends it after its last message.
        var fault: StreamFault?
    }

    private static let inboxToken = UInt64.max
    private static let ownerToken = UInt64.max - 1

    package let calls: LinkCalls
    let poller: Poller
    private var identity: PortIdentity
    private var context: PortContext
    /// Of the next identity: the key of the certificate request that was sent last, and the swarm's
    /// root certificate as managers said last.
    private var pending: (key: [UInt8], root: [UInt8]) = ([], [])
    var scratch = StreamScratch()
    private var session = Session()
    private var earlier = EarlierAttempts<SocketEndpoint, SecureStream<DispatchMessage>>()
    var routes = LinkRoutes()
    /// Calls, and sessions that have ended.
    var others: [UInt64: LinkStream] = [:]
    var events = Deque<Event>()
    private var lastToken: UInt64 = 0
    /// The token of the manager whose name is being looked up.
    private var resolving: UInt64?
    private var ready: [Poller.Event] = []

    /// `signal`: ends `wait` too; its owner clears it.
    ///
    /// Throws: `SystemError`, and faults of an identity whose texts do not belong together.
    package init(_ identity: PortIdentity, wakingOn signal: WakeSignal) throws {
        let poller = try Poller()
        let inbox = try LinkInbox()
        try poller.add(inbox.signal.raw, token: Self.inboxToken, for: .read)
        try poller.add(signal.raw, token: Self.ownerToken, for: .read)
        context = try PortContext(identity, allowsExpired: false)
        self.identity = identity
        self.poller = poller
        calls = LinkCalls(inbox: inbox)
        tellAge()
    }

    deinit {
        calls.inbox.close()
        for other in others.values { other.fail(.stopped) }
    }

    /// Reaches this node's own manager at a local endpoint, because a NAT may not lead back to its
    /// advertised address.
    ///
    /// `endpoint`: nil if the node runs no manager.
    package func serve(_ address: String, at endpoint: SocketEndpoint?) {
        routes.own = endpoint.map { (address, $0) }
    }

    // MARK: Events

    /// Sends what is queued, and waits until there may be events, or until `due`.
    package func wait(until due: Moment?) {
        flush()
        let hasEvents = !events.isEmpty || !session.inputs.isEmpty
        let limits =
            others.values.compactMap { $0.fallback?.at ?? $0.deadline } + (due.map { [$0] } ?? [])
        do throws(SystemError) {
            try poller.wait(until: hasEvents ? .zero : limits.min(), into: &ready)
        } catch {
            // epoll_wait fails only for a bad descriptor, and this one is valid.
            preconditionFailure("\(error)")
        }
        for event in ready {
            if event.token == Self.inboxToken {
                takePosts()
            } else if event.token == session.stream?.token {
                serve(event.ready)
            } else if let other = others[event.token] {
                serve(other, event.ready)
            }
        }
        expire()
    }

    /// The next event; perform the engine's outputs before asking again, since it may close the
    /// connection after a message.
    package func next() -> Event? {
        if let event = events.popFirst() { return event }
        if let input = session.inputs.popFirst() { return .session(input) }
        guard let stream = session.stream else { return nil }
        do throws(StreamFault) {
            if let message = try stream.next() { return .session(.received(message)) }
            if let fault = session.fault { throw fault }
            return nil
        } catch {
            stream.close(poller)
            session = Session()
            return .session(.closed("\(error)"))
        }
    }

    private func serve(_ ready: Poller.Interest) {
        guard let stream = session.stream else { return }
        let (wasConnected, wasOpen) = (stream.isConnected, stream.isOpen)
        do throws(StreamFault) {
            try stream.serve(ready, &scratch)
        } catch { session.fault = error }
        if !wasConnected, stream.isConnected { session.inputs.append(.reached) }
        if !wasOpen, stream.isOpen {
            stream.trustPeer()
            stream.followDistance()
            session.inputs.append(.opened)
        }
    }

    private func takePosts() {
        calls.inbox.signal.clear()
        for post in calls.inbox.take() {
            guard case .resolved(let token, let addresses, let port) = post else {
                take(post)
                continue
            }
            guard token == resolving else { continue }
            if let address = addresses.first {
                connect(to: SocketEndpoint(address: address, port: port))
            } else {
                session.inputs.append(
                    .closed(
                        Complaint(
                            "its name does not resolve",
                            fix: "check it, and this machine's DNS"
                        )
                    )
                )
            }
        }
    }

    // MARK: The session

    /// Carries out an output of the engine, as far as it concerns connections and certificates.
    package func perform(_ output: NodeSession.Output) {
        switch output {
        case .connect(let address): connect(to: address)
        case .detour(let leader, let relay): connect(to: leader, through: relay)
        case .send(let message):
            if case .beat = message { session.stream?.followDistance() }
            session.stream?.send(message.frame)
        case .close: endSession()
        case .welcome(let welcome):
            earlier = EarlierAttempts()
            routes.managers = welcome.managers.map(\.address)
            pending.root = welcome.root
            trustRoot()
        case .renew(let keepsKey): requestCertificate(keepsKey: keepsKey)
        case .renewed(let certificate):
            renew(PortIdentity(root: identity.root, certificate: certificate, key: pending.key))
        case .answerCall(let id, _, let manager): routes.note(id, to: manager)
        case .assign, .settled, .isolated, .removed, .trouble, .leaving, .drained: break
        }
    }

    private func newToken() -> UInt64 {
        lastToken += 1
        return lastToken
    }

    private func connect(to text: String) {
        endSession()
        switch routes.find(text) {
        case .address(let endpoint): connect(to: endpoint)
        case .host(let name, let port):
            let token = newToken()
            resolving = token
            HostNames.resolve(name, isV4Only: false) { [inbox = calls.inbox] addresses in
                inbox.post(.resolved(token, addresses, port: port))
            }
        case nil: session.inputs.append(.closed("invalid manager address: expected HOST:PORT"))
        }
    }

    private func connect(to leader: String, through other: String) {
        guard let target = SocketEndpoint(leader), case .address(let relay)? = routes.find(other)
        else {
            return connect(to: leader)
        }
        endSession()
        do throws(SystemError) {
            session.stream = try open(relay, Detour(to: target))
            (routes.current, routes.relay) = (target, relay)
        } catch { session.inputs.append(.closed("\(error)")) }
    }

    private func connect(to endpoint: SocketEndpoint) {
        do throws(SystemError) {
            if let answered = earlier.take(to: endpoint, at: Clock.now(), isAnswered: \.isAnswered)
            {
                try answered.open(poller)
                session.stream = answered
            } else {
                session.stream = try open(endpoint)
            }
            (routes.current, routes.relay) = (endpoint, nil)
        } catch { session.inputs.append(.closed("\(error)")) }
    }

    func open(
        _ endpoint: SocketEndpoint,
        _ detour: Detour? = nil
    ) throws(SystemError) -> SecureStream<DispatchMessage> {
        let token = newToken()
        let new = try SecureStream<DispatchMessage>(
            connectingTo: endpoint,
            context.tls,
            expecting: PortIdentity.managerName,
            token: token,
            detour: detour
        )
        try new.open(poller)
        return new
    }

    private func flush() {
        guard let stream = session.stream, stream.isConnected else { return }
        do throws(StreamFault) {
            try stream.flush()
            stream.watch(poller)
        } catch {
            // The next event of the stream is the same error, after the messages before it.
        }
    }

    /// Closes the session's connection after what is queued.
    private func endSession() {
        let stream = session.stream
        (session, resolving) = (Session(), nil)
        guard let stream else { return }
        if !stream.isConnected, routes.relay == nil, let endpoint = routes.current {
            earlier.keep(stream, to: endpoint, at: Clock.now())
        }
        guard stream.isOpen else { return stream.close(poller) }
        let other = LinkStream(stream)
        other.wasSession = true
        others[stream.token] = other
        end(other)
    }

    // MARK: Certificates

    /// Uses a new certificate, such as one that this node's own manager has issued.
    package func renew(_ new: PortIdentity) {
        guard use(new) else { return }
        tellAge()
        // The last node's renewal ends the rotation of the root, of which it may hear first.
        trustRoot()
    }

    private func tellAge() {
        guard let validity = try? Certificate(pem: identity.certificate).validity else { return }
        let age = Clock.unixSeconds() - validity.lowerBound
        let lifetime = validity.upperBound - validity.lowerBound
        events.append(
            .session(.certified(age: .seconds(age), lifetime: .seconds(lifetime)))
        )
    }

    private func requestCertificate(keepsKey: Bool) {
        do {
            let key = keepsKey ? try PrivateKey(pem: identity.key) : try PrivateKey()
            pending.key = try key.pem()
            events.append(.session(.requested(try CertificateRequest(for: key).pem())))
        } catch { events.append(.trouble("the node's certificate cannot be renewed: \(error)")) }
    }

    /// Trusts the swarm's new root from now on, if there is one.
    private func trustRoot() {
        if pending.root.isEmpty || pending.root == identity.root { return }
        do {
            if use(try identity.trusting(pending.root)) { events.append(.trouble(nil)) }
        } catch {
            let fix = "leave the swarm with \"docker swarm leave\" and join it again"
            events.append(
                .trouble(
                    Complaint(
                        "the node's certificate is not of the swarm's new root: \(error)",
                        fix: fix
                    )
                )
            )
        }
    }

    /// Keeps another identity; false if it is not usable.
    private func use(_ new: PortIdentity) -> Bool {
        do {
            context = try PortContext(new, allowsExpired: false)
        } catch {
            events.append(.trouble("a manager sent a certificate that is not usable: \(error)"))
            return false
        }
        // They would show the certificate before.
        earlier = EarlierAttempts()
        identity = new
        events.append(.renewed(new))
        return true
    }
}
