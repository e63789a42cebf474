import Gossip
import GossipWire

/// The user state of a push/pull, and the payload of an ack.
func fuzzTableState(_ bytes: [UInt8]) {
    if bytes.count > 65_536 { return }
    if let state = try? TableState(bytes.span) {
        invariant(state.attachments.count <= bytes.count, "no more attachments than bytes")
        let written = state.bytes
        invariant(written.count <= bytes.count, "numbers as short as they can be: \(state)")
        let again = try? TableState(written.span)
        invariant(again == state, "\(state) and then \(String(describing: again))")
    }
    if let ack = AckDigest(bytes.span) {
        invariant(bytes.count <= 64, "an ack does not grow by much")
        invariant(ack.bytes == bytes, "an ack's digest has one form: \(ack)")
    }
}
