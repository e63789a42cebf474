/// Builds the tree of a template from its tokens.
struct TemplateParser {
    private typealias Token = TemplateLexer.Token

    /// The keyword at which a list of nodes has ended.
    private enum End {
        case text, end, `else`
    }

    private(set) var definitions: [[UInt8]: [Template.Node]] = [:]
    private var rest: ArraySlice<Token>
    private let readsFiles: Bool
    /// The variables that are in scope, with the number of their declarations.
    private var variables = ["$": 1]
    private var declarations: [String] = []
    private var depth = 0
    private var isInLoop = false

    init(_ tokens: [TemplateLexer.Token], readsFiles: Bool) {
        rest = tokens[...]
        self.readsFiles = readsFiles
    }

    mutating func whole() throws(TemplateError) -> [Template.Node] {
        let (nodes, end) = try list()
        guard end == .text else { throw TemplateError("unexpected {{\(end)}}") }
        return nodes
    }

    // MARK: Actions

    private mutating func list() throws(TemplateError) -> ([Template.Node], End) {
        var nodes: [Template.Node] = []
        while let token = rest.popFirst() {
            if case .text(let bytes) = token {
                nodes.append(.text(bytes))
            } else if take(.word("end")) {
                try close()
                return (nodes, .end)
            } else if take(.word("else")) {
                return (nodes, .else)
            } else if take(.word("define")) {
                guard depth == 0 else { throw TemplateError("{{define}} inside another action") }
                let name = try name()
                try close()
                try define(name)
            } else {
                nodes.append(try action())
            }
        }
        return (nodes, .text)
    }

    private mutating func action() throws(TemplateError) -> Template.Node {
        guard case .word(let word)? = rest.first else { return .action(try pipeline()) }
        if let branch = Template.Node.Branch(rawValue: word) {
            rest.removeFirst()
            return try self.branch(branch)
        }
        switch word {
        case "break", "continue":
            guard isInLoop else { throw TemplateError("{{\(word)}} outside {{range}}") }
            rest.removeFirst()
            try close()
            return word == "break" ? .break : .continue
        case "template", "block":
            rest.removeFirst()
            let name = try name()
            let argument = word == "template" && take(.close) ? nil : try pipeline()
            if word == "block" { try define(name) }
            return .call(template: name, argument)
        default: return .action(try pipeline())
        }
    }

    private mutating func branch(
        _ kind: Template.Node.Branch
    ) throws(TemplateError) -> Template.Node {
        try descend()
        let (count, wasInLoop) = (declarations.count, isInLoop)
        defer {
            depth -= 1
            while declarations.count > count { variables[declarations.removeLast()]? -= 1 }
        }
        let condition = try pipeline(variablesMax: kind == .range ? 2 : 1)
        if kind == .range { isInLoop = true }
        let then: [Template.Node]
        var end: End
        (then, end) = try list()
        isInLoop = wasInLoop
        var otherwise: [Template.Node] = []
        if end == .else, kind != .range, take(.word(kind.rawValue)) {
            (otherwise, end) = ([try branch(kind)], .end)
        } else if end == .else {
            try close()
            (otherwise, end) = try list()
        }
        guard end == .end else { throw TemplateError("{{\(kind)}} has no {{end}}") }
        return .branch(kind, condition, then: then, otherwise: otherwise)
    }

    private mutating func define(_ name: [UInt8]) throws(TemplateError) {
        try descend()
        let outer = (variables, declarations, isInLoop)
        (variables, declarations, isInLoop) = (["$": 1], [], false)
        let (nodes, end) = try list()
        guard end == .end else { throw TemplateError("{{define}} has no {{end}}") }
        definitions[name] = nodes
        (variables, declarations, isInLoop) = outer
        depth -= 1
    }

    private mutating func name() throws(TemplateError) -> [UInt8] {
        guard case .literal(.string(let name))? = rest.popFirst() else {
            throw TemplateError("the name of a template has to be in quotes")
        }
        return name
    }

    // MARK: Pipelines

    private mutating func pipeline(
        until end: Token = .close,
        variablesMax: Int = 1
    ) throws(TemplateError) -> Template.Pipeline {
        var pipeline = try declaration(variablesMax)
        repeat {
            var command: [Template.Operand] = []
            while let next = rest.first, next != end, next != .mark("|") {
                command.append(try operand())
            }
            if command.isEmpty { throw TemplateError("missing value for command") }
            pipeline.commands.append(command)
        } while take(.mark("|"))
        _ = take(end)
        for name in pipeline.variables where !pipeline.isAssignment {
            variables[name, default: 0] += 1
            declarations.append(name)
        }
        return pipeline
    }

    /// Reads `$x :=`, `$x =` or `$key, $value :=`, if the pipeline begins so.
    private mutating func declaration(_ countMax: Int) throws(TemplateError) -> Template.Pipeline {
        var pipeline = Template.Pipeline()
        while case .variable(let name)? = rest.first,
            case .mark(let mark)? = rest.dropFirst().first,
            [",", "=", ":="].contains(mark)
        {
            rest = rest.dropFirst(2)
            pipeline.variables.append(name)
            pipeline.isAssignment = mark == "="
            if pipeline.variables.count + (mark == "," ? 1 : 0) > countMax {
                throw TemplateError("too many declarations")
            }
            if mark != "," { break }
        }
        for name in pipeline.variables where pipeline.isAssignment { try check(variable: name) }
        return pipeline
    }

    private mutating func operand() throws(TemplateError) -> Template.Operand {
        var operand = Template.Operand(base: .dot)
        switch rest.removeFirst() {
        case .dot: return operand
        case .field(let name, _): operand.fields = [name]
        case .variable(let name):
            try check(variable: name)
            operand.base = .variable(name)
        case .literal(let value): operand.base = .literal(value)
        case .word("true"): operand.base = .literal(.bool(true))
        case .word("false"): operand.base = .literal(.bool(false))
        case .word("nil"): operand.base = .literal(.none)
        case .word(let name):
            guard let function = TemplateFunction(rawValue: name),
                readsFiles || !function.readsFiles
            else { throw TemplateError("function \"\(name.prefix(64))\" not defined") }
            operand.base = .function(function)
        case .mark("("):
            try descend()
            operand.base = .group(try pipeline(until: .mark(")")))
            depth -= 1
        case .mark(let mark): throw TemplateError("unexpected \"\(mark)\" in an action")
        case .close, .open, .text: throw TemplateError("unclosed left paren")
        }
        while case .field(let name, isChained: true)? = rest.first {
            operand.fields.append(name)
            rest.removeFirst()
        }
        return operand
    }

    // MARK: Tokens

    private func check(variable name: String) throws(TemplateError) {
        if variables[name, default: 0] == 0 {
            throw TemplateError("undefined variable \"\(name.prefix(64))\"")
        }
    }

    private mutating func descend() throws(TemplateError) {
        depth += 1
        if depth > Template.depthMax { throw .tooDeep }
    }

    private mutating func close() throws(TemplateError) {
        if !take(.close) { throw TemplateError("unexpected value after a keyword") }
    }

    private mutating func take(_ token: Token) -> Bool {
        guard rest.first == token else { return false }
        rest.removeFirst()
        return true
    }
}

extension TemplateError {
    static let tooDeep = TemplateError("it is nested more than \(Template.depthMax) levels deep")
}
