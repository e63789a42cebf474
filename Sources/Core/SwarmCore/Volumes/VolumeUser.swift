/// A mount whose data is on one node.
package struct DataMount: Hashable, Sendable {
    /// What the swarm's default means for a mount.
    enum Default: Hashable, Sendable {
        /// It does not pin this mount, but may have pinned the volume for another service.
        case unused
        /// It alone pins this mount.
        case pins
        /// The service's label says that no such pin holds it.
        case waived
    }

    /// The volume's name, or the path of a bind mount.
    package var name: String
    package var isWritten: Bool
    /// Whether this service pins it; another one may too.
    package var isPinned: Bool
    /// Whether the spec names a path, which may lie on a file system that nodes share.
    var isFolder = false
    var swarmDefault = Default.unused

    /// Whether its volume gets a record even if no other task has written to it.
    var isOwner: Bool { isWritten || isPinned }
}

extension DataMount {
    init(folder: String) {
        self.init(name: folder, isWritten: true, isPinned: false, isFolder: true)
    }

    /// Whether it is a bind mount that no label pins.
    var isDefaultFolder: Bool { swarmDefault == .pins && name.isPath }
}

/// A service as a user of local volumes.
package struct VolumeUser: Sendable {
    let service: Shared<Service>
    /// Whether it has one task at most.
    let isSingle: Bool
    private let local: LocalMounts
    /// Whether the swarm's default pins what it writes.
    private let pinsByDefault: Bool
    private let swarmDefault: DataMount.Default
    /// Whether it pins its bind mounts too; a project's stay on one node by a constraint.
    private let pinsFolders: Bool

    /// Reads the mounts of the service's current spec, or those of an earlier `template`.
    package init(
        _ service: Shared<Service>,
        _ template: Shared<TaskTemplate>? = nil,
        in state: ClusterState
    ) {
        self.service = service
        let (template, labels) = (
            template ?? service.value.template, service.value.spec.annotations.labels
        )
        let isCurrent =
            template === service.value.template && state.services[service.value.id] === service
        local =
            (isCurrent ? state.serviceMounts[service.value.id] : nil)
            ?? LocalMounts(template.value.spec, labels)
        switch service.value.spec.mode {
        case .replicated(let count), .replicatedJob(_, let count): isSingle = count <= 1
        default: isSingle = false
        }
        let (spec, isOn) = (service.value.spec, state.volumes.common.isPinnedByDefault)
        guard state.rulesVersion >= .keptData else {
            (pinsByDefault, swarmDefault, pinsFolders) = (isSingle && isOn, .unused, false)
            return
        }
        pinsByDefault =
            isOn && spec.mode?.isByNode != true && local.policy == .preferred && !local.failsOver
        swarmDefault = local.failsOver ? .waived : pinsByDefault ? .pins : .unused
        pinsFolders = pinsByDefault && !local.folders.isEmpty && !spec.annotations.isProject
    }

    /// The mounts as the spec has them, with templates.
    var sources: [DataMount] { withDefault(pinsFolders ? local.all + local.folders : local.all) }

    private func withDefault(_ mounts: [DataMount]) -> [DataMount] {
        guard pinsByDefault || swarmDefault == .waived else { return mounts }
        return mounts.map {
            var mount = $0
            if pinsByDefault { mount.isPinned = mount.isOwner }
            if mount.isPinned || swarmDefault == .waived { mount.swarmDefault = swarmDefault }
            return mount
        }
    }

    var name: String { service.value.name }
    /// By its label.
    package var policy: VolumePolicy { local.policy }
    var failsOver: Bool { swarmDefault == .waived }
    var isJob: Bool { service.value.spec.mode?.isJob == true }
    var isGlobal: Bool { service.value.spec.mode?.isByNode == true }

    /// Its local volumes in its first slot, whatever its label says.
    var volumeNames: [String] {
        let all = local.volumes.map { DataMount(name: $0, isWritten: false, isPinned: false) }
        return expanded(all, inSlot: isGlobal ? 0 : 1).map(\.name)
    }

    /// The mounts of one slot's tasks.
    package func mounts(inSlot slot: UInt64) -> [DataMount] { expanded(sources, inSlot: slot) }

    /// The mount of one slot's tasks that has this name.
    package func mount(_ name: String, inSlot slot: UInt64) -> DataMount? {
        let some = local.candidates(for: name) + (pinsFolders ? local.folders(for: name) : [])
        return expanded(withDefault(some), inSlot: slot).first { $0.name == name }
    }

    private func expanded(_ sources: [DataMount], inSlot slot: UInt64) -> [DataMount] {
        guard local.hasTemplates else { return sources }
        var task = SwarmTask(
            id: .none,
            meta: Meta(),
            template: service.value.template,
            service: service.value.id,
            slot: slot
        )
        task.jobIteration = service.value.jobStatus?.iteration
        return local.expanded(sources, for: task)
    }
}

extension ClusterState {
    /// The service of a task with the task's own mounts; nil if it has none.
    package func volumeUser(of task: SwarmTask) -> VolumeUser? {
        guard task.template.value.hasMounts, let service = task.service.flatMap({ services[$0] })
        else { return nil }
        return VolumeUser(service, task.template, in: self)
    }

    /// The service that has this name now.
    package func volumeUser(named name: String) -> VolumeUser? {
        findService(named: name).map { VolumeUser($0, in: self) }
    }

    /// The service behind a use; nil if it was removed or no longer mounts the volume.
    func active(_ use: VolumeUse) -> (user: VolumeUser, mount: DataMount)? {
        guard let user = volumeUser(named: use.slot.service),
            let mount = user.mount(use.name, inSlot: use.slot.slot)
        else { return nil }
        return (user, mount)
    }

    /// The tasks on a node that may have a container with one of these volumes.
    package func liveTasks(mounting names: [String], on node: NodeID) -> [SwarmTask] {
        let names = Set(names)
        return tasks(on: node).filter { task in
            guard task.isLive, task.observed >= .assigned, task.template.value.hasMounts else {
                return false
            }
            let mounts = LocalMounts(task.template.value.spec, Labels())
            return mounts.names(mounts.volumes, for: task).contains(where: names.contains)
        }
    }
}
