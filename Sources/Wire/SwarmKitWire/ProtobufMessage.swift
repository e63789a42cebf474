/// A protobuf message of which only a few fields are known.
///
/// Reading ends at the first field that is damaged or cut off. Source: protobuf.dev, "Encoding".
struct ProtobufMessage {
    let bytes: ArraySlice<UInt8>

    init(_ bytes: ArraySlice<UInt8>) { self.bytes = bytes }

    /// The last field of this number with a length: a message, a text or bytes.
    subscript(number: UInt64) -> ProtobufMessage? {
        var found: ProtobufMessage?
        forEach(number) { found = $0 }
        return found
    }

    var text: String { String(decoding: bytes, as: UTF8.self) }

    /// The value of an integer field; 0 if it is absent.
    func integer(_ number: UInt64) -> UInt64 {
        var found: UInt64 = 0
        visit { field, value, content in if field == number, content == nil { found = value } }
        return found
    }

    /// Passes each field of this number with a length.
    func forEach(_ number: UInt64, _ body: (ProtobufMessage) -> Void) {
        visit { field, _, content in if field == number, let content { body(Self(content)) } }
    }

    private func visit(_ body: (_ field: UInt64, UInt64, ArraySlice<UInt8>?) -> Void) {
        var rest = bytes
        while let tag = Self.varint(&rest) {
            switch tag & 7 {
            case 0:
                guard let value = Self.varint(&rest) else { return }
                body(tag >> 3, value, nil)
            case 2:
                guard let count = Self.varint(&rest), count <= rest.count else { return }
                body(tag >> 3, count, rest.prefix(Int(count)))
                rest = rest.dropFirst(Int(count))
            case 1: rest = rest.dropFirst(8)
            case 5: rest = rest.dropFirst(4)
            default: return
            }
        }
    }

    private static func varint(_ rest: inout ArraySlice<UInt8>) -> UInt64? {
        var value: UInt64 = 0
        for shift in stride(from: UInt64(0), to: 64, by: 7) {
            guard let byte = rest.popFirst() else { return nil }
            value |= UInt64(byte & 0x7f) << shift
            if byte < 0x80 { return value }
        }
        return nil
    }
}
