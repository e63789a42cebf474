import Gossip
import GossipWire
import Synchronization

/// Keeps each encoded message also as a value, in the order of encoding.
///
/// Engines hand on bytes. All nodes of a simulated cluster are in one process, so a receiver
/// takes the value instead and shares its memory with the sender. A sample is still decoded from
/// its bytes.
final class MessageShelf: Sendable {
    private struct Kept {
        var messages: [TableMessage] = []
        var taken = 0
    }

    private let kept = Mutex(Kept())

    /// The wire codec, which also stores here each message that it encodes.
    var codec: TableCodec {
        let wire = TableCodec.wire
        return TableCodec(
            broadcast: wire.broadcast,
            message: { message in
                self.kept.withLock { $0.messages.append(message) }
                return wire.message(message)
            },
            read: wire.read,
            state: wire.state,
            readState: wire.readState,
            ack: wire.ack,
            readAck: wire.readAck,
            capabilities: wire.capabilities,
            identity: wire.identity,
            compoundOverhead: wire.compoundOverhead
        )
    }

    /// Removes and returns the oldest message.
    func take() -> TableMessage {
        kept.withLock { kept in
            precondition(kept.taken < kept.messages.count, "bytes that nobody wrote")
            let message = kept.messages[kept.taken]
            kept.taken += 1
            if kept.taken == kept.messages.count {
                kept.messages.removeAll(keepingCapacity: true)
                kept.taken = 0
            }
            return message
        }
    }
}
