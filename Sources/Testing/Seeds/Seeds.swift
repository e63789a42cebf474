import FoundationEssentials

/// Chooses the seeds of a generated test by the variable `WAGGLE_SEEDS`.
///
/// Without it a test runs all of its own, with `few` only the first, and with `100-300` these.
package enum Seeds {
    private static let choice = ProcessInfo.processInfo.environment["WAGGLE_SEEDS"] ?? ""

    /// The seeds to run; `count` is the number that the test needs to see all that it expects.
    package static func of<Seed: FixedWidthInteger>(
        _ all: some Sequence<Seed>,
        atLeast count: Int = 1
    ) -> [Seed] {
        if choice == "" { return Array(all) }
        if choice == "few" { return Array(all.prefix(count)) }
        let ends = choice.split(separator: "-").compactMap { Seed($0) }
        guard let first = ends.min(), let last = ends.max() else {
            fatalError("WAGGLE_SEEDS is neither 'few' nor a range such as 100-300")
        }
        return Array(first...last)
    }
}
