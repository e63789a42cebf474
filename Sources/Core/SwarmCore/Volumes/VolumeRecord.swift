/// The record of one volume's data on one node.
package struct VolumeRecord: Hashable, Sendable {
    /// What a node has said about the path of a bind mount or of a volume; snapshots store the numbers.
    package enum Disk: UInt8, Hashable, Sendable {
        /// Nothing, or that the path is on a shared file system; the mark is `remote` then.
        case unknown = 0
        /// It is on the node's own disk.
        case own = 1
        /// It was, and now a shared file system hides what tasks have written there.
        case covered = 2
    }

    /// What its node has last reported of its files.
    private struct Seen: Hashable, Sendable {
        var isEmpty = false
        var disk = Disk.unknown
    }

    /// The volume's name, or the path of a bind mount.
    package var name: String
    package var node: NodeID
    /// For users, also after the node has left the swarm.
    package var hostname = ""
    package var mark = VolumeMark()
    package var stage = VolumeClaim.Stage.planned
    private var seen = Seen()
    /// Whether its node has reported that the volume with this mark is gone.
    package var isMissing = false
    /// Whether a task has created it again since, which the operator has not accepted yet.
    package var wasLost = false
    /// Whether a service with the label has pinned it, which may have been removed since.
    package var wasPinned = false
    /// Whether a move has brought it here, and no task has started on it yet.
    package var isMoved = false
    package var pins: [VolumePin] = []
    /// The global services that have written to it; their tasks have no uses.
    package var globalWriters: [String] = []
    /// Whether the operator knows that no service uses it.
    package var isAccepted = false
    /// Its node was still alive after this time, at which another node with its hostname joined.
    package var aliveAfter = Timestamp.zero
    package var projects = VolumeProjects()

    /// A record of a volume that may not exist yet.
    package init(_ name: String, on node: NodeID) { (self.name, self.node) = (name, node) }

    /// Whether it had no files when its node last reported it.
    package var isEmpty: Bool {
        get { seen.isEmpty }
        set { seen.isEmpty = newValue }
    }

    /// Where its path leads.
    package var disk: Disk {
        get { seen.disk }
        set { seen.disk = newValue }
    }

    /// What its node has to find on its disk.
    package var claim: VolumeClaim { VolumeClaim(name, mark, stage) }

    /// Whether it is the place of data that a task has written, or is pinned to.
    var isOwned: Bool { mark.kind == .current && mark.data != 0 }
}

/// Which data one slot of a service means by a volume's name.
package struct VolumeUse: Hashable, Sendable {
    package var slot: ServiceSlot
    package var name: String
    /// The node of the data's record, and the data in its mark.
    package var node = NodeID.none
    package var data: UInt64 = 0
    /// The task that was assigned last, its service, and when.
    package var task = TaskID.none
    package var service = ServiceID.none
    package var assignedAt = Timestamp.zero
    /// Whether it writes to the volume and is no job.
    package var isWriter = false
    /// Whether the slot's next start has to be at the data, after a move or an import.
    package var isHeld = false
    /// Where its last task has started, if that is another node.
    package var awayOn: NodeID?
    /// Only rules 4 to 6 store this, and nothing reads it.
    package var passedOver = ""
    /// Whether the operator knows that it runs apart from the data of other services.
    package var isAccepted = false
    /// Whether it has not run on the data yet, or not since another service has taken its place.
    package var isNew = false

    /// A use that has no data yet.
    package init(_ slot: ServiceSlot, of name: String) { (self.slot, self.name) = (slot, name) }

    /// Whether an imported slot has to start here, whatever it mounts.
    var awaitsFirstStart: Bool { isHeld && task == .none }
}

/// What has happened to a volume, for the leader and its log.
package struct VolumeEvent: Hashable, Sendable {
    /// Only `changed` gets no line in the log.
    package enum Kind: Hashable, Sendable {
        case changed, left, moved, cancelled, missing, found
    }

    package let kind: Kind
    package let name: String
    package var slot: ServiceSlot?
    /// Hostnames.
    var from = ""
    var to = ""
}

extension String {
    /// Whether a mount's source names the same volume on every node, unlike a path or a template.
    package var isVolumeName: Bool {
        utf8.first != UInt8(ascii: "/") && !utf8.contains(UInt8(ascii: "{"))
    }
}
