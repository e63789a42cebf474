package import Base

/// Counts the replies to each client network within a second, in a table of fixed size.
///
/// A network is a /24 or a /56. Networks that share a place in the table share their limit, and a
/// secret seed keeps clients from choosing that.
package struct ReplyRate: Sendable {
    private static let placeBits: UInt64 = 12

    private let seed: UInt64
    private var places = [(second: UInt32, count: UInt32)](repeating: (0, 0), count: 1 << placeBits)

    /// Takes a random number.
    package init(seed: UInt64) { self.seed = seed | 1 }

    /// Counts a reply, and returns whether it is within the limit; it allocates nothing.
    package mutating func admits(_ client: IPAddress, limit: UInt32, at now: Moment) -> Bool {
        let network: UInt64 =
            switch client {
            case .v4(let address): UInt64(address.value >> 8)
            // A socket for both families shows IPv4 clients in this form.
            case .v6(let address) where address.high == 0: address.low >> 8
            case .v6(let address): address.high >> 8
            }
        let place = Int(((network &+ 1) &* seed) >> (64 - Self.placeBits))
        let second = UInt32(truncatingIfNeeded: now.nanoseconds / 1_000_000_000)
        if places[place].second != second { places[place] = (second, 0) }
        guard places[place].count < limit else { return false }
        places[place].count += 1
        return true
    }
}
