/// One directive of `printf`, such as `%-8s` or `%03d`.
///
/// Source: https://pkg.go.dev/fmt. As there, a mistake shows in the result: `%!d(string=1)`.
struct TemplateFormat {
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

    static func text(_ format: [UInt8], _ values: [TemplateValue]) throws(TemplateError) -> [UInt8]
    {
        var (rest, next, isReordered) = (format[...], 0, false)
        var out: [UInt8] = []
        while let byte = rest.popFirst() {
            if out.count > TemplateExpander.bytesMax { throw .tooLong }
            guard byte == UInt8(ascii: "%") else {
                out.append(byte)
                continue
            }
            let directive = TemplateFormat(&rest)
            if rest.first == UInt8(ascii: "[") {
                rest.removeFirst()
                (next, isReordered) = (Self.number(&rest) - 1, true)
                rest = rest.dropFirst()
            }
            guard let verb = rest.popFirst().map({ Unicode.Scalar($0) }) else {
                return out + "%!(NOVERB)".utf8
            }
            if verb == "%" {
                out.append(byte)
            } else if values.indices.contains(next) {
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

    private init(_ rest: inout ArraySlice<UInt8>) {
        while let flag = rest.first, "+-# 0".utf8.contains(flag) {
            flags.append(Unicode.Scalar(rest.removeFirst()))
        }
        width = Self.number(&rest)
        guard rest.first == UInt8(ascii: ".") else { return }
        rest.removeFirst()
        precision = Self.number(&rest)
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
        case (_, "T"): return padded(Array(value.type.utf8))
        case (.string(let bytes), "s"), (.string(let bytes), "v"): return padded(cut(bytes))
        case (.string(let bytes), "q"): return padded(Self.quoted(cut(bytes)))
        case (.string(let bytes), "x"), (.string(let bytes), "X"):
            let digits = bytes.prefix(precision ?? .max).map {
                ($0 < 16 ? "0" : "") + String($0, radix: 16, uppercase: verb == "X")
            }
            return padded(Array(digits.joined().utf8))
        case (.int(let number), "c"):
            let scalar = UInt32(exactly: number).flatMap { Unicode.Scalar($0) } ?? "\u{fffd}"
            return padded(Array(String(scalar).utf8))
        case (.int(let number), _) where "vdxXob".unicodeScalars.contains(verb):
            let radix = ["x": 16, "X": 16, "o": 8, "b": 2][verb] ?? 10
            let digits = String(number.magnitude, radix: radix, uppercase: verb == "X")
            let mark = flags.contains("#") && radix != 10 ? radix == 8 ? "0" : "0\(verb)" : ""
            return signed(Self.zeros(digits, precision ?? 0), mark, isNegative: number < 0)
        case (.float(let number), "f") where abs(number) < 1e9 && precision ?? 6 <= 9:
            let places = precision ?? 6
            let scale = (0..<places).reduce(UInt64(1)) { scale, _ in scale * 10 }
            let scaled = UInt64(abs(number) * Double(scale) + 0.5)
            let fraction = places == 0 ? "" : "." + Self.zeros("\(scaled % scale)", places)
            return signed("\(scaled / scale)\(fraction)", "", isNegative: number < 0)
        case (_, "v"), (.bool, "t"), (.float, "g"), (.map, "s"), (.object, "s"):
            return padded(value.bytes)
        default: return Array("%!\(verb)(\(value.type)=".utf8) + text(value, "v") + ")".utf8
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
        let inside = bytes.flatMap { byte -> [UInt8] in
            switch byte {
            case 34, 92: [92, byte]
            case 7...13: [92, Array("abtnvfr".utf8)[Int(byte) - 7]]
            case ..<32, 127: Array(("\\x" + zeros(String(byte, radix: 16), 2)).utf8)
            default: [byte]
            }
        }
        return [34] + inside + [34]
    }
}
