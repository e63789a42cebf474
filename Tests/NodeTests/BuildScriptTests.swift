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

    @Test("a misspelt suite is refused with the names of all suites")
    func unknownSuite() async throws {
        let script = Repository.root.appending(path: ".ci/tests").path
        let outcome = try await Harness.run([Tool.python, script, "suite", "Overlya"])
        #expect(outcome.status == 2)
        #expect(outcome.error.contains("no suite 'Overlya'") && outcome.error.contains("Overlay, "))
    }
}
