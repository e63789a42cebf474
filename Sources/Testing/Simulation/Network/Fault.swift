/// A fault in a running cluster, or another step of an episode.
package enum Fault: Hashable, Sendable {
    /// A new node joins through other nodes.
    case join(Int, through: [Int])
    /// A machine crashes without notice.
    case crash(Int)
    /// A node restarts, under its old name or a new one, and joins through other nodes.
    case restart(Int, through: [Int], isSame: Bool)
    /// A node announces its departure and leaves.
    case leave(Int)
    /// Sending and receiving block while timers run (Lifeguard §V-C).
    case block(Int)
    case unblock(Int)
    /// The whole process is suspended.
    case stop(Int)
    case resume(Int)
    /// A node's monotonic clock jumps ahead, as when its machine was suspended.
    case jump(Int, milliseconds: UInt64)
    /// A node's wall clock is set forward or back.
    case setClock(Int, seconds: Int64)
    /// The loss rate of all datagrams.
    case loss(Millionths)
    case duplicates(Millionths)
    /// The nodes are in several regions from now on, or lose datagrams.
    case links(Conditions)
    /// The loss rates of datagrams into and out of one node.
    case nodeLoss(Int, inbound: Millionths, outbound: Millionths)
    /// Datagrams of one node are dropped, while streams pass.
    case noDatagrams(Int, Bool)
    /// Moves a node to a side of a partition.
    case side(Int, UInt8)
    /// Blocks everything from one side to another, or lets it pass again.
    case wall(from: UInt8, to: UInt8, stands: Bool)
    /// A node broadcasts an update about itself, and the run follows it.
    case broadcast(Int)
    /// Starts the counters. Earlier steps were preparation.
    case begin

    /// Its name in fault counts; nil if it is not a fault.
    package var name: FaultName? {
        switch self {
        case .join, .broadcast, .begin, .side: nil
        case .crash: .crash
        case .restart: .restart
        case .leave: .leave
        case .block: .block
        case .stop: .stop
        case .jump: .jump
        case .setClock: .setClock
        case .loss(let share), .duplicates(let share): share == .none ? nil : .weather
        case .links: .weather
        case .nodeLoss(_, let inbound, let outbound):
            inbound == .none && outbound == .none ? nil : .nodeLoss
        case .noDatagrams(_, let stands): stands ? .noDatagrams : nil
        case .wall(_, _, let stands): stands ? .partition : nil
        case .unblock, .resume: nil
        }
    }
}

/// The kinds of faults, under their names in reports.
package enum FaultName: String, Hashable, Sendable, CaseIterable {
    case drop, duplicate, walled, oneWay, overflow, crash, restart, leave, block, stop, jump
    case setClock, weather, nodeLoss, noDatagrams, partition
}
