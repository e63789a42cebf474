package import Base

/// What a manager knows of its swarm's time, without trusting its own calendar.
///
/// All deadlines in the state are times, and time never goes back. A leader whose calendar is ahead
/// would therefore expire them for good. So it continues from the last request that it has applied.
/// The time jumps only as far as two managers' calendars agree (`Leader.Input.calendar`). A manager
/// that is alone has no second one to ask.
package struct SwarmTime: Sendable {
    /// Never ahead of the leader's clock, and exact after a request that was applied without delay.
    private var clock = ClusterClock(time: .zero, at: .zero)
    private var isAlone = true

    package init() {}

    /// Call it after each applied entry; `isAlone`: whether this manager is the only voter.
    package mutating func note(_ state: ClusterState, isAlone: Bool, at now: Moment) {
        clock.note(state.requests.newestTime, at: now)
        self.isAlone = isAlone
    }

    /// The time for this manager's commands, and for the start of its leader term.
    package func time(calendar: Timestamp, at now: Moment) -> Timestamp {
        isAlone ? max(calendar, clock.time(at: now)) : clock.time(at: now)
    }

    /// The time that two managers' calendars have reached, if the swarm's `time` is behind it.
    package static func agreed(
        _ one: Timestamp,
        _ other: Timestamp,
        after time: Timestamp
    ) -> Timestamp? {
        min(one, other) > time.advanced(by: 1) ? min(one, other) : nil
    }
}
