import Base

/// Why an object is not in its desired state: a code for programs, a text for people, and the
/// start time.
package struct Reason: Hashable, Sendable {
    /// Snapshots store the numbers, so they are never reused.
    package enum Code: UInt16, Hashable, Sendable {
        /// No object has it.
        case unknown = 0
        case noFreeAddress = 1
        case noFreeSubnet = 2
        case noFreeNetworkNumber = 3
        case noFreePort = 4
        case portTaken = 5
        case subnetTaken = 6
        case networkMissing = 7
        case networkWaits = 8
        case serviceWaits = 9
        case noNodeFits = 10
        case waitsForOldTask = 11
        case waitsForDelay = 12
        /// A paused update, or a task that waits for the services in `waggle.after`.
        case updateWaits = 13
        case nodeSilent = 14
        case quorum = 15
        case removalWaits = 16
        case waitsForAllocation = 17
        case waitsForNode = 18
        case waitsForAgent = 19
        /// Tasks ended as often as the restart policy allows and are not restarted.
        case givenUp = 30
        case waitsForHome = 31
    }

    /// Seconds before the text may be renewed, since its figures change all the time.
    static let renewalSeconds: Int64 = 30

    /// Each of a service's waiting tasks has a text, which may quote its spec.
    package static let textBytesMax = 2_000

    package var code: Code
    package var text: String
    package var since: Timestamp

    package init(_ code: Code, _ text: String, since: Timestamp) {
        self.code = code
        self.text = text.clipped(to: Self.textBytesMax)
        self.since = since
    }

    /// Whether a reason that is made from this text says the same.
    func has(_ other: String) -> Bool { text == other.clipped(to: Self.textBytesMax) }

    /// When the text may be renewed.
    var renewal: Timestamp { since.advanced(by: Self.renewalSeconds) }
}
