import Testing

@testable import SwarmCore

@Suite("The swarm's calendar")
struct CalendarTests {
    private func day(_ number: Int64) -> Timestamp {
        Timestamp.zero.advanced(by: (20_000 + number) * 86_400)
    }

    private func calendar(_ steps: (since: Int64, date: Int64)...) -> SwarmCalendar {
        var calendar = SwarmCalendar()
        for step in steps { calendar.add(.init(since: day(step.since), date: day(step.date))) }
        return calendar
    }

    @Test("dates from before an outage stay, and those of a clock that was ahead are corrected")
    func dates() {
        let calendar = calendar((10, 110), (20, 900), (22, 122))
        #expect([5, 15, 21, 30].map { calendar.date(at: day($0)) } == [5, 115, 121, 130].map(day))
        #expect(calendar.time(at: day(140)) == day(40))
    }

    @Test("a certificate's grace begins when the calendar has last left its dates")
    func grace() {
        let dates = day(0)...day(90)
        #expect(calendar().lastTime(within: dates, before: day(200)) == day(90))
        #expect(calendar((10, 400)).lastTime(within: dates, before: day(11)) == day(10))
        #expect(calendar((10, 400), (11, 11)).lastTime(within: dates, before: day(12)) == day(12))
        #expect(
            calendar((150, -9_000), (151, 151)).lastTime(within: dates, before: day(200)) == day(90)
        )
    }

    @Test("of too many steps, the small ones are forgotten")
    func bound() {
        var calendar = calendar((1, 1), (2, 102))
        for number: Int64 in 3...600 {
            calendar.add(.init(since: day(number), date: day(100 + number).advanced(by: number)))
        }
        #expect(calendar.steps.count == 256 && calendar.date(at: day(2)) == day(102))
    }
}
