import Foundation
import Synchronization
import Testing

@testable import Daemon

@Suite("The log's queue", .timeLimit(.minutes(1)))
struct LogQueueTests {
    @Test("a stalled reader blocks nobody, and learns how many lines it has missed")
    func stalled() {
        let gate = DispatchSemaphore(value: 0)
        let written = Mutex("")
        let queue = LogQueue { text in
            gate.wait()
            gate.signal()
            written.withLock { $0 += text }
        }
        let line = String(repeating: "x", count: 1_023) + "\n"
        for _ in 0..<3_000 { queue.add { _ in line } }
        gate.signal()
        while written.withLock({ $0.utf8.count }) < 1 << 20 { queue.flush() }
        queue.flush()
        var dropped = 0
        queue.add { count in
            dropped = count
            return ""
        }
        #expect(dropped > 0 && dropped + written.withLock { $0.utf8.count } / 1_024 == 3_000)
    }
}
