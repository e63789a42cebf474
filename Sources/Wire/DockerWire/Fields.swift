import JSONWire
import SwarmCore

/// The members of an object in a request, with the API's errors.
struct Fields {
    let object: TolerantObject

    init(_ value: JSONValue) throws(DockerFault) {
        object = try Self.checked { () throws(FieldError) in try TolerantObject(value) }
    }

    private init(object: TolerantObject) {
        self.object = object
    }

    func has(_ key: String) -> Bool { object[key] != nil }

    /// Empty if the member is absent.
    func text(_ key: String) throws(DockerFault) -> String {
        try Self.checked { () throws(FieldError) in try object.string(key) } ?? ""
    }

    /// False if the member is absent.
    func flag(_ key: String) throws(DockerFault) -> Bool { try optionalFlag(key) ?? false }

    func optionalFlag(_ key: String) throws(DockerFault) -> Bool? {
        try Self.checked { () throws(FieldError) in try object.bool(key) }
    }

    func number<Number: FixedWidthInteger>(
        _ key: String,
        as type: Number.Type = Number.self
    ) throws(DockerFault) -> Number? {
        try Self.checked { () throws(FieldError) in try object.integer(key, as: type) }
    }

    func fraction(_ key: String) throws(DockerFault) -> Double? {
        try Self.checked { () throws(FieldError) in try object.double(key) }
    }

    /// A number of nanoseconds.
    func duration(_ key: String) throws(DockerFault) -> Duration? {
        guard let nanoseconds = try number(key, as: Int64.self) else { return nil }
        return .nanoseconds(nanoseconds)
    }

    func texts(_ key: String) throws(DockerFault) -> [String] {
        try Self.checked { () throws(FieldError) in try object.strings(key) }
    }

    /// Lists of texts, such as `[["exec"]]`; nil if there are none.
    func textLists(_ key: String) throws(DockerFault) -> [[String]]? {
        guard let value = object[key], value != .null, value != [] else { return nil }
        let lists = value.arrayValue?.map { $0.arrayValue?.compactMap(\.stringValue) ?? [] } ?? []
        guard value == .array(lists.map { .strings($0) }) else {
            throw DockerFault(400, "invalid \(key): found \(value.shown), wanted lists of strings")
        }
        return lists
    }

    func bytes(_ key: String) throws(DockerFault) -> [UInt8] {
        do throws(FieldError) {
            return try object.bytes(key) ?? []
        } catch {
            // They may be a secret, which no answer repeats.
            throw DockerFault(400, "invalid JSON: \(key): wanted a base64 string")
        }
    }

    func labels(_ key: String) throws(DockerFault) -> Labels {
        Labels(try Self.checked { () throws(FieldError) in try object.texts(key) })
    }

    func fields(_ key: String) throws(DockerFault) -> Fields? {
        try Self.checked { () throws(FieldError) in try object.object(key) }
            .map { Fields(object: $0) }
    }

    func list(_ key: String) throws(DockerFault) -> [Fields] {
        try Self.checked { () throws(FieldError) in try object.objects(key) }
            .map { Fields(object: $0) }
    }

    /// One of the names of `choices`; `standard` if the member is absent or empty.
    func choice<Value>(
        _ key: String,
        _ choices: Choices<Value>,
        standard: Value
    ) throws(DockerFault) -> Value {
        let text = try text(key)
        if text == "" { return standard }
        guard let value = choices.value(text.lowercased()) else {
            throw DockerFault(400, "invalid \(choices.title): \"\(text)\"")
        }
        return value
    }

    private static func checked<Value>(
        _ read: () throws(FieldError) -> Value
    ) throws(DockerFault) -> Value {
        do throws(FieldError) {
            return try read()
        } catch {
            throw DockerFault(400, "invalid JSON: \(error)")
        }
    }
}

/// The names that the API uses for the cases of a type.
struct Choices<Value: Equatable & Sendable>: Sendable {
    /// For errors, such as `Role`.
    let title: String
    let names: [(value: Value, name: String)]

    init(_ title: String, _ names: [(value: Value, name: String)]) {
        self.title = title
        self.names = names
    }

    func value(_ name: String) -> Value? { names.first { $0.name == name }?.value }

    /// Empty for a value without a name.
    func name(_ value: Value) -> String { names.first { $0.value == value }?.name ?? "" }
}
