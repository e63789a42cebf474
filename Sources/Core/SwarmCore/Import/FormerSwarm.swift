/// A node of Docker's swarm, from which this swarm was imported.
///
/// The node that joins with its hostname succeeds it.
package struct FormerNode: Hashable, Sendable {
    package var id: NodeID
    package var hostname = ""
    /// Tells nodes with the same hostname apart.
    package var address = ""
    /// Its labels and availability.
    package var spec = NodeSpec()
    /// The tasks of global services that have ended there for good.
    package var endedTasks: [FormerTask] = []

    package init(id: NodeID) { self.id = id }
}

/// The last task of one slot, or of one node, in Docker's swarm.
package struct FormerTask: Hashable, Sendable {
    package var id: TaskID
    /// The service in this swarm.
    package var service = ServiceID.none
    /// 0 for a task of a global service.
    package var slot: UInt64 = 0
    /// The id that its node had.
    package var node = NodeID.none
    /// `complete` and `failed` are kept as the slot's last task; any other state starts a new one.
    package var state = TaskState.running

    package init(id: TaskID) { self.id = id }

    var hasEnded: Bool { state == .complete || state == .failed }
}
