import ClusterWire
import LinuxSystem
import OpenSSL
import SwarmCore

extension PortLoop {
    /// Carries out what the engine has decided.
    mutating func execute() {
        while let output = dispatch.next() {
            switch output {
            case .send(let id, let message):
                guard let link = table[id.raw] else { continue }
                counters.add(.messagesOut)
                link.stream.send(message.frame)
                queue(link)
            case .close(let id):
                guard let link = table[id.raw] else { continue }
                link.stream.end()
                queue(link)
            case .sign(let id, let request, let node, let role, let isRenewal):
                let key = isRenewal ? table[id.raw]?.expiredKey : nil
                let end: SignEnd = { [inbox] in inbox.post(.signed(id, $0)) }
                if let result = sign(request, node, role, key, end) { signed(result, on: id) }
            case .compare(let id, let certificate):
                let isNewer = isNewer(table[id.raw]?.stream.peer, than: certificate)
                dispatch.handle(.compared(id, isNewer: isNewer), at: Clock.now())
            case .confirm(let id):
                hooks.confirm { [inbox] in inbox.post(.confirmed(id, isLeading: $0)) }
            case .adopt(let id, let status, let node): handOver(id, status, node)
            case .requestCall(let id, let request): hooks.requestCall(id, request)
            case .propose(let number, let commands):
                hooks.propose(commands) { [inbox] isApplied in
                    inbox.post(.proposed(number, isApplied: isApplied))
                }
            case .received(let node): hooks.received(node)
            case .registered(let node, let address): hooks.registered(node, address)
            case .lost(let node): hooks.lost(node)
            case .left(let node): hooks.left(node)
            case .answer(let id, let frame):
                if frame == .credit, !takesCredit(for: id) { continue }
                if arrived == nil { arrived = (id, []) }
                arrived?.frames.append(frame)
            case .endCall(let id, let failure):
                deliver()
                calls.removeValue(forKey: id)?.pipe.end(failure)
            }
        }
    }

    /// `key`: the public key that the request has to have; nil for any.
    private func sign(
        _ request: [UInt8],
        _ node: NodeID,
        _ role: NodeRole,
        _ key: [UInt8]?,
        _ end: @escaping SignEnd
    ) -> SignResult? {
        counters.add(.requests)
        if let key, (try? CertificateRequest(pem: request))?.publicKeyBytes != key {
            let reason = "an expired certificate is renewed for its own key only"
            return .failure(SessionRefusal(.invalid, reason))
        }
        return hooks.sign(request, node, role, end)
    }

    mutating func signed(_ result: SignResult, on id: Dispatch.LinkID) {
        if case .failure = result { counters.add(.refusedRequests) }
        dispatch.handle(.signed(id, result), at: Clock.now())
    }

    private func isNewer(_ certificate: OpenSSL.Certificate?, than text: [UInt8]) -> Bool {
        guard let certificate, let other = try? OpenSSL.Certificate(pem: text) else { return false }
        // One that begins in the future is from a wrong clock.
        return certificate.validity.lowerBound > other.validity.lowerBound
            || other.validity.lowerBound > Clock.unixSeconds()
    }

    /// Gives a manager's connection to the managers' log, which reads it on its own thread.
    private mutating func handOver(
        _ id: Dispatch.LinkID,
        _ status: ManagerStatus,
        _ node: NodeID
    ) {
        guard let link = table[id.raw] else { return }
        table.remove(link)
        counters.set(.open, table.links.count)
        guard let connection = link.stream.detach(sockets.poller) else { return }
        hooks.adopt(connection, status, node)
    }

    /// Whether a node's credit counts: the first one accepts the call, and 0.4.0 sends more.
    private mutating func takesCredit(for id: CallID) -> Bool {
        guard let link = speaker, let pipe = calls[id]?.pipe else { return true }
        if link.body != nil { return false }
        link.body = (pipe, 0)
        link.stream.allowSlowPeer()
        calls[id]?.link = link
        return true
    }

    /// Gives the frames of a call to its reader, and stops the node while that one is slow.
    mutating func deliver() {
        guard let (id, frames) = arrived.take(), calls[id]?.pipe.add(frames) == false else {
            return
        }
        calls[id]?.link = speaker
        speaker?.stream.isPaused = true
    }
}

extension Dispatch.Peer {
    /// Reads the fields that a manager wrote into a node's certificate; nil if they are others.
    init?(_ certificate: OpenSSL.Certificate, in organization: String?) {
        let subject = certificate.subject
        guard subject.organization == organization,
            let node = subject.commonName.flatMap({ NodeID($0) })
        else { return nil }
        switch subject.organizationalUnit {
        case "swarm-worker": self.init(node: node, role: .worker)
        case "swarm-manager": self.init(node: node, role: .manager)
        default: return nil
        }
        func date(_ seconds: Int64) -> Timestamp {
            Timestamp.zero.advanced(by: Duration.seconds(seconds))
        }
        let validity = certificate.validity
        check(date(validity.lowerBound)...date(validity.upperBound), at: date(Clock.unixSeconds()))
    }
}

extension NodeMessage {
    /// Whether only managers may send it.
    var isOfManagers: Bool {
        switch self {
        case .enlist, .consensus, .requestCall: true
        default: false
        }
    }
}
