import Base

/// A task that is about to stop, with its addresses.
package struct LeavingTask: Hashable, Sendable {
    package var task: TaskID
    package var attachments: [TaskAttachment]

    package init(task: TaskID, attachments: [TaskAttachment]) {
        self.task = task
        self.attachments = attachments
    }
}

/// Tells a node when all others have stopped sending new connections to one of its tasks.
///
/// The node withdraws the task by gossip; the leader only collects the confirmations. Nothing is
/// stored, since the node stops the task after a timeout anyway.
extension Dispatch {
    /// The networks of a task that fit into one message.
    private static let leavingMax = 10_000

    struct Drain {
        /// The nodes that have not confirmed yet.
        var waiting: Set<NodeID> = []
        let began: Moment
    }

    mutating func drain(_ id: TaskID, of node: NodeID, on link: LinkID, at now: Moment) {
        guard let task = state.find(id)?.value, task.node == node else {
            return put(.send(link, .drained(id, isConfirmed: false)))
        }
        let known = links[link]?.drains ?? [:]
        links[link]?.drains = known.filter {
            now < $0.value.began.advanced(milliseconds: Work.Rules.confirmationMilliseconds)
        }
        var drain = Drain(began: now)
        let leaving = LeavingTask(
            task: id,
            attachments: Array(task.attachments.prefix(Self.leavingMax))
        )
        for other in state.balancers(of: task) {
            drain.waiting.insert(other.id)
            if let session = session(of: other.id) { put(.send(session, .leaving(leaving))) }
        }
        settle(drain, of: id, on: link)
    }

    mutating func confirmDrain(of id: TaskID, by node: NodeID) {
        guard let link = state.find(id)?.value.node.flatMap({ session(of: $0) }),
            var drain = links[link]?.drains.removeValue(forKey: id)
        else { return }
        drain.waiting.remove(node)
        settle(drain, of: id, on: link)
    }

    private mutating func settle(_ drain: Drain, of id: TaskID, on link: LinkID) {
        links[link]?.drains[id] = drain.waiting.isEmpty ? nil : drain
        guard drain.waiting.isEmpty else { return }
        put(.send(link, .drained(id, isConfirmed: true)))
    }
}

extension ClusterState {
    /// The nodes that may send connections to a task, without those that are down.
    fileprivate func balancers(of task: SwarmTask) -> [Node] {
        var ids: Set<NodeID> = []
        for attachment in task.attachments where !attachment.addresses.isEmpty {
            if network(attachment.network)?.spec.isIngress == true {
                ids.formUnion(nodes.map(\.key))
            } else {
                ids.formUnion(sharedTasks(on: attachment.network).compactMap { $0.value.node })
            }
        }
        return ids.sorted().compactMap { find($0)?.value }.filter { $0.status.state != .down }
    }
}
