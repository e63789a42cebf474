import SwarmCore

extension SpecReview {
    private static let constraintKeys = [
        "node.id", "node.hostname", "node.ip", "node.role", "node.platform.os",
        "node.platform.arch",
    ]
    private static let constraintPrefixes = ["node.labels", "engine.labels"]

    /// Warnings about constraints that no node can meet; Docker accepts them too.
    func unknownConstraints(in spec: ServiceSpec) -> [String] {
        (spec.task.placement?.constraints ?? []).prefix(100).compactMap { text in
            let key = String(
                text.drop(while: \.isWhitespace).prefix { !"=!<> \t".contains($0) }.prefix(200)
            )
            let stem = key.split(separator: ".").prefix(2).joined(separator: ".")
            if Self.constraintKeys.contains(key.lowercased())
                || Self.constraintPrefixes.contains(stem.lowercased())
            {
                return nil
            }
            let near =
                Spelling.nearest(to: key, among: Self.constraintKeys)
                ?? Spelling.nearest(to: stem, among: Self.constraintPrefixes).map {
                    $0 + key.dropFirst(stem.count)
                }
            return "the constraint's key \(key) is not known, so no node fits; "
                + (near.map { "did you mean \($0)?" } ?? "a label of a node is node.labels.NAME")
        }
    }
}
