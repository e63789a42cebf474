import Base
import Foundation
import Gossip
import GossipNode
import GossipWire

/// One kind of datagrams that the node receives.
struct GossipRow {
    let name: String
    let datagrams: [[UInt8]]
    var keys = KeyRing()
    /// Whether the goal applies to this row.
    var hasGoal = false

    static func all() throws -> [GossipRow] {
        let secretKey = try SecretKey(Array(0..<16))
        let rest = atRest.map(\.bytes)
        return [
            GossipRow(name: "at rest: pings and answers", datagrams: rest, hasGoal: true),
            GossipRow(
                name: "at rest, sealed",
                datagrams: try rest.map { try encrypted($0, with: secretKey) },
                keys: try KeyRing([secretKey]),
                hasGoal: true
            ),
            GossipRow(name: "pings, each answered", datagrams: [rest[0]]),
            GossipRow(name: "suspicions and deaths of strangers", datagrams: gossip),
            GossipRow(
                name: "recorded: memberlist, uncompressed",
                datagrams: try recorded("memberlist-uncompressed")
            ),
            GossipRow(
                name: "recorded: memberlist, compressed",
                datagrams: try recorded("memberlist-plain")
            ),
            GossipRow(
                name: "recorded: memberlist, compressed and sealed",
                datagrams: try recorded("memberlist-aes128"),
                keys: try KeyRing([secretKey])
            ),
            GossipRow(name: "recorded: serf", datagrams: try recorded("serf-plain")),
        ]
    }

    /// One ping for each ack, as a node in an idle cluster receives them.
    private static let atRest: [GossipMessage] = [
        .ping(Ping(sequence: SequenceNumber(7), node: NodeName("n1"), source: .none)),
        .ack(Ack(sequence: SequenceNumber(1))),
    ]

    private static func encrypted(_ bytes: [UInt8], with key: SecretKey) throws -> [UInt8] {
        var cipher = KeyCipher(try KeyRing([key]))
        return DatagramFrame(seal: .bare).datagram(bytes, nonce: cipher.nonce()) {
            cipher.seal($0)
        }
    }

    /// As many messages as fit into a datagram, all about unknown nodes, so they change nothing.
    private static let gossip: [[UInt8]] = (0..<50).map { number in
        let node = NodeName("stranger\(number)")
        let message: GossipMessage =
            number % 2 == 0
            ? .suspect(Suspect(node: node, incarnation: Incarnation(1), accuser: NodeName("n2")))
            : .dead(Dead(node: node, incarnation: Incarnation(1), accuser: NodeName("n2")))
        return message.bytes
    }

    /// The datagrams of a file in `fixtures/gossip`, in order.
    static func recorded(_ name: String) throws -> [[UInt8]] {
        let folder = URL(filePath: #filePath).deletingLastPathComponent()
            .deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent()
        let file = folder.appending(path: "fixtures/gossip/\(name).txt")
        return try String(contentsOf: file, encoding: .utf8).split(separator: "\n")
            .filter { $0.hasPrefix("datagram ") }
            .map { line in
                let digits = line.dropFirst(9).compactMap(\.hexDigitValue)
                return stride(from: 0, to: digits.count - 1, by: 2).map {
                    UInt8(digits[$0] << 4 | digits[$0 + 1])
                }
            }
    }
}
