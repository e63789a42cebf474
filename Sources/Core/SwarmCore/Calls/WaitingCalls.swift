import Base

/// Calls that the leader holds until their nodes have a session.
struct WaitingCalls {
    struct Call {
        let id: CallID
        let request: CallRequest
        /// The address of the manager that calls; empty for this one.
        let caller: String
        /// When that manager gives up.
        let limit: Moment
    }

    /// Calls for one node; further ones get no answer.
    private static let callsMax = 1_000

    /// The oldest first.
    private var calls: [NodeID: [Call]] = [:]

    var nodes: [NodeID] { calls.keys.sorted() }

    var nextLimit: Moment { calls.values.compactMap(\.first?.limit).min() ?? .distantFuture }

    mutating func add(_ call: Call, for node: NodeID) {
        if calls[node, default: []].count < Self.callsMax { calls[node, default: []].append(call) }
    }

    /// Removes and returns those of a node's calls that match.
    @discardableResult
    mutating func take(for node: NodeID, where matches: (Call) -> Bool = { _ in true }) -> [Call] {
        guard let all = calls[node] else { return [] }
        let rest = all.filter { !matches($0) }
        calls[node] = rest.isEmpty ? nil : rest
        return all.filter(matches)
    }

    mutating func expire(at now: Moment) {
        for node in nodes { take(for: node) { $0.limit <= now } }
    }
}
