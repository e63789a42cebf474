package import Base

/// Decides which of the builds with Waggle's tag a node keeps.
///
/// It counts only time that this daemon has run, so neither a restart nor a wrong clock removes one early.
package struct BuildKeeper: Sendable {
    /// A build that has Waggle's tag on this node.
    package struct Held: Hashable, Sendable {
        package let digest: String
        /// The name in that tag.
        package let name: String
        /// When it was built, in Unix seconds.
        package let created: Int

        /// Takes what the engine's list of images says.
        package init(digest: String, name: String, created: Int) {
            (self.digest, self.name, self.created) = (digest, name, created)
        }
    }

    private static let unusedMax = 3
    private static let dayMilliseconds: UInt64 = 86_400_000
    /// The time that a deploy or a copy gets to appear in a survey.
    private static let arrivalMilliseconds: UInt64 = 120_000

    /// The builds that the last survey did not name, and since when.
    private var unused: [String: Moment] = [:]
    private var arriving: [String: Moment] = [:]
    /// Whether a build is in use or about to be, so that a copy may arrive at any time.
    package private(set) var expectsCopies = false

    /// Begins without a survey, and so keeps all builds.
    package init() {}

    /// Keeps a build that a deploy is about to use, whatever an earlier survey says.
    package mutating func hold(_ build: ImageBuild, at now: Moment) {
        arriving[build.digest] = now.advanced(milliseconds: Self.arrivalMilliseconds)
        unused[build.digest] = nil
        expectsCopies = true
    }

    /// Whether a prune has to keep a build that has Waggle's tag.
    package func spares(_ digest: String) -> Bool { unused[digest] == nil }

    /// Returns the builds whose tags the node removes now.
    package mutating func expired(
        among held: [Held],
        _ survey: ImageCourier.Survey,
        at now: Moment
    ) -> [Held] {
        let used = Set(survey.builds.map(\.digest))
        arriving = arriving.filter { now < $0.value && !used.contains($0.key) }
        expectsCopies = !used.isEmpty || !arriving.isEmpty
        let spare = held.filter { !used.contains($0.digest) && arriving[$0.digest] == nil }
        unused = Dictionary(spare.map { ($0.digest, unused[$0.digest] ?? now) }) { $1 }
        let removable = spare.filter {
            survey.keepsOthers != true || survey.names?[$0.digest] != nil
        }
        .sorted {
            (unused[$0.digest] ?? now, $0.created, $0.digest) > (
                unused[$1.digest] ?? now, $1.created, $1.digest
            )
        }
        var counts: [String: Int] = [:]
        return removable.filter { build in
            let name = survey.names?[build.digest] ?? build.name
            counts[name, default: 0] += 1
            return counts[name, default: 0] > Self.unusedMax
                || now.milliseconds(since: unused[build.digest] ?? now) >= Self.dayMilliseconds
        }
    }
}
