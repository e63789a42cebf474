import SwarmCore

/// What the manual promises for schedules and start order, without the leader's code.
///
/// A simulated service waits for one other at most, and a simulated job is due every minute.
enum LabelJudge {
    private static let minute: Int64 = 60_000_000_000

    /// Whether the awaited service has a running task, or has completed.
    static func mayStart(_ service: Service, in state: ClusterState) -> Bool {
        isAwaitedUp(service, state) { _, _ in true }
    }

    /// The same with a task of its current spec, which leaves no reason to wait.
    static func mustStart(_ service: Service, in state: ClusterState) -> Bool {
        isAwaitedUp(service, state) { task, other in
            task.template.value.spec == other.spec.task
                && task.template.value.endpoint == other.template.value.endpoint
        }
    }

    private static func isAwaitedUp(
        _ service: Service,
        _ state: ClusterState,
        counts: (SwarmTask, Service) -> Bool
    ) -> Bool {
        guard let name = service.spec.annotations.labels[ServiceLabel.after] else { return true }
        guard let other = state.service(named: name) else { return false }
        let tasks = state.tasks(of: other.id)
        let run = tasks.filter { $0.jobIteration == other.jobStatus?.iteration }
        let complete = run.filter { $0.observed == .complete }
        switch other.spec.mode {
        case .replicatedJob(_, let total): return Set(complete.map(\.slot)).count >= total
        case .globalJob: return !run.isEmpty && Set(complete.map(\.node)) == Set(run.map(\.node))
        default:
            return tasks.contains {
                $0.observed == .running && $0.desired == .running && counts($0, other)
            }
        }
    }

    /// Why a run must not start in this state; nil if it may.
    static func flaw(ofRun status: JobStatus, of job: Service, in state: ClusterState) -> String? {
        let last = job.jobStatus?.lastExecution ?? job.meta.createdAt
        if state.calendar.date(at: status.lastExecution ?? .zero).nanoseconds / minute <= state
            .calendar.date(at: last).nanoseconds / minute
        {
            return "starts before it is due"
        }
        let busy = state.tasks(of: job.id).first { task in
            let node = task.node.flatMap(state.node)
            return task.isHere && task.jobIteration == job.jobStatus?.iteration
                && node?.status.state == .ready && node?.spec.availability != .drain
        }
        return busy.map { "starts while its task \($0.id) still runs" }
    }
}

extension Service {
    var hasSchedule: Bool { spec.annotations.labels[ServiceLabel.schedule] != nil }
}
