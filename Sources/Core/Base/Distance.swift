/// The round trip to another machine, and the time limits that follow from it.
///
/// TCP repeats a lost packet after about one round trip and doubles that wait for each further loss,
/// while everything behind the packet waits too. So a limit that suits a local network has to grow
/// by several round trips. On a local network nothing is added.
package struct Distance: Hashable, Comparable, Sendable {
    /// The kernel's measurement includes delayed acknowledgements of this length, in milliseconds.
    private static let localMax: UInt64 = 50
    /// Limits stop growing here, so that a failure is always found soon.
    private static let roundTripMax: UInt64 = 450

    /// The round trip beyond that of a local network, in milliseconds.
    package let milliseconds: UInt64

    /// A machine on the same network, or one that was not measured yet.
    package static let local = Distance(roundTripMilliseconds: 0)

    /// Takes a smoothed round trip.
    package init(roundTripMilliseconds roundTrip: UInt64) {
        milliseconds = min(max(roundTrip, Self.localMax), Self.roundTripMax) - Self.localMax
    }

    /// How much longer than on a local network a connection may stall, in milliseconds.
    package var stallMilliseconds: UInt64 { 10 * milliseconds }

    /// The milliseconds without an acknowledgement after which a connection counts as lost.
    ///
    /// An idle connection is asked once a second, and at 5 % loss five questions in a row do not fail.
    package var silenceMilliseconds: UInt64 { min(6_000 + 4 * stallMilliseconds, 20_000) }

    package static func < (left: Self, right: Self) -> Bool {
        left.milliseconds < right.milliseconds
    }
}
