import Gossip
import GossipWire

/// The number of broadcasts in a datagram and its size, mostly without encoding it.
///
/// Sizes are sums of the broadcasts' encoded lengths. A sample of datagrams is really packed and
/// decoded. That finds messages that do not survive the wire, and measures the compression ratio
/// that the others use.
struct Packing: ~Copyable {
    /// One datagram in this many goes through the whole codec.
    private static let sampledEvery: UInt64 = 64
    /// One compressed datagram in this many does.
    private static let compressedEvery: UInt64 = 32
    private static let pushPullsEvery: UInt64 = 16

    private var writer = PacketWriter()
    private var reader = PacketReader(PacketRules())
    private var datagrams: UInt64 = 0
    private var long: UInt64 = 0
    private var pushPulls: UInt64 = 0
    /// Compressed size of 1,024 bytes of broadcasts.
    private var ratio: Int?
    private var pushPullRatio: Int?
    /// Datagrams that were encoded and decoded, and those that did not come out the same.
    private(set) var checked = 0
    private(set) var violations = 0

    struct Packed {
        var taken: Int
        var bytes: Int
    }

    mutating func pack(_ datagram: borrowing GossipDatagram) -> Packed {
        datagrams += 1
        let frame = DatagramFrame(hasChecksum: datagram.takesChecksum)
        let limit = frame.contentBytesMax
        var bytes = 0
        for message in datagram.messages { bytes += message.bytes.count }
        var count = datagram.messages.count
        var taken = 0
        var offered = bytes
        for item in datagram.candidates {
            offered += item.bytes.count
            count += 1
            guard count <= DatagramFrame.partsMax,
                DatagramFrame.contentBytes(count: count, bytes: offered) <= limit
            else { break }
            bytes = offered
            taken += 1
        }
        let plain = DatagramFrame.contentBytes(
            count: datagram.messages.count + taken,
            bytes: bytes
        )
        let isLong = plain >= DatagramFrame.compressedFromDefault
        if isLong { long += 1 }
        if datagrams % Self.sampledEvery == 0 || (isLong && long % Self.compressedEvery == 1) {
            return really(datagram, frame)
        }
        guard isLong, let ratio else {
            return Packed(taken: taken, bytes: frame.datagramBytes(content: plain))
        }
        // The room that compression makes, with a small margin.
        let room = limit * 1024 / ratio
        for item in datagram.candidates[taken...] {
            let more = datagram.messages.count + taken + 1
            guard more <= DatagramFrame.partsMax,
                DatagramFrame.contentBytes(count: more, bytes: bytes + item.bytes.count) <= room
            else { break }
            bytes += item.bytes.count
            taken += 1
        }
        let content = DatagramFrame.contentBytes(
            count: datagram.messages.count + taken,
            bytes: bytes
        )
        let packed = min(content, content * ratio / 1024)
        return Packed(taken: taken, bytes: frame.datagramBytes(content: min(limit, packed)))
    }

    /// Encodes a datagram as a sender does, decodes it as a receiver does, and compares the two.
    private mutating func really(
        _ datagram: borrowing GossipDatagram,
        _ frame: DatagramFrame
    ) -> Packed {
        let content = writer.pack(
            datagram.messages.map(\.bytes),
            candidates: datagram.candidates.map(\.bytes),
            in: frame
        )
        var meant = datagram.messages
        for item in datagram.candidates[..<content.taken] {
            if let message = item.message { meant.append(message) }
        }
        var read: [GossipMessage] = []
        let bytes = frame.datagram(content.bytes)
        let report = reader.read(bytes.span) { message, _ in read.append(message) }
        checked += 1
        if read != meant || report.refused > 0 { violations += 1 }
        var plain = datagram.messages.reduce(0) { $0 + $1.bytes.count }
        for item in datagram.candidates[..<content.taken] { plain += item.bytes.count }
        plain = DatagramFrame.contentBytes(count: meant.count, bytes: plain)
        if plain >= DatagramFrame.compressedFromDefault {
            ratio = Self.learned(ratio, packed: content.bytes.count, plain: plain)
        }
        return Packed(taken: content.taken, bytes: bytes.count)
    }

    /// Bytes of a push/pull on a stream.
    mutating func bytes(of pushPull: PushPull) -> Int {
        pushPulls += 1
        // The header; the entries follow.
        var plain = 32
        for member in pushPull.members { plain += Self.bytes(of: member) }
        plain += pushPull.userState.count
        guard let pushPullRatio, pushPulls % Self.pushPullsEvery != 1, pushPull.members.count >= 64
        else {
            let frame = StreamFrame(role: .initiating)
            let bytes = frame.bytes(.pushPull(pushPull)).count
            // Short push/pulls compress differently from long ones.
            if pushPull.members.count >= 64 {
                pushPullRatio = Self.learned(pushPullRatio, packed: bytes, plain: plain)
            }
            return bytes
        }
        return plain * pushPullRatio / 1024
    }

    /// The moving average of a compression ratio.
    ///
    /// It starts with the first measurement.
    private static func learned(_ known: Int?, packed: Int, plain: Int) -> Int {
        let seen = min(1024, packed * 1024 / plain)
        guard let known else { return seen }
        return (7 * known + seen) / 8
    }

    /// The size of an entry: field names, headers and values.
    private static func bytes(of entry: borrowing MemberEntry) -> Int {
        66 + entry.node.bytes.count + entry.meta.count
    }
}
