import LinuxSystem
import OpenSSL
package import SwarmCore
import Synchronization

/// Gets certificates for nodes, from the swarm's own key or from the operator's servers.
package final class NodeSigner: Sendable {
    /// Requests that wait for servers at once; each has a thread.
    private static let requestsMax = 32

    private struct State {
        var identity: NodeIdentity
        var count = 0
    }

    private let state: Mutex<State>
    private let complain: @Sendable (String) -> Void

    /// Creates one for a manager, which proves itself to servers with `identity`.
    ///
    /// `complain`: tells the operator why a server did not sign.
    package init(_ identity: NodeIdentity, complain: @escaping @Sendable (String) -> Void) {
        state = Mutex(State(identity: identity))
        self.complain = complain
    }

    /// Uses another certificate for new requests.
    package func renew(_ identity: NodeIdentity) { state.withLock { $0.identity = identity } }

    /// Signs a node's request, and returns the certificate as PEM text.
    ///
    /// Returns nil while a server is asked; then `end` gets it, on another thread.
    package func sign(
        _ request: [UInt8],
        of node: NodeID,
        as role: NodeRole,
        in cluster: Cluster,
        _ end: @escaping @Sendable (Result<[UInt8], SessionRefusal>) -> Void
    ) -> Result<[UInt8], SessionRefusal>? {
        let servers = cluster.signingServers
        if servers.isEmpty {
            let now = Clock.unixSeconds()
            return cluster.certificate(for: request, of: node, as: role, at: now)
        }
        let identity = state.withLock { state in
            if state.count == Self.requestsMax { return NodeIdentity?.none }
            state.count += 1
            return state.identity
        }
        guard let identity else {
            return .failure(SessionRefusal(.later, "the external CA is busy"))
        }
        do throws(SystemError) {
            _ = try PinnedThread(name: "waggle-sign") { [self] in
                let result = cluster.ask(servers, for: request, of: node, as: role, by: identity)
                state.withLock { $0.count -= 1 }
                if case .failure(let refusal) = result { complain(refusal.reason) }
                end(result)
            }
            return nil
        } catch {
            state.withLock { $0.count -= 1 }
            return .failure(SessionRefusal(.later, "cannot reach the external CA: \(error)"))
        }
    }
}

extension Cluster {
    /// The root that signs certificates now.
    private var signingRoot: [UInt8] { rootCA.rotation?.certificate ?? rootCA.certificate }

    /// The operator's servers that sign for this root.
    ///
    /// Each may name that root; one that does not is left out while the root is replaced.
    fileprivate var signingServers: [String] {
        spec.externalCAs.filter { server in
            if server.certificate.isEmpty { return rootCA.rotation == nil }
            return (try? OpenSSL.Certificate(pem: server.certificate).pem()) == signingRoot
        }.map(\.url)
    }

    /// Asks one server after the other.
    fileprivate func ask(
        _ servers: [String],
        for request: [UInt8],
        of node: NodeID,
        as role: NodeRole,
        by identity: NodeIdentity
    ) -> Result<[UInt8], SessionRefusal> {
        var refusal = SessionRefusal(.invalid, "the swarm has no external CA")
        for server in servers {
            do {
                let subject = CertificateSubject(node, as: role, in: id)
                let root = try OpenSSL.Certificate(pem: signingRoot)
                guard let place = SigningServer(server) else {
                    throw SigningFault("\(server) is not an https URL", isPassing: false)
                }
                let text = try place.sign(
                    request,
                    subject,
                    names: CertificateAuthority.names(of: node, as: role),
                    as: identity,
                    trusting: root
                )
                let certificate = try OpenSSL.Certificate(pem: text)
                try certificate.check(under: root)
                let key = try CertificateRequest(pem: request).publicKeyBytes
                guard certificate.subject == subject, certificate.publicKeyBytes == key else {
                    throw SigningFault("\(server) signed for another node", isPassing: false)
                }
                return .success(try certificate.pem() + (rootCA.rotation?.crossSigned ?? []))
            } catch {
                let isPassing = (error as? SigningFault)?.isPassing ?? false
                refusal = SessionRefusal(isPassing ? .later : .invalid, "external CA: \(error)")
            }
        }
        return .failure(refusal)
    }
}
