import LinuxSystem
package import Base
import Synchronization

/// The newest value of something, for readers on any thread.
package final class Watched<Value: Sendable>: Sendable {
    private struct Content: Sendable {
        var value: Value
        var nextReader = 0
        var readers: [Int: AsyncStream<Value>.Continuation] = [:]
    }

    private let content: Mutex<Content>
    /// The readers that have ended, under a lock of their own.
    ///
    /// A cancellation holds its task's lock, for which a writer may wait with the content's lock.
    private let ended = Mutex<[Int]>([])

    package init(_ value: Value) { content = Mutex(Content(value: value)) }

    package var value: Value { content.withLock { $0.value } }

    /// The current value and each later one; a slow reader gets the newest only.
    package func values() -> AsyncStream<Value> {
        let (stream, continuation) = AsyncStream.makeStream(
            of: Value.self,
            bufferingPolicy: .bufferingNewest(1)
        )
        let number = content.withLock { content in
            forgetEnded(&content)
            content.nextReader += 1
            content.readers[content.nextReader] = continuation
            continuation.yield(content.value)
            return content.nextReader
        }
        continuation.onTermination = { [weak self] _ in
            self?.ended.withLock { $0.append(number) }
        }
        return stream
    }

    private func forgetEnded(_ content: inout Content) {
        for number in ended.withLock({ exchange(&$0, with: []) }) { content.readers[number] = nil }
    }

    package func publish(_ value: Value) { change { $0 = value } }

    /// Changes the value in one step.
    package func change(_ body: (inout Value) -> Void) {
        // Yield under the lock, so that readers get the changes in their order.
        content.withLock { content in
            body(&content.value)
            forgetEnded(&content)
            for reader in content.readers.values { reader.yield(content.value) }
        }
    }

    /// The first result of `find` that is not nil, for the current value or a later one.
    ///
    /// Returns nil after the limit, and in a task that is cancelled.
    package func first<Found: Sendable>(
        within limit: Duration,
        _ find: @escaping @Sendable (Value) -> Found?
    ) async -> Found? {
        if let found = find(value) { return found }
        return await withTimeout(limit) { [self] in
            for await value in values() { if let found = find(value) { return found } }
            return nil
        }
    }

    /// Returns once a value fits, or at an engine's next wake.
    package func wait(until due: Moment, for fits: @escaping @Sendable (Value) -> Bool) async {
        // A cancelled sleep keeps its memory until its end.
        let milliseconds = min(due.milliseconds(since: min(due, Clock.now())) + 1, 600_000)
        _ = await first(within: .milliseconds(milliseconds)) { fits($0) ? true : nil }
    }

    /// Ends the streams of all readers.
    package func close() {
        let readers = content.withLock { content in
            defer { content.readers = [:] }
            return Array(content.readers.values)
        }
        for reader in readers { reader.finish() }
    }
}
