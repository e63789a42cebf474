import Base

/// Calls to nodes, each on a connection that the node opens for it.
extension Dispatch {
    mutating func want(_ id: CallID, _ request: CallRequest, at now: Moment) {
        guard let node = request.callee(in: state) else {
            return put(.endCall(id, .unassigned))
        }
        if let why = state.refusalToCall(node) { return put(.endCall(id, .refused(why))) }
        let limit = now.advanced(milliseconds: Rules.callMilliseconds)
        calls.own[id] = OwnCall(node: node, link: nil, limit: limit)
        noteLimit(limit)
        guard isLeading else {
            // The leader has the sessions, and the state says which nodes have none for long.
            if state.find(node)?.value.status.state == .down {
                return endCall(id, .notConnected)
            }
            return put(.requestCall(id, request))
        }
        if session(of: node) == nil, !isExpected(node) { return endCall(id, .notConnected) }
        send(.init(id: id, request: request, caller: "", limit: limit), to: node)
    }

    /// Has a node answer the call of another manager.
    ///
    /// If that node does not connect, the other manager hears nothing, and gives up after a while.
    mutating func passOn(
        _ id: CallID,
        _ request: CallRequest,
        to caller: NodeID,
        on link: LinkID,
        at now: Moment
    ) {
        guard let address = state.find(caller)?.value.manager?.address else {
            return refuse(link, .invalid, Self.isNoManager)
        }
        guard let node = request.callee(in: state), state.find(node) != nil else {
            return
        }
        let limit = now.advanced(milliseconds: Rules.callMilliseconds)
        noteLimit(limit)
        send(.init(id: id, request: request, caller: address, limit: limit), to: node)
    }

    /// Whether a node without a session may be on its way, as all are to a new leader.
    ///
    /// `NodeWatch` decides for how long it stays ready.
    private func isExpected(_ node: NodeID) -> Bool {
        state.find(node)?.value.status.state == .ready
    }

    private mutating func send(_ call: WaitingCalls.Call, to node: NodeID) {
        guard let session = session(of: node) else { return calls.waiting.add(call, for: node) }
        put(.send(session, .answerCall(call.id, call.request, to: call.caller)))
    }

    /// Sends what has waited for a node's session, and still has a caller.
    mutating func sendWaitingCalls(to node: NodeID) {
        for call in calls.waiting.take(for: node)
        where !call.caller.isEmpty || calls.own[call.id] != nil {
            send(call, to: node)
        }
    }

    /// Ends this manager's calls to nodes that are no longer expected.
    mutating func reviewWaitingCalls() {
        for node in calls.waiting.nodes where !isExpected(node) {
            for call in calls.waiting.take(for: node, where: \.caller.isEmpty) {
                endCall(call.id, .notConnected)
            }
        }
    }

    /// Leaves this manager's calls to the next leader.
    mutating func handOverWaitingCalls() {
        for node in calls.waiting.nodes {
            for call in calls.waiting.take(for: node) where calls.own[call.id] != nil {
                put(.requestCall(call.id, call.request))
            }
        }
    }

    mutating func openCall(_ id: CallID, on link: LinkID, _ node: NodeID) {
        guard let call = calls.own[id], call.node == node, call.link == nil else {
            return refuse(link, .invalid, "this call was not requested")
        }
        calls.own[id]?.link = link
        use(link, as: .call(id), until: .distantFuture)
    }

    /// Ends a call, unless it has ended; the failure is nil if there is no more of it.
    mutating func endCall(_ id: CallID, _ failure: CallFailure?) {
        if calls.own.removeValue(forKey: id) != nil { put(.endCall(id, failure)) }
    }
}
