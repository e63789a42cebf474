/// The node that has the data of one slot of a service: where its task last ran.
///
/// Only logs and snapshots of rules 2 and 3 have homes, and these must be applied as they were
/// written. All decisions read the `VolumeTable` that `convertHomes` makes of them.
package struct Home: Hashable, Sendable {
    /// Volumes on one node.
    package struct Place: Hashable, Sendable {
        /// Snapshots store the numbers.
        package enum Kind: UInt8, Hashable, Sendable {
            case current = 0
            /// The task has left without its data.
            case earlier = 1
            /// The source of a move.
            case outdated = 2
            /// The target of a move that ended just before it was complete.
            case unfinished = 3
        }

        package var node = NodeID.none
        /// For users, also after the node has left the swarm.
        package var hostname = ""
        /// Names of volumes, and paths of bind mounts.
        package var volumes: [String] = []
        package var kind = Kind.current

        package init() {}
    }

    /// A copy to another node that is under way; the slot runs no task meanwhile.
    package struct Move: Hashable, Sendable {
        /// The manager that copies has to renew the move within this time, or the leader cancels it.
        package static let lease = Duration.seconds(15)

        package var id: UInt64 = 0
        package var target = NodeID.none
        package var until = Timestamp.zero

        package init() {}
    }

    package var key: ServiceSlot
    package var place = Place()
    /// Where else the slot has data.
    package var others: [Place] = []
    /// The task that started last, and when.
    package var task = TaskID.none
    package var startedAt = Timestamp.zero
    /// Whether the slot's next start has to be here, because an operator has chosen this node.
    package var isHeld = false
    package var move: Move?

    package init(_ key: ServiceSlot) { self.key = key }

    /// Makes another place the current one; the old one gets this kind.
    mutating func settle(at new: Place, leaving kind: Place.Kind) {
        var old = place
        (place, old.kind) = (new, kind)
        forget(new)
        if old.node != .none, old.node != new.node { remember(old) }
    }

    mutating func remember(_ other: Place) {
        forget(other)
        // The oldest place is the most likely to have the real data, and an outdated one must stay barred.
        if other.kind != .earlier || others.count < 32 { others.append(other) }
    }

    mutating func forget(_ gone: Place) {
        for place in others.indices where others[place].node == gone.node {
            others[place].volumes.removeAll(where: gone.volumes.contains)
        }
        others.removeAll { $0.volumes.isEmpty }
    }
}

/// One step by which an operator changes a home.
///
///     begin -> renew... -> install -> finish        the volumes are copied
///          \-> cancel                               at any time before `finish`
///     set                                           nothing is copied
package struct HomeChange: Hashable, Sendable {
    /// The log stores the numbers.
    package enum Step: UInt8, Hashable, Sendable {
        case set = 0
        case begin = 1
        case renew = 2
        /// The checked copy is about to take the volumes' place on the target.
        case install = 3
        case finish = 4
        case cancel = 5
    }

    package var step: Step
    package var key: ServiceSlot
    package var target: NodeID
    /// Tells one move from the next.
    package var move: UInt64

    package init(_ step: Step, _ key: ServiceSlot, to target: NodeID, move: UInt64 = 0) {
        self.step = step
        self.key = key
        self.target = target
        self.move = move
    }
}
