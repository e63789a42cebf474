import Base
package import LinuxSystem
import Logging
import Synchronization

/// A watchdog that limits the time of a shutdown.
///
/// It has its own thread, because a blocked daemon may also block the threads that run tasks. At
/// the deadline it reports the current step and the process exits. No data is lost: every change
/// is on disk before its response, and sockets close with the process.
package final class Ending: Sendable {
    /// A step of the daemon's shutdown, in order.
    package enum Step: String, Sendable {
        case requests = "answering the last requests"
        case swarm = "disconnecting from the swarm"
        case farewell = "notifying the gossip cluster"
        case closing = "closing the sockets of sandboxes"
    }

    /// Time from the signal to the exit.
    ///
    /// It exceeds the sum of the steps' limits (`APILimits.drainMilliseconds`,
    /// `GossipService.farewellSeconds`, a quarter of a second for the resolver) and is below the
    /// ten seconds that container engines grant.
    package static let milliseconds: UInt64 = 9000

    private struct State {
        var step = Step.requests
        var isOver = false
    }

    private let state = Mutex(State())
    private let signal: WakeSignal
    private let milliseconds: UInt64
    private let giveUp: @Sendable (Step) -> Void

    /// `giveUp` ends the process; it is called at most once, with the current step.
    package init(
        milliseconds: UInt64 = Ending.milliseconds,
        giveUp: @escaping @Sendable (Step) -> Void
    ) throws(SystemError) {
        signal = try WakeSignal()
        self.milliseconds = milliseconds
        self.giveUp = giveUp
    }

    /// Starts the time limit when the daemon begins to stop.
    package func begin() throws(SystemError) {
        let poller = try Poller()
        try poller.add(signal.raw, token: 0, for: .read)
        let deadline = Clock.now().advanced(milliseconds: milliseconds)
        _ = try PinnedThread(name: "waggle-ending") { self.watch(poller, until: deadline) }
    }

    package func enter(_ step: Step) { state.withLock { $0.step = step } }

    /// Ends the watchdog after a complete shutdown.
    package func finish() {
        state.withLock { $0.isOver = true }
        signal.raise()
    }

    private func watch(_ poller: borrowing Poller, until deadline: Moment) {
        var events: [Poller.Event] = []
        while true {
            let now = Clock.now()
            let (step, isOver) = state.withLock { ($0.step, $0.isOver) }
            if isOver { return }
            if now >= deadline {
                giveUp(step)
                return
            }
            // epoll_wait only fails for an invalid descriptor, and ours is valid.
            guard (try? poller.wait(until: deadline, into: &events)) != nil else { return }
        }
    }
}
