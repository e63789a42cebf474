import Base

/// Which tasks start the container of an earlier one, so that its files and its log last.
///
/// That is so for a project's replicas, as under Compose, and for a container with volumes that have
/// no name. The plan only gives the new task its `origin`. The scheduler sends it to that container's
/// node, and waits for that node while there is hope. If it has to choose another one, the task loses
/// its origin, and no later one goes back to the old container.
extension ServicePlan {
    /// The `origin` of a slot's new task.
    func origin(in slot: TaskSlot, _ cause: TaskCause) -> TaskID? {
        guard state.rulesVersion >= .keptData, cause != .rebalanced,
            let last = slot.containerKeeper?.value
        else { return nil }
        let runsBeside = cause == .updated && startsFirst(cause) && last.isStanding
        let template = progress.original?.value.template ?? service.template
        let isSame =
            last.template === template
            || last.template.value.containerPart == template.value.containerPart
        return isSame && !runsBeside ? last.containerTask : nil
    }

    /// Whether a task stays in its slot although its node is down.
    mutating func awaitsReturn(of node: Node, for task: Shared<SwarmTask>) -> Bool {
        guard node.spec.availability != .drain, isCurrent(task) || repeatsOriginal(task) else {
            return false
        }
        if task.value.isOnlyRun, state.rulesVersion >= .keptData { return true }
        guard let limit = state.returnLimit(of: node, for: service) else { return false }
        wait(until: limit)
        return time < limit
    }
}

extension TaskSlot {
    /// The last task that may have started a container, if the next one may start that again.
    var containerKeeper: Shared<SwarmTask>? {
        tasks.last(where: \.value.mayHaveStarted).flatMap { $0.value.keepsContainer ? $0 : nil }
    }
}

extension SwarmTask {
    /// Whether a later task may start its container again.
    package var keepsContainer: Bool {
        origin != nil || status.container?.hasOwnVolumes == true
            || template.value.serviceAnnotations.isProject
    }

    /// A node that is silent may have started it without saying so.
    fileprivate var mayHaveStarted: Bool {
        guard observed >= .assigned, desired > .ready else { return false }
        return isLive || hasRun || observed == .orphaned || origin != nil || status.container != nil
    }
}

extension ClusterState {
    /// How long a project's single replica waits for a node that has shut down in order.
    private static let returnTimeout = Duration.seconds(300)

    /// Until when a service's task waits for a node that is away; nil if it fails over as any other.
    ///
    /// A node that shuts down in order says that its engine has stopped before it falls silent.
    func returnLimit(of node: Node, for service: Service) -> Timestamp? {
        guard node.description?.problem != nil, service.spec.annotations.isProject,
            service.spec.mode == .replicated(replicas: 1), rulesVersion >= .keptData,
            node.level >= .keptData
        else { return nil }
        return node.awaySince?.advanced(by: Self.returnTimeout)
    }

    /// The node that can start the container of a task's origin again.
    func containerNode(of task: SwarmTask) -> NodeID? {
        guard task.origin != nil,
            let node = task.node ?? tasks(sharingContainerWith: task).first?.node
        else { return nil }
        return nodes[node]?.value.level ?? .first >= .keptData ? node : nil
    }

    /// The tasks that have or had the same container as this one, oldest first.
    package func tasks(sharingContainerWith task: SwarmTask) -> [SwarmTask] {
        guard let service = task.service, task.keepsContainer else { return [task] }
        return tasks(of: service, slot: task.slot)
            .filter { $0.containerTask == task.containerTask && $0.observed >= .assigned }
            .sorted { $0.isBefore($1, byNode: false) }
    }
}

extension TaskTemplate {
    /// What a container is created from; its files are written again at each start.
    fileprivate var containerPart: TaskTemplate {
        var part = self
        part.serviceAnnotations = Annotations()
        part.spec.placement = nil
        part.spec.restart = nil
        guard var container = spec.container else { return part }
        container.registryAuth = nil
        container.labels[ServiceLabel.projectDependencies] = nil
        for index in container.secrets.indices {
            container.secrets[index].id = ""
            container.secrets[index].name = ""
        }
        for index in container.configs.indices {
            container.configs[index].id = ""
            container.configs[index].name = ""
        }
        part.spec.runtime = .container(container)
        return part
    }
}
