package import SwarmCore
import Synchronization

/// What a node does for each kind of call from a manager.
package final class CallHandlers: Sendable {
    /// Answers one call, and is cancelled when the manager ends it.
    ///
    /// The manager gets an error as `CallFailure.refused`.
    package typealias Handler = @Sendable (IncomingCall, TaskID, LogQuery) async throws -> Void

    private static let stallMemory = Duration.seconds(10)

    private let handlers = Mutex<[LogQuery.Purpose: Handler]>([:])

    /// When the manager asked for each call whose connection is not open; failed ones stay a while.
    private let unopened = Mutex<[LogID: ContinuousClock.Instant]>([:])

    package init() {}

    /// Whether a call of the last seconds could not connect to its manager at once.
    package var isStalled: Bool {
        unopened.withLock {
            $0.values.contains { (.milliseconds(300)..<Self.stallMemory).contains(.now - $0) }
        }
    }

    /// Sets the handler for one kind of call.
    package func register(_ purpose: LogQuery.Purpose, _ handler: @escaping Handler) {
        handlers.withLock { $0[purpose] = handler }
    }

    /// Opens the call that a manager has asked for, and runs its handler.
    package func answer(_ id: LogID, _ task: TaskID, _ query: LogQuery, by link: LinkCalls) async {
        unopened.withLock { all in
            all = all.filter { .now - $0.value < Self.stallMemory }
            all[id] = .now
        }
        guard let call = try? await link.open(id) else { return }
        unopened.withLock { $0[id] = nil }
        guard let handler = handlers.withLock({ $0[query.purpose] }) else {
            return call.end("the node does not take such calls")
        }
        do {
            try await withThrowingTaskGroup(of: Void.self) { group in
                defer { group.cancelAll() }
                group.addTask { try await handler(call, task, query) }
                group.addTask { try await call.input.waitForEnd() }
                try await group.next()
            }
            call.end()
        } catch {
            call.end("\(error)")
        }
    }
}
