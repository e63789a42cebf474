import Gossip
import GossipWire

/// Sizes of table broadcasts in datagrams and of messages on streams, mostly without encoding
/// them.
///
/// Like `Packing`, it encodes and decodes a sample. That finds messages that do not survive the
/// wire, and measures the compression ratio.
struct TablePacking: ~Copyable {
    private static let sampledEvery: UInt64 = 64
    private static let streamsEvery: UInt64 = 16
    private static let codec = TableCodec.wire

    private var writer = PacketWriter()
    private var reader = PacketReader(PacketRules())
    private let frame = DatagramFrame()
    private var datagrams: UInt64 = 0
    private var streams: UInt64 = 0
    /// Compressed size of 1,024 bytes.
    private var ratio = 750
    private var streamRatio = 700
    private(set) var checked = 0
    private(set) var violations = 0

    /// Splits broadcasts into Waggle's datagrams.
    ///
    /// Returns the number of broadcasts and the bytes of each.
    mutating func cut(_ broadcasts: [TableBroadcast]) -> [(count: Int, bytes: Int)] {
        var cuts: [(count: Int, bytes: Int)] = []
        var at = 0
        while at < broadcasts.count {
            let cut = datagram(broadcasts[at...])
            cuts.append(cut)
            at += cut.count
        }
        return cuts
    }

    private mutating func datagram(
        _ broadcasts: ArraySlice<TableBroadcast>
    ) -> (count: Int, bytes: Int) {
        datagrams += 1
        if datagrams % Self.sampledEvery == 1 { return really(broadcasts) }
        let limit = frame.contentBytesMax
        let room = limit * 1024 / ratio
        var bytes = 0
        var count = 0
        for broadcast in broadcasts {
            let more = bytes + broadcast.bytes.count + TableCompound.overhead(broadcast.bytes.count)
            if more > room, count > 0 { break }
            bytes = more
            count += 1
        }
        let plain = 1 + TableCompound.bytes(broadcasts.prefix(count).lazy.map(\.bytes.count))
        let packed = plain >= DatagramFrame.compressedFromDefault ? plain * ratio / 1024 : plain
        return (count, frame.datagramBytes(content: min(limit, packed)))
    }

    private mutating func really(
        _ broadcasts: ArraySlice<TableBroadcast>
    ) -> (count: Int, bytes: Int) {
        let content = writer.pack(saying: broadcasts, in: frame)
        let count = content.taken
        let bytes = frame.datagram(content.bytes)
        var read: [TableBroadcast] = []
        let report = reader.read(bytes.span) { message, _ in
            if case .user(let bytes) = message,
                case .broadcasts(let more)? = Self.codec.read(bytes)?.message
            {
                read += more
            }
        }
        checked += 1
        if read != Array(broadcasts.prefix(count)) || report.refused > 0 { violations += 1 }
        let plain = 1 + TableCompound.bytes(broadcasts.prefix(count).lazy.map(\.bytes.count))
        learn(plain: plain, packed: bytes.count)
        return (count, bytes.count)
    }

    /// Bytes of the one datagram in which a NetworkDB node sends its broadcasts of one gossip
    /// round.
    mutating func compound(_ broadcasts: [TableBroadcast]) -> Int {
        datagrams += 1
        let plain = 1 + TableCompound.bytes(broadcasts.lazy.map(\.bytes.count))
        if datagrams % Self.sampledEvery == 1 {
            let bytes = Self.codec.message(.broadcasts(broadcasts))
            checked += 1
            if Self.codec.read(bytes)?.message != .broadcasts(broadcasts) { violations += 1 }
            return user(bytes)
        }
        return plain >= DatagramFrame.compressedFromDefault ? plain * ratio / 1024 : plain
    }

    /// Bytes of an encoded datagram with one user message.
    mutating func user(_ bytes: [UInt8]) -> Int {
        let content = writer.pack([GossipMessage.user(bytes).bytes], in: frame)
        learn(plain: bytes.count + 1, packed: content.bytes.count)
        return frame.datagramBytes(content: content.bytes.count)
    }

    private mutating func learn(plain: Int, packed: Int) {
        guard plain >= DatagramFrame.compressedFromDefault else { return }
        ratio = (7 * ratio + min(1024, packed * 1024 / plain)) / 8
    }

    /// Bytes of a user message on a stream.
    ///
    /// `message` is its decoded value.
    mutating func stream(_ bytes: [UInt8], saying message: TableMessage) -> Int {
        streams += 1
        let isShort = bytes.count < 32 << 10
        guard streams % Self.streamsEvery == 1 || isShort && streams % 4 == 1 else {
            return bytes.count * streamRatio / 1024
        }
        checked += 1
        if Self.codec.read(bytes)?.message != message { violations += 1 }
        let packed = StreamFrame(role: .initiating).bytes(.user(bytes)).count
        if !isShort || bytes.count > 2048 {
            streamRatio = (3 * streamRatio + min(1024, packed * 1024 / bytes.count)) / 4
        }
        return packed
    }
}
