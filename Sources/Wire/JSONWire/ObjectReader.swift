/// Reason to reject a value in a JSON document, with its path.
package struct FieldError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The reason why the value is invalid.
    package enum Problem: Hashable, Sendable {
        case missing(allowed: String)
        case wrong(found: String, allowed: String)
        case unknownKey(allowed: [String])
        /// Two keys that exclude each other.
        case conflict(with: String)
    }

    /// Keys joined by dots, positions in brackets: `dns.ttl.task`, `endpoints[3].ip`; empty for
    /// the whole document.
    package let path: String
    package let problem: Problem

    package init(path: String, _ problem: Problem) {
        self.path = path
        self.problem = problem
    }

    /// A message such as `dns.ttl.task: found "x"; allowed is a whole number from 0 to 86400`.
    package var description: String {
        let place = path.isEmpty ? "the document" : path.onOneLine
        switch problem {
        case .missing(let allowed): return "\(place): missing; expected \(allowed)"
        case .wrong(let found, let allowed):
            return "\(place): found \(found); expected \(allowed)"
        case .unknownKey(let allowed) where allowed.isEmpty:
            return "\(place): unknown key; no key is allowed here"
        case .unknownKey(let allowed):
            return "\(place): unknown key; expected one of \(allowed.joined(separator: ", "))"
        case .conflict(let other): return "\(place): cannot be combined with \(other)"
        }
    }
}

/// Reads the members of one JSON object by key.
///
/// `finish()` rejects unknown keys. Every reading method registers its key as allowed, so call
/// them for all keys, needed or not, before `finish()`. A missing key reads as nil. Null is a
/// value of the wrong type unless `isNull` is checked first.
package struct ObjectReader: Sendable {
    /// The object's path in its document; empty for the root.
    package let path: String
    /// Whether the daemon has written the object itself, so that the limits of requests do not hold.
    package var isStored = false
    private let members: [JSONMember]
    private var asked: [String] = []

    /// Throws: `FieldError` unless `value` is an object.
    package init(_ value: JSONValue, path: String = "") throws(FieldError) {
        guard case .object(let members) = value else {
            throw FieldError(path: path, .wrong(found: value.shown, allowed: "an object"))
        }
        self.members = members
        self.path = path
        asked.reserveCapacity(32)
    }

    /// The object's keys in order.
    package var keys: [String] { members.map { $0.key } }

    /// The path of one of the object's keys.
    package func path(of key: String) -> String { path.isEmpty ? key : "\(path).\(key)" }

    /// The value of `key` with any type; nil if it is missing.
    package mutating func value(_ key: String) -> JSONValue? {
        asked.append(key)
        return members.first { $0.key == key }?.value
    }

    /// Whether the key exists and is null.
    package mutating func isNull(_ key: String) -> Bool { value(key) == .null }

    /// Throws: `FieldError` unless the value is a string.
    package mutating func string(_ key: String) throws(FieldError) -> String? {
        guard let value = value(key) else { return nil }
        guard case .string(let text) = value else { throw wrong(key, value, "a string") }
        return text
    }

    /// Returns the one of `choices` that the value is, in any letter case.
    ///
    /// Throws: `FieldError` if it is none of them.
    package mutating func choice(_ key: String, of choices: [String]) throws(FieldError) -> String?
    {
        guard let value = value(key) else { return nil }
        let text = value.stringValue?.lowercased()
        guard let choice = choices.first(where: { $0.lowercased() == text }) else {
            throw wrong(key, value, "one of \(choices.joined(separator: ", "))")
        }
        return choice
    }

    /// Throws: `FieldError` unless the value is a whole number in `range`.
    package mutating func int(
        _ key: String,
        in range: ClosedRange<Int>
    ) throws(FieldError) -> Int? {
        guard let value = value(key) else { return nil }
        guard let int = value.intValue, range.contains(int) else {
            let wanted = "an integer from \(range.lowerBound) to \(range.upperBound)"
            throw wrong(key, value, wanted)
        }
        return int
    }

    /// Throws: `FieldError` unless the value is true or false.
    package mutating func bool(_ key: String) throws(FieldError) -> Bool? {
        guard let value = value(key) else { return nil }
        guard case .bool(let truth) = value else { throw wrong(key, value, "true or false") }
        return truth
    }

    /// Reads a list of strings; a single string counts as a list of one.
    ///
    /// With `plural` both spellings of the key are accepted.
    ///
    /// Throws: `FieldError` for an element of another type, or if both spellings are present.
    package mutating func strings(
        _ key: String,
        plural: String? = nil
    ) throws(FieldError) -> [String]? {
        var key = key
        if let plural, value(plural) != nil {
            if value(key) != nil {
                throw FieldError(path: path(of: plural), .conflict(with: path(of: key)))
            }
            key = plural
        }
        guard let value = value(key) else { return nil }
        if case .string(let text) = value { return [text] }
        guard case .array(let elements) = value else {
            throw wrong(key, value, "a list of strings")
        }
        var texts: [String] = []
        for (index, element) in elements.enumerated() {
            guard case .string(let text) = element else {
                throw FieldError(
                    path: "\(path(of: key))[\(index)]",
                    .wrong(found: element.shown, allowed: "a string")
                )
            }
            texts.append(text)
        }
        return texts
    }

    /// A reader for the object under `key`.
    ///
    /// Throws: `FieldError` for a value of another type.
    package mutating func object(_ key: String) throws(FieldError) -> ObjectReader? {
        guard let value = value(key) else { return nil }
        return try ObjectReader(value, path: path(of: key))
    }

    /// The elements of the list under `key`, each with its path.
    ///
    /// Throws: `FieldError` for a value of another type.
    package mutating func list(
        _ key: String
    ) throws(FieldError) -> [(value: JSONValue, path: String)]? {
        guard let value = value(key) else { return nil }
        guard case .array(let elements) = value else { throw wrong(key, value, "a list") }
        return elements.enumerated().map { ($0.element, "\(path(of: key))[\($0.offset)]") }
    }

    /// Reads a string and converts it with `parse`.
    ///
    /// `wanted` describes valid values, such as "an IPv4 address".
    ///
    /// Throws: `FieldError` unless the value is a string that `parse` accepts.
    package mutating func parsed<Parsed>(
        _ key: String,
        as wanted: String,
        _ parse: (String) -> Parsed?
    ) throws(FieldError) -> Parsed? {
        guard let value = value(key) else { return nil }
        guard case .string(let text) = value, let parsed = parse(text) else {
            throw wrong(key, value, wanted)
        }
        return parsed
    }

    /// The error for a missing `key`.
    package func missing(_ key: String, allowed: String) -> FieldError {
        FieldError(path: path(of: key), .missing(allowed: allowed))
    }

    /// The error for an invalid value of `key`.
    package func wrong(_ key: String, _ found: JSONValue, _ allowed: String) -> FieldError {
        FieldError(path: path(of: key), .wrong(found: found.shown, allowed: allowed))
    }

    /// Throws: `FieldError` with the first key that no method has read, and the allowed ones.
    package func finish() throws(FieldError) {
        for member in members where !asked.contains(member.key) {
            var seen: Set<String> = []
            let allowed = asked.filter { seen.insert($0).inserted }
            throw FieldError(path: path(of: member.key), .unknownKey(allowed: allowed))
        }
    }
}

extension JSONValue {
    /// The value for an error message: scalars as written, cut after 60 characters, others by
    /// their type.
    package var shown: String {
        switch self {
        case .array: return "a list"
        case .object: return "an object"
        default:
            let text = description
            return text.count <= 60 ? text : text.prefix(60) + "…"
        }
    }
}
