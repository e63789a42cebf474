import Base

/// Produces the same protobuf bytes as Docker's encoder: fields in the order of their numbers,
/// varints in their shortest form, no fields with a zero or empty value.
///
/// Docker's nodes accept other encodings too, but tests compare the bytes with captures.
extension Array where Element == UInt8 {
    mutating func append(field: UInt32, integer value: UInt64) {
        if value == 0 { return }
        append(varint: UInt64(field) << 3)
        append(varint: value)
    }

    mutating func append(field: UInt32, flag value: Bool) {
        append(field: field, integer: value ? 1 : 0)
    }

    mutating func append(field: UInt32, bytes: [UInt8]) {
        if bytes.isEmpty { return }
        append(item: field, bytes: bytes)
    }

    mutating func append(field: UInt32, text: String) {
        append(field: field, bytes: [UInt8](text.utf8))
    }

    /// Appends one item of a repeated field, even if it is empty.
    mutating func append(item field: UInt32, bytes: [UInt8]) {
        append(item: field, byteCount: bytes.count)
        append(contentsOf: bytes)
    }

    /// Appends the tag and length of an item whose bytes the caller appends.
    mutating func append(item field: UInt32, byteCount: Int) {
        append(varint: UInt64(field) << 3 | 2)
        append(varint: UInt64(byteCount))
    }
}

/// Size of a number as a varint.
func varintBytes(_ value: Int) -> Int { Varint.bytes(of: UInt64(value)) }
