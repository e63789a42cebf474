/// The state of the network at one moment: loss, duplicates and partitions.
///
/// The fate of a datagram depends on its sender, its receiver and the number of earlier datagrams
/// between the two, so that every set of rules meets the same conditions.
package struct Weather: Sendable {
    /// The number of groups that walls can separate.
    package static let groupsMax = 8

    /// The share of datagrams that is lost anywhere.
    package var loss = Millionths.none
    /// The share of datagrams that arrives twice.
    package var duplicates = Millionths.none
    /// The shares of datagrams that are lost on their way into and out of each node.
    package var inbound: [Millionths]
    package var outbound: [Millionths]
    /// Nodes whose datagrams are dropped in both directions, while streams pass.
    package var isDatagramless: [Bool]
    /// The distances between the nodes; nil on a local network.
    package var conditions: Conditions? { didSet { loss = conditions?.loss ?? .none } }
    /// The group of each node.
    package var group: [UInt8]
    /// Bit `8 * from + to`: nothing passes from the first group to the second.
    private var walls: UInt64 = 0

    private let chance: Chance
    private let nodes: Int
    /// The number of datagrams so far from each node to each other.
    private var sent: [UInt32]

    package init(nodes: Int, chance: Chance) {
        self.chance = chance
        self.nodes = nodes
        inbound = Array(repeating: .none, count: nodes)
        outbound = Array(repeating: .none, count: nodes)
        isDatagramless = Array(repeating: false, count: nodes)
        group = Array(repeating: 0, count: nodes)
        sent = Array(repeating: 0, count: nodes * nodes)
    }

    /// The fate of one datagram.
    package enum Fate: Hashable, Sendable {
        /// Lost at random.
        case lost
        /// Blocked by a wall, or by a path that takes no datagrams.
        case walled
        /// Arrives after this many nanoseconds; `again` is the delay of a duplicate.
        case arrives(UInt64, again: UInt64?)
    }

    /// Whether no wall blocks the way from one node to another.
    package func isOpen(from: Int, to: Int) -> Bool {
        walls & Self.wall(group[from], group[to]) == 0
    }

    /// Whether the network treats a node like all others.
    package func isWell(_ node: Int) -> Bool {
        guard inbound[node] == .none, outbound[node] == .none, !isDatagramless[node] else {
            return false
        }
        let own = group[node]
        return (0..<UInt8(Self.groupsMax)).allSatisfy {
            walls & (Self.wall($0, own) | Self.wall(own, $0)) == 0
        }
    }

    /// Blocks everything from one group to another, or lets it pass again.
    package mutating func wall(from: UInt8, to: UInt8, stands: Bool) {
        if stands { walls |= Self.wall(from, to) } else { walls &= ~Self.wall(from, to) }
    }

    /// Sends one datagram and returns its fate.
    package mutating func fate(from: Int, to: Int) -> Fate {
        let pair = from * nodes + to
        let number = UInt64(sent[pair])
        sent[pair] &+= 1
        let a = UInt64(from)
        let b = UInt64(to)
        if !isOpen(from: from, to: to) || isDatagramless[from] || isDatagramless[to] {
            return .walled
        }
        if hasLoss(from: from, to: to) {
            let bits = chance.draw(.loss, a, b, number)
            // Three chances of loss, each with uniform random bits of its own.
            if loss.contains(bits) || outbound[from].contains(chance.draw(.loss, bits, 1))
                || inbound[to].contains(chance.draw(.loss, bits, 2))
            {
                return .lost
            }
        }
        let delay = delay(from: from, to: to, chance.draw(.delay, a, b, number))
        guard duplicates != .none, duplicates.contains(chance.draw(.duplicate, a, b, number)) else {
            return .arrives(delay, again: nil)
        }
        let again = DelayTable.nanoseconds(chance.draw(.duplicate, a, b, number &+ 1 << 32))
        return .arrives(delay, again: again)
    }

    /// The time until the first bytes of the `number`th stream arrive: a handshake and one way.
    ///
    /// Nil if they do not arrive by `limit`.
    ///
    /// A lost segment is retransmitted after a second during the handshake, and after 200 ms
    /// later (Linux).
    package func streamDelay(from: Int, to: Int, number: UInt64, limit: UInt64) -> UInt64? {
        guard isOpen(from: from, to: to), isOpen(from: to, to: from) else { return nil }
        var total: UInt64 = 0
        for step in 0..<3 {
            let forth = step != 1
            let sender = forth ? from : to
            let receiver = forth ? to : from
            var pause =
                1_000_000 * (step < 2 ? 1_000 : 200 + (conditions?.roundTrip(from, to) ?? 0))
            for attempt in 0..<8 {
                let bits = chance.draw(.stream, number, UInt64(step), UInt64(attempt))
                let isLost =
                    loss.contains(bits) || outbound[sender].contains(chance.draw(.stream, bits, 1))
                    || inbound[receiver].contains(chance.draw(.stream, bits, 2))
                if !isLost {
                    total += delay(from: from, to: to, chance.draw(.stream, bits, 3))
                    break
                }
                total += pause
                pause *= 2
                if total > limit { return nil }
            }
        }
        return total > limit ? nil : total
    }

    /// The nanoseconds of one way, for 64 uniform bits.
    package func delay(from: Int, to: Int, _ bits: UInt64) -> UInt64 {
        DelayTable.nanoseconds(bits)
            + Conditions.delay(of: conditions?.roundTrip(from, to) ?? 0, bits)
    }

    private func hasLoss(from: Int, to: Int) -> Bool {
        loss != .none || outbound[from] != .none || inbound[to] != .none
    }

    private static func wall(_ from: UInt8, _ to: UInt8) -> UInt64 {
        1 << UInt64(from * UInt8(groupsMax) + to)
    }
}
