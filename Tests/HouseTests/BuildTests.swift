import Foundation
import Testing

@Suite("House rules: building")
struct BuildTests {
    @Test("only .ci/build chooses the flags of the shared build directories")
    func flags() {
        let pages = Repository.paths.filter { $0.hasSuffix(".md") }.sorted()
        for path in ["Makefile", ".ci/checks.txt", ".ci/executable", ".ci/tests"] + pages {
            let lines = (Repository.text(path) ?? "").replacing("\\\n", with: " ")
                .split(separator: "\n")
            let commands = lines.filter { line in
                line.contains(/swift(", "| )(build|test)"?,? "?-/)
                    && !line.contains("--scratch-path")
            }
            #expect(commands == [], "\(path): other flags compile every module again")
        }
    }
}
