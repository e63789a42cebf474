import OpenSSL
package import SwarmCore

extension RootCA {
    /// Seconds that a given root has to be valid.
    private static let givenLifetimeMin: Int64 = 365 * 24 * 3600

    /// Begins to replace the root; from now on the new one signs certificates.
    ///
    /// `given`: a certificate and its key as PEM text; both are empty for a new root. `now` is in
    /// seconds since 1970.
    package mutating func beginRotation(
        to given: [UInt8],
        key: [UInt8],
        at now: Int64
    ) throws(RootFault) {
        do {
            var new = Rotation()
            if given.isEmpty, key.isEmpty {
                let key = try PrivateKey()
                new.certificate = try CertificateAuthority(root: key, at: now).certificate.pem()
                new.key = try key.pem()
            } else {
                (new.certificate, new.key) = (try Self.normal(given, at: now), key)
            }
            let authority = try CertificateAuthority(pem: new.certificate, key: new.key)
            let old = try CertificateAuthority(pem: certificate, key: self.key)
            new.crossSigned = try old.crossSign(authority.certificate).pem()
            // Nodes would refuse each other if the new root could not issue their certificates.
            let trial = try authority.issue(
                CertificateRequest(for: PrivateKey()),
                subject: CertificateSubject(commonName: "trial"),
                names: ["swarm-manager"],
                validity: now...now + 3600
            )
            let chain = try OpenSSL.Certificate.all(pem: trial.pem() + new.crossSigned)
            try chain[0].check(under: old.certificate, through: chain[1])
            try chain[0].check(under: authority.certificate)
            new.publicKey = authority.certificate.publicKeyBytes
            rotation = new
        } catch let fault as RootFault {
            throw fault
        } catch {
            throw RootFault(
                "the CA certificate cannot be used: \(error); pass a certificate that may sign others to "
                    + "--ca-cert, and its unencrypted ECDSA key on P-256 with --ca-key"
            )
        }
    }

    /// A given certificate without the text around it, so that all nodes have the same bytes.
    private static func normal(_ given: [UInt8], at now: Int64) throws -> [UInt8] {
        let certificates = try OpenSSL.Certificate.all(pem: given)
        guard certificates.count == 1 else {
            throw RootFault("the CA certificate cannot contain multiple certificates")
        }
        guard certificates[0].validity.upperBound >= now + givenLifetimeMin else {
            throw RootFault("the CA certificate expires too soon; it has to be valid for a year")
        }
        return try certificates[0].pem()
    }

    /// The authority after the rotation, with new join tokens, since they have the root's digest.
    package var rotated: RootCA {
        rotation.map { RootCA($0.certificate, key: $0.key) } ?? self
    }
}

extension CertificateAuthority {
    init(pem certificate: [UInt8], key: [UInt8]) throws {
        try self.init(OpenSSL.Certificate(pem: certificate), key: PrivateKey(pem: key))
    }
}

/// Why a root certificate cannot replace the swarm's, for the operator.
package struct RootFault: Error, CustomStringConvertible {
    package let description: String

    init(_ description: String) { self.description = description }
}
