import Dispatch
import Testing
import Waiting

@Suite("Watched values")
struct WatchedTests {
    @Test("a reader ends while a writer is at work, so that a cancellation cannot deadlock with it")
    func cancellation() async {
        let (watched, done) = (Watched(0), DispatchSemaphore(value: 0))
        let stream = watched.values()
        let isReading = Watched(false)
        let reader = Task { for await _ in stream { isReading.publish(true) } }
        for await value in isReading.values() where value { break }
        let result = await onThread {
            var result = DispatchTimeoutResult.timedOut
            watched.change { _ in
                DispatchQueue(label: "reader").async {
                    reader.cancel()
                    done.signal()
                }
                result = done.wait(timeout: .now() + 30)
            }
            return result == .success
        }
        #expect(result)
    }
}
