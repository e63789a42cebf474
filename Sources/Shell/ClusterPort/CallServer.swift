package import SwarmCore
import Synchronization

/// What a node does for the calls of managers.
package final class CallServer: Sendable {
    /// Answers one call, and is cancelled when the manager ends it.
    ///
    /// The manager gets an error as `CallFailure.refused`.
    package typealias Handler = @Sendable (IncomingCall, CallRequest) async throws -> Void

    private static let stallMemory = Duration.seconds(10)

    private let handler = Mutex<Handler?>(nil)

    /// When the manager asked for each call whose connection is not open; failed ones stay a while.
    private let unopened = Mutex<[CallID: ContinuousClock.Instant]>([:])

    package init() {}

    /// Whether a call of the last seconds could not connect to its manager at once.
    package var isStalled: Bool {
        unopened.withLock {
            $0.values.contains { (.milliseconds(300)..<Self.stallMemory).contains(.now - $0) }
        }
    }

    /// Sets what answers all calls.
    package func serve(with new: @escaping Handler) { handler.withLock { $0 = new } }

    /// Opens the call that a manager has asked for, and runs the handler.
    package func answer(_ id: CallID, _ request: CallRequest, by link: LinkCalls) async {
        unopened.withLock { all in
            all = all.filter { .now - $0.value < Self.stallMemory }
            all[id] = .now
        }
        guard let call = try? await link.open(id) else { return }
        unopened.withLock { $0[id] = nil }
        guard let handler = handler.withLock({ $0 }) else {
            return call.end("the node takes no calls")
        }
        do {
            try await withThrowingTaskGroup(of: Void.self) { group in
                defer { group.cancelAll() }
                group.addTask { try await handler(call, request) }
                group.addTask { try await call.input.waitForEnd() }
                try await group.next()
            }
            call.end()
        } catch {
            call.end("\(error)")
        }
    }
}
