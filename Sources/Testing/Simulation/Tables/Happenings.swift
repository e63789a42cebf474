/// Kinds of events that really happened in a run: a requested fault that never occurred proves
/// nothing.
package enum Happening: String, Hashable, Sendable, CaseIterable {
    case drop, duplicate, walled, overflow, crash, restart, leave, stop, partition
    case attach, detach, write, delete
    /// Changes during a partition.
    case writeInSplit, deleteInSplit
    /// Deletions on one side of a partition of records that the other side still had when it
    /// healed.
    case crossedTombstone
    /// Records that a restarted node wrote again.
    case rewrite
    /// Processes that ended after they had announced their return.
    case terminate

    /// Whether it is a fault of nodes or of the network, not an action of their users.
    var isFault: Bool {
        switch self {
        case .drop, .duplicate, .walled, .overflow, .crash, .restart, .leave, .stop, .partition:
            true
        case .attach, .detach, .write, .delete, .writeInSplit, .deleteInSplit, .crossedTombstone,
            .rewrite, .terminate:
            false
        }
    }
}

package struct Happenings: Hashable, Sendable {
    private var counts = [UInt64](repeating: 0, count: Happening.allCases.count)

    package init() {}

    package mutating func count(_ happening: Happening, _ times: Int = 1) {
        counts[Self.index(happening)] += UInt64(times)
    }

    package mutating func add(_ other: Happenings) {
        for index in counts.indices { counts[index] += other.counts[index] }
    }

    package subscript(happening: Happening) -> UInt64 { counts[Self.index(happening)] }

    /// The kinds that happened, in the order of their declaration.
    package var happened: [(Happening, UInt64)] {
        Happening.allCases.enumerated().compactMap { index, happening in
            counts[index] == 0 ? nil : (happening, counts[index])
        }
    }

    private static func index(_ happening: Happening) -> Int {
        Happening.allCases.firstIndex(of: happening) ?? 0
    }
}
