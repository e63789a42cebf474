/// A time zone as POSIX writes it, such as `CET-1CEST,M3.5.0,M10.5.0/3`.
///
/// Each file of the time zone database ends with such a rule for the future (RFC 8536 §3.3).
package struct TimeZoneRule: Hashable, Sendable {
    /// The change on a weekday of a month; week 5 is the last one.
    private struct Change: Hashable {
        let month: Int64
        let week: Int64
        let weekday: Int64
        /// Seconds after local midnight.
        let time: Int64

        init?(_ text: Substring) {
            let parts = text.dropFirst().split(separator: "/")
            let numbers = parts.first?.split(separator: ".").compactMap { Int64($0) } ?? []
            var clock = parts.dropFirst().first ?? "2"
            guard text.first == "M", numbers.count == 3, (1...12).contains(numbers[0]),
                (1...5).contains(numbers[1]), (0...6).contains(numbers[2]),
                let time = TimeZoneRule.seconds(&clock)
            else { return nil }
            (month, week, weekday) = (numbers[0], numbers[1], numbers[2])
            self.time = time
        }

        /// Seconds of the wall clock since 1970.
        func local(in year: Int64) -> Int64 {
            let first = CivilDate.days(year: year, month: month)
            var day = first + (weekday - CivilDate(days: first).weekday + 7) % 7 + (week - 1) * 7
            if CivilDate(days: day).month != month { day -= 7 }
            return day * 86_400 + time
        }
    }

    package static let utc = TimeZoneRule()

    /// Seconds ahead of UTC.
    private var standard: Int64 = 0
    private var summer: Int64 = 0
    /// To summer time and back; empty without it.
    private var changes: [Change] = []

    /// They count before the rule.
    package var exceptions = ZoneChanges("")

    private init() {}

    package init?(_ text: String) {
        let parts = text.split(separator: ",")
        guard var rest = parts.first, Self.skipName(&rest), let behind = Self.seconds(&rest) else {
            return nil
        }
        (standard, summer) = (-behind, -behind)
        if rest.isEmpty, parts.count == 1 { return }
        changes = parts.dropFirst().compactMap { Change($0) }
        guard Self.skipName(&rest), parts.count == 3, changes.count == 2 else { return nil }
        summer = Self.seconds(&rest).map { -$0 } ?? standard + 3_600
    }

    private static func skipName(_ rest: inout Substring) -> Bool {
        let count = rest.count
        rest =
            rest.first == "<" ? rest.drop { $0 != ">" }.dropFirst() : rest.drop(while: \.isLetter)
        return rest.count < count
    }

    /// Reads `[+-]HOURS[:MINUTES[:SECONDS]]`.
    private static func seconds(_ rest: inout Substring) -> Int64? {
        let sign: Int64 = rest.first == "-" ? -1 : 1
        let text = rest.prefix { $0.isNumber || "+-:".contains($0) }
        rest = rest.dropFirst(text.count)
        let numbers = text.drop { !$0.isNumber }.split(separator: ":").map { UInt8($0) }
        guard (1...3).contains(numbers.count), !numbers.contains(nil) else { return nil }
        return sign
            * zip(numbers, [3_600, 60, 1] as [Int64]).reduce(0) { $0 + Int64($1.0 ?? 0) * $1.1 }
    }

    /// All offsets that occur, in ascending order.
    var offsets: [Int64] {
        Set([standard, summer] + exceptions.offsets).sorted()
    }

    /// How many seconds the wall clock is ahead of UTC at a Unix time.
    func offset(at time: Int64) -> Int64 {
        if let offset = exceptions.offset(at: time) { return offset }
        if changes.isEmpty { return standard }
        let year = CivilDate(days: max(time + standard, 0) / 86_400).year
        let (start, end) = (
            changes[0].local(in: year) - standard, changes[1].local(in: year) - summer
        )
        // In the south, summer spans the new year.
        let isSummer = start < end ? start <= time && time < end : time < end || start <= time
        return isSummer ? summer : standard
    }
}

/// A day of the Gregorian calendar, from 1970 on.
///
/// The arithmetic counts years from March, so that the leap day is a year's last.
struct CivilDate {
    private static let daysBefore1970: Int64 = 719_468

    let year: Int64
    let month: Int64
    let day: Int64
    /// 0 is Sunday.
    let weekday: Int64

    init(days: Int64) {
        let (era, ofEra) = (days + Self.daysBefore1970).quotientAndRemainder(dividingBy: 146_097)
        let years = (ofEra - ofEra / 1_460 + ofEra / 36_524 - ofEra / 146_096) / 365
        let ofYear = ofEra - (365 * years + years / 4 - years / 100)
        let sinceMarch = (5 * ofYear + 2) / 153
        day = ofYear - (153 * sinceMarch + 2) / 5 + 1
        month = (sinceMarch + 2) % 12 + 1
        year = era * 400 + years + (month <= 2 ? 1 : 0)
        weekday = (days + 4) % 7
    }

    /// The first day of a month, in days since 1970.
    static func days(year: Int64, month: Int64) -> Int64 {
        let years = month <= 2 ? year - 1 : year
        let ofYear = (153 * ((month + 9) % 12) + 2) / 5
        return 365 * years + years / 4 - years / 100 + years / 400 + ofYear - daysBefore1970
    }
}
