/// The leader's work for the `SwarmCalendar`: it proposes a step when the managers' clocks ask for one.
struct CalendarKeeper: Sendable {
    private static let stepMin = Duration.milliseconds(100)
    /// Managers compare their clocks within this time after an election.
    private static let comparison = Duration.seconds(10)

    /// The time before this term; nil once clocks were compared in it.
    private var before: Timestamp?
    private var wanted: SwarmCalendar.Step?

    init(after before: Timestamp) { self.before = before }

    mutating func note(_ date: Timestamp, at time: Timestamp) {
        // The first step of a term is the time that no manager ran, so it counts for the whole term.
        let begin = before.take()?.advanced(by: .nanoseconds(1)) ?? time
        let since = time.duration(since: begin) < Self.comparison ? begin : time
        wanted = .init(since: since, date: date.advanced(by: since.duration(since: time)))
    }

    mutating func proposal(for state: ClusterState) -> Command? {
        guard let step = wanted, state.cluster != nil,
            state.calendar.time(at: step.date).differs(from: step.since, byOver: Self.stepMin)
        else {
            wanted = nil
            return nil
        }
        return .setCalendar(step)
    }
}
