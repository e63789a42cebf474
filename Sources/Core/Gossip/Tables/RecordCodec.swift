/// Encodes and decodes the values of entries for a core that has no codec.
///
/// `GossipWire` makes it; nil means unreadable bytes.
package struct RecordCodec: Sendable {
    package let endpoint: @Sendable (EndpointRecord) -> [UInt8]
    package let readEndpoint: @Sendable ([UInt8]) -> EndpointRecord?
    package let peer: @Sendable (PeerRecord) -> [UInt8]
    package let readPeer: @Sendable ([UInt8]) -> PeerRecord?
    /// The node and run in a member's meta; nil for any other program.
    package let identity: @Sendable (_ meta: [UInt8]) -> NodeIdentity?

    package init(
        endpoint: @escaping @Sendable (EndpointRecord) -> [UInt8],
        readEndpoint: @escaping @Sendable ([UInt8]) -> EndpointRecord?,
        peer: @escaping @Sendable (PeerRecord) -> [UInt8],
        readPeer: @escaping @Sendable ([UInt8]) -> PeerRecord?,
        identity: @escaping @Sendable (_ meta: [UInt8]) -> NodeIdentity?
    ) {
        self.endpoint = endpoint
        self.readEndpoint = readEndpoint
        self.peer = peer
        self.readPeer = readPeer
        self.identity = identity
    }
}
