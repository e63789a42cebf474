import Base
package import Gossip

// Sent only to nodes that support this extension (docs/internals/decisions.md, 0010).

extension TableDigest {
    /// The first byte; no protobuf message starts with it.
    package static let mark: UInt8 = 0xf7

    private static let ownersKind: UInt8 = 1
    private static let rangesKind: UInt8 = 2
    private static let wantsAnswerFlag: UInt8 = 1
    private static let isWholeFlag: UInt8 = 2

    /// Decodes a user message.
    ///
    /// Layout: 0xF7, kind (1 owners, 2 ranges), flags (1 requests a reply, 2 is complete), sender,
    /// network, number of owners, and for each its node and, for kind 1, count, latest time and
    /// the 8 bytes of the sum, for kind 2 the 8 bytes of each of sixteen sums. Names have a length
    /// in front; lengths, counts and times are varints; sums are little-endian. Nothing may
    /// follow: another layout needs another kind. Throws: `TableFault` for anything else, and for
    /// more than `TableLimits.ownersMax` owners.
    package init(_ bytes: Span<UInt8>) throws(TableFault) {
        guard bytes.count > 0 else { throw .empty }
        guard bytes.count >= 3 else { throw .truncated(needed: 3, have: bytes.count) }
        guard bytes[0] == Self.mark else { throw .type(UInt64(bytes[0])) }
        let wantsAnswer = bytes[2] & Self.wantsAnswerFlag != 0
        var reader = ProtobufReader(bytes, in: 3..<bytes.count)
        let sender = NodeName(bytes: try reader.name(bytesMax: NodeName.bytesMax))
        let network = NetworkID(bytes: try reader.name(bytesMax: NetworkID.bytesMax))
        if network.bytes.contains(UInt8(ascii: "/")) {
            throw .name(field: 0, bytes: network.bytes.count)
        }
        let count = try reader.varint()
        guard count <= UInt64(TableLimits.ownersMax) else {
            throw .count(limit: TableLimits.ownersMax)
        }
        let content: Content
        switch bytes[1] {
        case Self.ownersKind:
            var owners: [Owner] = []
            for _ in 0..<count {
                let node = NodeName(bytes: try reader.name(bytesMax: NodeName.bytesMax))
                guard let count = UInt32(exactly: try reader.varint()) else {
                    throw .number(offset: reader.at)
                }
                let latest = LamportTime(try reader.varint())
                let sum = EntrySum(count: count, latest: latest, sum: try reader.sum())
                owners.append(Owner(node, sum))
            }
            let isWhole = bytes[2] & Self.isWholeFlag != 0
            content = .owners(owners, isWhole: isWhole)
        case Self.rangesKind:
            var owners: [Ranges] = []
            for _ in 0..<count {
                let node = NodeName(bytes: try reader.name(bytesMax: NodeName.bytesMax))
                var sums: [UInt64] = []
                sums.reserveCapacity(Ranges.count)
                for _ in 0..<Ranges.count { sums.append(try reader.sum()) }
                owners.append(Ranges(node, sums: sums))
            }
            content = .ranges(owners)
        default: throw .type(UInt64(bytes[1]))
        }
        guard reader.at == bytes.count else {
            throw .length(claimed: bytes.count, limit: reader.at)
        }
        self.init(from: sender, of: network, wantsAnswer: wantsAnswer, content)
    }

    /// Encodes the user message.
    package var bytes: [UInt8] {
        var out: [UInt8] = [Self.mark]
        var flags = wantsAnswer ? Self.wantsAnswerFlag : 0
        switch content {
        case .owners(let owners, let isWhole):
            if isWhole { flags |= Self.isWholeFlag }
            appendHead(Self.ownersKind, flags, owners.count, to: &out)
            for owner in owners {
                out.append(name: owner.node.bytes)
                out.append(varint: UInt64(owner.sum.count))
                out.append(varint: owner.sum.latest.value)
                out.append(little64: owner.sum.sum)
            }
        case .ranges(let owners):
            appendHead(Self.rangesKind, flags, owners.count, to: &out)
            for owner in owners {
                out.append(name: owner.node.bytes)
                for sum in owner.sums { out.append(little64: sum) }
            }
        }
        return out
    }

    private func appendHead(
        _ kind: UInt8,
        _ flags: UInt8,
        _ count: Int,
        to out: inout [UInt8]
    ) {
        out.append(kind)
        out.append(flags)
        out.append(name: sender.bytes)
        out.append(name: network.bytes)
        out.append(varint: UInt64(count))
    }
}

extension ProtobufReader {
    /// Reads a length and that many bytes; at least one.
    @_lifetime(self: copy self)
    fileprivate mutating func name(bytesMax: Int) throws(TableFault) -> [UInt8] {
        let range = try take(try varint())
        guard !range.isEmpty, range.count <= bytesMax else {
            throw .name(field: 0, bytes: range.count)
        }
        return bytes.array(range)
    }

    fileprivate mutating func sum() throws(TableFault) -> UInt64 {
        bytes.little64(at: try take(8).lowerBound)
    }
}

extension Array where Element == UInt8 {
    fileprivate mutating func append(name bytes: [UInt8]) {
        append(varint: UInt64(bytes.count))
        append(contentsOf: bytes)
    }
}
