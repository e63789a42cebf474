import Base
package import Gossip

// Values of NetworkDB's `endpoint_table`.

extension EndpointRecord {
    /// The text that Docker writes for a missing address.
    private static let noAddress = "<nil>"

    /// Decodes the value of an entry.
    ///
    /// Unknown fields are skipped. Invalid aliases and addresses, and those beyond the limits, are
    /// ignored; the others stay usable. An address of the other family in field 4 or 5 is treated
    /// as one in field 104 or 100. Throws: `TableFault`; `name` without a name, `address` without
    /// any address or target.
    package init(_ bytes: Span<UInt8>) throws(TableFault) {
        guard bytes.count <= TableLimits.recordBytesMax else {
            throw .length(claimed: bytes.count, limit: TableLimits.recordBytesMax)
        }
        self.init(name: [])
        var first: IPAddress?
        var firstVirtual: IPAddress?
        var fields = ProtobufReader(bytes, in: 0..<bytes.count)
        while let field = try fields.next() {
            switch field.number {
            case 4: firstVirtual = bytes.address(try field.range())
            case 5: first = bytes.address(try field.range())
            case 1, 2, 3, 103, 105, 106, 107, 111, 114: try read(name: field, bytes)
            case 6, 102: try read(port: field, bytes)
            case 7, 8, 108: try read(alias: field, bytes)
            case 100, 104: try read(address: field, bytes)
            case 9: isDisabled = try field.flag()
            case 109: isStarting = try field.flag()
            case 110: isFailing = try field.flag()
            case 112: isContainer = try field.flag()
            case 113: yieldsToServices = try field.flag()
            case 101: weight = UInt32(clamping: try field.integer())
            default: continue
            }
        }
        address = Self.v4(first, orInto: &moreAddresses)
        virtualAddress = Self.v4(firstVirtual, orInto: &moreVirtualAddresses)
        if name.isEmpty { throw .name(field: 1, bytes: 0) }
        if address == nil, moreAddresses.isEmpty, target.isEmpty { throw .address(field: 5) }
    }

    private static func v4(
        _ address: IPAddress?,
        orInto others: inout [IPAddress]
    ) -> IPv4Address? {
        guard let address else { return nil }
        if case .v4(let v4) = address { return v4 }
        others.insert(address, at: 0)
        if others.count > TableLimits.recordNamesMax { others.removeLast() }
        return nil
    }

    private mutating func read(
        name field: ProtobufField,
        _ bytes: Span<UInt8>
    ) throws(TableFault) {
        let range = try field.range()
        guard range.count <= TableLimits.recordNameBytesMax else {
            throw .name(field: field.number, bytes: range.count)
        }
        let text = bytes.array(range)
        switch field.number {
        case 1: name = text
        case 2, 106: serviceName = text
        case 3, 107: serviceID = text
        case 103: zone = text
        case 111: checkOutput = text
        case 114: target = text
        default: containerID = text
        }
    }

    private mutating func read(
        alias field: ProtobufField,
        _ bytes: Span<UInt8>
    ) throws(TableFault) {
        let range = try field.range()
        let known = field.number != 8 ? aliases.count : taskAliases.count
        guard !range.isEmpty, range.count <= TableLimits.recordNameBytesMax,
            known < TableLimits.recordNamesMax
        else { return }
        if field.number != 8 {
            aliases.append(bytes.array(range))
        } else {
            taskAliases.append(bytes.array(range))
        }
    }

    private mutating func read(
        port field: ProtobufField,
        _ bytes: Span<UInt8>
    ) throws(TableFault) {
        let range = try field.range()
        let known = field.number == 6 ? ingressPorts.count : ports.count
        guard known < TableLimits.recordPortsMax else { return }
        let port = try Port(ProtobufReader(bytes, in: range))
        if field.number == 6 { ingressPorts.append(port) } else { ports.append(port) }
    }

    private mutating func read(
        address field: ProtobufField,
        _ bytes: Span<UInt8>
    ) throws(TableFault) {
        let range = try field.range()
        let known = field.number == 100 ? moreAddresses.count : moreVirtualAddresses.count
        guard known < TableLimits.recordNamesMax, let address = bytes.address(range) else {
            return
        }
        if field.number == 100 {
            moreAddresses.append(address)
        } else {
            moreVirtualAddresses.append(address)
        }
    }

    /// Encodes the value of an entry.
    package var bytes: [UInt8] {
        var out: [UInt8] = []
        out.append(field: 1, bytes: name)
        out.append(field: isStarting ? 106 : 2, bytes: serviceName)
        out.append(field: isStarting ? 107 : 3, bytes: serviceID)
        out.append(field: 4, text: virtualAddress?.description ?? Self.noAddress)
        if let address { out.append(field: 5, text: address.description) }
        for port in ingressPorts { out.append(item: 6, bytes: port.bytes) }
        for alias in aliases { out.append(item: isStarting ? 108 : 7, bytes: alias) }
        for alias in taskAliases { out.append(item: 8, bytes: alias) }
        out.append(field: 9, flag: isDisabled)
        for address in moreAddresses { out.append(field: 100, text: address.description) }
        out.append(field: 101, integer: UInt64(weight))
        for port in ports { out.append(item: 102, bytes: port.bytes) }
        out.append(field: 103, bytes: zone)
        for address in moreVirtualAddresses { out.append(field: 104, text: address.description) }
        out.append(field: 105, bytes: containerID)
        out.append(field: 109, flag: isStarting)
        out.append(field: 110, flag: isFailing)
        out.append(field: 111, bytes: checkOutput)
        out.append(field: 112, flag: isContainer)
        out.append(field: 113, flag: yieldsToServices)
        out.append(field: 114, bytes: target)
        return out
    }
}

extension EndpointRecord.Port {
    /// Written for an unknown transport, since it is not a valid one and is decoded as unknown.
    private static let noTransport: UInt64 = 255

    init(_ fields: consuming ProtobufReader) throws(TableFault) {
        // Zero is not written, and TCP is zero.
        self.init(.tcp, target: 0)
        while let field = try fields.next() {
            switch field.number {
            case 1:
                let range = try field.range()
                guard range.count <= TableLimits.recordNameBytesMax else {
                    throw .name(field: 1, bytes: range.count)
                }
                name = fields.bytes.array(range)
            case 2:
                transport = UInt8(exactly: try field.integer()).flatMap { Transport(rawValue: $0) }
            case 3: target = try field.integer32()
            case 4: published = try field.integer32()
            default: continue
            }
        }
    }

    var bytes: [UInt8] {
        var out: [UInt8] = []
        out.append(field: 1, bytes: name)
        out.append(field: 2, integer: transport.map { UInt64($0.rawValue) } ?? Self.noTransport)
        out.append(field: 3, integer: UInt64(target))
        out.append(field: 4, integer: UInt64(published))
        return out
    }
}

extension Span where Element == UInt8 {
    /// Maximum length of an address: IPv6 with a dotted quad (RFC 4291 §2.2).
    private static var addressBytesMax: Int { 45 }

    func address(_ range: Range<Int>) -> IPAddress? {
        guard range.count <= Self.addressBytesMax else { return nil }
        return IPAddress(String(decoding: array(range), as: UTF8.self))
    }
}
