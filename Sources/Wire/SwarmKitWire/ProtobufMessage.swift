import Base

/// A protobuf message of which only a few fields are known.
///
/// Reading ends at the first field that is damaged or cut off. Source: protobuf.dev, "Encoding".
struct ProtobufMessage {
    let bytes: ArraySlice<UInt8>

    init(_ bytes: ArraySlice<UInt8>) { self.bytes = bytes }

    /// The last field of this number with a length: a message, a text or bytes.
    subscript(number: Int) -> ProtobufMessage? {
        var found: ProtobufMessage?
        forEach(number) { found = $0 }
        return found
    }

    var text: String { String(decoding: bytes, as: UTF8.self) }

    /// The value of an integer field; 0 if it is absent.
    func integer(_ number: Int) -> UInt64 {
        var found: UInt64 = 0
        visit { field, value in
            if field == number, case .number(let integer) = value { found = integer }
        }
        return found
    }

    /// Passes each field of this number with a length.
    func forEach(_ number: Int, _ body: (ProtobufMessage) -> Void) {
        visit { field, value in
            guard field == number, case .bytes(let range) = value else { return }
            body(Self(bytes.dropFirst(range.lowerBound).prefix(range.count)))
        }
    }

    private func visit(_ body: (_ field: Int, ProtobufValue) -> Void) {
        var at = 0
        while let (field, value) = try? ProtobufValue.read(bytes.span, at: &at, end: bytes.count) {
            body(field, value)
        }
    }
}
