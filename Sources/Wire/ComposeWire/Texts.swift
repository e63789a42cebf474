import Base
package import JSONWire

extension String {
    /// Replaces by bytes, as Go does, also before a combining mark.
    package func replacingText(_ old: String, by new: String) -> String {
        guard let first = old.utf8.first, utf8.contains(first) else { return self }
        var (rest, bytes) = (utf8[...], [UInt8]())
        while let byte = rest.first {
            let isMatch = rest.starts(with: old.utf8)
            if isMatch { bytes += new.utf8 } else { bytes.append(byte) }
            rest = rest.dropFirst(isMatch ? old.utf8.count : 1)
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// For a field in which a swarm expands templates.
    var asTemplate: String { replacingText("{{", by: #"{{"{{"}}"#) }

    /// A swarm refuses dots in the names of services and networks.
    var asSwarmName: String { String(map { $0.isInName ? $0 : "-" }) }

    /// Why a swarm would refuse this name.
    var nameFault: String? {
        if utf8.count > 63 {
            return
                "\(self) has more than 63 characters; use a shorter name, or a shorter one for the project with -p"
        }
        return (prefix(1) + suffix(1)).contains(where: "-_".contains)
            ? "\(self) has to begin and end with a letter or digit; rename it" : nil
    }

    /// It is part of the names of volumes, so it never changes.
    var fingerprint: String {
        String(SipHash(key: 0, 0).value(Array(utf8), 0..<utf8.count, and: 0) >> 32, radix: 16)
    }

    /// Without needless slashes.
    var asPath: String { "/" + split(separator: "/").joined(separator: "/") }
}

extension Character {
    var isInName: Bool { isASCII && (isLetter || isNumber || self == "-" || self == "_") }
}

extension JSONValue? {
    var members: [JSONMember] { self?.objectValue ?? [] }
    var elements: [JSONValue] { self?.arrayValue ?? [] }
    var texts: [String] { elements.compactMap(\.stringValue) }

    /// Compose prints numbers as strings or as numbers, by key and version.
    var text: String {
        if case .number(let number)? = self { number.text } else { self?.stringValue ?? "" }
    }

    /// Whether it is more than a default.
    var isSet: Bool { ![JSONValue.null, false, "", [], [:]].contains(self ?? .null) }
}

extension JSONValue {
    func mappingTexts(withKeys: Bool = false, _ change: (String) -> String) -> JSONValue {
        switch self {
        case .string(let text): .string(change(text))
        case .array(let elements):
            .array(elements.map { $0.mappingTexts(withKeys: withKeys, change) })
        case .object(let members):
            .object(
                members.map {
                    JSONMember(
                        withKeys ? change($0.key) : $0.key,
                        $0.value.mappingTexts(withKeys: withKeys, change)
                    )
                }
            )
        default: self
        }
    }

    /// Sets a value below objects, which are created as needed.
    mutating func set(_ path: [String], to value: JSONValue?) {
        guard let key = path.first, let value else { return }
        var inner = path.count == 1 ? value : self[key] ?? [:]
        inner.set(Array(path.dropFirst()), to: value)
        self[key] = inner
    }

    /// Adds an element to a list, unless it is there.
    mutating func add(_ element: JSONValue, to path: [String]) {
        let list = path.reduce(Optional(self)) { $0?[$1] }.elements
        if !list.contains(element) { set(path, to: .array(list + [element])) }
    }

    /// JSON for people, which YAML reads with the same meaning.
    package func indented(by indent: String = "") -> String {
        let inner = indent + "  "
        func block(_ open: String, _ lines: [String], _ close: String) -> String {
            "\(open)\n\(inner)\(lines.joined(separator: ",\n" + inner))\n\(indent)\(close)"
        }
        switch self {
        case .object(let members) where !members.isEmpty:
            return block(
                "{",
                members.map {
                    "\(JSONValue.string($0.key).indented()): \($0.value.indented(by: inner))"
                },
                "}"
            )
        case .array(let elements) where !elements.isEmpty:
            return block("[", elements.map { $0.indented(by: inner) }, "]")
        default:
            let text = description
            if text.utf8.allSatisfy({ $0 < 0x80 }) { return text }
            return text.unicodeScalars.map { scalar in
                switch scalar.value {
                // YAML refuses these, or takes them for line breaks.
                case 0x80...0x9f, 0x2028, 0x2029, 0xfeff, 0xfffe, 0xffff:
                    "\\u" + String(0x10000 + scalar.value, radix: 16).dropFirst()
                default: String(scalar)
                }
            }.joined()
        }
    }
}
