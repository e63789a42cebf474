package import Base

/// What a node tells others by gossip, which works while it cannot reach port 2377.
///
/// Its bytes are a length and the closed managers, separated by spaces, then one byte of flags and
/// the `PortNote`. Earlier versions end after the managers, and ignore what follows.
package struct GossipNote: Hashable, Sendable {
    /// Gossip has room for 512 bytes about a member, of which its name and id take up to 300.
    private static let bytesMax = 210

    /// The managers whose port fails its probes while their gossip port answers.
    package var closedManagers: [SocketEndpoint]
    /// Whether the node cannot open the address of the zone for clients outside.
    package var isZoneClosed = false
    /// Whether it has no session with a leader.
    package var lacksLeader = false
    /// Nil from a version that does not tell.
    package var ports: PortNote?

    /// A note of a node that can serve the zone.
    package init(closedManagers: [SocketEndpoint] = [], ports: PortNote? = nil) {
        (self.closedManagers, self.ports) = (closedManagers, ports)
    }

    /// Reads what it can; any bytes are a note.
    package init(_ bytes: ArraySlice<UInt8>) {
        let count = Int(bytes.first ?? 0)
        let text = String(decoding: bytes.dropFirst().prefix(count), as: UTF8.self)
        closedManagers = text.split(separator: " ").compactMap { SocketEndpoint($0) }
        let flags = bytes.dropFirst(1 + count).first ?? 0
        (isZoneClosed, lacksLeader) = (flags & 1 != 0, flags & 2 != 0)
        ports = PortNote(bytes.dropFirst(2 + count))
    }

    /// Empty for an empty note.
    package var bytes: [UInt8] {
        let flags: UInt8 = (isZoneClosed ? 1 : 0) | (lacksLeader ? 2 : 0)
        let rest: [UInt8] = ports.map { [flags] + $0.bytes } ?? []
        var text: [UInt8] = []
        for word in closedManagers.map({ "\($0) ".utf8 })
        where text.count + word.count + rest.count < Self.bytesMax { text += word }
        return text.isEmpty && rest.isEmpty ? [] : [UInt8(text.count)] + text + rest
    }
}
