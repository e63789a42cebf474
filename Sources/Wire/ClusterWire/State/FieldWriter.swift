import Base
import SwarmCore

/// Encodes fields as bytes.
struct FieldWriter: FieldCoder {
    static var isWriter: Bool { true }

    private(set) var bytes: [UInt8] = []

    init(capacity: Int = 256) { bytes.reserveCapacity(capacity) }

    mutating func take() -> [UInt8] {
        let done = bytes
        bytes = []
        return done
    }

    mutating func number(_ field: Int, _ value: inout UInt64) {
        if value == 0 { return }
        bytes.append(varint: UInt64(field) << 3)
        bytes.append(varint: value)
    }

    mutating func bytes(_ field: Int, _ value: inout [UInt8]) {
        if value.isEmpty { return }
        bytes.append(varint: UInt64(field) << 3 | 2)
        bytes.append(varint: UInt64(value.count))
        bytes.append(contentsOf: value)
    }

    mutating func text(_ field: Int, _ value: inout String) {
        if value != "" { item(field, value) }
    }

    mutating func texts(_ field: Int, _ value: inout [String]) {
        for text in value { item(field, text) }
    }

    mutating func ratio(_ field: Int, _ value: inout Float) {
        if value == 0 { return }
        bytes.append(varint: UInt64(field) << 3 | 5)
        for shift in [0, 8, 16, 24] {
            bytes.append(UInt8(truncatingIfNeeded: value.bitPattern >> UInt32(shift)))
        }
    }

    mutating func id<Kind>(_ field: Int, _ value: inout ObjectID<Kind>) {
        if value == .none { return }
        bytes.append(varint: UInt64(field) << 3 | 2)
        bytes.append(0)
        let start = bytes.count
        value.append(to: &bytes)
        // An id is shorter than 128 bytes, so its length takes one byte.
        bytes[start - 1] = UInt8(truncatingIfNeeded: bytes.count - start)
    }

    mutating func address(_ field: Int, _ value: inout [InterfaceAddress]) {
        for address in value {
            bytes.append(varint: UInt64(field) << 3 | 2)
            bytes.append(0)
            let start = bytes.count
            address.append(to: &bytes)
            // An address is shorter than 128 bytes, too.
            bytes[start - 1] = UInt8(truncatingIfNeeded: bytes.count - start)
        }
    }

    mutating func message<Message: WireMessage>(_ field: Int, _ value: inout Message) {
        bytes.append(varint: UInt64(field) << 3 | 2)
        let start = open()
        value.fields(&self)
        close(start)
    }

    mutating func message<Message: WireMessage>(_ field: Int, _ value: inout Message?) {
        guard var present = value else { return }
        message(field, &present)
    }

    mutating func messages<Message: WireMessage>(_ field: Int, _ value: inout [Message]) {
        for place in value.indices {
            var one = value[place]
            message(field, &one)
        }
    }

    mutating func refuse(_ field: Int) {}

    private mutating func item(_ field: Int, _ text: String) {
        bytes.append(varint: UInt64(field) << 3 | 2)
        bytes.append(varint: UInt64(text.utf8.count))
        bytes.append(contentsOf: text.utf8)
    }

    /// Reserves one byte for the length, since most messages are shorter than 128 bytes.
    private mutating func open() -> Int {
        bytes.append(0)
        return bytes.count
    }

    private mutating func close(_ start: Int) {
        let length = bytes.count - start
        if length < 0x80 {
            bytes[start - 1] = UInt8(length)
            return
        }
        var prefix: [UInt8] = []
        prefix.append(varint: UInt64(length))
        bytes.replaceSubrange((start - 1)..<start, with: prefix)
    }
}

extension WireMessage {
    /// The encoded message.
    package var wireBytes: [UInt8] {
        var writer = FieldWriter()
        var copy = self
        copy.fields(&writer)
        return writer.bytes
    }
}
