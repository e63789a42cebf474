/// Why a leadership has ended, as one member has seen it.
package enum LeaderLoss: Hashable, Sendable {
    /// The leader has sent nothing for an election timeout.
    case silent
    /// The leader's process has ended.
    case ended
    case handedOver
    /// Another member has begun a later term.
    case election
    /// This member led, and no majority answered it.
    case noMajority
    /// This member led, and its disk was slow or full.
    case disk
    /// This member led, and was removed.
    case removed
}
