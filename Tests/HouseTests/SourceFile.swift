import Synchronization

/// One file for the checks: its path, text and tokens.
struct SourceFile {
    let path: String
    private let source: String
    let tokens: [Token]

    /// Many checks read the whole repository, and splitting it takes seconds.
    private static let known = Mutex<[[String]: SourceFile]>([:])

    private static func file(_ path: String, _ text: String) -> SourceFile {
        known.withLock { known in
            let file = known[[path, text]] ?? SourceFile(path: path, text: text)
            known[[path, text]] = file
            return file
        }
    }

    /// The Swift files in `sources`, a map from path to text, sorted by path.
    static func swift(in sources: [String: String]) -> [SourceFile] {
        sources.sorted { $0.key < $1.key }
            .filter { $0.key.hasSuffix(".swift") }
            .map { file($0.key, $0.value) }
    }

    init(path: String, text: String) {
        self.path = path
        source = text
        tokens = path.hasSuffix(".swift") ? SwiftTokens.of(text) : []
    }

    /// `Core` for `Sources/Core/Base/CIDR.swift`; nil outside `Sources`.
    var room: String? {
        let parts = path.split(separator: "/")
        return parts.count > 2 && parts[0] == "Sources" ? String(parts[1]) : nil
    }

    /// The name of the target: the folder below the room, or below `Tests`.
    var target: String {
        let parts = path.split(separator: "/").map { String($0) }
        guard parts.count > 2 else { return path }
        if parts[0] == "Tests" { return parts[1] }
        guard parts.count > 3 else { return parts[1] }
        return parts[2]
    }

    /// The imported modules with their lines.
    var imports: [Token] {
        let kinds: Set = ["struct", "class", "enum", "protocol", "typealias", "func", "let", "var"]
        return tokens.indices.compactMap { index in
            guard tokens[index].text == "import", text(index - 1) != "." else { return nil }
            let module = kinds.contains(text(index + 1)) ? index + 2 : index + 1
            return module < tokens.count ? tokens[module] : nil
        }
    }

    /// The text of a token; empty outside the file.
    func text(_ index: Int) -> String {
        index >= 0 && index < tokens.count ? tokens[index].text : ""
    }

    func violation(at line: Int, _ what: String) -> Violation {
        Violation(path: path, line: line, what: what)
    }

    /// Whether a comment `// WORD: reason` is on the line, in the comments and attributes directly
    /// above it, or in the comments directly below.
    func hasReason(_ word: String, at line: Int) -> Bool {
        let lines = source.split(separator: "\n", omittingEmptySubsequences: false)
        let above = lines[..<max(0, line - 1)].reversed().prefix { text in
            let code = text.drop { $0 == " " }
            return code.hasPrefix("//") || code.hasPrefix("@")
        }
        let below = lines.dropFirst(line).prefix { $0.drop { $0 == " " }.hasPrefix("//") }
        return ([lines[line - 1]] + above + below).contains { text in
            guard let mark = text.firstRange(of: "// \(word): ") else { return false }
            return !text[mark.upperBound...].allSatisfy(\.isWhitespace)
        }
    }
}

extension SourceFile {
    /// The index of the bracket that closes the one at `index`, or of the last token.
    func closing(_ index: Int) -> Int {
        var depth = 0
        for at in index..<tokens.count {
            switch tokens[at].text {
            case "(", "[", "{": depth += 1
            case ")", "]", "}": depth -= 1
            default: break
            }
            if depth == 0 { return at }
        }
        return tokens.count - 1
    }

    /// The index of the bracket that opens the one at `index`, or of the first token.
    func opening(_ index: Int) -> Int {
        var depth = 0
        for at in (0...index).reversed() {
            switch tokens[at].text {
            case ")", "]", "}": depth += 1
            case "(", "[", "{": depth -= 1
            default: break
            }
            if depth == 0 { return at }
        }
        return 0
    }
}

/// A violation of a rule, printed like a compiler error.
struct Violation: Hashable, CustomStringConvertible {
    let path: String
    let line: Int
    let what: String

    var description: String { "\(path):\(line): \(what)" }
}
