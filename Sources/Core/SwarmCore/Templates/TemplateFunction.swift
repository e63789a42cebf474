/// The functions of templates: Go's own, and those that Docker adds.
package enum TemplateFunction: String, Sendable {
    case and, or, not
    case eq, ne, lt, le, gt, ge
    case len, index, slice
    case print, printf, println
    case html, js, urlquery
    case join, env, secret, config

    /// Whether only secrets and configs have it.
    var readsFiles: Bool { self == .env || self == .secret || self == .config }

    private var argumentCounts: ClosedRange<Int> {
        switch self {
        case .not, .len, .env, .secret, .config: 1...1
        case .ne, .lt, .le, .gt, .ge: 2...2
        case .eq: 2...Int.max
        case .slice: 1...3
        case .and, .or, .index, .printf, .join: 1...Int.max
        case .print, .println, .html, .js, .urlquery: 0...Int.max
        }
    }

    /// The caller has dealt with the arguments at which `and` and `or` end early.
    func apply(
        to arguments: [TemplateValue],
        _ lookup: TemplateExpander.Lookup,
        _ budget: inout TemplateBudget
    ) throws(TemplateError) -> TemplateValue {
        guard argumentCounts.contains(arguments.count) else {
            throw TemplateError("wrong number of args for \(self): got \(arguments.count)")
        }
        let (first, others) = (arguments.first ?? .none, arguments.dropFirst())
        switch self {
        case .and, .or: return arguments[arguments.count - 1]
        case .not: return .bool(!first.isTrue)
        case .eq, .ne:
            for other in others where try isEqual(first, other) { return .bool(self == .eq) }
            return .bool(self == .ne)
        case .lt, .ge: return .bool(try isLess(first, arguments[1]) == (self == .lt))
        case .gt, .le: return .bool(try isLess(arguments[1], first) == (self == .gt))
        case .len:
            if case .map(let members) = first { return .int(Int64(members.count)) }
            return .int(Int64(try string(first).count))
        case .index:
            var value = first
            for key in others { value = try element(of: value, key) }
            return value
        case .slice: return try slice(try string(first), Array(others))
        case .print: return .string(TemplateFormat.joined(arguments))
        case .println: return .string(arguments.map(\.bytes).joined(separator: [0x20]) + [10])
        case .printf:
            return .string(try TemplateFormat.text(try string(first), Array(others), &budget))
        case .html, .js, .urlquery: return .string(escaped(TemplateFormat.joined(arguments)))
        case .join:
            let separator = try string(first)
            if separator.count * others.count > TemplateExpander.bytesMax { throw .tooLong }
            let parts = try others.map { value throws(TemplateError) in try string(value) }
            return .string(Array(parts.joined(separator: separator)))
        case .env, .secret, .config:
            let name = String(decoding: try string(first), as: UTF8.self)
            guard let bytes = lookup(self, name) else {
                throw TemplateError("\(self) target \(name.prefix(64)) not found")
            }
            return .string(bytes)
        }
    }

    private func wrong(_ value: TemplateValue) -> TemplateError {
        TemplateError("wrong type for an argument of \(self): \(value.type)")
    }

    private func string(_ value: TemplateValue) throws(TemplateError) -> [UInt8] {
        guard case .string(let bytes) = value else { throw wrong(value) }
        return bytes
    }

    private func isEqual(
        _ left: TemplateValue,
        _ right: TemplateValue
    ) throws(TemplateError) -> Bool {
        guard left.type == right.type || left == .none || right == .none else {
            throw Self.incompatible(left, right)
        }
        return left == right
    }

    private func isLess(_ left: TemplateValue, _ right: TemplateValue) throws(TemplateError) -> Bool
    {
        switch (left, right) {
        case (.int(let left), .int(let right)): left < right
        case (.float(let left), .float(let right)): left < right
        case (.string(let left), .string(let right)): left.lexicographicallyPrecedes(right)
        default: throw Self.incompatible(left, right)
        }
    }

    private static func incompatible(_ left: TemplateValue, _ right: TemplateValue) -> TemplateError
    {
        TemplateError("incompatible types for comparison: \(left.type) and \(right.type)")
    }

    private func element(
        of value: TemplateValue,
        _ key: TemplateValue
    ) throws(TemplateError) -> TemplateValue {
        if case .map(let members) = value {
            let name = try string(key)
            return members.first { $0.name.utf8.elementsEqual(name) }?.value ?? .string([])
        }
        let bytes = try string(value)
        return .int(Int64(bytes[try place(key, in: 0..<bytes.count)]))
    }

    private func slice(
        _ bytes: [UInt8],
        _ bounds: [TemplateValue]
    ) throws(TemplateError) -> TemplateValue {
        let start = try place(bounds.first ?? .int(0), in: 0..<bytes.count + 1)
        let end = bounds.count < 2 ? bytes.count : try place(bounds[1], in: start..<bytes.count + 1)
        return .string(Array(bytes[start..<end]))
    }

    private func place(_ value: TemplateValue, in range: Range<Int>) throws(TemplateError) -> Int {
        guard case .int(let number) = value else { throw wrong(value) }
        guard range.contains(Int(number)) else {
            throw TemplateError("index out of range: \(number)")
        }
        return Int(number)
    }

    private func escaped(_ bytes: [UInt8]) -> [UInt8] {
        var out: [UInt8] = []
        for byte in bytes where out.count <= TemplateExpander.bytesMax {
            switch (self, Unicode.Scalar(byte)) {
            case (.html, "<"): out += "&lt;".utf8
            case (.html, ">"): out += "&gt;".utf8
            case (.html, "&"): out += "&amp;".utf8
            case (.html, "\""): out += "&#34;".utf8
            case (.html, "'"): out += "&#39;".utf8
            case (.js, "\\"), (.js, "\""), (.js, "'"):
                out.append(UInt8(ascii: "\\"))
                out.append(byte)
            case (.js, "<"), (.js, ">"), (.js, "&"), (.js, "="), (.js, "\0"..<" "):
                out += "\\u00".utf8
                out.append(hex: byte, isUppercase: true)
            case (.urlquery, " "): out.append(UInt8(ascii: "+"))
            case (.html, _), (.js, _), (_, "0"..."9"), (_, "a"..."z"), (_, "A"..."Z"), (_, "-"),
                (_, "_"), (_, "."), (_, "~"):
                out.append(byte)
            default:
                out.append(UInt8(ascii: "%"))
                out.append(hex: byte, isUppercase: true)
            }
        }
        return out
    }
}
