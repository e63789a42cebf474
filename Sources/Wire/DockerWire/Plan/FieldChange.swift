import JSONWire
import SwarmCore

/// A field of a spec with two values.
struct FieldChange {
    /// Such as `TaskTemplate.ContainerSpec.Image`.
    let path: String
    /// Nil where the field is not set.
    let old: String?
    let new: String?

    /// The fields in which two specs differ, without the values of variables, files and options.
    static func all(from old: JSONValue, to new: JSONValue) -> [FieldChange] {
        var (before, after) = ([String: String](), [String: String]())
        flatten(old, at: "", into: &before)
        flatten(new, at: "", into: &after)
        let mask = VariableMask(
            environment: (Array(before) + Array(after)).filter { $0.key.contains(".Env.") }
                .map { "=\($0.value)" }.sorted()
        )
        return Set(before.keys).union(after.keys).sorted().filter { before[$0] != after[$0] }
            .map { path in
                func shown(_ text: String) -> String {
                    // Drivers take passwords as options.
                    path == "Data" || path.contains(".Env.") || path.contains(".Options.")
                        ? VariableMask.hidden : mask.apply(to: text)
                }
                return FieldChange(
                    path: path,
                    old: before[path].map(shown),
                    new: after[path].map(shown)
                )
            }
    }

    private static func flatten(
        _ value: JSONValue,
        at path: String,
        into all: inout [String: String]
    ) {
        switch value {
        case .null: break
        case .object(let members):
            // A name says the same as these ids.
            for member in members where !["SecretID", "ConfigID"].contains(member.key) {
                flatten(
                    member.value,
                    at: path == "" ? member.key : "\(path).\(member.key)",
                    into: &all
                )
            }
        case .array(let variables) where path.hasSuffix(".Env"):
            for text in variables.compactMap(\.stringValue) {
                let name = text.prefix { $0 != "=" }
                all["\(path).\(name)"] = String(text.dropFirst(name.count + 1))
            }
        case .array(let elements) where elements.contains { $0.objectValue != nil }:
            for (place, element) in elements.enumerated() {
                flatten(element, at: "\(path)[\(place)]", into: &all)
            }
        case .array(let words):
            if !words.isEmpty {
                all[path] = words.map { $0.stringValue ?? "\($0)" }.joined(separator: " ")
            }
        default: all[path] = value.stringValue ?? "\(value)"
        }
    }

    var json: JSONValue { ["field": .string(path), "old": .optional(old), "new": .optional(new)] }
}
