import DNSWire
import LDNS

/// One reply as `waggle query` prints it.
///
/// Replies that the walker accepts may go to libldns.
func fuzzPrint(_ reply: [UInt8]) {
    guard (try? ReplyWalker(reply.span)) != nil else { return }
    if let text = try? MessagePrinter.text(of: reply) {
        checkTerminal(text)
    }
    if let text = try? MessagePrinter.answers(of: reply) { checkTerminal(text) }
    if let message = try? DecodedMessage(reply) {
        for record in message.answer { checkTerminal(record.owner + record.dataText) }
    }
}

/// Bytes from the network must not control a terminal.
private func checkTerminal(_ text: String) {
    let isPlain = text.utf8.allSatisfy { $0 == 9 || $0 == 10 || (0x20...0x7e).contains($0) }
    invariant(isPlain, "plain text: \(text)")
}
