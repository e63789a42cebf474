package import Base

/// The calendar time of one leader term.
///
/// It continues from the newest time in the state, and does not jump with the machine's clock.
///
/// It is never behind times that other managers wrote, and each turn has its own time, so events
/// are ordered.
package struct ClusterClock: Sendable {
    private var time: Timestamp
    private var moment: Moment

    init(time: Timestamp, at moment: Moment) {
        self.time = time
        self.moment = moment
    }

    package func time(at now: Moment) -> Timestamp {
        let passed = now > moment ? now.nanoseconds - moment.nanoseconds : 0
        return time.advanced(by: .nanoseconds(Int64(clamping: passed)))
    }

    /// The time of a turn: later than that of the previous one.
    mutating func tick(at now: Moment) -> Timestamp {
        time = time(at: now).advanced(by: .nanoseconds(1))
        moment = max(moment, now)
        return time
    }

    /// Advances the clock to the time of a write, if that is later.
    mutating func note(_ written: Timestamp, at now: Moment) {
        if written <= time(at: now) { return }
        time = written
        moment = max(moment, now)
    }

    func moment(of time: Timestamp) -> Moment {
        // The difference of two times fits only without a sign.
        let ahead =
            time > self.time ? UInt64(bitPattern: time.nanoseconds &- self.time.nanoseconds) : 0
        let (sum, overflow) = moment.nanoseconds.addingReportingOverflow(ahead)
        return overflow ? .distantFuture : Moment(nanoseconds: sum)
    }
}
