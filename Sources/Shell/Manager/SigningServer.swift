import Base
import FoundationEssentials
import HTTPClient
import JSONWire
import LinuxSystem
import OpenSSL
import SwarmCore

/// An operator's server that signs certificates, by CFSSL's API.
///
/// A request is a POST with JSON, on a connection of its own. The server needs TLS 1.3 and a
/// certificate of the swarm's root; the manager shows its own.
struct SigningServer {
    private static let milliseconds: UInt64 = 5_000
    private static let standardPort = 443

    private let url: String
    private let host: String
    private let port: UInt16
    private let path: String

    /// Nil for a text that is no `https` URL.
    init?(_ url: String) {
        guard let parts = URLComponents(string: url), parts.scheme == "https",
            let host = parts.host?.filter({ $0 != "[" && $0 != "]" }), !host.isEmpty,
            let port = UInt16(exactly: parts.port ?? Self.standardPort)
        else { return nil }
        self.url = url
        self.host = host
        self.port = port
        let query = parts.percentEncodedQuery.map { "?" + $0 } ?? ""
        path = (parts.path.isEmpty ? "/" : parts.percentEncodedPath) + query
    }

    /// Returns the certificate as PEM text; blocks the thread.
    ///
    /// Throws: `SigningFault`.
    func sign(
        _ request: [UInt8],
        _ subject: CertificateSubject,
        names: [String],
        as identity: NodeIdentity,
        trusting root: OpenSSL.Certificate
    ) throws(SigningFault) -> [UInt8] {
        let body: JSONValue = [
            "certificate_request": .string(String(decoding: request, as: UTF8.self)),
            "hosts": .strings(names),
            "subject": [
                "CN": .optional(subject.commonName),
                "names": [
                    [
                        "OU": .optional(subject.organizationalUnit),
                        "O": .optional(subject.organization),
                    ]
                ],
            ],
        ]
        let bytes: [UInt8]
        do {
            bytes = try post(body.bytes, as: identity, trusting: root)
        } catch { throw SigningFault("cannot reach \(url): \(error)", isPassing: true) }
        guard let reply = try? HTTPReply(parsing: bytes) else {
            throw SigningFault("\(url) does not answer as CFSSL does", isPassing: false)
        }
        let answer = try? JSONValue(parsing: reply.body)
        guard reply.status == 200, answer?["success"]?.boolValue == true,
            let text = answer?["result"]?["certificate"]?.stringValue
        else {
            let why = answer?["errors"]?.arrayValue?.first?["message"]?.stringValue
            throw SigningFault(
                "\(url) refuses: \(why ?? "status \(reply.status), without a certificate")",
                // Such as a proxy whose server restarts.
                isPassing: why == nil && reply.status >= 500
            )
        }
        return Array(text.utf8)
    }

    /// Sends a request and returns all that comes back.
    private func post(
        _ body: [UInt8],
        as identity: NodeIdentity,
        trusting root: OpenSSL.Certificate
    ) throws -> [UInt8] {
        guard let address = HostNames.addresses(of: host, isV4Only: false).first else {
            throw SigningFault("its name does not resolve", isPassing: true)
        }
        let own = try OpenSSL.Certificate.all(pem: identity.certificate)
        let context = try TLSContext(
            trusting: root,
            as: .init(own[0], key: PrivateKey(pem: identity.key), chain: Array(own.dropFirst())),
            speaking: "http/1.1",
            isProtocolOptional: true
        )
        let head = """
            POST \(path) HTTP/1.0\r
            Host: \(host):\(port)\r
            Content-Type: application/json\r
            Content-Length: \(body.count)\r
            \r

            """
        return try TLSExchange.run(
            Array(head.utf8) + body,
            with: SocketEndpoint(address: address, port: port),
            named: host,
            context,
            until: Clock.now().advanced(milliseconds: Self.milliseconds)
        )
    }
}

/// Why a server did not sign a certificate.
struct SigningFault: Error, CustomStringConvertible {
    let description: String
    /// Whether another attempt may succeed.
    let isPassing: Bool

    init(_ description: String, isPassing: Bool) {
        self.description = description
        self.isPassing = isPassing
    }
}
