/// A job that runs on a schedule; all that is known of its runs follows from the state.
///
/// A run is an iteration of the job whose number follows from the minute that it was due. So two
/// leaders that start the same run start it once.
package struct ScheduledJob {
    /// Above the numbers of log entries, which the iterations of deployments have.
    private static let firstIteration: UInt64 = 1 << 48

    private let service: Service
    private let schedule: Schedule
    private let zone: TimeZoneRule
    private let calendar: SwarmCalendar
    /// The tasks of all runs that the history has.
    private let runs: [Shared<SwarmTask>]
    /// Those of the current run.
    private let places: [TaskSlot]
    private let state: ClusterState
    /// Whether a task of the last run is still to run or to end.
    package let isRunning: Bool

    /// Returns nil for a service without a schedule.
    package init?(_ service: Service, in state: ClusterState) {
        let labels = service.spec.annotations.labels
        guard let mode = service.spec.mode, mode.isJob,
            let schedule = labels[ServiceLabel.schedule].flatMap({ try? Schedule($0) })
        else { return nil }
        self.service = service
        self.schedule = schedule
        var zone = labels[ServiceLabel.zoneRule].flatMap { TimeZoneRule($0) } ?? .utc
        zone.exceptions = ZoneChanges(labels[ServiceLabel.zoneChanges] ?? "")
        self.zone = zone
        calendar = state.calendar
        let iteration = service.jobStatus?.iteration ?? .zero
        runs = state.sharedTasks(of: service.id).filter {
            $0.value.jobIteration?.raw ?? 0 >= Self.firstIteration
        }
        let rows = state.sharedTasks(of: service.id).filter { $0.value.jobIteration == iteration }
        places = TaskSlot.places(rows, byNode: mode.isByNode)
        self.state = state
        isRunning =
            iteration.raw >= Self.firstIteration
            && ServiceStatus(service, places: places, in: state).hasOpenRun
    }

    /// Nil if no run has started since the job was deployed or changed.
    package var lastStart: Timestamp? {
        service.jobStatus.flatMap {
            $0.iteration.raw >= Self.firstIteration ? $0.lastExecution : nil
        }
    }

    /// The last run with its date, also if the job was changed afterwards.
    package var lastRun: (start: Timestamp, hasFailed: Bool)? {
        let newest = runs.compactMap(\.value.jobIteration).max()
        let rows = runs.filter { $0.value.jobIteration == newest }
        guard let start = lastStart ?? rows.map(\.value.meta.createdAt).min() else { return nil }
        let places =
            lastStart == nil
            ? TaskSlot.places(rows, byNode: service.spec.mode == .globalJob) : places
        return (
            calendar.date(at: start),
            !isRunning
                && ServiceStatus(service, places: places, in: state).slots.contains {
                    $0.status != .completed
                }
        )
    }

    var hasTasks: Bool { !places.isEmpty }

    /// The date at which the next run is due, if the last one has ended by then.
    ///
    /// Times that passed during the last run are skipped. After an outage this is in the past, and
    /// the one run that follows moves it to the future.
    package var nextStart: Timestamp? {
        let ends = places.compactMap { $0.tasks.last?.value.status.appliedAt }
        // After a clock was set back, the later time may have the earlier date.
        let since =
            (ends + [service.jobStatus?.lastExecution ?? .zero]).map(calendar.date).max() ?? .zero
        return schedule.next(after: since, in: zone)
    }

    /// The next start that is not in the past.
    package func nextStart(after time: Timestamp) -> Timestamp? {
        schedule.next(after: time, in: zone)
    }

    /// The status that starts a run; `due` is nil for one that a user starts.
    package func status(ofRunDue due: Timestamp?, at time: Timestamp) -> JobStatus {
        var status = JobStatus()
        let last =
            (runs.compactMap(\.value.jobIteration) + [service.jobStatus?.iteration ?? .zero]).max()
            ?? .zero
        let minute = UInt64(clamping: (due ?? .zero).nanoseconds / 60_000_000_000)
        status.iteration = Version(max(Self.firstIteration + minute, last.raw + 1))
        status.lastExecution = time
        return status
    }
}

extension ServicePlan {
    /// How long nodes may join a run of a global job.
    private static let joiningSeconds: Int64 = 30

    /// Starts the next run of a scheduled job when it is due; returns whether a run needs planning.
    mutating func followSchedule(_ places: [TaskSlot]) -> Bool {
        guard let job = ScheduledJob(service, in: state) else { return true }
        if job.isRunning { return true }
        if let due = job.nextStart {
            guard state.calendar.time(at: due) > time else {
                propose(.setJobStatus(service.id, job.status(ofRunDue: due, at: time)))
                return false
            }
            wait(until: state.calendar.time(at: due))
        }
        if let start = job.lastStart,
            !job.hasTasks || time < start.advanced(by: Self.joiningSeconds)
        {
            return true
        }
        for place in places {
            for row in ofThisRun(place).tasks
            where !row.value.isLive && SlotStatus(row.value, in: state) != .completed {
                stop(row)
            }
        }
        return false
    }
}
