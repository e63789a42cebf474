import Gossip
import GossipWire

/// One datagram of a peer, read with the settings of different clusters.
///
/// Its messages are encoded and packed again.
func fuzzGossipPacket(_ datagram: [UInt8]) {
    if datagram.count > 65_535 { return }
    for cluster in clusters {
        var reader = PacketReader(cluster)
        var messages: [GossipMessage] = []
        var bytes: [[UInt8]] = []
        let report = reader.read(datagram.span) { frame in
            decrypted(frame)
        } each: { message, span in
            messages.append(message)
            bytes.append(span.indices.map { span[$0] })
        }
        let held = bytes.reduce(0) { $0 + $1.count }
        invariant(
            held <= datagram.count + PacketReader.inflatedBytesMax,
            "\(held) bytes of \(datagram.count)"
        )
        invariant(report.messages == messages.count, "every message is counted")
        invariant(
            (report.refused == 0) == (report.firstFault == nil),
            "what is refused has a fault"
        )
        for message in messages { judge(message) }
        repack(bytes)
    }
}

private let clusters = [
    PacketRules(),
    PacketRules(encryption: .required),
    PacketRules(label: (try? PacketLabel([0x64, 0x63])) ?? .none, encryption: .optional),
]

/// Skips decryption, so that the fuzzer reaches the contents.
private func decrypted(_ frame: borrowing EncryptedFrame) -> [UInt8]? {
    let box = frame.box
    return (0..<box.count - EncryptedFrame.tagBytes).map { box[$0] }
}

private func judge(_ message: GossipMessage) {
    let bytes = message.bytes
    guard let again = try? GossipMessage(bytes.span) else {
        fatalError("what is written is read: \(message)")
    }
    invariant(again.bytes == bytes, "what is written is written the same: \(message)")
    switch message {
    case .user(let bytes): judge(serf: bytes)
    case .ack(let ack):
        guard let coordinate = try? SerfCoordinate(ackPayload: ack.payload.span) else { return }
        let bytes = coordinate.ackPayload
        let again = try? SerfCoordinate(ackPayload: bytes.span)
        // Compared by bytes, because NaN does not equal itself.
        invariant(again?.ackPayload == bytes, "a coordinate")
    case .alive(let alive):
        _ = alive.address.address
        guard let tags = try? SerfTags(meta: alive.meta.span) else { return }
        let meta = tags.meta
        invariant((try? SerfTags(meta: meta.span)) == tags, "tags")
    default: return
    }
}

private func judge(serf bytes: [UInt8]) {
    if let message = try? SerfMessage(bytes.span) {
        let written = message.bytes
        guard let again = try? SerfMessage(written.span) else {
            // A query may be longer when it is encoded again, because a missing field is then
            // named.
            guard case .query = message else { fatalError("serf's \(message)") }
            return
        }
        invariant(again.bytes == written, "serf's \(message)")
        if case .query(let query) = message {
            for filter in query.filters { judge(filter: filter) }
        }
        if case .queryResponse(let response) = message { judge(payload: response.payload) }
        if case .relay(let relay) = message { _ = try? SerfMessage(relay.inner.span) }
    }
    if let state = try? SerfState(bytes.span) {
        let written = state.bytes
        invariant((try? SerfState(written.span)) == state, "serf's state")
    }
    judge(payload: bytes)
}

private func judge(filter bytes: [UInt8]) {
    guard let filter = try? SerfFilter(bytes) else { return }
    invariant((try? SerfFilter(filter.bytes)) == filter, "a filter")
}

private func judge(payload bytes: [UInt8]) {
    if let member = try? SerfMember.read(conflictAnswer: bytes.span) {
        let written = SerfMember.conflictAnswer(member)
        guard let again = try? SerfMember.read(conflictAnswer: written.span) else {
            fatalError("what is written is read: \(String(describing: member))")
        }
        invariant(SerfMember.conflictAnswer(again) == written, "a member")
    }
    if let answer = try? SerfKeyAnswer(bytes.span) {
        let written = answer.bytes
        invariant((try? SerfKeyAnswer(written.span)) == answer, "an answer about keys")
    }
    _ = try? SerfKeyAnswer.key(request: bytes.span)
}

private func repack(_ messages: [[UInt8]]) {
    var writer = PacketWriter()
    for from in [nil, 0] {
        let frame = DatagramFrame(hasChecksum: from == nil, compressedFrom: from)
        let packed = writer.pack([], candidates: messages, in: frame)
        if packed.taken == 0 { continue }
        let datagram = frame.datagram(packed.bytes)
        invariant(datagram.count <= frame.bytesMax, "\(datagram.count) bytes")
        var reader = PacketReader(PacketRules())
        var index = 0
        let report = reader.read(datagram.span) { _, span in
            invariant(messages[index] == span.indices.map { span[$0] }, "in order, as it was")
            index += 1
        }
        invariant(report.messages == packed.taken && report.refused == 0, "all that were packed")
    }
}
