/// Expands the templates of one task, within one budget for all of them.
package struct TemplateExpander {
    /// What `env`, `secret` and `config` return for a name; nil if the task has no such thing.
    package typealias Lookup = (TemplateFunction, _ name: String) -> [UInt8]?

    /// The longest value and the longest result, in bytes; twice the largest config.
    package static let bytesMax = 2 << 20

    private enum Flow {
        case next, `break`, `continue`
    }

    private let data: TemplateValue
    private let lookup: Lookup
    private var budget = TemplateBudget()
    private var depth = 0
    private var definitions: [[UInt8]: [Template.Node]] = [:]
    private var variables: [(name: String, value: TemplateValue)] = []
    private var output: [UInt8] = []

    package init(_ context: TemplateContext, lookup: @escaping Lookup = { _, _ in nil }) {
        data = context.value
        self.lookup = lookup
    }

    /// Throws: `TemplateError` for a field that does not exist, a wrong argument, or a limit.
    package mutating func expand(_ template: Template) throws(TemplateError) -> [UInt8] {
        (definitions, variables, output, depth) = (template.definitions, [("$", data)], [], 0)
        _ = try run(template.nodes, data)
        return output
    }

    /// The work of all templates so far.
    package var steps: Int { budget.steps }

    // MARK: Nodes

    private mutating func run(
        _ nodes: [Template.Node],
        _ dot: TemplateValue
    ) throws(TemplateError) -> Flow {
        // A template that calls others can be nested deeper than its text.
        if depth > 2 * Template.depthMax { throw .tooDeep }
        depth += 1
        defer { depth -= 1 }
        for node in nodes {
            try budget.spend(1)
            let flow = try run(node, dot)
            if flow != .next { return flow }
        }
        return .next
    }

    private mutating func run(
        _ node: Template.Node,
        _ dot: TemplateValue
    ) throws(TemplateError) -> Flow {
        switch node {
        case .text(let bytes): try write(bytes)
        case .action(let pipeline):
            let value = try evaluate(pipeline, dot)
            if pipeline.variables.isEmpty {
                try write(value == .none ? Array("<no value>".utf8) : value.bytes)
            }
        case .branch(let kind, let pipeline, let then, let otherwise):
            let count = variables.count
            defer { variables.removeLast(variables.count - count) }
            let value = try evaluate(pipeline, dot)
            if kind == .range {
                return try loop(over: value, pipeline, then) ? .next : try run(otherwise, dot)
            }
            return try run(
                value.isTrue ? then : otherwise,
                kind == .with && value.isTrue ? value : dot
            )
        case .call(let name, let argument):
            try budget.spend(2 + name.count / 16)
            guard let nodes = definitions[name] else { throw TemplateError("no such template") }
            var value = TemplateValue.none
            if let argument { value = try evaluate(argument, dot) }
            let outer = variables
            defer { variables = outer }
            variables = [("$", value)]
            _ = try run(nodes, value)
        case .break: return .break
        case .continue: return .continue
        }
        return .next
    }

    /// Returns whether there was an element.
    private mutating func loop(
        over value: TemplateValue,
        _ pipeline: Template.Pipeline,
        _ body: [Template.Node]
    ) throws(TemplateError) -> Bool {
        var members: [TemplateValue.Member] = []
        var count: Int64 = 0
        switch value {
        case .map(let all): (members, count) = (all, Int64(all.count))
        case .int(let number) where pipeline.variables.count < 2: count = max(number, 0)
        default: throw TemplateError("range can't iterate over \(value.type)")
        }
        let outer = variables.count
        for place in 0..<count {
            let member = members.isEmpty ? .init("", .int(place)) : members[Int(place)]
            for (name, value) in zip(
                pipeline.variables.reversed(),
                [member.value, TemplateValue(member.name)]
            ) {
                variables[try index(of: name)].value = value
            }
            try budget.spend(1)
            let flow = try run(body, member.value)
            variables.removeLast(variables.count - outer)
            if flow == .break { break }
        }
        return count > 0
    }

    // MARK: Values

    private mutating func evaluate(
        _ pipeline: Template.Pipeline,
        _ dot: TemplateValue
    ) throws(TemplateError) -> TemplateValue {
        var last: TemplateValue?
        for command in pipeline.commands {
            if case .function(let function) = command[0].base, command[0].fields.isEmpty {
                last = try call(function, command.dropFirst(), piped: last, dot)
            } else if command.count > 1 || last != nil {
                throw TemplateError("can't give an argument to a value that is no function")
            } else {
                last = try evaluate(command[0], dot)
            }
        }
        let value = last ?? .none
        for name in pipeline.variables {
            if pipeline.isAssignment {
                variables[try index(of: name)].value = value
            } else {
                variables.append((name, value))
            }
        }
        return value
    }

    private mutating func evaluate(
        _ operand: Template.Operand,
        _ dot: TemplateValue
    ) throws(TemplateError) -> TemplateValue {
        var value: TemplateValue
        switch operand.base {
        case .dot: value = dot
        case .variable(let name): value = variables[try index(of: name)].value
        case .literal(let literal): value = literal
        case .group(let pipeline): value = try evaluate(pipeline, dot)
        case .function(let function): value = try call(function, [], piped: nil, dot)
        }
        for field in operand.fields {
            try budget.spend(for: value)
            value = try value.member(field)
        }
        try budget.spend(for: value)
        return value
    }

    private mutating func call(
        _ function: TemplateFunction,
        _ operands: ArraySlice<Template.Operand>,
        piped: TemplateValue?,
        _ dot: TemplateValue
    ) throws(TemplateError) -> TemplateValue {
        var arguments: [TemplateValue] = []
        for operand in operands {
            let value = try evaluate(operand, dot)
            if function == (value.isTrue ? .or : .and) { return value }
            arguments.append(value)
        }
        if let piped { arguments.append(piped) }
        let result = try function.apply(to: arguments, lookup, &budget)
        if case .string(let bytes) = result, bytes.count > Self.bytesMax { throw .tooLong }
        try budget.spend(for: result)
        return result
    }

    private mutating func index(of variable: String) throws(TemplateError) -> Int {
        // The parser knows a variable of one branch in the next one too.
        guard let index = variables.lastIndex(where: { $0.name == variable }) else {
            throw TemplateError("undefined variable \"\(variable.prefix(64))\"")
        }
        try budget.spend((variables.count - index) * (1 + variable.utf8.count / 16))
        return index
    }

    // MARK: Limits

    private mutating func write(_ bytes: [UInt8]) throws(TemplateError) {
        if output.count + bytes.count > Self.bytesMax { throw .tooLong }
        try budget.spend(bytes.count / 16)
        output += bytes
    }
}

extension TemplateValue {
    fileprivate func member(_ name: String) throws(TemplateError) -> TemplateValue {
        switch self {
        case .map(let members):
            if let member = members.first(where: { $0.name == name }) { return member.value }
            throw TemplateError("map has no entry for key \"\(name.prefix(64))\"")
        case .object(let members):
            if let member = members.first(where: { $0.name == name }) { return member.value }
            let known = members.map(\.name).joined(separator: ", ")
            throw TemplateError("can't evaluate field \(name.prefix(64)); there are \(known)")
        default: throw TemplateError("can't evaluate field \(name.prefix(64)) in type \(type)")
        }
    }
}

extension TemplateError {
    static let tooLong = TemplateError(
        "its result has more than \(TemplateExpander.bytesMax) bytes"
    )
}
