import Foundation
import Harness
import Testing

/// The libraries that `Package.swift` offers to other packages.
@Suite("Libraries for other packages", Requirement.tools("git"), .timeLimit(.minutes(20)))
struct LibraryTests {
    @Test("a package that depends on this repository by URL places tasks and runs three Raft nodes")
    func agreement() async throws {
        // The environment locates the compiler and its caches.
        let outcome = try await run(
            [Repository.root.appending(path: "fixtures/library/run").path],
            environment: ProcessInfo.processInfo.environment,
            seconds: 1000
        )
        #expect(outcome.status == 0, "\(outcome)")
        let reported = ["node 1 has blue", "node 2 has blue", "node 3 has blue"]
        #expect(Array(outcome.lines.suffix(3)) == reported)
        #expect(outcome.lines.contains(#"spread: database on ["c"], web on ["a", "b", "c"]"#))
        #expect(outcome.lines.contains(#"binpack: database on ["c"], web on ["c", "c", "c"]"#))
        #expect(outcome.lines.contains { $0.hasPrefix("large: 3 of 4 placed; no suitable node") })
    }
}
