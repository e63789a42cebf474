import Base

/// Checks whether the operations that clients saw on one register are linearizable.
///
/// Each operation must take effect at one instant between its call and its return. One without an
/// answer may take effect at any time after its call, or never. Wing and Gong's search with
/// Lowe's memoization. Source: Wing & Gong, "Testing and verifying concurrent objects", 1993;
/// Lowe, "Testing for linearizability", 2017.
package struct Linearizability: Sendable {
    /// One operation of a client.
    package struct Operation: Hashable, Sendable {
        package var call: UInt64
        /// When the answer came; .max if none came.
        package var end: UInt64
        package var operation: KeyValueMachine.Operation
        /// The value read, or 1 for a successful swap.
        ///
        /// It has no meaning for a put, or without an answer.
        package var result: UInt64

        package init(
            call: UInt64,
            end: UInt64 = .max,
            operation: KeyValueMachine.Operation,
            result: UInt64 = 0
        ) {
            self.call = call
            self.end = end
            self.operation = operation
            self.result = result
        }
    }

    /// The result of the search.
    package enum Verdict: Hashable, Sendable {
        case linearizable
        case impossible
        /// The search was abandoned after `statesMax` states.
        case tooLong
    }

    /// The number of states after which a search is abandoned.
    static let statesMax = 2_000_000

    private struct State: Hashable {
        /// The first operation that is not done, and the later ones that are.
        var first: Int
        var done: [Int]
        var value: UInt64
    }

    private let operations: [Operation]
    private var seen: Set<State> = []

    private init(_ operations: [Operation]) {
        self.operations = operations.sorted { ($0.call, $0.end) < ($1.call, $1.end) }
    }

    /// Checks the operations on one key, whose initial value is 0.
    package static func check(_ operations: [Operation]) -> Verdict {
        var search = Linearizability(operations)
        return search.run()
    }

    private mutating func run() -> Verdict {
        var stack = [State(first: 0, done: [], value: 0)]
        while let state = stack.popLast() {
            if isComplete(state) { return .linearizable }
            if seen.count > Self.statesMax { return .tooLong }
            // The search continues with the last state pushed, so that it tries the earliest call
            // first.
            for next in successors(of: state).reversed() where seen.insert(next).inserted {
                stack.append(next)
            }
        }
        return .impossible
    }

    /// Whether all answered operations are done.
    private func isComplete(_ state: State) -> Bool {
        var place = state.first
        while place < operations.count {
            if operations[place].end != .max, !state.done.contains(place) { return false }
            place += 1
        }
        return true
    }

    /// The states that can follow: an operation may be next if it was called before any pending
    /// one was answered.
    private func successors(of state: State) -> [State] {
        var limit = UInt64.max
        var candidates: [Int] = []
        var place = state.first
        while place < operations.count, operations[place].call <= limit {
            if !state.done.contains(place) {
                candidates.append(place)
                limit = min(limit, operations[place].end)
            }
            place += 1
        }
        var states: [State] = []
        for candidate in candidates where operations[candidate].call <= limit {
            guard let value = value(after: operations[candidate], from: state.value) else {
                continue
            }
            states.append(advance(state, by: candidate, to: value))
        }
        return states
    }

    /// The value after an operation; nil if its answer is impossible.
    private func value(after operation: Operation, from value: UInt64) -> UInt64? {
        let isAnswered = operation.end != .max
        switch operation.operation {
        case .put(let new): return new
        case .get: return !isAnswered || operation.result == value ? value : nil
        case .swap(let old, let new):
            let isDone = value == old
            if isAnswered, isDone != (operation.result == 1) { return nil }
            return isDone ? new : value
        }
    }

    private func advance(_ state: State, by place: Int, to value: UInt64) -> State {
        var next = state
        next.value = value
        let position = next.done.firstIndex { $0 > place } ?? next.done.count
        next.done.insert(place, at: position)
        while next.done.first == next.first {
            next.done.removeFirst()
            next.first += 1
        }
        return next
    }
}
