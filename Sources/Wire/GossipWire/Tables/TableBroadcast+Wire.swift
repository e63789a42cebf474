package import Gossip

// Broadcasts about one node, attachment or entry.

extension TableBroadcast {
    /// Creates a broadcast of this node and encodes it.
    package init(writing content: Content) {
        var out: [UInt8] = []
        switch content {
        case .node(let event): out.append(.nodeEvent, event.bytes)
        case .network(let event): out.append(.networkEvent, event.bytes)
        case .table(let event): out.append(.tableEvent, event.bytes)
        }
        self.init(content, bytes: out)
    }
}

extension TableBroadcast.Content {
    /// Throws: `TableFault.type` when the message is not a broadcast.
    init(
        _ envelope: TableEnvelope,
        _ bytes: Span<UInt8>,
        _ names: inout RepeatedNames
    ) throws(TableFault) {
        let reader = ProtobufReader(bytes, in: envelope.content)
        switch envelope.type {
        case .nodeEvent: self = .node(try NodeEvent(reader))
        case .networkEvent: self = .network(try NetworkEvent(reader))
        case .tableEvent: self = .table(try TableEvent(reader, &names))
        case .pushPull, .bulkSync, .compound: throw .type(UInt64(envelope.type.rawValue))
        }
    }
}

extension NodeEvent {
    init(_ fields: consuming ProtobufReader) throws(TableFault) {
        self.init(nil, NodeName(bytes: []), at: LamportTime(0))
        while let field = try fields.next() {
            switch field.number {
            case 1: kind = UInt8(exactly: try field.integer()).flatMap { Kind(rawValue: $0) }
            case 2: time = try field.time()
            case 3: node = try fields.bytes.node(field)
            case 100: backSeconds = UInt32(clamping: try field.integer())
            default: continue
            }
        }
        if node.isEmpty { throw .name(field: 3, bytes: 0) }
    }

    var bytes: [UInt8] {
        var out: [UInt8] = []
        out.append(field: 1, integer: UInt64(kind?.rawValue ?? 0))
        out.append(field: 2, integer: time.value)
        out.append(field: 3, bytes: node.bytes)
        out.append(field: 100, integer: UInt64(backSeconds))
        return out
    }
}

extension NetworkEvent {
    init(_ fields: consuming ProtobufReader) throws(TableFault) {
        self.init(nil, NodeName(bytes: []), NetworkID(bytes: []), at: LamportTime(0))
        while let field = try fields.next() {
            switch field.number {
            case 1: kind = UInt8(exactly: try field.integer()).flatMap { Kind(rawValue: $0) }
            case 2: time = try field.time()
            case 3: node = try fields.bytes.node(field)
            case 4: network = try fields.bytes.network(field)
            default: continue
            }
        }
        if node.isEmpty { throw .name(field: 3, bytes: 0) }
        if network.bytes.isEmpty { throw .name(field: 4, bytes: 0) }
    }

    var bytes: [UInt8] {
        var out: [UInt8] = []
        out.append(field: 1, integer: UInt64(kind?.rawValue ?? 0))
        out.append(field: 2, integer: time.value)
        out.append(field: 3, bytes: node.bytes)
        out.append(field: 4, bytes: network.bytes)
        return out
    }
}

/// The names of the last entry in a message; the next ones mostly have the same, and share their memory.
struct RepeatedNames {
    var owner: [UInt8] = []
    var network: [UInt8] = []
    var table = TableName.endpoints.bytes
}

extension Span where Element == UInt8 {
    /// Reads a name, unless it equals the last one.
    fileprivate func name(
        _ field: ProtobufField,
        bytesMax: Int,
        allowsSlash: Bool = false,
        last: inout [UInt8]
    ) throws(TableFault) -> [UInt8] {
        let range = try field.range()
        var isSame = !range.isEmpty && range.count == last.count
        for index in last.indices where isSame {
            isSame = self[range.lowerBound + index] == last[index]
        }
        if !isSame { last = try name(field, bytesMax: bytesMax, allowsSlash: allowsSlash) }
        return last
    }
}

extension TableEvent {
    init(_ fields: consuming ProtobufReader, _ names: inout RepeatedNames) throws(TableFault) {
        var kind: Kind?
        var time = LamportTime(0)
        var owner = NodeName(bytes: [])
        var network = NetworkID(bytes: [])
        var table: [UInt8] = []
        var key: [UInt8] = []
        var value = 0..<0
        var residual: UInt32 = 0
        while let field = try fields.next() {
            switch field.number {
            case 1: kind = UInt8(exactly: try field.integer()).flatMap { Kind(rawValue: $0) }
            case 2: time = try field.time()
            case 3:
                owner = NodeName(
                    bytes: try fields.bytes.name(
                        field,
                        bytesMax: NodeName.bytesMax,
                        allowsSlash: true,
                        last: &names.owner
                    )
                )
            case 4:
                network = NetworkID(
                    bytes: try fields.bytes.name(
                        field,
                        bytesMax: NetworkID.bytesMax,
                        last: &names.network
                    )
                )
            case 5:
                table = try fields.bytes.name(
                    field,
                    bytesMax: TableName.bytesMax,
                    last: &names.table
                )
            case 6:
                key = try fields.bytes.name(
                    field,
                    bytesMax: EntryKey.bytesMax,
                    allowsSlash: true
                )
            case 7: value = try field.range()
            case 8: residual = Self.seconds(try field.integer32())
            default: continue
            }
        }
        if owner.isEmpty { throw .name(field: 3, bytes: 0) }
        if network.bytes.isEmpty { throw .name(field: 4, bytes: 0) }
        if table.isEmpty { throw .name(field: 5, bytes: 0) }
        if key.isEmpty { throw .name(field: 6, bytes: 0) }
        guard value.count <= TableLimits.valueBytesMax else {
            throw .length(claimed: value.count, limit: TableLimits.valueBytesMax)
        }
        self.init(
            kind,
            EntryKey(TableName(bytes: table), key),
            in: network,
            owner: owner,
            at: time,
            value: fields.bytes.array(value),
            residualSeconds: residual
        )
    }

    /// The field is a signed number; a negative value counts as zero.
    private static func seconds(_ number: UInt32) -> UInt32 {
        UInt32(max(0, Int32(bitPattern: number)))
    }

    var bytes: [UInt8] {
        var out: [UInt8] = []
        out.reserveCapacity(
            40 + owner.bytes.count + network.bytes.count + entry.table.bytes.count
                + entry.key.count + value.count
        )
        out.append(field: 1, integer: UInt64(kind?.rawValue ?? 0))
        out.append(field: 2, integer: time.value)
        out.append(field: 3, bytes: owner.bytes)
        out.append(field: 4, bytes: network.bytes)
        out.append(field: 5, bytes: entry.table.bytes)
        out.append(field: 6, bytes: entry.key)
        out.append(field: 7, bytes: value)
        out.append(field: 8, integer: UInt64(min(residualSeconds, UInt32(Int32.max))))
        return out
    }
}
