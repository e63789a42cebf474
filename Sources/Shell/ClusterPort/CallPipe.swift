import DequeModule
import SwarmCore
import Synchronization

/// Passes what arrives in a call from the connection's thread to the tasks that use the call.
final class CallPipe: Sendable {
    /// The sender has to wait while more bytes than this are unread.
    private let bytesMax: Int
    /// What a frame costs beside its text, so that empty frames are bounded too.
    private static let frameBytes = 64

    private struct State {
        var frames: Deque<CallFrame> = []
        var bytes = 0
        var isFull = false
        /// The number of parts that may be written now.
        var credits = 0
        var end: Result<Void, CallFailure>?
        /// At most one reader and one writer.
        var waiting: [CheckedContinuation<Void, Never>] = []
    }

    private let state = Mutex(State())

    /// `isLog`: a manager may read thousands of logs at once, so each holds less.
    init(isLog: Bool = false) { bytesMax = isLog ? 128 << 10 : 1 << 20 }

    var hasEnded: Bool { state.withLock { $0.end != nil } }

    /// Adds frames; returns false if the next ones have to wait.
    func add(_ frames: [CallFrame]) -> Bool {
        change { state in
            for frame in frames {
                if frame == .credit {
                    state.credits += 1
                } else {
                    state.frames.append(frame)
                    state.bytes += frame.text.count + Self.frameBytes
                }
            }
            if state.bytes > bytesMax { state.isFull = true }
            return !state.isFull
        }
    }

    func addCredits(_ count: Int) { change { $0.credits += count } }

    func end(_ failure: CallFailure?) {
        change { $0.end = $0.end ?? failure.map { .failure($0) } ?? .success(()) }
    }

    /// Returns no frames at the end; `isDrained`: whether the sender may go on.
    func take(upTo count: Int) async throws -> (frames: [CallFrame], isDrained: Bool) {
        try await wait { !$0.frames.isEmpty }
        return try state.withLock { state in
            if state.frames.isEmpty { try state.end?.get() }
            let frames = Array(state.frames.prefix(count))
            state.frames.removeFirst(frames.count)
            for frame in frames { state.bytes -= frame.text.count + Self.frameBytes }
            let isDrained = state.isFull && state.bytes <= bytesMax / 2
            if isDrained { state.isFull = false }
            return (frames, isDrained)
        }
    }

    func takeCredit() async throws {
        try await wait { $0.credits > 0 }
        try state.withLock { state in
            if state.credits == 0 {
                try state.end?.get()
                throw CallFailure.lost("the node has ended the call")
            }
            state.credits -= 1
        }
    }

    /// Returns once the call has ended, and takes nothing.
    func waitForEnd() async throws { try await wait { _ in false } }

    /// Waits until a condition holds or the call has ended.
    private func wait(until holds: (State) -> Bool) async throws {
        while true {
            try Task.checkCancellation()
            if state.withLock({ holds($0) || $0.end != nil }) { return }
            await withTaskCancellationHandler {
                await withCheckedContinuation { waiter in
                    let isReady = state.withLock { state in
                        if holds(state) || state.end != nil || Task.isCancelled { return true }
                        state.waiting.append(waiter)
                        return false
                    }
                    if isReady { waiter.resume() }
                }
            } onCancel: {
                change { _ in }
            }
        }
    }

    /// Changes the state and wakes the tasks that wait.
    private func change<Value>(_ body: (inout State) -> Value) -> Value {
        let (value, waiting) = state.withLock { state in
            defer { state.waiting = [] }
            return (body(&state), state.waiting)
        }
        for waiter in waiting { waiter.resume() }
        return value
    }
}

extension CallFrame {
    /// The node accepts the call.
    static let credit = CallFrame(.system, [])
}
