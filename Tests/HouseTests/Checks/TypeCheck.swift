/// Finds types that are too large to understand as a whole, including their extensions in other
/// files.
///
/// The lines of a type are those within its declaration and its extensions in the same target.
/// Nested types are counted separately.
enum TypeCheck {
    static let linesMax = 1_000
    static let fieldsMax = 15
    private static let kinds: Set = ["struct", "class", "enum", "actor", "extension", "protocol"]

    /// Types that exceed a limit without an exception, and exceptions that are not needed.
    ///
    /// Exceptions are names without their target: `Type` or `Outer.Inner`.
    static func tooLarge(
        among sizes: [String: Size],
        exceptions: Set<String>
    ) -> [Violation] {
        let sizes = sizes.sorted { $0.key < $1.key }
        let large = sizes.filter { $0.value.lines > linesMax || $0.value.fields > fieldsMax }
        let unlisted = large.filter { !exceptions.contains(shortName($0.key)) }.map { name, size in
            Violation(
                path: size.path,
                line: size.line,
                what: "\(name) has \(size.lines) lines and \(size.fields) stored fields, "
                    + "at most \(linesMax) and \(fieldsMax)"
            )
        }
        let needless = exceptions.subtracting(large.map { shortName($0.key) }).sorted().map {
            name in
            Violation(path: "", line: 0, what: "\(name) needs no exception")
        }
        return unlisted + needless
    }

    /// The size of every type, by `Target.Type` or `Target.Outer.Inner`.
    static func sizes(in sources: [String: String]) -> [String: Size] {
        var sizes: [String: Size] = [:]
        for file in SourceFile.swift(in: sources) where !file.path.contains("/Generated/") {
            measure(file, into: &sizes)
        }
        return sizes
    }

    /// The size of a type and the place of its declaration.
    struct Size: Equatable {
        var lines = 0
        var fields = 0
        var path = ""
        var line = 0
    }

    private static func shortName(_ name: String) -> String {
        name.split(separator: ".").dropFirst().joined(separator: ".")
    }

    private struct Scope {
        let name: String
        let firstLine: Int
        var nestedLines = 0
    }

    private static func measure(_ file: SourceFile, into sizes: inout [String: Size]) {
        // The type that each open brace belongs to; nil for other braces.
        var scopes: [Scope?] = []
        var announced: Scope?
        for index in file.tokens.indices {
            let line = file.tokens[index].line
            let outer = scopes.last.flatMap { $0 }
            switch file.text(index) {
            case "{":
                scopes.append(announced)
                announced = nil
            case "}":
                guard let closed = scopes.popLast().flatMap({ $0 }) else { continue }
                let length = line - closed.firstLine + 1
                sizes[closed.name, default: Size()].lines += length - closed.nestedLines
                if let last = scopes.lastIndex(where: { $0 != nil }) {
                    scopes[last]?.nestedLines += length
                }
            case "let", "var":
                guard let outer, isStored(file, index) else { continue }
                // This marker is for the compiler, and holds no state.
                if file.text(index + 3) == "PassedByAddress" { continue }
                sizes[outer.name, default: Size()].fields += 1
            default:
                guard let name = typeName(file, index) else { continue }
                let parent = scopes.last { $0 != nil }.flatMap { $0?.name } ?? file.target
                announced = Scope(name: "\(parent).\(name)", firstLine: line)
                if file.text(index) != "extension" {
                    sizes["\(parent).\(name)", default: Size()].path = file.path
                    sizes["\(parent).\(name)", default: Size()].line = line
                }
            }
        }
    }

    /// The name of the type that is declared or extended at `index`.
    private static func typeName(_ file: SourceFile, _ index: Int) -> String? {
        guard kinds.contains(file.text(index)), file.text(index - 1) != ".",
            file.text(index + 1).first?.isUppercase == true
        else { return nil }
        var end = index + 1
        while file.text(end + 1) == ".", file.text(end + 2).first?.isUppercase == true { end += 2 }
        return file.tokens[index + 1...end].map(\.text).joined()
    }

    /// Whether the variable at `index` in a type's body is a stored instance property.
    private static func isStored(_ file: SourceFile, _ index: Int) -> Bool {
        let modifiers: Set = [
            "package", "public", "private", "fileprivate", "internal", "final", "lazy", "weak",
            "static", "class", ")", "(", "set", "unowned", "nonisolated", "unsafe",
        ]
        var before = index - 1
        while modifiers.contains(file.text(before)) {
            if ["static", "class"].contains(file.text(before)) { return false }
            before -= 1
        }
        let next: Set = [
            "let", "var", "func", "init", "deinit", "subscript", "case", "struct", "class", "enum",
            "static", "package", "public", "private", "fileprivate", "internal", "mutating",
            "typealias", "lazy", "}", "=",
        ]
        var at = index + 1
        while at < file.tokens.count, !next.contains(file.text(at)) {
            if file.text(at) == "{" { return ["willSet", "didSet"].contains(file.text(at + 1)) }
            at = ["(", "["].contains(file.text(at)) ? file.closing(at) + 1 : at + 1
        }
        return true
    }
}
