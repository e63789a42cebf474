/// How much of a network's table a node has.
package enum TableProgress: Hashable, Comparable, Sendable {
    /// Other nodes were asked for it, and have not answered yet.
    case waiting
    /// The node knew no other member that it could ask.
    case alone
    /// The node has what the members had.
    case complete
}

/// The stored entries of a network at one point of the news, with deletions and hidden ones.
package struct TableListing: Hashable, Sendable {
    package let network: NetworkID
    /// The number of the request.
    package let number: UInt64
    package let progress: TableProgress
    package let entries: [TableEntry]
}

/// What the reader of a node's tables is told, in order.
package enum TableNews: Hashable, Sendable {
    case change(NetworkDB.Change)
    /// The wait for a network's table has ended.
    case synced(NetworkID, TableProgress)
    /// An own change was refused.
    case refused(NetworkDB.OwnChange, NetworkDB.Refusal)
    case listing(TableListing)

    /// Returns nil for an output that is not for the reader.
    package init?(_ output: NetworkDB.Output) {
        switch output {
        case .change(let change): self = .change(change)
        case .synced(let network, let progress): self = .synced(network, progress)
        case .refused(let change, let refusal): self = .refused(change, refusal)
        case .listing(let listing): self = .listing(listing)
        default: return nil
        }
    }
}

extension NetworkDB {
    func progress(of id: NetworkID) -> TableProgress {
        guard let network = networks[id], network.isSynced else { return .waiting }
        return network.hadMembers ? .complete : .alone
    }

    mutating func list(_ id: NetworkID, number: UInt64) {
        let listing = TableListing(
            network: id,
            number: number,
            progress: progress(of: id),
            entries: entries(of: id)
        )
        put(.listing(listing))
    }
}
