package import Base

/// How long a manager that failed waits before it is started again.
///
/// The pause doubles with each failure, up to 16 seconds. A manager that ran for longer than a
/// minute begins with the shortest one: its failure has nothing to do with the last one.
package struct RestartPause {
    private static let shortest: UInt64 = 1000
    private static let longest: UInt64 = 16_000
    private static let soundAfter: UInt64 = 60_000

    private var milliseconds = shortest
    private var startedAt: Moment

    /// `now`: when the manager was started first.
    package init(at now: Moment) { startedAt = now }

    /// The pause in milliseconds for a manager that failed at `now` and is started again after it.
    package mutating func next(at now: Moment) -> UInt64 {
        if startedAt.advanced(milliseconds: Self.soundAfter) <= now { milliseconds = Self.shortest }
        defer { milliseconds = min(2 * milliseconds, Self.longest) }
        startedAt = now.advanced(milliseconds: milliseconds)
        return milliseconds
    }
}
