import Base
import Names
import Testing

@Suite("Names that fail")
struct FailedNamesTests {
    @Test("a flood of random names neither grows the memory nor hides a watched name")
    func flood() throws {
        var failed = FailedNames(seed: 1)
        failed.watch([try DomainName("db")])
        for number in 0..<3_000 {
            let labels = try DomainName(number == 2_000 ? "db" : "n\(number).example").bytes
            failed.note(labels.span, from: "s\(number)", isServerFailure: false)
        }
        var report = FailedNames.Report()
        for _ in 0..<2 { failed.take(into: &report) }
        let kept = failed.busiest.count
        #expect(
            report.queries.map { "\($0.sandbox) \($0.name)" } == ["s2000 db"]
                && kept == BusyNames.capacity
        )
    }
}
