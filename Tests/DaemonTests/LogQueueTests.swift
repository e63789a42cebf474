import Foundation
import Synchronization
import Testing

@testable import Daemon

@Suite("The log's queue", .timeLimit(.minutes(1)))
struct LogQueueTests {
    @Test("a stalled reader blocks nobody, and learns how many lines it has missed")
    func stalled() {
        let stalled = DispatchSemaphore(value: 0)
        let gate = DispatchSemaphore(value: 0)
        let written = Mutex("")
        let queue = LogQueue { text in
            stalled.signal()
            gate.wait()
            gate.signal()
            written.withLock { $0 += text }
        }
        let line = String(repeating: "x", count: 1_023) + "\n"
        queue.add { _ in line }
        stalled.wait()
        for _ in 0..<3_000 { queue.add { _ in line } }
        gate.signal()
        while written.withLock({ $0.utf8.count }) <= line.utf8.count { queue.flush() }
        var dropped = 0
        queue.add { count in
            dropped = count
            return ""
        }
        // The reader holds one line, and the queue has room for 1,024 more.
        #expect(written.withLock { $0.utf8.count } == 1_025 * line.utf8.count)
        #expect(dropped == 3_000 - 1_024)
    }
}
