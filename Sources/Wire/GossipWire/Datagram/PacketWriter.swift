import Base
package import Gossip

/// Packs as many messages as fit into the content of one datagram.
///
/// It has no state between datagrams; a value is reused only for its memory.
package struct PacketWriter {
    private var lzw = LZWEncoder()

    package init() {}

    /// The content of a datagram with its checksum, before encryption and label.
    package struct Content: Hashable, Sendable {
        package let bytes: [UInt8]
        /// Number of candidates in it, from the first one on.
        package let taken: Int
    }

    /// Maximum number of attempts to fit more messages by compression.
    private static let triesMax = 5
    /// Maximum ratio of uncompressed content to datagram size that is tried.
    ///
    /// LZW compresses broadcasts less than that.
    private static let gainMax = 8

    /// Packs all `messages`, and as many `candidates` as fit, in order.
    ///
    /// Each is a complete message, type byte first. Without candidates the content may exceed the
    /// frame's limit: the caller is responsible for the size of `messages`. Compression is used if
    /// it makes the content shorter or lets more candidates fit.
    package mutating func pack(
        _ messages: [[UInt8]],
        candidates: [[UInt8]] = [],
        in frame: DatagramFrame
    ) -> Content {
        precondition(messages.count <= DatagramFrame.partsMax, "\(messages.count) messages")
        return pack(in: frame) { bytesMax in
            Self.beginning(of: candidates, after: messages, bytesMax: bytesMax)
        } content: { count in
            Self.content(messages, candidates[..<count])
        }
    }

    /// Packs broadcasts into datagrams with one user message each.
    ///
    /// They are sent as a NetworkDB compound, because memberlist delivers the last of several
    /// waiting user messages first, and NetworkDB drops an entry that arrives before its owner's
    /// attachment. For the same reason, a few attachments at the start are repeated in each
    /// datagram.
    package mutating func datagrams(
        saying broadcasts: [TableBroadcast],
        in frame: DatagramFrame
    ) -> [Content] {
        let attachments = broadcasts.prefix { broadcast in
            if case .network = broadcast.content { true } else { false }
        }
        let head = attachments.count <= Self.repeatedMax ? attachments : []
        var contents: [Content] = []
        var left = broadcasts[...]
        while !left.isEmpty {
            var content = pack(saying: left, in: frame)
            if !contents.isEmpty, !head.isEmpty {
                let longer = pack(saying: (head + left)[...], in: frame)
                if longer.taken > head.count {
                    content = Content(bytes: longer.bytes, taken: longer.taken - head.count)
                }
            }
            contents.append(content)
            left = left.dropFirst(content.taken)
        }
        return contents
    }

    private static let repeatedMax = 4

    /// Packs as many `broadcasts` as fit into one user message, at least one.
    package mutating func pack(
        saying broadcasts: ArraySlice<TableBroadcast>,
        in frame: DatagramFrame
    ) -> Content {
        precondition(!broadcasts.isEmpty, "a datagram that says nothing")
        let lengths = broadcasts.lazy.map(\.bytes.count)
        return pack(in: frame) { bytesMax in
            max(1, TableCompound.fitting(lengths, bytesMax: bytesMax - 1))
        } content: { count in
            GossipMessage.user(TableMessage.broadcasts(Array(broadcasts.prefix(count))).bytes).bytes
        }
    }

    /// Packs as many parts as fit, uncompressed or compressed.
    ///
    /// `fitting`: the number of parts that fit into `bytesMax` bytes; `content`: encodes the first
    /// `count` parts.
    private mutating func pack(
        in frame: DatagramFrame,
        fitting: (_ bytesMax: Int) -> Int,
        content: (_ count: Int) -> [UInt8]
    ) -> Content {
        let limit = frame.contentBytesMax
        var taken = fitting(limit)
        var best = content(taken)
        if let from = frame.compressedFrom, best.count >= from {
            if let packed = compressed(best, bytesMax: best.count - 1) { best = packed }
            var sure = taken
            var unsure = fitting(Self.gainMax * limit)
            var tries = 0
            while sure < unsure, tries < Self.triesMax {
                let middle = (sure + unsure + 1) / 2
                if let packed = compressed(content(middle), bytesMax: limit) {
                    (best, taken, sure) = (packed, middle, middle)
                } else {
                    unsure = middle - 1
                }
                tries += 1
            }
        }
        guard frame.hasChecksum else { return Content(bytes: best, taken: taken) }
        var checked: [UInt8] = [MessageType.checksummed.rawValue]
        checked.reserveCapacity(checksumBytes + best.count)
        checked.append(uint32: CRC32.of(best.span, .ieee))
        checked += best
        return Content(bytes: checked, taken: taken)
    }

    /// The number of candidates that fit uncompressed after `messages`.
    private static func beginning(
        of candidates: [[UInt8]],
        after messages: [[UInt8]],
        bytesMax: Int
    ) -> Int {
        var bytes = messages.reduce(0) { $0 + $1.count }
        let room = min(candidates.count, DatagramFrame.partsMax - messages.count)
        for taken in 0..<room {
            bytes += candidates[taken].count
            let count = messages.count + taken + 1
            let isTooLong = DatagramFrame.contentBytes(count: count, bytes: bytes) > bytesMax
            if isTooLong || candidates[taken].count > UInt16.max { return taken }
        }
        return room
    }

    /// Encodes one message alone, several as a compound, and none as empty content.
    private static func content(
        _ messages: [[UInt8]],
        _ candidates: ArraySlice<[UInt8]>
    ) -> [UInt8] {
        let count = messages.count + candidates.count
        if count == 1, let only = messages.first ?? candidates.first { return only }
        if count == 0 { return [] }
        let bytes =
            messages.reduce(0) { $0 + $1.count } + candidates.reduce(0) { $0 + $1.count }
        var out: [UInt8] = [MessageType.compound.rawValue, UInt8(count)]
        out.reserveCapacity(DatagramFrame.contentBytes(count: count, bytes: bytes))
        for message in messages { out.append(uint16: UInt16(message.count)) }
        for message in candidates { out.append(uint16: UInt16(message.count)) }
        for message in messages { out += message }
        for message in candidates { out += message }
        return out
    }

    /// Encodes `content` as a compressed message; nil when it exceeds `bytesMax` bytes.
    private mutating func compressed(_ content: [UInt8], bytesMax: Int) -> [UInt8]? {
        let packedMax = bytesMax - CompressedMessage.overheadMin
        guard packedMax > 0, let packed = lzw.encode(content.span, bytesMax: packedMax) else {
            return nil
        }
        let total = CompressedMessage.overhead(packed: packed.count) + packed.count
        return total <= bytesMax ? CompressedMessage.write(packed: packed) : nil
    }
}
