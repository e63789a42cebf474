package import Base

/// Reverse names: `4.3.2.1.in-addr.arpa` and the nibbles of `ip6.arpa`.
///
/// Source: RFC 1035 §3.5, RFC 3596 §2.5.
package enum ReverseName {
    package static let zone4 = wellKnown("in-addr.arpa")
    package static let zone6 = wellKnown("ip6.arpa")

    /// The name of the PTR record for `address`.
    package static func name(of address: IPAddress) -> DomainName {
        switch address {
        case .v4(let v4):
            var wire: [UInt8] = []
            wire.reserveCapacity(32)
            for shift in stride(from: UInt32(0), to: 32, by: 8) {
                let byte = UInt8(truncatingIfNeeded: v4.value >> shift)
                wire.append(byte >= 100 ? 3 : byte >= 10 ? 2 : 1)
                if byte >= 100 { wire.append(48 + byte / 100) }
                if byte >= 10 { wire.append(48 + byte / 10 % 10) }
                wire.append(48 + byte % 10)
            }
            wire += zone4.bytes
            guard let name = try? DomainName(labels: wire.span) else {
                preconditionFailure("no name for \(v4)")
            }
            return name
        case .v6(let v6):
            let nibbles = v6.bytes.reversed().flatMap { [$0 & 15, $0 >> 4] }
            let labels = nibbles.map { String($0, radix: 16) }
            return wellKnown(labels.joined(separator: ".") + ".ip6.arpa")
        }
    }

    /// The address of a reverse name; nil for every other name.
    package static func address(of name: DomainName) -> IPAddress? {
        guard endsInArpa(name) else { return nil }
        if let address = address4(name.bytes) { return .v4(address) }
        guard name.isAtOrBelow(zone6) else { return nil }
        var key = NameKey(seed: 0)
        key.load(name)
        guard let reading = read(key), reading.isAddress else { return nil }
        return reading.block.network
    }

    /// Each endpoint has such a name, and a key would cost three allocations.
    private static func address4(_ bytes: [UInt8]) -> IPv4Address? {
        var (value, start): (UInt32, Int) = (0, 0)
        for shift in stride(from: UInt32(0), to: 32, by: 8) {
            guard start < bytes.count else { return nil }
            let end = start + 1 + Int(bytes[start])
            guard let byte = decimal(start + 1..<end, { bytes[$0] }) else { return nil }
            (value, start) = (value | UInt32(byte) << shift, end)
        }
        let zone = zone4.bytes
        guard start + zone.count == bytes.count else { return nil }
        for index in zone.indices where bytes[start + index] != zone[index] { return nil }
        return IPv4Address(value)
    }

    static func isReverse(_ name: DomainName) -> Bool {
        endsInArpa(name)
            && (address4(name.bytes) != nil || name.isAtOrBelow(zone4) || name.isAtOrBelow(zone6))
    }

    /// A cheap test that rules out nearly all other names.
    private static func endsInArpa(_ name: DomainName) -> Bool {
        let count = name.bytes.count
        return count > 5 && name.bytes[count - 5] == 4 && name.bytes[count - 4] == UInt8(ascii: "a")
    }

    /// A parsed reverse name: the address block of its labels, and whether other labels precede
    /// them.
    package struct Reading: Hashable, Sendable {
        package let block: CIDR
        package let hasStrayLabels: Bool

        /// Whether the labels form one full address.
        package var isAddress: Bool {
            if hasStrayLabels { return false }
            return switch block.network {
            case .v4: block.prefixBits == 32
            case .v6: block.prefixBits == 128
            }
        }
    }

    /// Parses the key as a reverse name; nil when it is not below one of the two zones.
    package static func read(_ key: borrowing NameKey) -> Reading? {
        if let labels = key.labels(before: zone4.bytes) { return read4(key, labels: labels) }
        if let labels = key.labels(before: zone6.bytes) { return read6(key, labels: labels) }
        return nil
    }

    private static func read4(_ key: borrowing NameKey, labels: Int) -> Reading? {
        var value: UInt32 = 0
        var fields = 0
        while fields < min(labels, 4) {
            let range = key.labelRange(labels - 1 - fields)
            guard let byte = decimal(range, { key.byte($0) }) else { break }
            value |= UInt32(byte) << UInt32(24 - 8 * fields)
            fields += 1
        }
        return CIDR(around: .v4(IPv4Address(value)), prefixBits: fields * 8).map {
            Reading(block: $0, hasStrayLabels: fields < labels)
        }
    }

    private static func read6(_ key: borrowing NameKey, labels: Int) -> Reading? {
        var halves = (UInt64(0), UInt64(0))
        var nibbles = 0
        while nibbles < min(labels, 32) {
            let range = key.labelRange(labels - 1 - nibbles)
            guard range.count == 1, let digit = hexDigit(key.byte(range.lowerBound)) else {
                break
            }
            let shift = UInt64(60 - 4 * (nibbles % 16))
            if nibbles < 16 {
                halves.0 |= UInt64(digit) << shift
            } else {
                halves.1 |= UInt64(digit) << shift
            }
            nibbles += 1
        }
        let address = IPv6Address(high: halves.0, low: halves.1)
        return CIDR(around: .v6(address), prefixBits: nibbles * 4).map {
            Reading(block: $0, hasStrayLabels: nibbles < labels)
        }
    }

    /// A label of 1 to 3 digits up to 255 without a leading zero.
    @inline(__always)
    private static func decimal(_ range: Range<Int>, _ byteAt: (Int) -> UInt8) -> UInt8? {
        guard range.count <= 3 else { return nil }
        var value = 0
        for index in range {
            let byte = byteAt(index)
            guard (48...57).contains(byte) else { return nil }
            value = value * 10 + Int(byte - 48)
        }
        if range.count > 1, byteAt(range.lowerBound) == 48 { return nil }
        return UInt8(exactly: value)
    }

    private static func hexDigit(_ byte: UInt8) -> UInt8? {
        switch byte {
        case 48...57: byte - 48
        case 97...102: byte - 87
        default: nil
        }
    }
}

/// Parses a name that is a constant of the program.
func wellKnown(_ text: String) -> DomainName {
    guard let name = try? DomainName(text) else {
        preconditionFailure("\(text) is no domain name")
    }
    return name
}
