/// While the start order holds an update back, a slot goes on with the last version that ran in it.
extension TaskSlot {
    var lastRun: Shared<SwarmTask>? { tasks.last { $0.value.hasRun } }
}

extension ClusterState {
    /// Whether a new task can get the spec of an earlier one.
    func canRepeat(_ task: SwarmTask, of service: Service) -> Bool {
        let template = task.template.value
        guard rulesVersion >= .projects, task.service == service.id,
            let container = template.spec.container
        else { return false }
        let (old, new) = (template.serviceAnnotations, service.spec.annotations)
        // After a take-over, its folders may no longer have the data.
        let hasFolders =
            old.projectNode == new.projectNode && old.projectFolder == new.projectFolder
            || MountedFolders(template.spec) == MountedFolders(service.spec.task)
        return hasFolders
            && template.networkIDs.allSatisfy { networks[$0]?.value.isPendingDelete == false }
            && container.secrets.allSatisfy { SecretID($0.id).flatMap { secrets[$0] } != nil }
            && container.configs.allSatisfy { ConfigID($0.id).flatMap { configs[$0] } != nil }
    }

    /// The service with the spec of one of its tasks, but with today's placement and login.
    func service(_ service: Shared<Service>, asIn id: TaskID) throws(Rejection) -> Shared<Service> {
        guard let task = task(id), canRepeat(task, of: service.value) else {
            throw .stale("the spec of task \(id) cannot run again")
        }
        var template = task.template.value
        template.spec.placement = service.value.spec.task.placement
        if var container = template.spec.container,
            let login = service.value.spec.task.container?.login(for: container.image)
        {
            container.registryAuth = login
            template.spec.runtime = .container(container)
        }
        return service.changed {
            $0.template = template == task.template.value ? task.template : Shared(template)
            $0.specVersion = task.specVersion
        }
    }
}

extension ContainerSpec {
    /// The stored credentials, if they are for the registry of this image.
    package func login(for other: String) -> String? {
        ImageReference.registry(of: image) == ImageReference.registry(of: other)
            ? registryAuth : nil
    }
}

extension ServicePlan {
    /// The task whose spec the slot's new tasks get; nil if they get the service's.
    mutating func original(in slot: TaskSlot) -> Shared<SwarmTask>? {
        guard !rule.isJob, awaitsOrder(slot), let last = slot.lastRun,
            state.canRepeat(last.value, of: service),
            !slot.standing.contains(where: { isCurrent($0) && isReleased($0) })
        else { return nil }
        return last
    }

    func repeatsOriginal(_ task: Shared<SwarmTask>) -> Bool {
        progress.original.map { $0.value.specVersion == task.value.specVersion } ?? false
    }

    /// Whether a task that has not started has a version that must not start.
    mutating func hasHeldVersion(_ task: Shared<SwarmTask>, in slot: TaskSlot) -> Bool {
        guard progress.hasOrder, !isReleased(task),
            task.value.specVersion != slot.lastRun?.value.specVersion
        else { return false }
        return progress.original != nil || task.value.observed >= .assigned && !isCurrent(task)
    }

    private func isReleased(_ task: Shared<SwarmTask>) -> Bool {
        task.value.desired >= goal && task.value.observed >= .assigned
    }
}
