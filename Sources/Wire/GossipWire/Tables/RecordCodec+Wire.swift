package import Gossip

extension RecordCodec {
    /// The protobuf messages of Docker's tables.
    package static let wire = RecordCodec(
        endpoint: { $0.bytes },
        readEndpoint: { try? EndpointRecord($0.span) },
        peer: { $0.bytes },
        readPeer: { try? PeerRecord($0.span) },
        identity: TableCodec.wire.identity
    )
}
