import Base
import SwarmCore

/// Invariants of a cluster at rest: after a time without events in which all nodes were
/// reachable.
extension ClusterChecks {
    mutating func checkRest(of world: ClusterWorld) {
        let state = world.state
        for service in state.allServices { check(service, state) }
        for task in state.allTasks { check(task, state) }
        for network in state.allNetworks {
            expect(
                .removalsComplete,
                !network.isPendingDelete,
                "network \(network.name) never goes",
                [network.name]
            )
        }
        for agent in world.agents { check(agent, state) }
        checkAddresses(state)
        checkVersions(state)
    }

    // MARK: Services

    private mutating func check(_ service: Service, _ state: ClusterState) {
        let name = service.id.description
        expect(.removalsComplete, !service.isPendingDelete, "service \(name) never goes", [name])
        if service.isPendingDelete { return }
        let tasks = state.tasks(of: service.id).filter { $0.desired < .shutdown }
        let standing = tasks.filter { $0.isLive }
        let isWaiting = standing.contains { $0.observed < .assigned }
        let status = service.updateStatus?.state ?? .completed
        expect(
            .wantedTasksRun,
            status != .updating && status != .rollbackStarted,
            "the update of service \(name) finds no end",
            [name]
        )
        let serving = service.mayPassOver ? standing.withoutPassedOver : standing
        switch service.spec.mode {
        case _ where service.hasSchedule: checkLastRun(of: service, state)
        case .replicated(let replicas): checkSlots(service, serving, Int(replicas))
        case .global: checkNodes(service, serving, state)
        case .replicatedJob(_, let completions):
            let slots = Set(completed(of: service, state).map(\.slot))
            expect(
                .wantedTasksRun,
                slots.count == Int(completions) || service.mayGiveUp || isWaiting,
                "job \(name) shall end \(completions) times and has \(slots.count)",
                [name]
            )
        case .globalJob: checkJobs(service, state)
        case nil: break
        }
        for task in standing { check(task, of: service, state) }
    }

    private mutating func checkSlots(_ service: Service, _ tasks: [SwarmTask], _ replicas: Int) {
        let name = service.id.description
        let slots = Set(tasks.map(\.slot))
        expect(
            .wantedTasksRun,
            slots.count == tasks.count,
            "of service \(name) one slot has two tasks that shall run",
            [name]
        )
        // Only a service whose restart policy gives up may lack tasks.
        expect(
            .wantedTasksRun,
            tasks.count == replicas || (tasks.count < replicas && service.mayGiveUp),
            "service \(name) shall have \(replicas) tasks and has \(tasks.count)",
            [name]
        )
    }

    private mutating func checkNodes(
        _ service: Service,
        _ tasks: [SwarmTask],
        _ state: ClusterState
    ) {
        let name = service.id.description
        for node in state.allNodes {
            let own = tasks.count { $0.node == node.id }
            let fits = PlacementJudge.flaw(of: node, for: service.spec.task) == nil
            let isKept = node.spec.availability == .pause && node.status.state == .ready
            expect(
                .wantedTasksRun,
                own == (fits ? 1 : 0) || (own == 0 && service.mayGiveUp) || (own == 1 && isKept),
                "global service \(name) has \(own) tasks on \(node.id)",
                [name, node.id.description]
            )
        }
    }

    private func completed(of service: Service, _ state: ClusterState) -> [SwarmTask] {
        state.tasks(of: service.id).filter {
            $0.observed == .complete && $0.jobIteration == service.jobStatus?.iteration
        }
    }

    /// A job has completed on each node that may run it.
    private mutating func checkJobs(_ service: Service, _ state: ClusterState) {
        let nodes = Set(completed(of: service, state).compactMap(\.node))
        for node in state.allNodes
        where PlacementJudge.flaw(of: node, for: service.spec.task) == nil {
            let tasks = state.tasks(of: service.id).filter { $0.node == node.id && $0.isLive }
            expect(
                .wantedTasksRun,
                nodes.contains(node.id) || service.mayGiveUp || !tasks.isEmpty,
                "job \(service.id) has not ended on \(node.id)",
                [service.id.description, node.id.description]
            )
        }
    }

    /// The task runs, or no node can take it.
    private mutating func check(_ task: SwarmTask, of service: Service, _ state: ClusterState) {
        count(.wantedTasksRun)
        if task.observed == .running, task.desired == .running { return }
        let subjects = [task.id.description, service.id.description]
        guard task.observed == .pending else {
            return fail(
                .wantedTasksRun,
                "task \(task.id) of \(service.id) stays \(task.observed.name), "
                    + "wanted \(task.desired.name)",
                subjects
            )
        }
        let free = state.allNodes.first { node in
            (task.node == nil || task.node == node.id)
                && state.lets(task, runOn: node.id)
                && PlacementJudge.flaw(of: node, for: task.template.value.spec) == nil
                && ClusterCount.Load(node, state.tasks(on: node.id)).hasRoom(for: service)
        }
        if let free, !state.awaitsChoice(task, of: service) {
            fail(
                .wantedTasksRun,
                "task \(task.id) of \(service.id) waits for a node, while \(free.id) could have it",
                subjects + [free.id.description]
            )
        }
    }

    // MARK: Tasks and nodes

    private mutating func check(_ task: SwarmTask, _ state: ClusterState) {
        let subjects = [task.id.description]
        expect(
            .removalsComplete,
            task.desired != .remove,
            "task \(task.id) is to be erased and stays",
            subjects
        )
        expect(
            .removalsComplete,
            task.service.map { state.find($0) != nil } ?? true,
            "task \(task.id) is of no service",
            subjects
        )
        expect(
            .wantedTasksRun,
            !task.isLive || task.desired < .shutdown,
            "task \(task.id) never stops",
            subjects
        )
    }

    private mutating func check(_ agent: ClusterAgent, _ state: ClusterState) {
        let running = agent.jobs.filter { $0.value.state == .running }.map(\.key)
        let known = state.tasks(on: agent.id).filter { $0.observed == .running }.map(\.id)
        expect(
            .nodesAgree,
            running == known.sorted(),
            "\(agent.name) runs \(running.count) tasks, the state says \(known.count)",
            [agent.name]
        )
    }

    // MARK: Addresses

    private mutating func checkAddresses(_ state: ClusterState) {
        let audit = AllocationAudit(of: state)
        expect(
            .nothingLeaks,
            audit.findings.isEmpty,
            "\(audit.findings.count) errors in the books: \(audit.findings.prefix(3))"
        )
        for node in state.allNodes {
            var needed: Set<NetworkID> = []
            if let ingress = state.ingress { needed.insert(ingress) }
            for task in state.tasks(on: node.id) where task.isLive {
                for place in task.attachments where !place.addresses.isEmpty {
                    needed.insert(place.network)
                }
            }
            expect(
                .nothingLeaks,
                Set(node.attachments.map(\.network)) == needed,
                "\(node.id) has addresses on \(node.attachments.count) networks and needs "
                    + "\(needed.count)",
                [node.id.description]
            )
        }
    }
}

extension Service {
    /// Whether its restart policy may leave it with fewer tasks than wanted.
    var mayGiveUp: Bool {
        guard let policy = spec.task.restart else { return false }
        return policy.condition != .any || policy.attemptsMax > 0
    }

    /// Whether its last update may have ended although some slots do not have the new spec.
    fileprivate var mayPassOver: Bool {
        let isBack = updateStatus?.state == .rollbackCompleted
        guard let config = isBack ? spec.rollback : spec.update else { return false }
        return config.failureAction == .proceed || config.failureRatioMax > 0
    }
}

extension [SwarmTask] {
    /// Without tasks that wait for a node while another task still serves in their slot.
    fileprivate var withoutPassedOver: [SwarmTask] {
        filter { task in
            task.observed >= .assigned
                || !contains {
                    $0.observed == .running && $0.slot == task.slot
                        && (task.slot > 0 || $0.node == task.node)
                }
        }
    }
}
