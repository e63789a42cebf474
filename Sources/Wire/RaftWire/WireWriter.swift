import Base

/// Encodes numbers and bytes one after another.
struct WireWriter {
    private(set) var bytes: [UInt8] = []

    init(capacity: Int) { bytes.reserveCapacity(capacity) }

    mutating func byte(_ value: UInt8) { bytes.append(value) }

    mutating func flag(_ value: Bool) { bytes.append(value ? 1 : 0) }

    mutating func number(_ value: UInt64) { bytes.append(varint: value) }

    mutating func number(_ value: Int) { number(UInt64(clamping: value)) }

    mutating func number(_ value: UInt32) { number(UInt64(value)) }

    mutating func fixed(_ value: UInt64) {
        for place in 0..<8 { bytes.append(UInt8(truncatingIfNeeded: value >> UInt64(8 * place))) }
    }

    mutating func run(_ value: [UInt8]) {
        number(value.count)
        bytes.append(contentsOf: value)
    }
}
