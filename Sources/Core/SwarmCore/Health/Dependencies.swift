import DequeModule

/// The order in which services start and stop, by `depends_on` or the label `waggle.after`.
///
/// It has one function for each direction: `awaited` says what a start waits for, and `stopTime` how
/// long a stop waits. Both ask `ServiceStatus`, so they agree with the deploy and the doctor on what
/// is healthy. The scheduler and `ServicePlan` hold tasks back by their answers.
///
/// Only a new version waits without a limit. A version that has run before must not be kept down by
/// a failed migration or a crashing database, so it waits only for what is on its way.
struct Dependencies {
    /// Why a task is about to start.
    enum Start {
        /// It is a service's first task, or the first of an update.
        case newVersion
        /// `waggle project start` has ended a stop.
        case resumption
        /// The task before it has ended, as by a reboot.
        case replacement
    }

    /// The longest wait of a replacement, from the time at which its node has prepared it.
    static let replacementMax = Duration.seconds(120)
    /// `docker stack rm` removes the services one by one, with shorter pauses than this.
    private static let removalPause = Duration.seconds(1)

    private let state: ClusterState

    init(_ state: ClusterState) { self.state = state }

    // MARK: Starts

    /// The service that a start waits for; nil if it may go ahead.
    func awaited(by service: Service, for start: Start) -> (name: String, text: String)? {
        if start == .resumption, !hasJustResumed(service) { return nil }
        var seen: Set<String> = []
        var open = Deque(service.conditions)
        while let (name, isStartEnough) = open.popFirst() {
            guard seen.insert(name).inserted || start == .newVersion else { continue }
            guard let other = state.service(named: name).map({ ServiceStatus($0, in: state) })
            else {
                if start == .newVersion { return (name, "waiting for \(name) to be created") }
                continue
            }
            if start == .newVersion {
                if let goal = unmetGoal(of: other, isStartEnough: isStartEnough) {
                    return (name, goal)
                }
            } else if other.service.isStopped || serves(other, isStartEnough: isStartEnough) {
                continue
            } else if start == .resumption ? !other.isAtRest : isOnItsWay(other) {
                return (name, "waiting for \(name)")
            } else if start == .resumption {
                open += other.service.conditions
            }
        }
        return nil
    }

    /// Whether a service's replacements keep the order; those of a stack do not.
    static func ordersReplacements(of service: Service) -> Bool {
        service.spec.annotations.labels[ServiceLabel.after] != nil
            && service.spec.annotations.isProject && service.spec.mode?.isJob != true
    }

    /// Whether a prepared replacement has to wait now.
    func holds(_ task: SwarmTask, of service: Service, at time: Timestamp) -> Bool {
        guard Self.ordersReplacements(of: service), let ready = task.time(since: .ready),
            time < ready.advanced(by: Self.replacementMax)
        else {
            return false
        }
        return awaited(by: service, for: .replacement) != nil
    }

    private func hasJustResumed(_ service: Service) -> Bool {
        guard let since = service.history?.resumedAt else { return false }
        return state.countTasks(of: service.id) {
            $0.value.isStanding || $0.value.meta.createdAt >= since
        } == 0
    }

    private func unmetGoal(of other: ServiceStatus, isStartEnough: Bool) -> String? {
        let name = other.service.name
        if isStartEnough { return other.hasStarted ? nil : "waiting for \(name) to start" }
        if other.rule.isJob {
            return other.isComplete ? nil : "waiting for the job \(name) to complete"
        }
        return other.isHealthy ? nil : "waiting for \(name) to have a healthy task"
    }

    /// Whether a task of any version meets the condition now.
    private func serves(_ other: ServiceStatus, isStartEnough: Bool) -> Bool {
        other.slots.contains { slot in
            if isStartEnough { return slot.place.standing.contains(where: \.value.hasStarted) }
            return !other.rule.isJob && slot.server?.status == .healthy
        }
    }

    /// Whether a service has a task that is starting, or is itself waiting in this order.
    private func isOnItsWay(_ other: ServiceStatus) -> Bool {
        !other.rule.isJob
            && other.slots.contains { slot in
                switch slot.status {
                case .starting, .restarting, .waiting(.predecessor), .waiting(.transfer),
                    .waiting(.pull), .waiting(.nextStep):
                    slot.presence == .expected && !other.isCrashing(slot)
                case .waiting(.order), .waiting(.move), .waiting(.placement), .waiting(.data),
                    .waiting(.node),
                    .healthy, .unhealthy, .paused, .stopping, .lost, .completed, .failed, .stopped:
                    false
                }
            }
    }

    // MARK: Stops

    /// Until when a stopped or removed service keeps its tasks for those that depend on it, as with `docker compose down`.
    ///
    /// The answer may change with the state, and is in the past if nothing is to wait for.
    func stopTime(of service: Service, at time: Timestamp) -> Timestamp {
        let own = service.spec.annotations
        guard service.isPendingDelete else {
            let stopping = dependents(of: own).filter(\.isStopped)
            return stopping.contains(where: { other in
                runs(other) { state.stopFailure(of: $0, other, at: time) == nil }
            }) ? time.advanced(by: 1) : .zero
        }
        guard own.isProject else { return .zero }
        let stack = state.members(ofStack: own.stack).map(\.value)
        let removed = stack.filter(\.isPendingDelete)
        let lastRemoval = removed.map(\.meta.updatedAt).max() ?? .zero
        // A removed job is forgotten at once, and may have linked two services. So those that start first stop last.
        let waiting = stack.filter { other in
            let needed = other.spec.annotations.dependencies
            return (own.dependencies.isEmpty ? !needed.isEmpty : needed.contains(own.name))
                && other.meta.createdAt <= service.meta.updatedAt
                && runs(other) { !$0.isLost(in: state) }
        }
        if waiting.isEmpty { return .zero }
        guard waiting.contains(where: \.isPendingDelete) else {
            return lastRemoval.advanced(by: Self.removalPause)
        }
        return removed.reduce(lastRemoval) { $0.advanced(by: $1.stopLimit) }
    }

    private func runs(_ service: Service, where counts: (SwarmTask) -> Bool) -> Bool {
        state.sharedTasks(of: service.id).contains { $0.value.isServing && counts($0.value) }
    }

    /// The services of its stack that depend on a service, also through others.
    private func dependents(of own: Annotations) -> [Service] {
        let stack = state.services(inStack: own.stack).map {
            (service: $0.value, needs: $0.value.spec.annotations.dependencies)
        }
        var found: [Service] = []
        var seen: Set = [own.name]
        var open = [own.name]
        while let name = open.popLast() {
            for (other, needs) in stack
            where needs.contains(name) && seen.insert(other.name).inserted {
                found.append(other)
                open.append(other.name)
            }
        }
        return found
    }
}
