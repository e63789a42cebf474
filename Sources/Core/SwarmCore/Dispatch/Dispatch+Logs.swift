import Base

/// Logs of tasks on other nodes, each on a connection that the node opens for it.
extension Dispatch {
    mutating func want(_ id: LogID, _ task: TaskID, _ query: LogQuery, at now: Moment) {
        guard let node = query.node ?? state.find(task)?.value.node else {
            return put(.endLog(id, .unassigned))
        }
        let limit = now.advanced(milliseconds: Rules.greetingMilliseconds)
        calls.own[id] = LogRequest(node: node, link: nil, limit: limit)
        noteLimit(limit)
        guard isLeading else {
            // The leader has the sessions, and the state says which nodes have none for long.
            if state.find(node)?.value.status.state == .down {
                return endLog(id, .notConnected)
            }
            return put(.wantLog(id, task, query))
        }
        if session(of: node) == nil, !isExpected(node) { return endLog(id, .notConnected) }
        send(.init(id: id, task: task, query: query, reader: "", limit: limit), to: node)
    }

    /// Has a task's node send its log to another manager.
    ///
    /// If that node does not connect, the other manager hears nothing, and gives up after a while.
    mutating func passOn(
        _ id: LogID,
        _ task: TaskID,
        _ query: LogQuery,
        to reader: NodeID,
        on link: LinkID,
        at now: Moment
    ) {
        guard let address = state.find(reader)?.value.manager?.address else {
            return refuse(link, .invalid, Self.isNoManager)
        }
        guard let node = query.node ?? state.find(task)?.value.node, state.find(node) != nil else {
            return
        }
        let limit = now.advanced(milliseconds: Rules.greetingMilliseconds)
        noteLimit(limit)
        send(.init(id: id, task: task, query: query, reader: address, limit: limit), to: node)
    }

    /// Whether a node without a session may be on its way, as all are to a new leader.
    ///
    /// `NodeWatch` decides for how long it stays ready.
    private func isExpected(_ node: NodeID) -> Bool {
        state.find(node)?.value.status.state == .ready
    }

    private mutating func send(_ call: WaitingCalls.Call, to node: NodeID) {
        guard let session = session(of: node) else { return calls.waiting.add(call, for: node) }
        put(.send(session, .sendLog(call.id, call.task, call.query, to: call.reader)))
    }

    /// Sends what has waited for a node's session, and still has a reader.
    mutating func sendWaitingCalls(to node: NodeID) {
        for call in calls.waiting.take(for: node)
        where !call.reader.isEmpty || calls.own[call.id] != nil {
            send(call, to: node)
        }
    }

    /// Ends this manager's calls to nodes that are no longer expected.
    mutating func reviewWaitingCalls() {
        for node in calls.waiting.nodes where !isExpected(node) {
            for call in calls.waiting.take(for: node, where: \.reader.isEmpty) {
                endLog(call.id, .notConnected)
            }
        }
    }

    /// Leaves this manager's calls to the next leader.
    mutating func handOverWaitingCalls() {
        for node in calls.waiting.nodes {
            for call in calls.waiting.take(for: node) where calls.own[call.id] != nil {
                put(.wantLog(call.id, call.task, call.query))
            }
        }
    }

    mutating func openLog(_ id: LogID, on link: LinkID, _ node: NodeID) {
        guard let log = calls.own[id], log.node == node, log.link == nil else {
            return refuse(link, .invalid, "this log was not requested")
        }
        calls.own[id]?.link = link
        use(link, as: .log(id), until: .distantFuture)
    }

    /// Ends a log, unless it has ended; the failure is nil if there is no more of it.
    mutating func endLog(_ id: LogID, _ failure: CallFailure?) {
        if calls.own.removeValue(forKey: id) != nil { put(.endLog(id, failure)) }
    }
}
