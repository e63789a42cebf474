import Testing

@Suite("House rules: restricted words")
struct WordTests {
    @Test("the sources follow the rules")
    func sources() {
        #expect(WordCheck.unfinished(in: Repository.sources) == [])
        #expect(WordCheck.unsafe(in: Repository.sources) == [])
        #expect(WordCheck.unproven(in: Repository.sources) == [])
        #expect(WordCheck.machinePaths(in: Repository.sources) == [])
    }

    @Test("no engine label is named outside the table that hides them")
    func engineLabels() {
        let files = Repository.sources.filter {
            $0.key.hasPrefix("Sources/") && $0.value.firstRange(of: "engine?.labels[\"") != nil
        }
        #expect(files.keys.sorted() == [], "add the key to InternalLabel")
    }

    @Test("only TaskCondition reads the words of a task's error")
    func errorWords() {
        let readings = [
            "error.hasPrefix(", "error.hasSuffix(", "error.contains(", "problem.hasPrefix(",
            "problem.hasSuffix(", "problem.contains(", "== SwarmTask.paused", "!= SwarmTask.paused",
        ]
        let files = Repository.sources.filter { path, text in
            ["Core", "Wire", "Run/Daemon", "Run/Routes"].contains {
                path.hasPrefix("Sources/\($0)/")
            }
                && !["Health/TaskCondition.swift", "Health/Sentences.swift"].contains(
                    where: path.hasSuffix
                )
                && readings.contains { text.firstRange(of: $0) != nil }
        }
        #expect(files.keys.sorted() == [], "add a case to TaskCondition")
    }

    @Test(
        "a marker of unfinished work is found",
        arguments: ["// TODO later", "/* FIXME: x */", "// XXX", #"let a = "TODO""#]
    )
    func unfinished(line: String) {
        #expect(WordCheck.unfinished(in: ["Sources/Core/Base/A.swift": line]).count == 1)
        #expect(WordCheck.unfinished(in: ["Sources/System/CLinux/a.c": line]).count == 1)
        #expect(WordCheck.unfinished(in: ["Tests/BaseTests/A.swift": line]) == [])
    }

    @Test(
        "a longer word is not reported",
        arguments: ["let mkdtemp = \"XXXXXX\"", "// TODOS", "todo()"]
    )
    func finished(line: String) {
        #expect(WordCheck.unfinished(in: ["Sources/Core/Base/A.swift": line]) == [])
    }

    @Test("unsafe is found outside System and Testing")
    func unsafe() {
        let line = "let a = unsafe b  // unsafe\nlet c = \"unsafe\""
        for path in ["Shell/HTTPAPI", "Run/Daemon", "Core/Base", "Benchmarks/EchoBenchmarks"] {
            let found = WordCheck.unsafe(in: ["Sources/\(path)/A.swift": line])
            #expect(found.map(\.line) == [1])
        }
        for path in ["Sources/System/LDNS", "Sources/Testing/Fuzz/Query", "Tests/LDNSTests"] {
            #expect(WordCheck.unsafe(in: ["\(path)/A.swift": line]) == [])
        }
        #expect(WordCheck.unsafe(in: ["Sources/Run/Daemon/A.swift": "x.unsafe(unsafely)"]) == [])
    }

    @Test(
        "an unchecked declaration is only allowed in System with a proof",
        arguments: [
            "final class A: @unchecked Sendable {}", "nonisolated(unsafe) var a = 1",
            "@preconcurrency import B",
        ]
    )
    func unproven(line: String) {
        func found(_ path: String, _ text: String) -> Int {
            WordCheck.unproven(in: ["Sources/\(path)/A.swift": text]).count
        }
        let proof = "// Proof: written once before the threads start.\n"
        #expect(found("System/LinuxSystem", line) == 1)
        #expect(found("System/LinuxSystem", "// Proof:\n" + line) == 1)
        #expect(found("System/LinuxSystem", proof + "let a = 1\n" + line) == 1)
        #expect(found("System/LinuxSystem", proof + line) == 0)
        #expect(found("System/LinuxSystem", proof + "// and so on\n@a\n" + line) == 0)
        #expect(found("System/LinuxSystem", line + "\n    " + proof) == 0)
        #expect(found("Run/Daemon", proof + line) == 1)
        #expect(found("Run/Daemon", "// " + line) == 0)
    }

    @Test(
        "a machine-specific path is found",
        arguments: ["see /work/x", "`/root/.cache`", "cd /tmp", "\"/tmp/a.sock\"", "/work"]
    )
    func machinePath(line: String) {
        for path in ["Sources/Run/Daemon/A.swift", "docs/a.md", "README.md"] {
            #expect(WordCheck.machinePaths(in: [path: line]).count == 1)
        }
        #expect(WordCheck.machinePaths(in: ["Tests/A/A.swift": line]) == [])
    }

    @Test(
        "other paths are not reported",
        arguments: [
            "/var/lib/waggle", "docs/work/a", "~/root/a", "/workers", "/rooted", "$X/tmp/a2b",
        ]
    )
    func otherPath(line: String) {
        #expect(WordCheck.machinePaths(in: ["docs/a.md": line]) == [])
    }
}
