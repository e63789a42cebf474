package import Base
import SwarmCore

/// Decodes fields from bytes.
///
/// A message visits its fields. The field with the current number takes the value, and the next
/// one is parsed. This program writes fields in that order, so one pass reads them all. Fields in
/// another order need more passes, the last value of a repeated field wins, and a field that a
/// whole pass leaves is unknown. Every length is checked against the available bytes, and messages
/// nest only as deep as the known types do.
struct FieldReader: FieldCoder {
    static var isWriter: Bool { false }

    private let source: [UInt8]
    /// Whether an unknown field is a fault.
    ///
    /// It is skipped otherwise.
    private let isStrict: Bool
    private var at: Int
    private var end: Int
    /// The number of the current field until it is taken; 0 after the last one.
    private var field = 0
    private var content = ProtobufValue.number(0)
    /// Number of fields taken in this message.
    private var taken = 0
    private(set) var fault: WireFault?

    init(_ source: [UInt8], in range: Range<Int>, isStrict: Bool) {
        self.source = source
        self.isStrict = isStrict
        at = range.lowerBound
        end = range.upperBound
    }

    /// Decodes all fields of the message.
    mutating func read<Message: WireMessage>(_ message: inout Message) {
        taken = 0
        next()
        while field != 0, fault == nil {
            let before = taken
            message.fields(&self)
            if taken > before { continue }
            if isStrict, fault == nil { fault = .field(field, offset: at) }
            next()
        }
    }

    /// The number in the first field if that is field 1, as in all messages with a kind; else 0.
    static func kind(of source: [UInt8]) throws(WireFault) -> UInt64 {
        var reader = FieldReader(source, in: source.indices, isStrict: false)
        reader.next()
        if let fault = reader.fault { throw fault }
        guard reader.field == 1, case .number(let kind) = reader.content else { return 0 }
        return kind
    }

    mutating func number(_ field: Int, _ value: inout UInt64) {
        guard field == self.field else { return }
        guard case .number(let number) = content else { return refuse(field) }
        value = number
        pass()
    }

    mutating func bytes(_ field: Int, _ value: inout [UInt8]) {
        guard let range = range(field) else { return }
        value = Array(source[range])
        pass()
    }

    mutating func text(_ field: Int, _ value: inout String) {
        guard let range = range(field) else { return }
        value = string(range)
        pass()
    }

    mutating func texts(_ field: Int, _ value: inout [String]) {
        while let range = range(field) {
            value.append(string(range))
            pass()
        }
    }

    mutating func ratio(_ field: Int, _ value: inout Float) {
        guard field == self.field else { return }
        guard case .fixed32(let pattern) = content else { return refuse(field) }
        value = Float(bitPattern: pattern)
        pass()
    }

    mutating func id<Kind>(_ field: Int, _ value: inout ObjectID<Kind>) {
        guard let range = range(field) else { return }
        if range.isEmpty {
            value = .none
        } else if let id = ObjectID<Kind>(bytes: source, in: range) {
            value = id
        } else {
            return refuse(field)
        }
        pass()
    }

    mutating func address(_ field: Int, _ value: inout [InterfaceAddress]) {
        while let range = range(field) {
            guard let address = InterfaceAddress(bytes: source[range]) else {
                return refuse(field)
            }
            value.append(address)
            pass()
        }
    }

    mutating func message<Message: WireMessage>(_ field: Int, _ value: inout Message) {
        guard let range = range(field) else { return }
        value = nested(range)
    }

    mutating func message<Message: WireMessage>(_ field: Int, _ value: inout Message?) {
        guard let range = range(field) else { return }
        value = nested(range)
    }

    mutating func messages<Message: WireMessage>(_ field: Int, _ value: inout [Message]) {
        while let range = range(field) { value.append(nested(range)) }
    }

    /// Stops decoding.
    mutating func refuse(_ field: Int) {
        if fault == nil { fault = .number(offset: at) }
        self.field = 0
    }

    /// Marks the current field as taken and parses the next one.
    private mutating func pass() {
        taken += 1
        if fault == nil { next() }
    }

    /// The position of a field's bytes, if it is the current field.
    private mutating func range(_ field: Int) -> Range<Int>? {
        guard field == self.field else { return nil }
        if case .bytes(let range) = content { return range }
        refuse(field)
        return nil
    }

    private mutating func string(_ range: Range<Int>) -> String {
        if let text = String(validating: source[range], as: UTF8.self) { return text }
        refuse(field)
        return ""
    }

    /// Decodes a nested message in place and then continues with the outer one.
    private mutating func nested<Message: WireMessage>(_ range: Range<Int>) -> Message {
        let outside = (at, end, taken)
        var message = Message.empty
        at = range.lowerBound
        end = range.upperBound
        read(&message)
        (at, end, taken) = outside
        pass()
        return message
    }

    private mutating func next() {
        field = 0
        guard at < end, fault == nil else { return }
        var position = at
        do {
            let read = try ProtobufValue.read(source.span, at: &position, end: end)
            field = read.field
            content = read.value
        } catch {
            fault = error
        }
        at = position
    }
}

extension WireMessage {
    /// Decodes a message of another node and ignores its unknown fields.
    ///
    /// Throws: `WireFault`.
    package init(wireBytes bytes: [UInt8]) throws(WireFault) {
        try self.init(bytes, in: bytes.indices, isStrict: false)
    }

    /// Decodes a message of another node in a part of `bytes`.
    ///
    /// Throws: `WireFault`.
    init(wireBytes bytes: [UInt8], in range: Range<Int>) throws(WireFault) {
        try self.init(bytes, in: range, isStrict: false)
    }

    /// Decodes a part of the replicated state, in which every field has to be known: a replica
    /// that skipped one would differ from the others.
    ///
    /// Throws: `WireFault`.
    init(stateBytes bytes: [UInt8], in range: Range<Int>) throws(WireFault) {
        try self.init(bytes, in: range, isStrict: true)
    }

    private init(_ bytes: [UInt8], in range: Range<Int>, isStrict: Bool) throws(WireFault) {
        var reader = FieldReader(bytes, in: range, isStrict: isStrict)
        var message = Self.empty
        reader.read(&message)
        if let fault = reader.fault { throw fault }
        self = message
    }
}
