import Gossip
import GossipWire

/// One user message of a NetworkDB cluster: broadcasts, a bulk sync or a digest.
///
/// It is the same after encoding and decoding it again, and never larger than the input.
func fuzzTableMessage(_ bytes: [UInt8]) {
    if bytes.count > 65_536 { return }
    guard let reading = try? TableReading(bytes.span) else { return }
    invariant(reading.malformed <= bytes.count, "\(reading.malformed) of \(bytes.count) bytes")
    let written = reading.message.bytes
    guard let again = try? TableReading(written.span) else {
        fatalError("what is written is read: \(reading.message)")
    }
    invariant(again.message == reading.message, "\(reading.message) and then \(again.message)")
    invariant(again.malformed == 0, "what is written is well formed: \(reading.message)")
    invariant(again.message.bytes == written, "what is written is written the same")
    switch reading.message {
    case .broadcasts(let broadcasts): judge(broadcasts, bytes.count)
    case .bulkSync(let sync):
        invariant(sync.networks.count <= TableLimits.networksMax, "networks")
        judge(sync.broadcasts, bytes.count)
    case .digest: invariant(written.count <= bytes.count, "numbers as short as they can be")
    }
}

private func judge(_ broadcasts: [TableBroadcast], _ count: Int) {
    invariant(broadcasts.count <= TableLimits.broadcastsMax, "\(broadcasts.count) broadcasts")
    let lengths = broadcasts.map(\.bytes.count)
    invariant(lengths.reduce(0, +) <= count, "no more bytes than came")
    let whole = TableMessage.broadcasts(broadcasts).bytes
    invariant(TableCompound.bytes(lengths) == whole.count, "bytes are counted as they are")
    let fitting = TableCompound.fitting(lengths, bytesMax: whole.count)
    invariant(fitting == broadcasts.count, "what fits exactly fits")
    for broadcast in broadcasts {
        // Other nodes decode a forwarded broadcast to the same value.
        let alone = try? TableReading(broadcast.bytes.span)
        invariant(alone?.message == .broadcasts([broadcast]), "\(broadcast) alone")
        let ours = TableBroadcast(writing: broadcast.content)
        let read = try? TableReading(ours.bytes.span)
        invariant(read?.message == .broadcasts([ours]), "\(broadcast) written anew")
    }
}
