package import Base
import Synchronization
import Waiting

/// Join requests without an answer yet.
///
/// A request ends when one of its addresses answers, when all have failed, or at its timeout. The
/// timeout is needed because some addresses, such as this node's own, never get a result.
package final class PendingJoins: Sendable {
    /// The result for one address.
    package enum Fate: Hashable, Sendable {
        case joined
        /// No answer; the node retries.
        case silent
        /// Ignored, because the list of seeds is full.
        case refused
    }

    /// The results for all addresses.
    package enum Answer: Hashable, Sendable {
        case joined(SeedAddress)
        case silent
        /// All addresses were ignored.
        case refused
    }

    private struct Waiter {
        let number: UInt64
        var pending: [SeedAddress]
        var isAsked = false
        let outcome: Watched<Answer?>

        /// The answer to the request after this result; nil if others are pending.
        mutating func receive(_ address: SeedAddress, _ fate: Fate) -> Answer? {
            guard pending.contains(address) else { return nil }
            if fate == .joined { return .joined(address) }
            pending.removeAll { $0 == address }
            if fate == .silent { isAsked = true }
            guard pending.isEmpty else { return nil }
            return isAsked ? .silent : .refused
        }
    }

    private struct State {
        var waiters: [Waiter] = []
        var nextNumber: UInt64 = 0
    }

    private let state = Mutex(State())

    package init() {}

    /// The number of pending requests.
    package var count: Int { state.withLock { $0.waiters.count } }

    /// Calls `ask` to join `addresses` and waits for the result.
    ///
    /// A cancelled task gets `silent`.
    package func wait(
        for addresses: [SeedAddress],
        seconds: Int64,
        ask: () -> Void
    ) async -> Answer {
        let outcome = Watched<Answer?>(nil)
        let number = state.withLock { state in
            state.nextNumber += 1
            state.waiters.append(
                Waiter(number: state.nextNumber, pending: addresses, outcome: outcome)
            )
            return state.nextNumber
        }
        defer { state.withLock { state in state.waiters.removeAll { $0.number == number } } }
        ask()
        return await outcome.first(within: .seconds(seconds)) { $0 } ?? .silent
    }

    /// Passes the result for an address to all requests that contain it.
    package func settle(_ address: SeedAddress, _ fate: Fate) {
        state.withLock { state in
            for index in state.waiters.indices {
                guard let answer = state.waiters[index].receive(address, fate) else { continue }
                state.waiters[index].outcome.change { $0 = $0 ?? answer }
            }
        }
    }
}
