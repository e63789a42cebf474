import Base
import Testing

@testable import SwarmCore

@Suite("The time of a task's status")
struct TaskReportTests {
    @Test("a status from before the daemon's start keeps its stored time", arguments: [0, 4])
    func stored(second: UInt64) {
        var status = TaskStatus(state: .running)
        status.time = Timestamp.zero.advanced(by: 100)
        let since = Moment.zero.advanced(milliseconds: second * 1_000)
        let sent = TaskReport(task: .none, status: status, since: since).stamped(
            Timestamp.zero.advanced(by: 1_000),
            at: Moment.zero.advanced(milliseconds: 10_000)
        )
        #expect(sent.status.time == Timestamp.zero.advanced(by: second == 0 ? 100 : 994))
    }
}
