import Base
package import Gossip

// Values of NetworkDB's `overlay_peer_table`.

extension PeerRecord {
    /// Decodes the value of an entry.
    ///
    /// Throws: `TableFault`; `address` when one of the three addresses is missing or invalid.
    package init(_ bytes: Span<UInt8>) throws(TableFault) {
        guard bytes.count <= TableLimits.recordBytesMax else {
            throw .length(claimed: bytes.count, limit: TableLimits.recordBytesMax)
        }
        var texts = [0..<0, 0..<0, 0..<0]
        var fields = ProtobufReader(bytes, in: 0..<bytes.count)
        while let field = try fields.next() {
            switch field.number {
            case 1...3: texts[Int(field.number) - 1] = try field.range()
            default: continue
            }
        }
        guard let (address, prefixBits) = Self.block(bytes, texts[0]) else {
            throw .address(field: 1)
        }
        guard let hardware = Self.hardwareAddress(bytes, texts[1]) else {
            throw .address(field: 2)
        }
        guard let tunnel = bytes.address(texts[2]) else { throw .address(field: 3) }
        self.init(
            address: address,
            prefixBits: prefixBits,
            hardwareAddress: hardware,
            tunnelAddress: tunnel
        )
    }

    /// Encodes the value of an entry.
    package var bytes: [UInt8] {
        var out: [UInt8] = []
        out.append(field: 1, text: "\(address)/\(prefixBits)")
        out.append(field: 2, text: hardwareAddress.hexadecimal(separator: ":"))
        out.append(field: 3, text: tunnelAddress.description)
        return out
    }

    /// Parses `10.0.1.3/24`; host bits are allowed.
    private static func block(
        _ bytes: Span<UInt8>,
        _ range: Range<Int>
    ) -> (IPv4Address, UInt8)? {
        guard range.count <= 18,
            let slash = range.first(where: { bytes[$0] == UInt8(ascii: "/") }),
            case .v4(let address) = bytes.address(range.lowerBound..<slash)
        else { return nil }
        var bits = 0
        let digits = slash + 1..<range.upperBound
        guard (1...2).contains(digits.count) else { return nil }
        for index in digits {
            guard let digit = decimal(bytes[index]) else { return nil }
            bits = bits * 10 + digit
        }
        return bits <= 32 ? (address, UInt8(bits)) : nil
    }

    /// Parses `02:42:0a:00:01:03`, in either case.
    private static func hardwareAddress(
        _ bytes: Span<UInt8>,
        _ range: Range<Int>
    ) -> [UInt8]? {
        guard range.count == 17 else { return nil }
        var address: [UInt8] = []
        for index in 0..<6 {
            let at = range.lowerBound + 3 * index
            guard index == 0 || bytes[at - 1] == UInt8(ascii: ":"),
                let high = hexadecimal(bytes[at]), let low = hexadecimal(bytes[at + 1])
            else { return nil }
            address.append(high << 4 | low)
        }
        return address
    }

    private static func decimal(_ byte: UInt8) -> Int? {
        (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) ? Int(byte) - 48 : nil
    }

    private static func hexadecimal(_ byte: UInt8) -> UInt8? {
        switch byte {
        case UInt8(ascii: "0")...UInt8(ascii: "9"): byte - 48
        case UInt8(ascii: "a")...UInt8(ascii: "f"): byte - 87
        case UInt8(ascii: "A")...UInt8(ascii: "F"): byte - 55
        default: nil
        }
    }
}
