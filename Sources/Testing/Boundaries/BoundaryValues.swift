import Base
package import JSONWire

/// Replaces each part of a document, one at a time, by values at the edges of its type.
package struct BoundaryValues {
    private static let numbers: [JSONValue] =
        [
            0, -1, 1, .integer(Int32.max), .integer(UInt32.max), .integer(1 << 32),
            .integer(Int64.max),
        ]
        + [.integer(Int64.min), .integer(UInt64.max), .number(JSONNumber(0.5, decimals: 1)), "1"]
    private static let texts: [JSONValue] = [
        "", "\u{0}\u{1b}[2J\n\u{202e}é", "{{", "../%00", "=",
        .string(String(repeating: "a", count: 300)),
    ]
    /// Numbers, times and durations, for texts that have digits.
    private static let digits: [JSONValue] = [
        "-9223372036854775808", "9223372036854775807", "18446744073709551616", "-9223372036.9",
        "9223372036.854775807", "1700-01-01T00:00:00Z", "0000-01-01T00:00:00+23:59",
        "9999-12-31T23:59:59Z", "2562047h", "0-65536", "0.0.0.0/0", "255.255.255.255/32", "::/0",
    ]

    private var dice: SeededGenerator

    /// The seed chooses the parts that also get a huge value.
    package init(seed: UInt64) { dice = SeededGenerator(seed: seed) }

    /// All variants of a value, each with the path of the part that differs.
    package mutating func variants(of value: JSONValue) -> [(path: String, value: JSONValue)] {
        var all = replacements(for: value).map { (path: "=\("\($0)".prefix(40))", value: $0) }
        for (place, element) in (value.arrayValue ?? []).enumerated() {
            all += variants(of: element).map { variant in
                var elements = value.arrayValue ?? []
                elements[place] = variant.value
                return ("[\(place)]" + variant.path, .array(elements))
            }
        }
        for member in value.objectValue ?? [] {
            all += variants(of: member.value).map { variant in
                var object = value
                object[member.key] = variant.value
                return (".\(member.key)" + variant.path, object)
            }
        }
        return all
    }

    private mutating func replacements(for value: JSONValue) -> [JSONValue] {
        let isHuge = dice.below(8) == 0
        switch value {
        case .number: return Self.numbers
        case .string(let text):
            let huge = String(
                repeating: text.isEmpty ? "a" : String(text.suffix(1)),
                count: 1_100_000
            )
            return Self.texts + (text.contains(where: \.isNumber) ? Self.digits : [])
                + (isHuge ? [.string(text + huge)] : [])
        case .array(let elements):
            return [[], [.null], .array(elements + elements)]
                + (isHuge ? [.array(Array(repeatElement(elements, count: 300).joined()))] : [])
        case .object: return [[:], ["": ""], .null]
        case .bool, .null: return [""]
        }
    }
}
