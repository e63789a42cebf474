import OpenSSL
package import SwarmCore

extension ClusterSpec {
    /// How long a node's certificate is valid; as in SwarmKit, less than an hour counts as 90 days.
    var certificateSeconds: Int64 {
        let seconds = certificateLifetime?.components.seconds ?? 0
        return seconds < 3600 ? 90 * 24 * 3600 : seconds
    }
}

extension Cluster {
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
            let certificate = try authority.issue(
                wanted,
                to: node,
                as: role,
                in: id,
                at: now,
                lifetime: spec.certificateSeconds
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
