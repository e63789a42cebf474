package import Gossip

/// A Waggle node's meta, for clusters in which the other members send none: at most 300 bytes.
///
/// Peers store and forward a meta without decoding it, so it contains only what is constant while
/// the node runs. Layout: `GS1`, capabilities u32, boot u64, zone, name (each with a length byte),
/// the 16 bytes of the node's id; numbers are little-endian. Bytes after that are the
/// `GossipNote` of a swarm. Source: docs/internals/decisions.md, 0009.
package struct NodeMeta: Hashable, Sendable {
    private static let magic = Array("GS1".utf8)
    package static let idBytes = 16

    /// The extensions that this node supports; unknown bits are kept.
    package var capabilities: TableCapabilities = []
    /// Increases with each run of the same node.
    package var boot: UInt64
    package var zone: [UInt8] = []
    /// The display name; at most 255 bytes.
    package var name: [UInt8]
    /// The node's id, which is kept over restarts.
    package var id: [UInt8]

    package init(name: [UInt8], id: [UInt8], boot: UInt64) {
        precondition(id.count == Self.idBytes, "an id of \(id.count) bytes")
        self.name = Array(name.prefix(255))
        self.id = id
        self.boot = boot
    }

    /// nil for the meta of another program.
    package init?(_ bytes: Span<UInt8>) {
        var at = Self.magic.count
        guard bytes.count >= at, bytes.array(0..<at) == Self.magic else { return nil }
        func number(_ count: Int) -> UInt64? {
            guard bytes.count - at >= count else { return nil }
            var value: UInt64 = 0
            for place in 0..<count { value |= UInt64(bytes[at + place]) << UInt64(8 * place) }
            at += count
            return value
        }
        func text(_ count: Int) -> [UInt8]? {
            guard bytes.count - at >= count else { return nil }
            defer { at += count }
            return bytes.array(at..<at + count)
        }
        guard let capabilities = number(4), let boot = number(8),
            let zone = number(1).flatMap({ text(Int($0)) }),
            let name = number(1).flatMap({ text(Int($0)) }), let id = text(Self.idBytes)
        else { return nil }
        self.capabilities = TableCapabilities(rawValue: UInt32(capabilities))
        self.boot = boot
        self.zone = zone
        self.name = name
        self.id = id
    }

    package var bytes: [UInt8] {
        var out = Self.magic
        for place in 0..<4 {
            out.append(UInt8(truncatingIfNeeded: capabilities.rawValue >> (8 * place)))
        }
        for place in 0..<8 { out.append(UInt8(truncatingIfNeeded: boot >> (8 * place))) }
        for text in [zone, name] {
            out.append(UInt8(clamping: text.count))
            out += text.prefix(255)
        }
        return out + id
    }
}
