import Base

/// A node's own problems, as it tells them to its managers.
package struct ProblemList: Hashable, Sendable {
    private static let countMax = 20
    static let causeBytesMax = 500
    private static let fixBytesMax = 300
    private static let kindBytesMax = 40

    package var entries: [Problem]

    /// Keeps as much as managers store.
    package init(_ problems: [Problem] = []) {
        let all = problems.filter { $0.service == nil }
        entries =
            (all.prefix(Self.countMax) + problems.filter { $0.service != nil }.prefix(Self.countMax))
            .map { problem in
                var kept = problem
                kept.kindName = problem.kindName.clipped(to: Self.kindBytesMax)
                kept.complaint.cause = problem.complaint.cause.clipped(to: Self.causeBytesMax)
                kept.complaint.fix = problem.complaint.fix.clipped(to: Self.fixBytesMax)
                kept.name = problem.name.clipped(to: 253)
                return kept
            }
        guard all.count > Self.countMax else { return }
        let more = all.count - Self.countMax + 1
        entries[Self.countMax - 1] = Problem(
            .other,
            "\(more) more problems",
            fix: "see 'waggle status' on that node"
        )
    }
}
