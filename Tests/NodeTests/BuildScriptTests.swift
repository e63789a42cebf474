import Foundation
import Harness
import Testing

@Suite("Build scripts")
struct BuildScriptTests {
    @Test("make run shows its five steps on one screen", Requirement.tools("dig"))
    func demo() async throws {
        let script = Repository.root.appending(path: "fixtures/demo/run").path
        let outcome = try await Harness.run(
            ["env", "--default-signal", script],
            environment: ["WAGGLE_BIN": Executable.path, "WAGGLE_DEMO_ONCE": "1"],
            seconds: 120
        )
        let lines = outcome.output.split(separator: "\n", omittingEmptySubsequences: false)
        #expect(
            outcome.status == 0 && lines.count <= 24 && lines.allSatisfy { $0.count <= 80 },
            "\(outcome)"
        )
        #expect(
            ["  10.0.1.100", "  10.0.1.13", "  10.0.1.20", "  (no address)"].allSatisfy(
                lines.contains
            )
        )
    }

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
        #expect(outcome.text == "0.5.0 (commit \(commit.prefix(8)))")
    }

    @Test("a misspelt suite is refused with the names of all suites")
    func unknownSuite() async throws {
        let script = Repository.root.appending(path: ".ci/tests").path
        let outcome = try await Harness.run([Tool.python, script, "suite", "Overlya"])
        #expect(outcome.status == 2)
        #expect(outcome.error.contains("no suite 'Overlya'") && outcome.error.contains("Overlay, "))
    }
}
