import Foundation
import Testing

@Suite("House rules: building")
struct BuildTests {
    @Test("only .ci/build chooses the flags of the shared build directories")
    func flags() {
        let pages = Repository.paths.filter { $0.hasSuffix(".md") }.sorted()
        let command = /swift(", "| )(build|test)"?,? "?-/
        for path in ["Makefile", ".ci/checks.txt", ".ci/executable", ".ci/tests"] + pages {
            let lines = (Repository.text(path) ?? "").replacing("\\\n", with: " ")
                .split(separator: "\n")
            let commands = lines.filter { $0.contains(command) && !$0.contains("--scratch-path") }
            #expect(commands == [], "\(path): other flags compile every module again")
        }
    }
}
