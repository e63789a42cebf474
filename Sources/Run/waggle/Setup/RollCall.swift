import Base
import FoundationEssentials
import HTTPAPI
import HTTPClient
import LinuxSystem
import Node
import OpenSSL

/// Carries reports to the coordinator of a move, and its answers back.
///
/// Both are encrypted with a secret that all nodes have. An answer is bound to its report, so none
/// can be replayed.
struct RollCall: Sendable {
    /// The old swarm has its own ports until the end.
    static let port: UInt16 = 2378
    private static let bytesMax = 1 << 20

    /// Any of them will do: the two join tokens, or the keys of gossip.
    let secrets: [String]

    private var ciphers: [AESGCM] {
        secrets.map { secret in
            let bytes = Array("roll call \(secret)".utf8)
            return AESGCM(key: SHA256.hash(bytes.span))
        }
    }

    /// Opens the port, for the addresses of the same family as `host`.
    func listen(
        like host: String,
        _ answer: @escaping @Sendable (CutOver.Report) -> CutOver.Progress
    ) async throws -> APIServer {
        var limits = APILimits()
        (limits.bodyBytesMax, limits.drainMilliseconds) = (Self.bytesMax, 100)
        let any = SocketEndpoint("\(host.contains(":") ? "[::]" : "0.0.0.0"):\(Self.port)")
        let listener = any.map { endpoint in
            APIListener(.tcp(endpoint)) { request in
                for cipher in ciphers {
                    guard let report: CutOver.Report = Self.open(request.body, after: [], cipher)
                    else { continue }
                    return APIResponse(
                        status: 200,
                        contentType: "application/octet-stream",
                        body: Self.seal(answer(report), after: request.body, cipher)
                    )
                }
                return .failure(403, "not a node of this move")
            }
        }
        do { return try await APIServer.bind(listener.map { [$0] } ?? [], limits: limits) } catch {
            throw SetupPlan.failure(
                "cannot open TCP port \(Self.port) for the other nodes: \(error)",
                "stop the program that uses it"
            )
        }
    }

    /// Returns nil without a valid answer; `isRefused`: whether the coordinator has other secrets.
    func ask(
        _ report: CutOver.Report,
        at host: String
    ) async -> (answer: CutOver.Progress?, isRefused: Bool) {
        var limits = HTTPClient.Limits()
        (limits.bodyBytesMax, limits.connectMilliseconds) = (Self.bytesMax, 2_000)
        let client = HTTPClient(host: host, port: Int(Self.port), limits: limits)
        for cipher in ciphers {
            let question = Self.seal(report, after: [], cipher)
            let reply = try? await client.send(
                HTTPRequest("POST", "/", body: .whole(question)),
                timeoutMilliseconds: 2_000
            )
            if reply?.status != 403 {
                return (reply.flatMap { Self.open($0.body, after: question, cipher) }, false)
            }
        }
        return (nil, true)
    }

    private static func seal(
        _ message: some Encodable,
        after question: [UInt8],
        _ cipher: AESGCM
    ) -> [UInt8] {
        let (plain, nonce) = (
            Array((try? JSONEncoder().encode(message)) ?? Data()),
            KernelRandom.bytes(AESGCM.nonceBytes)
        )
        var (cipher, bytes) = (cipher, nonce)
        cipher.seal(plain.span, nonce: nonce.span, additional: question.span, onto: &bytes)
        return bytes
    }

    private static func open<Message: Decodable>(
        _ bytes: [UInt8],
        after question: [UInt8],
        _ cipher: AESGCM
    ) -> Message? {
        let (nonce, sealed) = (
            Array(bytes.prefix(AESGCM.nonceBytes)), Array(bytes.dropFirst(AESGCM.nonceBytes))
        )
        var cipher = cipher
        return cipher.open(sealed.span, nonce: nonce.span, additional: question.span).flatMap {
            try? JSONDecoder().decode(Message.self, from: Data($0))
        }
    }
}
