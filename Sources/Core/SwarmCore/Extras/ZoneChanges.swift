/// The changes of a time zone that its rule for the future does not describe, such as Morocco's.
package struct ZoneChanges: Hashable, Sendable, CustomStringConvertible {
    private struct Change: Hashable {
        let time: Int64
        /// Seconds ahead of UTC from then on.
        let offset: Int64
    }

    /// 2026-01-01.
    ///
    /// A fixed start keeps a spec the same at every deploy.
    private static let start: Int64 = 1_767_225_600

    /// In the order of time; the rule applies from the last one on.
    private var changes: [Change] = []

    /// Reads what `description` has written.
    package init(_ text: String) {
        changes = text.split(separator: ",").compactMap { pair in
            let numbers = pair.split(separator: ":").compactMap { Int64($0) }
            guard numbers.count == 2, numbers[1].magnitude < 86_400 else { return nil }
            return Change(time: numbers[0], offset: numbers[1])
        }
    }

    /// Reads the second part of a zone's file (RFC 8536 §3); has no changes if `rule` has them all.
    package init(file: [UInt8], beside rule: TimeZoneRule) {
        func number(at place: Int, bytes: Int) -> Int64 {
            let all = file.dropFirst(place).prefix(bytes)
            return all.reduce((all.first ?? 0) < 0x80 ? 0 : -1) { $0 << 8 | Int64($1) }
        }
        func count(_ field: Int, after header: Int) -> Int {
            Int(min(max(number(at: header + 20 + 4 * field, bytes: 4), 0), Int64(file.count)))
        }
        let header =
            44 + [1, 1, 8, 5, 6, 1].enumerated().reduce(0) { $0 + $1.1 * count($1.0, after: 0) }
        let (times, total) = (header + 44, count(3, after: header))
        let all = (0..<total).map { place in
            let kind = Int(file.dropFirst(times + 8 * total + place).first ?? 0)
            return Change(
                time: number(at: times + 8 * place, bytes: 8),
                offset: number(at: times + 9 * total + 6 * kind, bytes: 4)
            )
        }
        let kept = all[(all.lastIndex { $0.time <= Self.start } ?? 0)...].filter {
            $0.time < 1 << 33
        }
        let differs = zip(kept, kept.dropFirst()).contains { change, next in
            [max(change.time, Self.start), max(next.time, Self.start) - 1]
                .contains { rule.offset(at: $0) != change.offset }
        }
        if differs { changes = kept }
    }

    /// `TIME:OFFSET,…`; empty without changes.
    package var description: String {
        changes.map { "\($0.time):\($0.offset)" }.joined(separator: ",")
    }

    var offsets: [Int64] { changes.map(\.offset) }

    /// Nil where the rule applies.
    func offset(at time: Int64) -> Int64? {
        changes.last.flatMap { time < $0.time ? changes.last { $0.time <= time }?.offset : nil }
    }
}
