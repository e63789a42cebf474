/// Turns the swarm's time into dates.
///
/// The swarm's time passes only while managers run, and never jumps, so no wrong clock ends a wait
/// early. Schedules and users need the date, which is that time plus an offset. The offset changes
/// when all managers were off, or their clocks were set.
package struct SwarmCalendar: Hashable, Sendable {
    /// A change of the offset.
    package struct Step: Hashable, Sendable {
        /// The swarm's time from which it counts.
        package var since: Timestamp
        /// The date at that time.
        package var date: Timestamp

        /// Takes the same moment by both clocks.
        package init(since: Timestamp, date: Timestamp) { (self.since, self.date) = (since, date) }

        fileprivate var offset: Duration { date.duration(since: since) }
    }

    private static let stepsMax = 256
    /// A smaller step back changes no earlier date, so that no scheduled run is repeated.
    private static let correctionMin = Duration.seconds(60)

    /// The oldest first; before them, the swarm's time is the date.
    package var steps: [Step] = []

    /// Creates a calendar without an offset.
    package init() {}

    private var offset: Duration { steps.last?.offset ?? .zero }

    /// The date at a time of the swarm; if clocks were ahead then, the corrected one.
    package func date(at time: Timestamp) -> Timestamp {
        if steps.isEmpty || time == .zero { return time }
        let then = steps.last { $0.since <= time }?.offset ?? .zero
        return time.advanced(by: then - offset > Self.correctionMin ? offset : then)
    }

    /// The swarm's time at a date that is now or later.
    package func time(at date: Timestamp) -> Timestamp { date.advanced(by: .zero - offset) }

    /// The object's versions, with dates.
    package func dated(_ meta: Meta) -> Meta {
        var new = meta
        (new.createdAt, new.updatedAt) = (date(at: meta.createdAt), date(at: meta.updatedAt))
        return new
    }

    /// The last time up to `now` at which the date was within a range; nil if it never was.
    func lastTime(within dates: ClosedRange<Timestamp>, before now: Timestamp) -> Timestamp? {
        var end = now
        for step in steps.reversed() + [Step(since: .zero, date: .zero)] {
            let last = min(max(end, step.since), dates.upperBound.advanced(by: .zero - step.offset))
            if last >= step.since, last.advanced(by: step.offset) >= dates.lowerBound {
                return last
            }
            end = step.since
        }
        return nil
    }

    /// Adds a step, and forgets the smallest older one if there are too many.
    mutating func add(_ step: Step) {
        steps.removeAll { $0.since >= step.since }
        steps.append(step)
        guard steps.count > Self.stepsMax else { return }
        let sizes = zip(steps, steps.dropFirst().dropLast()).map {
            max($0.offset - $1.offset, $1.offset - $0.offset)
        }
        if let place = sizes.min().flatMap(sizes.firstIndex) { steps.remove(at: place + 1) }
    }
}

extension ClusterState {
    /// How far a manager's clock may be behind the swarm's calendar while it issues certificates.
    private static let issuerLagMax = Duration.seconds(24 * 3600)

    /// Before rules version 5 it has no offset.
    package var calendar: SwarmCalendar { cluster?.value.calendar ?? SwarmCalendar() }

    /// Why a manager whose clock shows this date issues no certificate: its grace would be over at once.
    package func refusalToSign(at date: Timestamp) -> SessionRefusal? {
        guard calendar.date(at: requests.newestTime).duration(since: date) > Self.issuerLagMax
        else { return nil }
        return SessionRefusal(
            .later,
            "the leader's clock is more than a day behind; synchronise the managers' clocks"
        )
    }

    /// For how long managers have run since a certificate has expired.
    func timeRun(after validity: ClosedRange<Timestamp>) -> Duration {
        let now = requests.newestTime
        // Twice, since `refusalToSign` knows the swarm's time only by its last request.
        let dates =
            validity
            .lowerBound...max(
                validity.upperBound,
                validity.lowerBound.advanced(by: Self.issuerLagMax * 2)
            )
        // The calendar has never shown the dates of a certificate whose issuer's clock was ahead.
        let last =
            calendar.lastTime(within: dates, before: now)
            ?? calendar.lastTime(
                within: min(.zero, dates.upperBound)...dates.upperBound,
                before: now
            )
        return now.duration(since: last ?? .zero)
    }

    /// The cluster's version stays, so that `docker swarm update` is not out of sequence.
    mutating func setCalendar(_ step: SwarmCalendar.Step, _ stamp: Stamp) throws(Rejection) {
        guard rulesVersion >= .calendar, var new = cluster?.value else {
            throw .stale("the swarm has no calendar yet")
        }
        new.calendar.add(step)
        write(new, stamp)
    }
}
