import Foundation
import Testing

@Suite("House rules: documents match the repository")
struct DocumentTests {
    private static let words = DocumentCheck.knownWords(in: Repository.sources)

    @Test("the top level contains only permitted entries")
    func topLevel() {
        #expect(Set(Repository.topLevel).subtracting(DocumentCheck.topLevel) == [])
    }

    @Test(
        "pages about the code only name existing paths and types",
        arguments: ["architecture", "contributing"]
    )
    func names(page: String) throws {
        let path = "docs/internals/\(page).md"
        let text = try #require(Repository.text(path))
        let strangers = DocumentCheck.strangers(
            in: text,
            at: path,
            paths: Repository.paths,
            words: Self.words
        )
        #expect(strangers == [])
    }

    @Test("no command installs another package with Waggle's, which could replace the engine")
    func installation() {
        let pages = Repository.sources.filter { $0.key.hasSuffix(".md") }.values
        let commands = pages.flatMap { $0.split(separator: "\n") }
            .filter { $0.hasPrefix("    apt") && $0.contains(".deb") }
        #expect(commands.count >= 2)
        for command in commands { #expect(command.split(separator: " ").count == 3, "\(command)") }
    }

    @Test("every table has one separator row")
    func tables() {
        let pages = Repository.sources.filter { $0.key.hasSuffix(".md") }
        #expect(pages.count > 10)
        for (path, text) in pages {
            #expect(DocumentCheck.strayRows(in: text, at: path) == [])
        }
    }

    @Test("every link in the manual leads to a file, and to a heading in it")
    func links() {
        for (path, text) in Repository.sources where path.hasSuffix(".md") {
            for part in text.components(separatedBy: "](").dropFirst() {
                let link = part.prefix { $0 != ")" }.components(separatedBy: "#")
                let page = Repository.root.appending(path: path)
                let file =
                    link[0].isEmpty
                    ? page : page.deletingLastPathComponent().appending(path: link[0])
                #expect(FileManager.default.fileExists(atPath: file.path), "\(path): \(link)")
                guard link.count > 1 else { continue }
                let target = (try? String(contentsOf: file, encoding: .utf8)) ?? ""
                #expect(DocumentCheck.anchors(in: target).contains(link[1]), "\(path): \(link)")
            }
        }
    }

    @Test("only the upgrade guide and the changelog name another release")
    func releases() throws {
        let source = try #require(Repository.text("Sources/Shell/HTTPAPI/WaggleVersion.swift"))
        let current = try #require(source.components(separatedBy: "\"").dropFirst().first)
        let history = ["docs/guides/upgrades.md", "docs/reference/changelog.md"]
        for (path, text) in Repository.sources
        where path.hasSuffix(".md") && !history.contains(path) {
            let numbers = text.split { !$0.isNumber && $0 != "." }.map { $0.split(separator: ".") }
            let releases = numbers.filter { $0.count == 3 && $0[0] == "0" && $0[2] == "0" }
            #expect(
                Set(releases.map { $0.joined(separator: ".") }).isSubset(of: [current]),
                "\(path)"
            )
        }
    }

    @Test("the README's figures are those of the page about performance")
    func figures() throws {
        let readme = try #require(Repository.text("README.md"))
        let page = try #require(Repository.text("docs/internals/performance.md"))
        let section = try #require(readme.components(separatedBy: "\n## Figures\n").last)
        let items = section.split(separator: "\n").filter { $0.hasPrefix("- ") }
        #expect(items.count == 3)
        for item in items {
            let pair = item.matches(of: /[0-9.]+ (?:µs|s|Gbit\/s)/).map(\.output)
            #expect(pair.count == 2 && page.contains(pair.joined(separator: " | ")), "\(item)")
        }
    }

    @Test("the manual lists each difference from Docker's DNS that the comparison allows")
    func allowedDifferences() throws {
        let script = try #require(
            Repository.text("Tests/Scripts/stacks/scenarios/names/compare.py")
        )
        let page = try #require(Repository.text("docs/reference/compatibility.md"))
        let table = try #require(script.components(separatedBy: "    rows = {\n").last)
        let rows = table.components(separatedBy: "\n").prefix { $0 != "    }" }
            .filter { $0.hasPrefix("        \"") }.map { $0.components(separatedBy: "\"")[1] }
        #expect(rows.count > 5)
        for row in rows { #expect(page.contains("| \(row)"), "\(row)") }
    }

    @Test("every decision says what would prove it wrong")
    func decisions() {
        let text = Repository.text("docs/internals/decisions.md") ?? ""
        let sections = text.components(separatedBy: "\n## ").dropFirst()
        #expect(!sections.isEmpty)
        for section in sections {
            let words = section.split(whereSeparator: \.isWhitespace).joined(separator: " ")
            #expect(words.contains("would be wrong if"), "\(section.prefix(40))")
        }
    }

    @Test("scripts are executable", arguments: [".ci/run", ".ci/install"])
    func scripts(path: String) {
        let file = Repository.root.appending(path: path).path
        #expect(FileManager.default.isExecutableFile(atPath: file))
    }

    private static let paths: Set = ["docs", "docs/a.md", "Sources", "Sources/Core", "Makefile"]
    private static let sources = ["Sources/Core/Base/CIDR.swift": "struct CIDRBlock {} // Gone"]

    @Test(
        "missing paths and types are found",
        arguments: [
            "`docs/b.md`", "see `Sources/Wire/` and", "`Core/Names`", "`README.md`", "`NameTable`",
            "`Gone`", "a `Base` and `Names`",
        ]
    )
    func stranger(line: String) {
        let found = DocumentCheck.strangers(
            in: "# x\n\(line)\n",
            at: "a.md",
            paths: Self.paths,
            words: DocumentCheck.knownWords(in: Self.sources)
        )
        #expect(found.map(\.line) == [2])
    }

    @Test(
        "existing ones and other text in backticks are not reported",
        arguments: [
            "`docs/a.md`", "`docs/`", "`Core`", "`Sources/Core/`", "`Makefile`", "`CIDRBlock`",
            "`Base`",
            "`/metrics`", "`a/b`", "`docs/*.md`", "docs/b.md", "`SIGHUP`", "`make run`", "`web.1`",
            "```\ndocs/b.md `NameTable`\n```", "`CIDR.swift`",
        ]
    )
    func known(line: String) {
        let found = DocumentCheck.strangers(
            in: line,
            at: "a.md",
            paths: Self.paths,
            words: DocumentCheck.knownWords(in: Self.sources)
        )
        #expect(found == [])
    }

    @Test(
        "a stray separator row is found",
        arguments: [
            ("| a | b |\n|---|---|\n| 1 | 2 |\n|---|---|\n", [4]),
            ("  | a |\n  | --- |\n  | :--: |\n", [3]),
            ("|---|\n| a |\n", [1]),
            ("| a |\n|---|\n| - |\n\n| b |\n|---|\n", []),
            ("```\n| a |\n|---|\n|---|\n```\n", []),
        ]
    )
    func strayRow(text: String, lines: [Int]) {
        #expect(DocumentCheck.strayRows(in: text, at: "a.md").map(\.line) == lines)
    }
}
