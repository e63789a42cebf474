package import Gossip

// Messages of NetworkDB, which are sent as user messages.

/// The valid part of a user message.
package struct TableReading: Hashable, Sendable {
    package let message: TableMessage
    /// Number of invalid parts: broadcasts of a compound or names of networks.
    package let malformed: Int

    /// Decodes a user message.
    ///
    /// Throws: `TableFault` when nothing of it is valid; invalid parts of a compound are counted.
    package init(_ bytes: Span<UInt8>) throws(TableFault) {
        guard bytes.count > 0 else { throw .empty }
        if bytes[0] == TableDigest.mark {
            message = .digest(try TableDigest(bytes))
            malformed = 0
            return
        }
        let envelope = try TableEnvelope(bytes, in: 0..<bytes.count)
        switch envelope.type {
        case .nodeEvent, .networkEvent, .tableEvent:
            guard bytes.count <= TableLimits.broadcastBytesMax else {
                throw .length(claimed: bytes.count, limit: TableLimits.broadcastBytesMax)
            }
            var names = RepeatedNames()
            let content = try TableBroadcast.Content(envelope, bytes, &names)
            let whole = bytes.array(0..<bytes.count)
            message = .broadcasts([TableBroadcast(content, bytes: whole)])
            malformed = 0
        case .compound:
            var collector = TableCollector(bytes: bytes.count)
            collector.collect(bytes, 0..<bytes.count)
            message = .broadcasts(collector.broadcasts)
            malformed = collector.malformed
        case .bulkSync:
            (message, malformed) = try Self.bulkSync(bytes, envelope.content)
        case .pushPull: throw .type(UInt64(envelope.type.rawValue))
        }
    }

    private static func bulkSync(
        _ bytes: Span<UInt8>,
        _ content: Range<Int>
    ) throws(TableFault) -> (TableMessage, Int) {
        var sync = BulkSync(
            time: LamportTime(0),
            isUnsolicited: false,
            node: NodeName(bytes: []),
            networks: [],
            broadcasts: []
        )
        var payload = 0..<0
        var malformed = 0
        var fields = ProtobufReader(bytes, in: content)
        while let field = try fields.next() {
            switch field.number {
            case 1: sync.time = try field.time()
            case 2: sync.isUnsolicited = try field.flag()
            case 3: sync.node = try bytes.node(field)
            case 4:
                let limit = TableLimits.networksMax
                if sync.networks.count + malformed == limit { throw .count(limit: limit) }
                if let network = try? bytes.network(field) {
                    sync.networks.append(network)
                } else {
                    malformed += 1
                }
            case 5: payload = try field.range()
            case 100: sync.reach = UInt32(clamping: try field.integer())
            default: continue
            }
        }
        if sync.node.isEmpty { throw .name(field: 3, bytes: 0) }
        if !payload.isEmpty {
            var collector = TableCollector(bytes: bytes.count)
            collector.collect(bytes, payload)
            sync.broadcasts = collector.broadcasts
            malformed += collector.malformed
        }
        return (.bulkSync(sync), malformed)
    }
}

extension TableMessage {
    /// Encodes the user message.
    ///
    /// A single broadcast is sent alone; several, or none, are sent in a compound.
    package var bytes: [UInt8] {
        switch self {
        case .broadcasts(let broadcasts):
            if broadcasts.count == 1 { return broadcasts[0].bytes }
            var out: [UInt8] = []
            let content = TableCompound.contentBytes(broadcasts)
            out.reserveCapacity(TableCompound.bytes(content: content))
            out.append(compound: broadcasts, contentBytes: content)
            return out
        case .bulkSync(let sync): return sync.bytes
        case .digest(let digest): return digest.bytes
        }
    }
}

extension BulkSync {
    var bytes: [UInt8] {
        var head: [UInt8] = []
        head.append(field: 1, integer: time.value)
        head.append(field: 2, flag: isUnsolicited)
        head.append(field: 3, bytes: node.bytes)
        for network in networks { head.append(item: 4, bytes: network.bytes) }
        let content = TableCompound.contentBytes(broadcasts)
        let payload = TableCompound.bytes(content: content)
        head.append(item: 5, byteCount: payload)
        var tail: [UInt8] = []
        tail.append(field: 100, integer: UInt64(reach))

        let count = head.count + payload + tail.count
        var out: [UInt8] = []
        out.reserveCapacity(count + 12)
        out.append(.bulkSync, byteCount: count)
        out.append(contentsOf: head)
        out.append(compound: broadcasts, contentBytes: content)
        out.append(contentsOf: tail)
        return out
    }
}
