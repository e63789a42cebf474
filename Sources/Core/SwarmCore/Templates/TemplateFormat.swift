/// One directive of `printf`, such as `%-8s` or `%03d`.
///
/// Source: https://pkg.go.dev/fmt. As there, a mistake shows in the result: `%!d(string=1)`.
struct TemplateFormat {
    private static let directiveSteps = 4

    private var flags: [Unicode.Scalar] = []
    private var width = 0
    private var precision: Int?

    /// What `print` writes: a space between two values that are no strings.
    static func joined(_ values: [TemplateValue]) -> [UInt8] {
        var out: [UInt8] = []
        for (place, value) in values.enumerated() {
            if place > 0, value.type != "string", values[place - 1].type != "string" {
                out.append(0x20)
            }
            out += value.bytes
        }
        return out
    }

    /// What `printf` writes; each directive is paid for from the budget.
    static func text(
        _ format: [UInt8],
        _ values: [TemplateValue],
        _ budget: inout TemplateBudget
    ) throws(TemplateError) -> [UInt8] {
        var (rest, next, isReordered) = (format[...], 0, false)
        var out: [UInt8] = []
        while let byte = rest.popFirst() {
            if out.count > TemplateExpander.bytesMax { throw .tooLong }
            guard byte == UInt8(ascii: "%") else {
                out.append(byte)
                continue
            }
            try budget.spend(Self.directiveSteps)
            var directive = TemplateFormat()
            while let flag = rest.first, "+-# 0".utf8.contains(flag) {
                let flag = Unicode.Scalar(rest.removeFirst())
                if !directive.flags.contains(flag) { directive.flags.append(flag) }
            }
            func reorder() {
                guard rest.first == UInt8(ascii: "[") else { return }
                rest.removeFirst()
                (next, isReordered) = (Self.number(&rest) - 1, true)
                rest = rest.dropFirst()
            }
            /// Digits, or `*` for the next value.
            func size(_ fault: String) -> Int? {
                reorder()
                guard rest.first == UInt8(ascii: "*") else { return Self.number(&rest) }
                rest.removeFirst()
                defer { if values.indices.contains(next) { next += 1 } }
                if values.indices.contains(next), case .int(let size) = values[next],
                    size.magnitude <= TemplateExpander.bytesMax, size >= 0 || fault == "WIDTH"
                {
                    return Int(size)
                }
                out += "%!(BAD\(fault))".utf8
                return nil
            }
            let width = size("WIDTH") ?? 0
            directive.width = abs(width)
            if width < 0 { directive.flags.append("-") }
            if rest.first == UInt8(ascii: ".") {
                rest.removeFirst()
                directive.precision = size("PREC")
            }
            reorder()
            guard let verb = rest.popFirst().map({ Unicode.Scalar($0) }) else {
                return out + "%!(NOVERB)".utf8
            }
            if verb == "%" {
                out.append(byte)
            } else if values.indices.contains(next) {
                try budget.spend(values[next].formattingSteps)
                out += directive.text(values[next], verb)
                next += 1
            } else {
                out += "%!\(verb)(\(isReordered ? "BADINDEX" : "MISSING"))".utf8
            }
        }
        if isReordered || next == values.count { return out }
        let extra = values[next...].map { Array("\($0.type)=".utf8) + $0.bytes }
        return out + "%!(EXTRA ".utf8 + extra.joined(separator: ", ".utf8) + ")".utf8
    }

    /// Stops growing where a result would be too long anyway.
    private static func number(_ rest: inout ArraySlice<UInt8>) -> Int {
        var number = 0
        while let digit = rest.first, (48...57).contains(digit) {
            number = min(10 * number + Int(rest.removeFirst() - 48), TemplateExpander.bytesMax + 1)
        }
        return number
    }

    private func text(_ value: TemplateValue, _ verb: Unicode.Scalar) -> [UInt8] {
        switch (value, verb) {
        case (_, "T"): return padded(Array(value.sourceType.utf8))
        case (.map(let members), _), (.object(let members), _):
            return text(members, of: value, verb)
        case (.string(let bytes), "v") where flags.contains("#"):
            return padded(Self.quoted(cut(bytes)))
        // With `v`, these flags ask for names.
        case (_, "v") where flags.contains("+") || flags.contains("#"):
            var plain = self
            plain.flags.removeAll { $0 == "+" || $0 == "#" }
            return plain.text(value, verb)
        case (.string(let bytes), "s"), (.string(let bytes), "v"): return padded(cut(bytes))
        case (.string(let bytes), "q"): return padded(Self.quoted(cut(bytes)))
        case (.string(let bytes), "x"), (.string(let bytes), "X"):
            var digits: [UInt8] = []
            for byte in bytes.prefix(precision ?? .max) {
                digits.append(hex: byte, isUppercase: verb == "X")
            }
            return padded(digits)
        case (.int(let number), "c"):
            let scalar = UInt32(exactly: number).flatMap { Unicode.Scalar($0) } ?? "\u{fffd}"
            return padded(Array(String(scalar).utf8))
        case (.int(let number), _) where "vdxXob".unicodeScalars.contains(verb):
            let radix = ["x": 16, "X": 16, "o": 8, "b": 2][verb] ?? 10
            let digits = String(number.magnitude, radix: radix, uppercase: verb == "X")
            let mark = flags.contains("#") && radix != 10 ? radix == 8 ? "0" : "0\(verb)" : ""
            return signed(Self.zeros(digits, precision ?? 0), mark, isNegative: number < 0)
        case (.float(let number), _)
        where number.isFinite && "vfFeEgG".unicodeScalars.contains(verb):
            let digits = Self.text(number, verb, precision)
            return signed(
                "EG".unicodeScalars.contains(verb) ? digits.uppercased() : digits,
                "",
                isNegative: number < 0
            )
        case (_, "v"), (.bool, "t"): return padded(value.bytes)
        default: return Array("%!\(verb)(\(value.type)=".utf8) + text(value, "v") + Array(")".utf8)
        }
    }

    /// The directive applies to each key and value.
    private func text(
        _ members: [TemplateValue.Member],
        of whole: TemplateValue,
        _ verb: Unicode.Scalar
    ) -> [UInt8] {
        let (isSource, isMap) = (verb == "v" && flags.contains("#"), whole.type != "struct")
        let hasNames = isSource || verb == "v" && flags.contains("+")
        var parts: [UInt8] = []
        for (place, member) in members.enumerated() where parts.count <= TemplateExpander.bytesMax {
            if place > 0 { parts += (isSource ? ", " : " ").utf8 }
            if isMap || hasNames {
                parts +=
                    (isMap ? text(TemplateValue(member.name), verb) : Array(member.name.utf8))
                    + ":".utf8
            }
            parts += text(member.value, verb)
        }
        let (open, close) =
            isSource ? (whole.sourceType + "{", "}") : isMap ? ("map[", "]") : ("{", "}")
        return open.utf8 + parts + close.utf8
    }

    private static func text(_ number: Double, _ verb: Unicode.Scalar, _ precision: Int?) -> String
    {
        switch (verb, precision) {
        case ("f", _), ("F", _): return DecimalDigits(number).fixed(places: precision ?? 6)
        case ("e", _), ("E", _): return DecimalDigits(number).exponential(places: precision ?? 6)
        case (_, nil): return DecimalDigits(shortest: number).general(limit: verb == "v" ? 21 : 6)
        case (_, let count?):
            let new = DecimalDigits(number).rounded(to: max(count, 1))
            let isShort = count > new.digits.count && new.digits.count >= new.point
            return new.general(limit: max(isShort ? new.digits.count : count, 1))
        }
    }

    private func signed(_ digits: String, _ mark: String, isNegative: Bool) -> [UInt8] {
        let sign = isNegative ? "-" : flags.contains("+") ? "+" : flags.contains(" ") ? " " : ""
        let count = hasZeros ? width - sign.utf8.count : 0
        return padded(Array((sign + mark + Self.zeros(digits, count)).utf8))
    }

    private var hasZeros: Bool { flags.contains("0") && !flags.contains("-") }

    private func padded(_ bytes: [UInt8]) -> [UInt8] {
        let count = max(0, width - bytes.count { $0 & 0xc0 != 0x80 })
        let padding = [UInt8](repeating: hasZeros ? 0x30 : 0x20, count: count)
        return flags.contains("-") ? bytes + padding : padding + bytes
    }

    /// The first `precision` characters.
    private func cut(_ bytes: [UInt8]) -> [UInt8] {
        guard let precision else { return bytes }
        let starts = bytes.indices.lazy.filter { bytes[$0] & 0xc0 != 0x80 }
        return Array(bytes[..<(starts.dropFirst(precision).first ?? bytes.count)])
    }

    private static func zeros(_ digits: String, _ count: Int) -> String {
        String(repeating: "0", count: max(0, count - digits.utf8.count)) + digits
    }

    private static func quoted(_ bytes: [UInt8]) -> [UInt8] {
        let letters = Array("abtnvfr".utf8)
        var out: [UInt8] = [34]
        for byte in bytes {
            if byte == 34 || byte == 92 || byte < 32 || byte == 127 { out.append(92) }
            switch byte {
            case 7...13: out.append(letters[Int(byte) - 7])
            case ..<32, 127:
                out.append(UInt8(ascii: "x"))
                out.append(hex: byte, isUppercase: false)
            default: out.append(byte)
            }
        }
        return out + [34]
    }
}

extension [UInt8] {
    /// Appends two hexadecimal digits.
    mutating func append(hex byte: UInt8, isUppercase: Bool) {
        func digit(_ value: UInt8) -> UInt8 { value + (value < 10 ? 48 : isUppercase ? 55 : 87) }
        append(digit(byte >> 4))
        append(digit(byte & 15))
    }
}

extension TemplateValue {
    /// What `printf` needs for it, beyond the bytes that it writes.
    fileprivate var formattingSteps: Int {
        switch self {
        case .float(let number): DecimalDigits.steps(of: number)
        case .map(let members), .object(let members):
            members.reduce(16) { $0 + 8 + $1.name.utf8.count / 64 + $1.value.formattingSteps }
        default: 0
        }
    }

    /// Its type as `%T` and `%#v` write it.
    fileprivate var sourceType: String {
        guard case .object(let members) = self else { return type }
        return switch members.first?.name {
        case "Service": "template.Context"
        case "Architecture": "template.Platform"
        default:
            "struct { "
                + members.map { "\($0.name) \($0.value.sourceType)" }.joined(separator: "; ") + " }"
        }
    }
}
