import Base

/// Compares all networks with other nodes, after a sign that events were lost.
///
/// An ack has room for three networks, so acks alone would take minutes to cover hundreds.
extension NetworkDB {
    /// One pass over this node's networks.
    struct Review: Sendable {
        static let networksPerSecond = 32
        /// The shortest time between the starts of two passes, in milliseconds.
        static let interval: UInt64 = 5_000

        /// Whether a node has come back, or a table has differed, since the last start.
        var isDue = false
        var notBefore = Moment.zero
        var left: ArraySlice<NetworkID> = []
    }

    /// Runs once a second; `ready`: the networks that have a table and other nodes.
    mutating func continueReview(of ready: [NetworkID], at now: Moment) {
        if review.isDue, review.left.isEmpty, review.notBefore <= now {
            review = Review(
                notBefore: now.advanced(milliseconds: Review.interval),
                left: ready[...]
            )
        }
        for _ in 0..<Review.networksPerSecond {
            guard let id = review.left.popFirst() else { return }
            guard let network = networks[id], network.isSynced else { continue }
            let partners = network.participants.filter { name in
                nodes[name].map { $0.isCapable && !$0.isDegraded } ?? false
            }
            if let node = partners.randomElement(using: &generator) {
                sendOwners(of: id, to: node, at: now)
            }
        }
    }
}
