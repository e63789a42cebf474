package import JSONWire

/// The fields that code reads of a document, so that a mistyped key does not compile.
///
/// As in Go, keys match in any letter case, and a missing field is empty, zero or nil; so is one of another
/// type. A property named `json` gets the whole object, with the fields that are not declared.
protocol JSONFields: Decodable, Sendable {
    init(reading json: JSONValue?)
}

extension JSONFields {
    init(reading json: JSONValue?) {
        do {
            try self.init(from: FieldDecoder(json: json ?? .null))
        } catch {
            preconditionFailure("\(Self.self) has a property whose type is not JSONFields")
        }
    }
}

extension JSONValue: JSONFields {
    init(reading json: JSONValue?) { self = json ?? .null }

    /// Other decoders lose the order of keys and the text of numbers, so they are refused.
    package init(from decoder: any Decoder) throws { throw FieldDecoder.Unsupported() }

    /// Its fields, of the type that the context asks for.
    func fields<Fields: JSONFields>(_: Fields.Type = Fields.self) -> Fields {
        Fields(reading: self)
    }
}

extension String: JSONFields {
    init(reading json: JSONValue?) { self = json?.stringValue ?? "" }
}

extension Int: JSONFields {
    init(reading json: JSONValue?) { self = json?.intValue ?? 0 }
}

extension Bool: JSONFields {
    init(reading json: JSONValue?) { self = json?.boolValue ?? false }
}

extension Array: JSONFields where Element: JSONFields {
    init(reading json: JSONValue?) {
        self = (json?.arrayValue ?? []).map { Element(reading: $0) }
    }
}

extension Dictionary: JSONFields where Key == String, Value: JSONFields {
    init(reading json: JSONValue?) {
        self.init((json?.objectValue ?? []).map { ($0.key, Value(reading: $0.value)) }) {
            first,
            _ in first
        }
    }
}

/// Serves the initializers that the compiler writes for structs.
private struct FieldDecoder: Decoder {
    struct Unsupported: Error {}

    let json: JSONValue
    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func container<Key>(keyedBy: Key.Type) -> KeyedDecodingContainer<Key> {
        KeyedDecodingContainer(Members(json: json))
    }
    func unkeyedContainer() throws -> any UnkeyedDecodingContainer { throw Unsupported() }
    func singleValueContainer() throws -> any SingleValueDecodingContainer { throw Unsupported() }

    private struct Members<Key: CodingKey>: KeyedDecodingContainerProtocol {
        let json: JSONValue
        var codingPath: [any CodingKey] { [] }
        var allKeys: [Key] { [] }

        private func value(_ key: Key) -> JSONValue? {
            let name = key.stringValue
            if name == "json" { return json }
            return json.objectValue?.first {
                $0.key.utf8.elementsEqual(name.utf8) { $0 | 0x20 == $1 | 0x20 }
            }?.value
        }

        func contains(_ key: Key) -> Bool { true }
        func decodeNil(forKey key: Key) -> Bool { value(key) ?? .null == .null }

        func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value {
            guard let read = (type as? any JSONFields.Type)?.init(reading: value(key)) as? Value
            else { throw Unsupported() }
            return read
        }

        func nestedContainer<Inner>(
            keyedBy: Inner.Type,
            forKey: Key
        ) throws -> KeyedDecodingContainer<Inner> { throw Unsupported() }
        func nestedUnkeyedContainer(forKey: Key) throws -> any UnkeyedDecodingContainer {
            throw Unsupported()
        }
        func superDecoder() throws -> any Decoder { throw Unsupported() }
        func superDecoder(forKey: Key) throws -> any Decoder { throw Unsupported() }
    }
}
