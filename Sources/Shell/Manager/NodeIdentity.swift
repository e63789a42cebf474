import LinuxSystem
package import OpenSSL
package import SwarmCore

extension NodeIdentity {
    /// The time until the certificate expires, in seconds.
    package var secondsLeft: Int64 {
        let validity = try? OpenSSL.Certificate(pem: certificate).validity
        return validity.map { $0.upperBound - Clock.unixSeconds() } ?? 0
    }

    /// Whether less than a tenth of the certificate's lifetime is left; nodes renew it well before.
    package var isOverdue: Bool {
        let validity = try? OpenSSL.Certificate(pem: certificate).validity
        return validity.map { secondsLeft * 10 < $0.upperBound - $0.lowerBound } ?? false
    }

    /// The role in the certificate.
    ///
    /// A manager loses its log with its role, so only a certificate that says worker makes one.
    package var role: NodeRole {
        let subject = try? OpenSSL.Certificate(pem: certificate).subject
        return subject?.organizationalUnit == "swarm-worker" ? .worker : .manager
    }
}

extension CertificateAuthority {
    /// Seconds that a certificate is valid before it is issued, for nodes with a slow clock.
    private static let leeway: Int64 = 3600

    /// Issues a node's certificate with the names by which others expect it.
    ///
    /// Any manager may sign for the cluster, so its certificate names the authority too.
    package func issue(
        _ request: CertificateRequest,
        to node: NodeID,
        as role: NodeRole,
        in cluster: ClusterID,
        at now: Int64,
        lifetime: Int64
    ) throws(LibraryFault) -> OpenSSL.Certificate {
        try issue(
            request,
            subject: CertificateSubject(node, as: role, in: cluster),
            names: Self.names(of: node, as: role),
            validity: (now - Self.leeway)...(now + lifetime)
        )
    }

    /// The names by which others expect a node.
    static func names(of node: NodeID, as role: NodeRole) -> [String] {
        [role.unit, "\(node)"] + (role == .manager ? ["swarm-ca"] : [])
    }
}

extension CertificateSubject {
    init(_ node: NodeID, as role: NodeRole, in cluster: ClusterID) {
        self.init(
            organization: "\(cluster)",
            organizationalUnit: role.unit,
            commonName: "\(node)"
        )
    }
}

extension NodeRole {
    fileprivate var unit: String { self == .manager ? "swarm-manager" : "swarm-worker" }
}
