import Base
import DNSWire
import HTTPAPI
import JSONWire
import LDNS
import Terminal

/// Formats a reply for people or programs with libldns.
///
/// Received bytes reach libldns only after `ReplyWalker` has checked them, and only in this
/// process, never in the daemon.
package enum QueryPrinter {
    package enum Style {
        case full, short, answers, json
    }

    /// Throws: `CommandFailure` for a malformed reply.
    package static func text(
        _ reply: QueryReply,
        to message: QueryMessage,
        style: Style
    ) throws -> String {
        var reply = reply
        do throws(ReplyFault) {
            _ = try ReplyWalker(reply.bytes.span, mayLackQuestion: true)
        } catch {
            // Some servers refuse with a bare header that still has the record counts of the
            // query.
            let isHeader = reply.bytes.count == MessageSize.header
            guard isHeader || BareReply(reply.bytes.span) != nil else {
                throw CommandFailure(
                    .failed,
                    what: "query",
                    why: "the reply of \(reply.server) is malformed: \(error)",
                    advice: "query another server, or inspect it with tcpdump"
                )
            }
            reply.bytes = reply.bytes[..<4] + [UInt8](repeating: 0, count: 8)
        }
        do throws(MessageError) {
            switch style {
            case .short:
                return try MessagePrinter.answers(of: reply.bytes)
            case .answers:
                let lines = try MessagePrinter.text(of: reply.bytes).split(separator: "\n")
                return lines.drop { !$0.hasPrefix(";; ANSWER SECTION") }.dropFirst().prefix {
                    !$0.hasPrefix(";")
                }
                .joined(separator: "\n")
            case .full:
                let transport = reply.isOverTCP ? "tcp" : "udp"
                return try MessagePrinter.text(of: reply.bytes)
                    .replacing(", rcode: ", with: ", status: ", maxReplacements: 1)
                    + ";; from \(reply.server) over \(transport) in \(reply.milliseconds) ms"
            case .json:
                return try document(reply, message).description
            }
        } catch {
            throw CommandFailure(
                .failed,
                what: "query",
                why: "libldns cannot print the reply: \(error)",
                advice: "inspect it with tcpdump"
            )
        }
    }

    private static func document(
        _ reply: QueryReply,
        _ message: QueryMessage
    ) throws(MessageError) -> JSONValue {
        let decoded = try DecodedMessage(reply.bytes)
        func records(_ list: [DecodedRecord]) -> JSONValue {
            .array(
                list.map { record in
                    [
                        "name": .string(record.owner), "type": .string("\(record.type)"),
                        "ttl": .integer(record.ttl), "data": .string(record.dataText),
                    ]
                }
            )
        }
        let code = ResponseCode(rawValue: UInt8(clamping: decoded.rcode))?.mnemonic
        var flags: [String] = []
        for (name, isSet) in [
            ("qr", decoded.isReply), ("aa", decoded.isAuthoritative), ("tc", decoded.isTruncated),
            ("rd", decoded.recursionDesired), ("ra", decoded.recursionAvailable),
            ("ad", decoded.authenticData), ("cd", decoded.checkingDisabled),
        ] where isSet {
            flags.append(name)
        }
        return [
            "question": [
                "name": .string("\(message.name)"), "type": .string("\(message.type)"),
            ],
            "rcode": .string(code ?? "RCODE\(decoded.rcode)"), "flags": .strings(flags),
            "answer": records(decoded.answer), "authority": records(decoded.authority),
            "additional": records(decoded.additional),
            "server": .string("\(reply.server)"),
            "transport": .string(reply.isOverTCP ? "tcp" : "udp"),
            "octets": .integer(reply.bytes.count), "milliseconds": .integer(reply.milliseconds),
        ]
    }
}
