import Base
import ClusterWire
import LinuxSystem
import OpenSSL
import Raft
import SwarmCore

/// The questions of a node that wants a place in the swarm to one manager.
struct ManagerCall {
    private let name: String
    let endpoint: SocketEndpoint
    private let deadline: Moment
    private let cancellation: JoinCancellation

    /// Looks up the manager's address.
    init(
        _ name: String,
        until deadline: Moment,
        port: UInt16,
        _ cancellation: JoinCancellation
    ) throws(JoinFault) {
        try cancellation.check()
        self.cancellation = cancellation
        self.name = name
        self.deadline = deadline
        switch SeedAddress(name, defaultPort: port) {
        case .address(let address): endpoint = address
        case .host(let host, let port):
            guard let address = HostNames.addresses(of: host, isV4Only: false).first else {
                throw .silent(name, "its name does not resolve")
            }
            endpoint = SocketEndpoint(address: address, port: port)
        case nil: throw .address(name)
        }
    }

    /// Learns the swarm's root certificate, trusts it if the token has its digest, and asks that
    /// swarm for a place.
    func join(
        _ request: JoinRequest,
        _ token: JoinToken,
        _ key: PrivateKey
    ) throws(JoinFault) -> JoinedNode {
        let root = try askRoot(token)
        let (grant, address) = try ask(.join(request), trusting: root)
        guard case .joined(let grant) = grant else { throw .foreign(name) }
        do {
            let identity = PortIdentity(
                root: root,
                certificate: grant.certificate,
                key: try key.pem()
            )
            _ = try identity.context()
            let validity = try Certificate(pem: grant.certificate).validity
            guard validity.contains(Clock.unixSeconds()) else { throw JoinFault.clock(name) }
            return JoinedNode(
                identity: identity,
                cluster: grant.cluster,
                node: grant.node,
                address: address.map { "\($0)" } ?? "",
                manager: "\(endpoint)"
            )
        } catch let fault as JoinFault {
            throw fault
        } catch { throw .refused("\(name) sent a certificate that is not usable: \(error)") }
    }

    /// Asks for a place in the managers' log.
    func enlist(
        _ identity: PortIdentity,
        _ offer: ManagerStatus
    ) throws(JoinFault) -> (RaftID, ClusterIdentity) {
        let context: TLSContext
        do {
            context = try identity.context()
        } catch { throw .refused("the node's certificate is not usable: \(error)") }
        guard case .enlisted(let place, let log) = try ask(.enlist(offer), context).answer else {
            throw .foreign(name)
        }
        return (place, log)
    }

    private func askRoot(_ token: JoinToken) throws(JoinFault) -> [UInt8] {
        guard case .root(let root) = try ask(.askRoot, trusting: nil).answer else {
            throw .foreign(name)
        }
        guard SHA256.hash(root.span) == token.digest else { throw .digest(name) }
        return root
    }

    /// Asks as a node without a certificate.
    private func ask(
        _ question: NodeMessage,
        trusting root: [UInt8]?
    ) throws(JoinFault) -> (answer: DispatchMessage, address: IPAddress?) {
        let context: TLSContext
        do {
            context = try TLSContext(
                trusting: try root.map { try Certificate(pem: $0) },
                as: nil,
                speaking: PortIdentity.protocolName
            )
        } catch { throw .refused("\(name) sent a root certificate that is not usable: \(error)") }
        return try ask(question, context)
    }

    /// Asks one question on a connection of its own.
    private func ask(
        _ question: NodeMessage,
        _ context: borrowing TLSContext
    ) throws(JoinFault) -> (answer: DispatchMessage, address: IPAddress?) {
        let talk: JoinTalk
        do throws(StreamFault) {
            talk = try JoinTalk(endpoint, context, until: deadline)
        } catch { throw fault(for: error) }
        // The connection may have taken seconds.
        try cancellation.check()
        let answer: DispatchMessage
        do throws(StreamFault) {
            answer = try talk.ask(question)
        } catch { throw fault(for: error) }
        let address = talk.localAddress
        guard case .refused(let refusal) = answer else { return (answer, address) }
        switch refusal.kind {
        case .later, .elsewhere: throw .postponed(refusal.reason, leader: refusal.leader)
        case .invalid, .removed: throw .refused(refusal.reason)
        }
    }

    private func fault(for fault: StreamFault) -> JoinFault {
        switch fault {
        case .ended, .system: .silent(name, "\(fault)")
        case .tls(.certificate(let number)):
            TLSFault.isOfTime(number) ? .clock(name) : .digest(name)
        case .tls, .frame: .foreign(name)
        }
    }
}

/// A connection that blocks its thread until the other side answers.
final class JoinTalk {
    /// The time that a manager gets to store a new member, which may take six syncs of its disk.
    private static let storingMilliseconds: UInt64 = 25_000

    let stream: SecureStream<DispatchMessage>
    private let poller: Poller
    private var deadline: Moment
    private var scratch = StreamScratch()
    private var events: [Poller.Event] = []
    private var fault: StreamFault?

    /// Connects to a manager, and waits for the handshake.
    init(
        _ endpoint: SocketEndpoint,
        _ context: borrowing TLSContext,
        until deadline: Moment
    ) throws(StreamFault) {
        let poller = try Self.checked { () throws(SystemError) in try Poller() }
        let stream = try Self.checked { () throws(SystemError) in
            try SecureStream<DispatchMessage>(
                connectingTo: endpoint,
                context,
                expecting: PortIdentity.authorityName,
                token: 0
            )
        }
        do throws(SystemError) {
            try stream.open(poller)
        } catch { throw .system(error) }
        self.poller = poller
        self.stream = stream
        self.deadline = deadline
        while !stream.isOpen { try step() }
    }

    private static func checked<Value: ~Copyable>(
        _ call: () throws(SystemError) -> Value
    ) throws(StreamFault) -> Value {
        do throws(SystemError) { return try call() } catch { throw .system(error) }
    }

    var localAddress: IPAddress? { stream.localAddress }

    func ask(_ question: NodeMessage) throws(StreamFault) -> DispatchMessage {
        switch question {
        case .join, .enlist:
            deadline = max(deadline, Clock.now().advanced(milliseconds: Self.storingMilliseconds))
        default: break
        }
        stream.send(question.frame)
        return try next()
    }

    /// Sends what is queued, and waits for the next message.
    func next() throws(StreamFault) -> DispatchMessage {
        try stream.flush()
        while true {
            if let answer = try stream.next() { return answer }
            try step()
        }
    }

    /// Waits for the next event of the connection.
    private func step() throws(StreamFault) {
        // The answer may have come together with the end.
        if let fault { throw fault }
        stream.watch(poller)
        do throws(SystemError) {
            try poller.wait(until: deadline, into: &events)
            if events.isEmpty, deadline <= Clock.now() {
                throw .timedOut(stream.isConnected ? "answer" : "connect")
            }
        } catch { throw .system(error) }
        for event in events {
            do throws(StreamFault) {
                try stream.serve(event.ready, &scratch)
            } catch { fault = error }
        }
    }

    /// Blocks the thread.
    static func pause(until moment: Moment) {
        var events: [Poller.Event] = []
        // Without a descriptor for the pause, the next attempt comes at once and fails for the same
        // reason.
        try? Poller().wait(until: moment, into: &events)
    }
}
