/// The exact decimal digits of a finite number's magnitude, as `printf` needs them.
struct DecimalDigits {
    /// From 0 to 9, without zeros at either end.
    private(set) var digits: [UInt8]
    /// The number is 0.DIGITS times ten to this power.
    private(set) var point: Int

    init(_ number: Double) {
        let isNormal = number.exponentBitPattern > 0
        let whole = number.significandBitPattern | (isNormal ? 1 << 52 : 0)
        let power = Int(max(number.exponentBitPattern, 1)) - 1_075
        // Nine digits each, the lowest first. Dividing by 2 is multiplying by 5 and moving the point.
        var limbs = [whole % 1_000_000_000, whole / 1_000_000_000]
        for done in stride(from: 0, to: abs(power), by: 12) {
            let factor = (0..<min(12, abs(power) - done)).reduce(UInt64(1)) { all, _ in
                all * (power < 0 ? 5 : 2)
            }
            var carry: UInt64 = 0
            for place in limbs.indices {
                (carry, limbs[place]) = (limbs[place] * factor + carry).quotientAndRemainder(
                    dividingBy: 1_000_000_000
                )
            }
            if carry > 0 { limbs.append(carry) }
        }
        let all = limbs.reversed().flatMap {
            String($0 + 1_000_000_000).utf8.dropFirst().map { $0 - 48 }
        }
        digits = Array(all.drop { $0 == 0 })
        point = digits.isEmpty ? 1 : digits.count + min(power, 0)
        trim()
    }

    /// The fewest digits that are read as the same number.
    init(shortest number: Double) {
        // Such as `100.0` or `1.25e-300`.
        let parts = number.magnitude.description.utf8.split(separator: UInt8(ascii: "e"))
        let power = parts.count > 1 ? Int(String(decoding: parts[1], as: UTF8.self)) ?? 0 : 0
        let all = parts[0].filter { $0 != UInt8(ascii: ".") }.map { $0 - 48 }
        let whole = parts[0].prefix { $0 != UInt8(ascii: ".") }.count
        digits = Array(all.drop { $0 == 0 })
        point = digits.isEmpty ? 1 : whole + power - (all.count - digits.count)
        trim()
    }

    /// The steps of a template that finding all digits of the number is worth.
    static func steps(of number: Double) -> Int {
        16 + abs(Int(number.exponentBitPattern) - 1_075) / 4
    }

    private mutating func trim() { while digits.last == 0 { digits.removeLast() } }

    /// Keeps this many digits; exactly one half goes to the even neighbour.
    func rounded(to count: Int) -> Self {
        guard count < digits.count else { return self }
        var new = self
        new.digits = Array(digits.prefix(max(count, 0)))
        let isHalf = count == digits.count - 1 && digits.last == 5
        if count >= 0, isHalf ? (new.digits.last ?? 0) % 2 == 1 : digits[count] >= 5 {
            while new.digits.last == 9 { new.digits.removeLast() }
            if new.digits.isEmpty { new.point += 1 }
            new.digits.append((new.digits.popLast() ?? 0) + 1)
        }
        new.trim()
        return new
    }

    /// Such as `12.50`.
    func fixed(places: Int) -> String {
        let new = rounded(to: point + places)
        let whole = new.point > 0 ? new.text(0..<new.point) : "0"
        return places > 0 ? whole + "." + new.text(new.point..<new.point + places) : whole
    }

    /// Such as `1.25e+01`.
    func exponential(places: Int) -> String {
        let new = rounded(to: places + 1)
        let power = new.point - 1
        return new.text(0..<1) + (places > 0 ? "." + new.text(1..<places + 1) : "")
            + (power < 0 ? "e-" : "e+") + (abs(power) < 10 ? "0" : "") + "\(abs(power))"
    }

    /// All digits; with an exponent if that is below -4, or at least `limit`.
    func general(limit: Int) -> String {
        point - 1 < -4 || point - 1 >= limit
            ? exponential(places: max(digits.count - 1, 0))
            : fixed(places: max(digits.count - point, 0))
    }

    private func text(_ places: Range<Int>) -> String {
        String(
            decoding: places.map { 48 + (digits.indices.contains($0) ? digits[$0] : 0) },
            as: UTF8.self
        )
    }
}
