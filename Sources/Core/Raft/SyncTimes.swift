package import Base

/// How long the syncs of a member's disk take.
package struct SyncTimes: Hashable, Sendable {
    /// The time in milliseconds from which a sync is slow.
    private static let slowMilliseconds: UInt64 = 1_000
    /// The slow syncs in a row after which the disk stays slow.
    private static let lastingCount = 3
    /// How long in milliseconds the last sync tells about a disk that has nothing more to write.
    private static let memoryMilliseconds: UInt64 = 300_000

    /// The time of the last sync in milliseconds.
    package private(set) var last: UInt64 = 0
    /// The number of slow syncs so far, and the time of the latest in milliseconds.
    package private(set) var slowCount = 0
    package private(set) var lastSlow: UInt64 = 0
    private var slowInRow = 0
    private var endedAt = Moment.zero

    package init() {}

    /// Records a sync that has ended at `now`.
    package mutating func note(milliseconds: UInt64, at now: Moment) {
        let isSlow = milliseconds >= Self.slowMilliseconds
        slowInRow = isSlow ? slowInRow + 1 : 0
        if isSlow { (slowCount, lastSlow) = (slowCount + 1, milliseconds) }
        (last, endedAt) = (milliseconds, now)
    }

    /// Whether the latest syncs were all slow.
    package func staysSlow(at now: Moment) -> Bool {
        slowInRow >= Self.lastingCount
            && now < endedAt.advanced(milliseconds: Self.memoryMilliseconds)
    }
}
