import OpenSSL
package import SwarmCore

extension Cluster {
    /// SwarmKit's default, in seconds: 90 days.
    private static let lifetimeDefault: Int64 = 90 * 24 * 3600
    /// SwarmKit's minimum; shorter ones count as the default.
    private static let lifetimeMin: Int64 = 3600

    /// Signs a node's request with the swarm's root key; returns the certificate as PEM text.
    ///
    /// While the root is replaced, the new one signs, and its certificate by the old one follows.
    ///
    /// `now` is in seconds since 1970.
    package func certificate(
        for request: [UInt8],
        of node: NodeID,
        as role: NodeRole,
        at now: Int64
    ) -> Result<[UInt8], SessionRefusal> {
        let wanted: CertificateRequest
        do throws(CertificateFault) {
            wanted = try CertificateRequest(pem: request)
        } catch {
            return .failure(
                SessionRefusal(.invalid, "invalid certificate request: \(error)")
            )
        }
        do {
            let rotation = rootCA.rotation
            let authority = try CertificateAuthority(
                pem: rotation?.certificate ?? rootCA.certificate,
                key: rotation?.key ?? rootCA.key
            )
            let lifetime = spec.certificateLifetime?.components.seconds ?? 0
            let certificate = try authority.issue(
                wanted,
                to: node,
                as: role,
                in: id,
                at: now,
                lifetime: lifetime < Self.lifetimeMin ? Self.lifetimeDefault : lifetime
            )
            return .success(try certificate.pem() + (rotation?.crossSigned ?? []))
        } catch {
            let reason = "the manager cannot sign with the swarm's root key: \(error)"
            return .failure(SessionRefusal(.later, reason))
        }
    }
}

extension NodeIdentity {
    /// A manager's identity with a new key, which the manager signs itself.
    ///
    /// Throws: `SessionRefusal`, `LibraryFault`.
    package func renewed(
        by cluster: Cluster,
        at now: Int64
    ) throws -> NodeIdentity {
        let key = try PrivateKey()
        let request = try CertificateRequest(for: key).pem()
        let certificate = try cluster.certificate(for: request, of: node, as: .manager, at: now)
            .get()
        return NodeIdentity(
            cluster: self.cluster,
            node: node,
            root: cluster.rootCA.certificate,
            certificate: certificate,
            key: try key.pem()
        )
    }
}

extension SwarmCore.Certificate {
    /// A manager's certificate in the swarm's state.
    init(issued certificate: [UInt8], for request: [UInt8], to node: NodeID) {
        self.init()
        role = .manager
        self.request = request
        state = .issued
        self.certificate = certificate
        commonName = "\(node)"
    }
}
