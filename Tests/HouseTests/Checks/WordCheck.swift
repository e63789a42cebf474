import Glibc

/// Words that are not allowed in the sources, or only in some rooms.
enum WordCheck {
    /// Markers of unfinished work.
    static func unfinished(in sources: [String: String]) -> [Violation] {
        let words = ["TODO", "FIXME", "XXX"]
        return everyLine(of: sources, under: ["Sources/"], with: words).filter { _, text in
            words.contains { hasWord($0, in: text) }
        }.map { file, text in file.with("unfinished work is an issue, not a comment: \(text)") }
    }

    /// `unsafe` outside System and Testing.
    static func unsafe(in sources: [String: String]) -> [Violation] {
        SourceFile.swift(in: sources).flatMap { file -> [Violation] in
            guard let room = file.room, room != "System", room != "Testing" else { return [] }
            return file.tokens.indices.filter { index in
                file.text(index) == "unsafe" && file.text(index - 1) != "."
            }.map { index in
                file.violation(
                    at: file.tokens[index].line,
                    "unsafe stands only in System and Testing"
                )
            }
        }
    }

    /// Declarations that the compiler cannot verify; they are only allowed in System and need a
    /// `// Proof:` comment.
    static func unproven(in sources: [String: String]) -> [Violation] {
        SourceFile.swift(in: sources).filter { $0.room != nil }.flatMap { file in
            file.tokens.indices.compactMap { index -> Violation? in
                guard let promise = promise(file, index) else { return nil }
                let line = file.tokens[index].line
                if file.room != "System" {
                    return file.violation(at: line, "\(promise) stands only in System")
                }
                return file.hasReason("Proof", at: line)
                    ? nil : file.violation(at: line, "\(promise) needs a line `// Proof: …`")
            }
        }
    }

    /// Machine-specific paths in sources and documents.
    static func machinePaths(in sources: [String: String]) -> [Violation] {
        let (folders, paths) = (["Sources/", "docs/", "README.md"], ["/work", "/root", "/tmp"])
        return everyLine(of: sources, under: folders, with: paths).filter { _, text in
            paths.contains { hasPath($0, in: text) }
        }.map { file, _ in file.with("a path of one machine") }
    }

    private static func promise(_ file: SourceFile, _ index: Int) -> String? {
        switch (file.text(index), file.text(index + 1), file.text(index + 2)) {
        case ("@", "unchecked", _): "@unchecked"
        case ("@", "preconcurrency", _): "@preconcurrency"
        case ("nonisolated", "(", "unsafe"): "nonisolated(unsafe)"
        default: nil
        }
    }

    /// All lines of the files in these folders that have one of the words, with their locations.
    private static func everyLine(
        of sources: [String: String],
        under folders: [String],
        with words: [String]
    ) -> [(Place, Substring)] {
        sources.sorted { $0.key < $1.key }
            .filter { path, _ in folders.contains { path.hasPrefix($0) } }
            .filter { _, text in words.contains { unsafe strstr(text, $0) != nil } }
            .flatMap { path, text in
                text.split(separator: "\n", omittingEmptySubsequences: false).enumerated()
                    .map { (Place(path: path, line: $0.offset + 1), $0.element) }
            }
    }

    private static func hasWord(_ word: String, in text: Substring) -> Bool {
        text.ranges(of: word).contains { range in
            let before = text[..<range.lowerBound].last
            let after = text[range.upperBound...].first
            return !(before?.isLetter ?? false) && !(after?.isLetter ?? false)
        }
    }

    private static func hasPath(_ path: String, in text: Substring) -> Bool {
        text.ranges(of: path).contains { range in
            let before = text[..<range.lowerBound].last
            let after = text[range.upperBound...].first
            let isInside = before.map { $0.isLetter || $0.isNumber || "._-~})>*".contains($0) }
            let goesOn = after.map { $0.isLetter || $0.isNumber || "_-".contains($0) }
            return !(isInside ?? false) && !(goesOn ?? false)
        }
    }

    private struct Place {
        let path: String
        let line: Int

        func with(_ what: String) -> Violation { Violation(path: path, line: line, what: what) }
    }
}
