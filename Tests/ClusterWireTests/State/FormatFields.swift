import ClusterWire
import SwarmCore

/// The fields of all messages of a format, as the codec describes them.
struct FormatFields {
    struct Field: Hashable, Comparable, CustomStringConvertible {
        let message: String
        let number: Int

        var description: String { "\(message) \(number)" }

        static func < (left: Field, right: Field) -> Bool {
            left.message == right.message
                ? left.number < right.number : left.message < right.message
        }
    }

    /// What a field holds: a kind of value, or the name of a message.
    fileprivate(set) var contents: [Field: String] = [:]
    fileprivate var messages: Set<String> = []

    /// The messages of log entries and snapshots.
    static var ofState: FormatFields {
        var visitor = FieldVisitor()
        visitor.visit(BatchRecord.self)
        visitor.visit(SnapshotHeader.self)
        visitor.visit(Cluster.self)
        visitor.visit(Network.self)
        visitor.visit(Secret.self)
        visitor.visit(Config.self)
        visitor.visit(Service.self)
        visitor.visit(Node.self)
        visitor.visit(TaskTemplate.self)
        visitor.visit(TaskRecord.self)
        visitor.visit(AllocationMemory.self)
        visitor.visit(RecentRequests.Entry.self)
        visitor.visit(Home.self)
        visitor.visit(BuildTable.self)
        visitor.visit(VolumeRecord.self)
        visitor.visit(VolumeUse.self)
        visitor.visit(VolumeTable.Common.self)
        visitor.visit(SnapshotEnd.self)
        return visitor.fields
    }

    var lines: [String] { contents.keys.sorted().map { "\($0) \(contents[$0] ?? "")" } }

    /// The fields that are set in an encoded message.
    func used(in bytes: ArraySlice<UInt8>, of message: String) -> Set<Field> {
        var used: Set<Field> = []
        var rest = bytes
        while !rest.isEmpty {
            let tag = Self.varint(&rest)
            let field = Field(message: message, number: Int(tag >> 3))
            used.insert(field)
            switch tag & 7 {
            case 0: _ = Self.varint(&rest)
            case 5: rest = rest.dropFirst(4)
            default:
                let count = Int(Self.varint(&rest))
                let inner = rest.prefix(count)
                rest = rest.dropFirst(count)
                if let name = contents[field], messages.contains(name) {
                    used.formUnion(self.used(in: inner, of: name))
                }
            }
        }
        return used
    }

    /// The same for a message whose fields are all messages, with the given names.
    func used(in bytes: ArraySlice<UInt8>, names: [Int: String]) -> Set<Field> {
        var used: Set<Field> = []
        var rest = bytes
        while !rest.isEmpty {
            let field = Int(Self.varint(&rest) >> 3)
            let count = Int(Self.varint(&rest))
            if let name = names[field] {
                used.formUnion(self.used(in: rest.prefix(count), of: name))
            }
            rest = rest.dropFirst(count)
        }
        return used
    }

    private static func varint(_ rest: inout ArraySlice<UInt8>) -> UInt64 {
        var value: UInt64 = 0
        var shift: UInt64 = 0
        while let byte = rest.popFirst() {
            value |= UInt64(byte & 0x7f) << shift
            if byte < 0x80 { break }
            shift += 7
        }
        return value
    }

    /// A type's name without its module.
    static func name<Message>(_ type: Message.Type) -> String {
        String(reflecting: type).split(separator: ".").dropFirst().joined(separator: ".")
    }
}

/// Visits messages like a decoder that finds no field in any of them.
private struct FieldVisitor: FieldCoder {
    static var isWriter: Bool { false }

    var fields = FormatFields()
    private var message = ""

    mutating func visit<Message: WireMessage>(_ type: Message.Type) {
        let name = FormatFields.name(type)
        guard fields.messages.insert(name).inserted else { return }
        let outer = message
        message = name
        var value = Message.empty
        value.fields(&self)
        message = outer
    }

    private mutating func note(_ field: Int, _ content: String) {
        fields.contents[FormatFields.Field(message: message, number: field)] = content
    }

    mutating func number(_ field: Int, _ value: inout UInt64) { note(field, "number") }
    mutating func bytes(_ field: Int, _ value: inout [UInt8]) { note(field, "bytes") }
    mutating func text(_ field: Int, _ value: inout String) { note(field, "text") }
    mutating func texts(_ field: Int, _ value: inout [String]) { note(field, "texts") }
    mutating func ratio(_ field: Int, _ value: inout Float) { note(field, "ratio") }
    mutating func id<Kind>(_ field: Int, _ value: inout ObjectID<Kind>) { note(field, "id") }

    mutating func address(_ field: Int, _ value: inout [InterfaceAddress]) {
        note(field, "addresses")
    }

    mutating func message<Message: WireMessage>(_ field: Int, _ value: inout Message) {
        note(field, FormatFields.name(Message.self))
        visit(Message.self)
    }

    mutating func message<Message: WireMessage>(_ field: Int, _ value: inout Message?) {
        note(field, FormatFields.name(Message.self))
        visit(Message.self)
    }

    mutating func messages<Message: WireMessage>(_ field: Int, _ value: inout [Message]) {
        note(field, FormatFields.name(Message.self))
        visit(Message.self)
    }

    mutating func refuse(_ field: Int) {}
}
