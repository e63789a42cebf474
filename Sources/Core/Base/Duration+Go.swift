extension Duration {
    private static let goUnits: [Substring: Int128] = [
        "ns": 1, "us": 1_000, "\u{b5}s": 1_000, "\u{3bc}s": 1_000, "ms": 1_000_000,
        "s": 1_000_000_000, "m": 60_000_000_000, "h": 3_600_000_000_000,
    ]

    /// Reads a duration in Waggle's own settings, where a number without a unit means seconds.
    package init?(typed text: String) {
        self.init(
            go: text.last?.isNumber == true && !text.contains(where: \.isLetter) ? text + "s" : text
        )
    }

    /// Nil unless it is a whole number of them.
    package var wholeSeconds: Int? { components.attoseconds == 0 ? Int(components.seconds) : nil }

    /// Reads a duration as Go's `time.ParseDuration` does, such as `1h30m` or `-1.5s`.
    ///
    /// Returns nil for any other text, and beyond 292 years, where Go's nanoseconds end.
    package init?(go text: some StringProtocol) {
        var rest = String(text)[...]
        let isNegative = rest.first == "-"
        if isNegative || rest.first == "+" { rest.removeFirst() }
        if rest == "0" { rest = "0s" }
        var sum: Int128 = 0
        repeat {
            let number = rest.prefix { "0123456789.".contains($0) }
            let unit = rest.dropFirst(number.count).prefix { !"0123456789.".contains($0) }
            rest = rest.dropFirst(number.count + unit.count)
            let whole = number.prefix { $0 != "." }
            let fraction = number.dropFirst(whole.count + 1)
            // Later digits are worth less than a nanosecond.
            let places = fraction.prefix(18)
            guard let size = Self.goUnits[unit], !fraction.contains("."),
                let digits = Int128(whole + places), Int64("0" + whole) != nil
            else { return nil }
            let scale = places.reduce(Int128(1)) { scale, _ in scale * 10 }
            sum += digits / scale * size + digits % scale * size / scale
        } while !rest.isEmpty
        guard let nanoseconds = Int64(exactly: isNegative ? -sum : sum) else { return nil }
        self = .nanoseconds(nanoseconds)
    }
}
