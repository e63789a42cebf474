import LinuxSystem
import Synchronization

/// Writes the log's lines on a thread of its own, so that a stalled journal stops no other one.
final class LogQueue: Sendable {
    static let standardError = LogQueue { StandardStream.error.write($0) }

    private static let bytesMax = 1 << 20

    private struct State {
        var text = ""
        var dropped = 0
        var isWriting = false
        /// Raised once all lines are written.
        var waiters: [WakeSignal] = []
    }

    private let state = Mutex(State())

    private let write: @Sendable (String) -> Void

    init(write: @escaping @Sendable (String) -> Void) { self.write = write }

    /// Drops the line if the queue is full; `line` gets the number of those dropped before it.
    func add(_ line: (_ dropped: Int) -> String) {
        let begins = state.withLock { state in
            guard state.text.utf8.count < Self.bytesMax else {
                state.dropped += 1
                return false
            }
            state.text += line(state.dropped)
            state.dropped = 0
            if state.isWriting { return false }
            state.isWriting = true

            return true
        }
        if begins, (try? PinnedThread(name: "waggle-log", body: drain)) == nil { drain() }
    }

    /// Blocks until all lines are written, for at most a second.
    func flush() {
        guard let signal = try? WakeSignal(), let poller = try? Poller(),
            (try? poller.add(signal.raw, token: 0, for: .read)) != nil
        else { return }
        state.withLock { if $0.isWriting { $0.waiters.append(signal) } else { signal.raise() } }
        var events: [Poller.Event] = []
        try? poller.wait(milliseconds: 1_000, into: &events)
    }

    @Sendable private func drain() {
        while true {
            let text = state.withLock { state in
                defer { state.text = "" }
                state.isWriting = !state.text.isEmpty
                while !state.isWriting, let waiter = state.waiters.popLast() { waiter.raise() }
                return state.text
            }
            if text.isEmpty { return }
            write(text)
        }
    }
}
