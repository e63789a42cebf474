package import Gossip

extension TableCodec {
    /// The codec for NetworkDB's wire format and Waggle's extensions.
    package static let wire = TableCodec(
        broadcast: { TableBroadcast(writing: $0) },
        message: { $0.bytes },
        read: { bytes in
            (try? TableReading(bytes.span)).map { ($0.message, $0.malformed) }
        },
        state: { $0.bytes },
        readState: { try? TableState($0.span) },
        ack: { $0.bytes },
        readAck: { AckDigest($0.span) },
        capabilities: { NodeMeta($0.span)?.capabilities ?? [] },
        identity: { meta in
            NodeMeta(meta.span).map { NodeIdentity(id: $0.id, boot: $0.boot) }
        },
        note: { meta in NodeMeta(meta.span).map { Array(meta.dropFirst($0.bytes.count)) } ?? [] },
        compoundOverhead: { TableCompound.overhead($0) }
    )
}
