package import Base

/// What a manager knows of its swarm's time, without trusting its own clock.
///
/// All deadlines in the state are times, and time never goes back. So a leader continues from the last
/// request that it has applied. The `SwarmCalendar` moves only as far as two managers' clocks agree; a
/// manager that is alone has no second one to ask. Before rules version 5, the time itself moves.
package struct SwarmTime: Sendable {
    /// Clocks that differ by less agree.
    package static let tolerance = Duration.seconds(1)

    /// Never ahead of the leader's clock, and exact after a request that was applied without delay.
    private var clock = ClusterClock(time: .zero, at: .zero)
    /// Nil under older rules.
    private var calendar: SwarmCalendar?
    private var isLeading = false
    /// Whether this manager is the only voter.
    package private(set) var isAlone = true

    package init() {}

    /// Call it after each applied entry.
    package mutating func note(
        _ state: ClusterState,
        isAlone: Bool,
        isLeading: Bool = false,
        at now: Moment
    ) {
        clock.note(
            isLeading && !self.isLeading ? state.newestTime : state.requests.newestTime,
            at: now
        )
        (self.isAlone, self.isLeading) = (isAlone, isLeading)
        calendar = state.cluster?.value.calendar
    }

    /// The time for this manager's commands, and for the start of its leader term.
    package func time(calendar date: Timestamp, at now: Moment) -> Timestamp {
        isAlone && calendar == nil ? max(date, clock.time(at: now)) : clock.time(at: now)
    }

    /// The date that the leader has to follow at the swarm's `time`; nil if two clocks agree on none.
    ///
    /// `other`: of an entry from another manager, which is its date if `isDate`, or else its time.
    package func agreed(
        _ own: Timestamp,
        _ other: Timestamp,
        isDate: Bool,
        at time: Timestamp
    ) -> Timestamp? {
        guard isDate || calendar == nil else { return nil }
        let date = calendar?.date(at: time) ?? time
        let middle = [own, other, date].sorted()[1]
        return middle.differs(from: date, byOver: Self.tolerance) ? middle : nil
    }
}
