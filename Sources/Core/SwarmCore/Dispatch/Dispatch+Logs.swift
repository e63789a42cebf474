import Base

/// Logs of tasks on other nodes, each on a connection that the node opens for it.
extension Dispatch {
    mutating func want(_ id: LogID, _ task: TaskID, _ query: LogQuery, at now: Moment) {
        guard let node = query.node ?? state.find(task)?.value.node else {
            return put(.endLog(id, .unassigned))
        }
        let limit = now.advanced(milliseconds: Rules.greetingMilliseconds)
        logs[id] = LogRequest(node: node, link: nil, limit: limit)
        noteLimit(limit)
        guard isLeading else {
            // The leader has the sessions, and the state says which nodes have none for long.
            if state.find(node)?.value.status.state == .down {
                return endLog(id, .notConnected)
            }
            return put(.wantLog(id, task, query))
        }
        guard let session = session(of: node) else { return endLog(id, .notConnected) }
        put(.send(session, .sendLog(id, task, query, to: "")))
    }

    /// Has a task's node send its log to another manager.
    ///
    /// If that node is not connected, the other manager hears nothing, and gives up after a while.
    mutating func passOn(
        _ id: LogID,
        _ task: TaskID,
        _ query: LogQuery,
        to reader: NodeID,
        on link: LinkID
    ) {
        guard let address = state.find(reader)?.value.manager?.address else {
            return refuse(link, .invalid, Self.isNoManager)
        }
        guard let node = query.node ?? state.find(task)?.value.node, let session = session(of: node)
        else {
            return
        }
        put(.send(session, .sendLog(id, task, query, to: address)))
    }

    mutating func openLog(_ id: LogID, on link: LinkID, _ node: NodeID) {
        guard let log = logs[id], log.node == node, log.link == nil else {
            return refuse(link, .invalid, "this log was not requested")
        }
        logs[id]?.link = link
        use(link, as: .log(id), until: .distantFuture)
    }

    /// Ends a log, unless it has ended; the failure is nil if there is no more of it.
    mutating func endLog(_ id: LogID, _ failure: CallFailure?) {
        if logs.removeValue(forKey: id) != nil { put(.endLog(id, failure)) }
    }
}
