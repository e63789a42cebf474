/// Reads the members of one object that another program has written, as Go programs read it.
///
/// A key matches in any case, unknown keys are ignored, and null counts as absent, also in place
/// of the whole object. Only a value of the wrong type is an error. `ObjectReader` is the strict
/// counterpart for documents that people write.
package struct TolerantObject: Sendable {
    /// The object's path in its document; empty for the root.
    package let path: String
    /// In the order of the document, with null values.
    package let members: [JSONMember]

    /// Throws: `FieldError` unless `value` is an object or null.
    package init(_ value: JSONValue, path: String = "") throws(FieldError) {
        switch value {
        case .object(let members): self.members = members
        case .null: members = []
        default: throw FieldError(path: path, .wrong(found: value.shown, allowed: "an object"))
        }
        self.path = path
    }

    /// The value of `key`, unless it is absent or null.
    ///
    /// A key in the same case wins over others.
    package subscript(key: String) -> JSONValue? {
        let value =
            members.first { $0.key == key }?.value
            ?? members.last { Self.isSame($0.key, key) }?.value
        return value == .null ? nil : value
    }

    package func string(_ key: String) throws(FieldError) -> String? {
        guard let value = self[key] else { return nil }
        guard case .string(let text) = value else { throw wrong(key, value, "a string") }
        return text
    }

    package func bool(_ key: String) throws(FieldError) -> Bool? {
        guard let value = self[key] else { return nil }
        guard case .bool(let truth) = value else { throw wrong(key, value, "true or false") }
        return truth
    }

    /// Throws: `FieldError` for a fraction, an exponent, or a number outside the type's range.
    package func integer<Integer: FixedWidthInteger>(
        _ key: String,
        as type: Integer.Type = Integer.self
    ) throws(FieldError) -> Integer? {
        guard let value = self[key] else { return nil }
        guard case .number(let number) = value, let integer = Integer(number.text) else {
            throw wrong(key, value, "an integer from \(type.min) to \(type.max)")
        }
        return integer
    }

    package func double(_ key: String) throws(FieldError) -> Double? {
        guard let value = self[key] else { return nil }
        guard case .number(let number) = value, let double = number.double else {
            throw wrong(key, value, "a number")
        }
        return double
    }

    /// The bytes of a text in base64.
    package func bytes(_ key: String) throws(FieldError) -> [UInt8]? {
        guard let value = self[key] else { return nil }
        guard case .string(let text) = value, let bytes = Base64.decode(text) else {
            throw wrong(key, value, "a base64 string")
        }
        return bytes
    }

    package func object(_ key: String) throws(FieldError) -> TolerantObject? {
        guard let value = self[key] else { return nil }
        return try TolerantObject(value, path: path(of: key))
    }

    /// The elements of an array; empty if it is absent.
    package func array(_ key: String) throws(FieldError) -> [JSONValue] {
        guard let value = self[key] else { return [] }
        guard case .array(let elements) = value else { throw wrong(key, value, "a list") }
        return elements
    }

    /// The texts of an array; empty if it is absent.
    package func strings(_ key: String) throws(FieldError) -> [String] {
        var texts: [String] = []
        for element in try array(key) {
            guard case .string(let text) = element else {
                throw wrong(key, element, "a list of strings")
            }
            texts.append(text)
        }
        return texts
    }

    /// The objects of an array; empty if it is absent.
    package func objects(_ key: String) throws(FieldError) -> [TolerantObject] {
        var objects: [TolerantObject] = []
        for (place, element) in try array(key).enumerated() {
            objects.append(try TolerantObject(element, path: path(of: key) + "[\(place)]"))
        }
        return objects
    }

    /// The members of an object whose values are texts; a null value is an empty text.
    package func texts(_ key: String) throws(FieldError) -> [(key: String, value: String)] {
        guard let object = try object(key) else { return [] }
        var texts: [(key: String, value: String)] = []
        for member in object.members {
            switch member.value {
            case .string(let text): texts.append((member.key, text))
            case .null: texts.append((member.key, ""))
            default: throw object.wrong(member.key, member.value, "a string")
            }
        }
        return texts
    }

    /// The error for an invalid value of `key`.
    package func wrong(_ key: String, _ found: JSONValue, _ allowed: String) -> FieldError {
        FieldError(path: path(of: key), .wrong(found: found.shown, allowed: allowed))
    }

    private func path(of key: String) -> String { path.isEmpty ? key : path + "." + key }

    /// Compares without regard to the case of ASCII letters.
    private static func isSame(_ left: String, _ right: String) -> Bool {
        left.utf8.count == right.utf8.count
            && zip(left.utf8, right.utf8).allSatisfy { lower($0) == lower($1) }
    }

    private static func lower(_ byte: UInt8) -> UInt8 {
        (65...90).contains(byte) ? byte + 32 : byte
    }
}
