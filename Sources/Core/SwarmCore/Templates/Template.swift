/// A text in Go's template language, such as `db-{{.Task.Slot}}`.
///
/// Source: https://pkg.go.dev/text/template. Characters are UTF-8 bytes, as in Go.
package struct Template: Sendable {
    /// How deep actions, parentheses and calls of other templates may be nested.
    static let depthMax = 50

    indirect enum Node: Sendable {
        enum Branch: String {
            case `if`, with, range
        }

        case text([UInt8])
        case action(Pipeline)
        case branch(Branch, Pipeline, then: [Node], otherwise: [Node])
        case call(template: [UInt8], Pipeline?)
        case `break`
        case `continue`
    }

    struct Pipeline: Sendable {
        /// The variables that get its value.
        var variables: [String] = []
        /// Whether they exist already.
        var isAssignment = false
        /// Each gets the value of the one before as its last argument.
        var commands: [[Operand]] = []
    }

    struct Operand: Sendable {
        enum Base: Sendable {
            case dot
            case variable(String)
            case function(TemplateFunction)
            case literal(TemplateValue)
            case group(Pipeline)
        }

        var base: Base
        var fields: [String] = []
    }

    let nodes: [Node]
    /// The templates of `define` and `block`, by name.
    let definitions: [[UInt8]: [Node]]

    /// Parses a template.
    ///
    /// `readsFiles`: whether `env`, `secret` and `config` exist, as in secrets and configs.
    /// `isStrict`: false takes a `{{` that is never closed as text, as earlier versions did.
    ///
    /// Throws: `TemplateError` for a mistake in the text.
    package init(
        _ text: [UInt8],
        readsFiles: Bool = false,
        isStrict: Bool = true
    ) throws(TemplateError) {
        var lexer = TemplateLexer(text, isStrict: isStrict)
        var parser = TemplateParser(try lexer.tokens(), readsFiles: readsFiles)
        nodes = try parser.whole()
        definitions = parser.definitions
    }
}

/// A mistake in a template, or a limit that it exceeds.
package struct TemplateError: Error, Hashable, Sendable, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}

/// What a template computes with.
enum TemplateValue: Hashable, Sendable {
    struct Member: Hashable, Sendable {
        let name: String
        let value: TemplateValue

        init(_ name: String, _ value: TemplateValue) {
            self.name = name
            self.value = value
        }
    }

    case none
    case bool(Bool)
    case int(Int64)
    case float(Double)
    case string([UInt8])
    /// In the order of the keys.
    case map([Member])
    case object([Member])

    init(_ text: String) { self = .string(Array(text.utf8)) }

    var isTrue: Bool {
        switch self {
        case .none: false
        case .bool(let value): value
        case .int(let value): value != 0
        case .float(let value): value != 0
        case .string(let bytes): !bytes.isEmpty
        case .map(let members): !members.isEmpty
        case .object: true
        }
    }

    /// Go's name of its type.
    var type: String {
        switch self {
        case .none: "<nil>"
        case .bool: "bool"
        case .int: "int"
        case .float: "float64"
        case .string: "string"
        case .map: "map[string]string"
        case .object: "struct"
        }
    }

    /// As `print` writes it.
    var bytes: [UInt8] {
        switch self {
        case .none: return Array("<nil>".utf8)
        case .bool(let value): return Array("\(value)".utf8)
        case .int(let value): return Array("\(value)".utf8)
        case .float(let value):
            // `Int64(exactly:)` would need libm, which programs that use this library may not link.
            let isWhole = value.magnitude < 1e18 && Double(Int64(value)) == value
            return Array((isWhole ? "\(Int64(value))" : "\(value)").utf8)
        case .string(let bytes): return bytes
        case .map(let members):
            let pairs = members.map { Array("\($0.name):".utf8) + $0.value.bytes }
            return Array("map[".utf8) + pairs.joined(separator: [0x20]) + [0x5d]
        case .object(let members):
            return [0x7b] + members.map(\.value.bytes).joined(separator: [0x20]) + [0x7d]
        }
    }
}
