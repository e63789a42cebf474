/// The five fields of a cron line: minute, hour, day of the month, month and day of the week.
package struct Schedule: Hashable, Sendable {
    package struct Mistake: Error, CustomStringConvertible {
        package let description: String
    }

    private static let shorthands = [
        "@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *", "@monthly": "0 0 1 * *",
        "@weekly": "0 0 * * 0", "@daily": "0 0 * * *", "@midnight": "0 0 * * *",
        "@hourly": "0 * * * *",
    ]
    private static let fields: [(name: String, range: ClosedRange<Int>, words: String)] = [
        ("minute", 0...59, ""), ("hour", 0...23, ""), ("day", 1...31, ""),
        ("month", 1...12, "jan feb mar apr may jun jul aug sep oct nov dec"),
        ("weekday", 0...7, "sun mon tue wed thu fri sat"),
    ]
    /// A 29th of February on a certain weekday can be 40 years away.
    private static let daysMax: Int64 = 41 * 366

    /// One bit for each value of each field.
    private var masks: [UInt64] = []
    /// As in cron, a day matches either of its two fields if neither begins with a star.
    private let needsOneDayField: Bool

    package init(_ text: String) throws(Mistake) {
        let lower = text.lowercased()
        let words = (Self.shorthands[lower] ?? lower).split(whereSeparator: \.isWhitespace)
        guard words.count == 5 else { throw Mistake(description: "it needs five fields") }
        needsOneDayField = words[2].first != "*" && words[4].first != "*"
        for (word, field) in zip(words, Self.fields) {
            var mask: UInt64 = 0
            for item in word.split(separator: ",", omittingEmptySubsequences: false) {
                guard let values = Self.values(item, field.range, field.words) else {
                    throw Mistake(
                        description: "\"\(item.prefix(20))\" is not a valid \(field.name)"
                    )
                }
                for value in values { mask |= 1 << UInt64(value) }
            }
            masks.append(mask)
        }
        // Both 0 and 7 are Sunday.
        masks[4] |= masks[4] >> 7
        if nextMinute(after: 0) == nil { throw Mistake(description: "no month has that day") }
    }

    /// Reads `*`, `5`, `1-5` or `mon-fri`, each with an optional `/STEP`.
    private static func values(
        _ item: Substring,
        _ range: ClosedRange<Int>,
        _ words: String
    ) -> StrideThrough<Int>? {
        func number(_ text: Substring) -> Int? {
            let named = words.split(separator: " ").firstIndex(of: text).map {
                $0 + range.lowerBound
            }
            return (named ?? Int(text)).flatMap { range.contains($0) ? $0 : nil }
        }
        let parts = item.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count <= 2, let step = parts.count == 2 ? Int(parts[1]) : 1,
            (1...60).contains(step)
        else { return nil }
        if parts[0] == "*" {
            return stride(from: range.lowerBound, through: range.upperBound, by: step)
        }
        let ends = parts[0].split(separator: "-", omittingEmptySubsequences: false).map(number)
        guard ends.count <= 2, let first = ends[0], var last = ends[ends.count - 1] else {
            return nil
        }
        if ends.count == 1, parts.count == 2 { last = range.upperBound }
        // Such as `fri-sun`.
        if range.upperBound == 7, last == 0, first > 0 { last = 7 }
        return first <= last ? stride(from: first, through: last, by: step) : nil
    }

    /// The first start after a time.
    ///
    /// A time that the change to summer time skips starts an hour later, and one that occurs twice
    /// starts the first time. A schedule for every hour just goes on.
    package func next(after time: Timestamp, in zone: TimeZoneRule = .utc) -> Timestamp? {
        let (now, offsets) = (time.nanoseconds / 1_000_000_000, zone.offsets)
        let isHourly = masks[1].nonzeroBitCount == 24
        var (minute, best) = ((now + offsets[0]) / 60, Int64?.none)
        while let match = nextMinute(after: minute),
            match * 60 - offsets[offsets.count - 1] < best ?? .max
        {
            minute = match
            var starts = offsets.reversed().filter { zone.offset(at: match * 60 - $0) == $0 }
                .map { match * 60 - $0 }
            if !isHourly { starts = [starts.first ?? match * 60 - offsets[0]] }
            if let start = starts.first(where: { $0 > now }) { best = min(best ?? start, start) }
        }
        return best.map { Timestamp.zero.advanced(by: $0) }
    }

    /// Counts minutes of the wall clock since 1970.
    private func nextMinute(after minute: Int64) -> Int64? {
        let first = max(minute + 1, 0)
        for day in first / 1_440...first / 1_440 + Self.daysMax where matches(CivilDate(days: day))
        {
            let start = max(first - day * 1_440, 0)
            if let time = (start..<1_440).first(where: { has($0 / 60, 1) && has($0 % 60, 0) }) {
                return day * 1_440 + time
            }
        }
        return nil
    }

    private func matches(_ date: CivilDate) -> Bool {
        let (day, weekday) = (has(date.day, 2), has(date.weekday, 4))
        return has(date.month, 3) && (needsOneDayField ? day || weekday : day && weekday)
    }

    private func has(_ value: Int64, _ field: Int) -> Bool {
        masks[field] >> UInt64(value) & 1 == 1
    }
}
