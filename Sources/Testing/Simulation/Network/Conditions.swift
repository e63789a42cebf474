package import Base

/// Links and disks that are bad, but with which a swarm has to work; they are drawn from a seed.
///
/// Of nine seeds in a row, each has one of three kinds of links and one of three kinds of disks.
package struct Conditions: Hashable, Sendable {
    /// The longest round trip between managers, in milliseconds.
    package static let managerRoundTripMax: UInt64 = 400

    /// The round trip between regions, in milliseconds.
    package let roundTrip: UInt64
    /// The share of packets that is lost in each direction.
    package let loss: Millionths
    /// The region of each node; within one, the network is local.
    private let regions: [UInt64]
    /// The milliseconds of a sync on each node.
    package let syncs: [UInt64]

    /// Draws the conditions of a cluster with this many nodes.
    package init(seed: UInt64, nodes: Int) {
        let chance = Chance(seed: seed)
        let isLossy = seed % 3 == 2
        let choices: [UInt64] =
            isLossy ? [0, 100, 250, 300] : seed % 3 == 1 ? [400, 800, 800] : [0]
        roundTrip = choices[Int(chance.below(UInt64(choices.count), .fault, 0, 1))]
        loss = Millionths(percent: isLossy ? 5 : 0)
        // The first two nodes are always apart.
        regions = (0..<UInt64(nodes)).map { $0 < 2 ? $0 : chance.below(3, .fault, $0, 2) }
        let slow = chance.below(UInt64(min(nodes, 3)), .fault, 0, 3)
        syncs = (0..<UInt64(nodes)).map { node in
            seed / 3 % 3 == 2 || (seed / 3 % 3 == 1 && node == slow) ? 3_000 : 0
        }
    }

    /// Draws conditions whose links are distant or lossy in turn.
    package init(ofLinks seed: UInt64, nodes: Int) {
        self.init(seed: seed &* 3 &+ 1 &+ seed % 2, nodes: nodes)
    }

    /// The round trip between two nodes, in milliseconds.
    package func roundTrip(_ one: Int, _ other: Int) -> UInt64 {
        regions[one] == regions[other] ? 0 : roundTrip
    }

    /// One way of a round trip in nanoseconds, with 20 % jitter from 64 uniform bits.
    package static func delay(of roundTrip: UInt64, _ bits: UInt64) -> UInt64 {
        roundTrip * (400_000 + bits.multipliedFullWidth(by: 200_001).high)
    }

    /// The nanoseconds until TCP has delivered a packet.
    ///
    /// `isBusy`: whether a next packet follows within 100 ms and shows the first loss early.
    package func streamDelay(
        of roundTrip: UInt64,
        isBusy: Bool,
        _ generator: inout SeededGenerator
    ) -> UInt64 {
        var (waited, timeout, isFirst) = (UInt64(0), roundTrip + 200, isBusy)
        while loss.contains(generator.next()) {
            waited += isFirst ? roundTrip + 100 : timeout
            if !isFirst { timeout *= 2 }
            isFirst = false
        }
        return waited * 1_000_000 + Self.delay(of: roundTrip, generator.next())
    }
}
