import Foundation
import Testing

@Suite("House rules: building")
struct BuildTests {
    @Test("only .ci/build chooses the flags of the shared build directories")
    func flags() {
        let pages = Repository.paths.filter { $0.hasSuffix(".md") }.sorted()
        for path in ["Makefile", ".ci/bench", ".ci/executable", ".ci/tests"] + pages {
            let lines = (Repository.text(path) ?? "").replacing("\\\n", with: " ")
                .split(separator: "\n")
            let commands = lines.filter { line in
                line.contains(/swift(", "| )(build|test)"?,? "?-/)
                    && !line.contains("--scratch-path")
            }
            #expect(commands == [], "\(path): other flags compile every module again")
        }
    }

    @Test("every suite has exactly one level")
    func levels() throws {
        let manifest = Repository.text("Package.swift") ?? ""
        let table = try #require(manifest.firstMatch(of: /(?s)\nlet levels = \[(.*?)\n\]/)).1
        let folders = Repository.paths.filter { $0.hasSuffix("Tests") }
            .compactMap { $0.wholeMatch(of: /Tests\/(\w+)Tests/)?.1 }
        #expect(table.matches(of: /"([A-Z]\w+)"/).map(\.1).sorted() == folders.sorted())
    }

    @Test("every folder of tests is a suite that the manifest knows by that name")
    func suites() {
        let manifest = Repository.text("Package.swift") ?? ""
        let folders = Repository.paths.compactMap { $0.wholeMatch(of: /Tests\/(\w+)Tests/)?.1 }
        #expect(folders.count > 30)
        for name in folders {
            let isKnown =
                manifest.contains("name: \"\(name)Tests\"")
                || manifest.matches(of: /tests\(\s*"(\w+)"/).contains { $0.1 == name }
            #expect(isKnown, "make test SUITE=\(name) would run nothing")
        }
    }
}
