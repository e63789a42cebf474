import JSONWire
import SwarmCore

/// The filters of a list: texts by key.
///
/// Of several texts for one key one must match, and each key must match. Labels must match all.
struct Filters {
    private var entries: [(key: String, values: [String])]

    /// Accepts `{"name":{"a":true}}` and the older `{"name":["a"]}`.
    ///
    /// Throws: `DockerFault` for other JSON and for keys that are not in `allowed`, if there is one.
    init(_ request: DockerRequest, allowed: Set<String>?) throws(DockerFault) {
        let text = request.parameter("filters") ?? ""
        var entries: [(key: String, values: [String])] = []
        if text != "" {
            for member in try Self.members(text) {
                guard allowed?.contains(member.key) ?? true else {
                    throw DockerFault(400, "invalid filter '\(member.key)'")
                }
                entries.append((member.key, try Self.values(member)))
            }
        }
        self.entries = entries
    }

    private static func members(_ text: String) throws(DockerFault) -> [JSONMember] {
        let value: JSONValue
        do throws(JSONError) {
            value = try JSONValue(parsing: text, limits: .request)
        } catch {
            throw DockerFault(400, "invalid filter: \(error)")
        }
        guard let members = value.objectValue else {
            throw DockerFault(400, "invalid filter: found \(value.shown), wanted an object")
        }
        return members
    }

    private static func values(_ member: JSONMember) throws(DockerFault) -> [String] {
        switch member.value {
        case .object(let members): return members.map(\.key)
        case .array(let elements): return elements.compactMap(\.stringValue)
        default:
            throw DockerFault(
                400,
                "invalid filter '\(member.key)': found \(member.value.shown), wanted an object"
            )
        }
    }

    /// Empty if the key is not filtered by.
    func values(_ key: String) -> [String] { entries.first { $0.key == key }?.values ?? [] }

    /// The same filters with other texts for one key.
    func setting(_ key: String, to values: [String]) -> Filters {
        var filters = self
        filters.entries = entries.filter { $0.key != key } + (values.isEmpty ? [] : [(key, values)])
        return filters
    }

    /// The other filters, for a request to the engine.
    func text(without keys: [String]) -> String {
        let members = entries.filter { !keys.contains($0.key) }.map { key, values in
            JSONMember(key, .object(values.map { JSONMember($0, true) }))
        }
        return "\(JSONValue.object(members))"
    }

    /// Whether one of the key's texts passes, or there is none.
    func admits(_ key: String, _ test: (String) -> Bool) -> Bool {
        let values = values(key)
        return values.isEmpty || values.contains(where: test)
    }

    /// Whether an object has all labels: `name` or `name=value`.
    func admits(labels: Labels, key: String = "label") -> Bool {
        values(key).allSatisfy { Self.matches($0, labels) }
    }

    private static func matches(_ wanted: String, _ labels: Labels) -> Bool {
        let parts = wanted.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        guard let value = labels[String(parts[0])] else { return false }
        return parts.count == 1 || value == parts[1]
    }
}
