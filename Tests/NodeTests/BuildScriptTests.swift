import Foundation
import Harness
import Testing

@Suite("Build scripts")
struct BuildScriptTests {
    @Test("make run uses the release executable only while it is current")
    func choice() async throws {
        let script = Repository.root.appending(path: "Tests/Scripts/executable-choice").path
        let outcome = try await Harness.run([script])
        #expect(outcome.status == 0, "\(outcome)")
    }

    @Test("the executable prints its version and the commit from which it was built")
    func version() async throws {
        let git = Repository.root.appending(path: ".git").path
        let head = try? await Harness.run(["git", "--git-dir", git, "rev-parse", "HEAD"])
        let given = ProcessInfo.processInfo.environment["WAGGLE_COMMIT"]
        let commit = (head?.status == 0 ? head?.text : given) ?? "unknown"
        let outcome = try await Harness.run([
            try #require(Executable.beside("waggle")), "--version",
        ])
        #expect(outcome.text == "0.1.0 (commit \(commit.prefix(8)))")
    }

    @Test("a misspelt suite is refused with the names of all suites")
    func unknownSuite() async throws {
        let script = Repository.root.appending(path: ".ci/tests").path
        let outcome = try await Harness.run([Tool.python, script, "suite", "Overlya"])
        #expect(outcome.status == 2)
        #expect(outcome.error.contains("no suite 'Overlya'") && outcome.error.contains("Overlay, "))
    }
}
