import SwarmCore

/// A cron line, and after a line break the rule of a time zone.
///
/// A schedule that is accepted always has a next start, which is in the future.
func fuzzSchedule(_ input: [UInt8]) {
    let lines = Array(input).split(separator: 0x0a).map {
        String(decoding: $0, as: UTF8.self)
    }
    let zone = lines.dropFirst().first.flatMap { TimeZoneRule($0) } ?? .utc
    guard let schedule = try? Schedule(lines.first ?? "") else { return }
    let now = Timestamp(nanoseconds: 1_800_000_000_000_000_000)
    invariant(schedule.next(after: now, in: zone) ?? now > now, "\(lines) has no next start")
}
