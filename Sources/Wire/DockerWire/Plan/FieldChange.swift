import JSONWire
import SwarmCore

/// A field of a spec with two values.
struct FieldChange {
    /// Such as `TaskTemplate.ContainerSpec.Image`.
    let path: String
    /// Nil where the field is not set.
    let old: String?
    let new: String?

    /// The ends of the paths whose texts are names, images, mount paths or one of Docker's own words.
    private static let shownEndings = [
        ".Name", ".Image", ".Source", ".Target", ".Subpath", ".Type", ".Propagation",
        ".Consistency",
        ".SecretName", ".ConfigName", ".Aliases", ".Protocol", ".PublishMode", ".Mode",
        ".Condition",
        ".FailureAction", ".Order", ".Isolation",
    ]
    /// Below these, users choose the keys, which may look like one of those ends.
    private static let maps = [".Env.", ".Labels.", ".Options.", ".DriverOpts.", ".Sysctls."]
    private static let shownLabels = ["waggle.service.build", "com.docker.stack.image"]

    /// The fields in which two specs differ; a text is hidden unless it cannot be a secret.
    static func all(from old: JSONValue, to new: JSONValue) -> [FieldChange] {
        var (before, after) = ([String: JSONValue](), [String: JSONValue]())
        flatten(old, at: "", into: &before)
        flatten(new, at: "", into: &after)
        return Set(before.keys).union(after.keys).sorted().filter { before[$0] != after[$0] }
            .map { path in
                func shown(_ value: JSONValue) -> String {
                    value.stringValue.map { isShown(".\(path)") ? $0 : VariableMask.hidden }
                        ?? "\(value)"
                }
                return FieldChange(
                    path: path,
                    old: before[path].map(shown),
                    new: after[path].map(shown)
                )
            }
    }

    private static func isShown(_ path: String) -> Bool {
        maps.contains(where: path.contains)
            ? shownLabels.contains {
                [".Labels.\($0)", ".TaskTemplate.ContainerSpec.Labels.\($0)"].contains(path)
            }
            : shownEndings.contains(where: path.hasSuffix)
    }

    private static func flatten(
        _ value: JSONValue,
        at path: String,
        into all: inout [String: JSONValue]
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
                all["\(path).\(name)"] = .string(String(text.dropFirst(name.count + 1)))
            }
        case .array(let elements) where elements.contains { $0.objectValue != nil }:
            for (place, element) in elements.enumerated() {
                flatten(element, at: "\(path)[\(place)]", into: &all)
            }
        case .array(let words):
            if !words.isEmpty {
                all[path] = .string(words.map { $0.stringValue ?? "\($0)" }.joined(separator: " "))
            }
        default: all[path] = value
        }
    }

    var json: JSONValue { ["field": .string(path), "old": .optional(old), "new": .optional(new)] }
}
