import DequeModule
import Gossip
import GossipWire
import Synchronization

/// Keeps each encoded message also as a value, in the order of encoding.
///
/// Engines hand on bytes. All nodes of a simulated cluster are in one process, so a receiver
/// takes the value instead and shares its memory with the sender. A sample is still decoded from
/// its bytes.
final class MessageShelf: Sendable {
    private let kept = Mutex(Deque<(bytes: [UInt8], message: TableMessage)>())

    /// The wire codec, which also stores here each message that it encodes.
    var codec: TableCodec {
        let wire = TableCodec.wire
        return TableCodec(
            broadcast: wire.broadcast,
            message: { message in
                let bytes = wire.message(message)
                self.kept.withLock { $0.append((bytes, message)) }
                return bytes
            },
            read: wire.read,
            state: wire.state,
            readState: wire.readState,
            ack: wire.ack,
            readAck: wire.readAck,
            capabilities: wire.capabilities,
            identity: wire.identity,
            note: wire.note,
            compoundOverhead: wire.compoundOverhead
        )
    }

    /// Returns the message for bytes, which may go to several nodes, and forgets older messages.
    func message(for bytes: [UInt8]) -> TableMessage {
        kept.withLock { kept in
            while let oldest = kept.first {
                if oldest.bytes == bytes { return oldest.message }
                kept.removeFirst()
            }
            preconditionFailure("bytes that nobody wrote")
        }
    }
}
