/// Compares the documents and the top level of the repository with the existing files.
enum DocumentCheck {
    /// The permitted entries of the top level; docs/internals/architecture.md gives their reasons.
    static let topLevel: Set = [
        ".ci", ".gitignore", "Dockerfile", "LICENSE", "Makefile", "Package.swift", "README.md",
        "Sources", "Tests", "docs", "fixtures",
    ]

    /// Paths and types in backticks in `document` that do not exist.
    ///
    /// A word with a slash is a path if it starts with a folder of the top level or of `Sources`.
    /// A single capitalised word that contains a lower-case letter is a type or target, and must
    /// be one of `words`.
    static func strangers(
        in document: String,
        at path: String,
        paths: Set<String>,
        words: Set<String>
    ) -> [Violation] {
        spans(of: document).compactMap { span, line in
            let text = span.hasSuffix("/") ? String(span.dropLast()) : span
            if isPath(text, paths: paths) {
                let exists = paths.contains(text) || paths.contains("Sources/" + text)
                return exists ? nil : Violation(path: path, line: line, what: "no path \(text)")
            }
            guard isTypeName(text), !words.contains(text) else { return nil }
            return Violation(path: path, line: line, what: "no type or target \(text)")
        }
    }

    /// The names by which links reach the headings of `document`.
    static func anchors(in document: String) -> [String] {
        document.split(separator: "\n").filter { $0.hasPrefix("#") }.map { line in
            let title = line.drop { $0 == "#" }.dropFirst().lowercased()
            let kept = title.filter { $0.isLetter || $0.isNumber || " -_".contains($0) }
            return String(kept.map { $0 == " " ? "-" : $0 })
        }
    }

    /// Separator rows of `document` that are not directly below the first row of their table.
    ///
    /// Markdown shows them as rows of dashes; usually the table's rows were lost.
    static func strayRows(in document: String, at path: String) -> [Violation] {
        var found: [Violation] = []
        var rowsBefore = 0
        var isCode = false
        for (index, line) in document.split(separator: "\n", omittingEmptySubsequences: false)
            .enumerated()
        {
            let text = line.drop(while: { $0 == " " })
            if text.hasPrefix("```") { isCode.toggle() }
            guard !isCode, text.hasPrefix("|") else {
                rowsBefore = 0
                continue
            }
            let isSeparator = text.contains("--") && text.allSatisfy { "|-: ".contains($0) }
            if isSeparator, rowsBefore != 1 {
                found.append(Violation(path: path, line: index + 1, what: "a stray row of dashes"))
            }
            rowsBefore += 1
        }
        return found
    }

    /// The text in single backticks outside code blocks, with line numbers.
    private static func spans(of document: String) -> [(String, Int)] {
        var found: [(String, Int)] = []
        var isCode = false
        for (index, line) in document.split(separator: "\n", omittingEmptySubsequences: false)
            .enumerated()
        {
            if line.drop(while: { $0 == " " }).hasPrefix("```") {
                isCode.toggle()
                continue
            }
            if isCode { continue }
            let parts = line.split(separator: "`", omittingEmptySubsequences: false)
            for part in stride(from: 1, to: parts.count - 1, by: 2) {
                found.append((String(parts[part]), index + 1))
            }
        }
        return found
    }

    private static func isPath(_ text: String, paths: Set<String>) -> Bool {
        if topLevel.contains(text) { return true }
        guard let slash = text.firstIndex(of: "/"), slash != text.startIndex else { return false }
        guard !text.contains(where: { " *{<…".contains($0) }) else { return false }
        let first = String(text[..<slash])
        let rooms = ["Core", "Wire", "System", "Shell", "Run", "Testing", "Benchmarks"]
        return topLevel.contains(first) || rooms.contains(first)
    }

    private static func isTypeName(_ text: String) -> Bool {
        text.first?.isUppercase == true && text.contains(where: \.isLowercase)
            && text.allSatisfy { $0.isLetter || $0.isNumber }
    }

    /// The words of the Swift files, and the names of all files and folders.
    static func knownWords(in sources: [String: String]) -> Set<String> {
        var words: Set<String> = []
        for file in SourceFile.swift(in: sources) {
            for token in file.tokens { words.insert(token.text) }
        }
        for path in sources.keys {
            words.formUnion(path.split(separator: "/").map { String($0) })
        }
        return words
    }
}
