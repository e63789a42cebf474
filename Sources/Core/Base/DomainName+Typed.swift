extension DomainName {
    /// Reads a name as people type it: a label with letters beyond ASCII becomes its `xn--` form, as in browsers and dig.
    package init(typed text: String) throws(NameError) {
        try self.init(Punycode.encode(name: text))
    }
}

/// The ASCII form of international names (RFC 3492), without the mappings of IDNA other than lower case.
package enum Punycode {
    /// The name with each label in that form.
    package static func encode(name: String) -> String {
        // No longer text is a name, and the work grows with the square of the length.
        if name.utf8.count > 1024 { return name }
        return name.split(separator: ".", omittingEmptySubsequences: false).map { label in
            label.utf8.allSatisfy { $0 < 0x80 }
                ? String(label)
                : "xn--" + encode(label.lowercased().unicodeScalars.map { Int($0.value) })
        }.joined(separator: ".")
    }

    private static func encode(_ points: [Int]) -> String {
        var out = points.filter { $0 < 0x80 }.map { UInt8($0) }
        let plain = out.count
        if plain > 0 { out.append(UInt8(ascii: "-")) }
        var (last, delta, bias, done) = (0x80, 0, 72, plain)
        func put(_ digit: Int) { out.append(UInt8(digit < 26 ? 97 + digit : 22 + digit)) }
        for next in Set(points.filter { $0 >= 0x80 }).sorted() {
            delta += (next - last) * (done + 1)
            for point in points where point <= next {
                if point < next {
                    delta += 1
                    continue
                }
                var (rest, step) = (delta, 36)
                while case let threshold = min(max(step - bias, 1), 26), rest >= threshold {
                    put(threshold + (rest - threshold) % (36 - threshold))
                    (rest, step) = ((rest - threshold) / (36 - threshold), step + 36)
                }
                put(rest)
                done += 1
                delta /= done == plain + 1 ? 700 : 2
                (delta, step) = (delta + delta / done, 0)
                while delta > 455 { (delta, step) = (delta / 35, step + 36) }
                (bias, delta) = (step + 36 * delta / (delta + 38), 0)
            }
            (last, delta) = (next + 1, delta + 1)
        }
        return String(decoding: out, as: UTF8.self)
    }
}
