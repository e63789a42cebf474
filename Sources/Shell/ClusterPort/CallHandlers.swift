package import SwarmCore
import Synchronization

/// What a node does for each kind of call from a manager.
package final class CallHandlers: Sendable {
    /// Answers one call, and is cancelled when the manager ends it.
    ///
    /// The manager gets an error as `CallFailure.refused`.
    package typealias Handler = @Sendable (IncomingCall, TaskID, LogQuery) async throws -> Void

    private let handlers = Mutex<[LogQuery.Purpose: Handler]>([:])

    package init() {}

    /// Sets the handler for one kind of call.
    package func register(_ purpose: LogQuery.Purpose, _ handler: @escaping Handler) {
        handlers.withLock { $0[purpose] = handler }
    }

    /// Opens the call that a manager has asked for, and runs its handler.
    package func answer(_ id: LogID, _ task: TaskID, _ query: LogQuery, by link: LinkCalls) async {
        guard let call = try? await link.open(id) else { return }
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
