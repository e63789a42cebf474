import FoundationEssentials

/// Chooses the seeds of a generated test by the variable `WAGGLE_SEEDS`.
///
/// Without it a test runs its first ones, with `all` all of its own, and with `100-300` these.
package enum Seeds {
    private static let choice = ProcessInfo.processInfo.environment["WAGGLE_SEEDS"] ?? "few"

    /// The seeds to run; `count` is the number that the test needs to see all that it expects.
    package static func of<Seed: FixedWidthInteger>(
        _ all: some Sequence<Seed>,
        atLeast count: Int = 1
    ) -> [Seed] {
        if choice == "all" { return Array(all) }
        if choice == "few" { return Array(all.prefix(count)) }
        let ends = choice.split(separator: "-").compactMap { Seed($0) }
        guard let first = ends.min(), let last = ends.max() else {
            fatalError("WAGGLE_SEEDS is not 'few', 'all' or a range such as 100-300")
        }
        return Array(first...last)
    }
}
