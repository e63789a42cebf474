/// Whether and when a slot gets another task after one that ended by itself.
///
/// Each task carries the number of consecutive ends before it, so no other history is needed. A
/// task that has run long enough is proven and resets the count. The delay doubles while tasks
/// fail soon after their start. As in SwarmKit, a policy with a window counts only the restarts
/// within it.
struct RestartRule: Sendable {
    static let delayDefault = Duration.seconds(5)
    /// That of a project, as under Compose.
    private static let projectDelay = Duration.milliseconds(100)
    /// The limit of the doubled delay.
    ///
    /// A longer delay in the policy stays as it is. It is short because many stacks wait for their
    /// database by failing.
    static let delayMax = Duration.seconds(30)
    /// The most tasks of a slot that are kept beyond the history's limit, to count them in a window.
    private static let attemptsKeptMax: UInt64 = 100
    /// The minimum delay between two starts from the second consecutive end on.
    static let delayMin = Duration.seconds(1)
    /// How long a task must run to be proven if the policy has no window.
    static let provenAfter = Duration.seconds(60)

    enum Verdict: Hashable, Sendable {
        case never(isGivenUp: Bool)
        case again(at: Timestamp, restarts: UInt32, TaskCause)
    }

    let policy: RestartPolicy
    let isJob: Bool
    /// Whether it is a project's service that sets no delay.
    private let startsQuickly: Bool

    init(_ spec: ServiceSpec) {
        policy = spec.task.restart ?? RestartPolicy()
        isJob = spec.mode?.isJob ?? false
        startsQuickly = policy.delay == nil && spec.annotations.isProject
    }

    /// The earliest start of the task, after the restart delay.
    func start(of task: Shared<SwarmTask>) -> Timestamp {
        task.value.meta.createdAt.advanced(by: delay(of: task))
    }

    /// About when the first of the consecutive failed tasks before this one was created.
    ///
    /// It assumes that each has lasted as long as this one.
    func firstAttempt(before task: Shared<SwarmTask>) -> Timestamp {
        let (created, count) = (task.value.meta.createdAt, min(task.value.restarts, 100))
        if count < 2 { return created }
        let end = task.value.isLive ? created : task.value.times.last?.time ?? created
        let lifetime = max(end.duration(since: created) - delay(of: task), .zero)
        let all = (1..<count).reduce(Duration.zero) {
            $0 + min(delay(after: $1, task.value.cause) + lifetime, Self.provenAfter)
        }
        return created.advanced(by: .zero - all)
    }

    private func delay(of task: Shared<SwarmTask>) -> Duration {
        delay(after: task.value.restarts, task.value.cause)
    }

    private func delay(after restarts: UInt32, _ cause: TaskCause) -> Duration {
        if restarts == 0 { return .zero }
        let base = startsQuickly ? Self.projectDelay : policy.delay ?? Self.delayDefault
        if restarts == 1 { return base }
        if cause == .ended { return max(base, Self.delayMin) }
        var delay = startsQuickly ? base : max(base, Self.delayMin)
        let limit = max(base, Self.delayMax)
        for _ in 1..<min(restarts, 32) where delay < limit { delay = delay * 2 }
        return min(delay, limit)
    }

    /// Decides what follows the last task of a slot, which has ended by itself.
    func verdict(after task: Shared<SwarmTask>, in place: TaskSlot) -> Verdict {
        if task.value.isRepeated { return .again(at: .zero, restarts: 0, .wanted) }
        switch policy.condition {
        case .none: return .never(isGivenUp: false)
        case .onFailure where task.value.observed == .complete: return .never(isGivenUp: false)
        case .any where isJob && task.value.observed == .complete: return .never(isGivenUp: false)
        default: break
        }
        // A restart from outside uses up none of a project's attempts.
        if task.value.outsideStop == .interrupted,
            task.value.template.value.serviceAnnotations.isProject
        {
            return .again(at: start(of: task), restarts: task.value.restarts, .ended)
        }
        let next = successor(of: task)
        if policy.attemptsMax > 0, next.restarts > policy.attemptsMax,
            !hasWindow || attempts(in: place).count >= policy.attemptsMax
        {
            return .never(isGivenUp: true)
        }
        return .again(at: start(of: task), restarts: next.restarts, next.cause)
    }

    /// Whether a slot of a job is complete or given up.
    func isOver(_ place: TaskSlot) -> Bool {
        guard place.standing.isEmpty, let last = place.tasks.last, last.value.hasEndedByItself,
            case .never = verdict(after: last, in: place)
        else { return false }
        return true
    }

    private var hasWindow: Bool { policy.window ?? .zero > .zero }

    /// The latest restarts within the window before the last task's last change, up to the limit.
    ///
    /// The history has to keep them.
    func attempts(in place: TaskSlot) -> [TaskID] {
        guard let window = policy.window, hasWindow, let end = place.tasks.last?.value.times.last
        else { return [] }
        return place.tasks.suffix(Int(min(policy.attemptsMax, Self.attemptsKeptMax))).filter {
            $0.value.restarts > 0 && $0.value.meta.createdAt.advanced(by: window) > end.time
        }
        .map(\.id)
    }

    /// The restart count and cause of the task's successor, whatever the policy says.
    func successor(of task: Shared<SwarmTask>) -> (restarts: UInt32, cause: TaskCause) {
        let window = policy.window ?? .zero
        let ran = time(running: task)
        let isProven = ran >= Self.provenAfter
        let countsAnew = window > .zero ? ran >= window : isProven && policy.attemptsMax == 0
        let restarts = countsAnew ? 0 : task.value.restarts
        return (
            restarts == .max ? .max : restarts + 1,
            task.value.observed == .complete || isProven ? .ended : .failed
        )
    }

    /// For how long a task ran until its last change.
    func time(running task: Shared<SwarmTask>) -> Duration {
        guard let start = task.value.times.first(where: { $0.state == .running })?.time,
            let end = task.value.times.last?.time, end > start
        else { return .zero }
        return end.duration(since: start)
    }
}
