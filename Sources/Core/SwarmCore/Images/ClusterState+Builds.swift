import Base

/// A successor that needs its predecessor's port or room gets no node until that task has stopped.
///
/// So its build is first copied to that task's node, which says in its description how far it is.
extension NodeDescription {
    /// What the node says of a build that a successor of one of its tasks waits for.
    package subscript(note build: ImageBuild) -> BuildStatus? {
        get {
            engine?.labels[InternalLabel.buildPrefix + build.shortDigest].map { BuildStatus($0) }
        }
        set {
            engine?.labels[InternalLabel.buildPrefix + build.shortDigest] = newValue?.description
        }
    }
}

extension ClusterState {
    /// The build that the node of an old task needs before the task may make room.
    func nextBuild(after old: SwarmTask) -> ImageBuild? {
        guard let spec = old.service.flatMap({ find($0) })?.value.spec,
            let builds = spec.task.container?.builds,
            builds != old.template.value.spec.container?.builds,
            let node = old.node.flatMap({ find($0) })?.value,
            let build = node.build(among: builds), node.mayHoldCode(of: spec)
        else { return nil }
        return build
    }

    /// Why an old task does not make room yet; nil if its node needs no build, or has it.
    func missingBuild(after old: SwarmTask) -> (text: String, isProgress: Bool)? {
        guard let build = nextBuild(after: old), let node = old.node.flatMap({ find($0) })?.value
        else { return nil }
        let note = node.description?[note: build] ?? .told("waiting for a copy of the image")
        return note == .present
            ? nil : ("\(node.callName): \(note)", BuildStatus.isProgress(note.description))
    }

    /// The running tasks of a service whose successors in an update have no node.
    func predecessors(in service: Service) -> [(old: SwarmTask, new: TaskID)] {
        let tasks = sharedTasks(of: service.id)
        guard tasks.contains(where: \.value.awaitsRoom) else { return [] }
        return TaskSlot.places(tasks, byNode: service.spec.mode == .global).flatMap { place in
            guard let new = place.tasks.last, new.value.awaitsRoom else {
                return [(old: SwarmTask, new: TaskID)]()
            }
            return place.standing.filter(\.value.isServing).map { ($0.value, new.id) }
        }
    }

    /// Why successors in a service's update wait for its build, by their ids.
    package func buildWaits(of id: ServiceID) -> [TaskID: String] {
        guard let service = find(id)?.value, service.spec.task.container?.build != nil else {
            return [:]
        }
        var all: [TaskID: String] = [:]
        for (old, new) in predecessors(in: service) { all[new] = missingBuild(after: old)?.text }
        return all
    }
}

extension SwarmTask {
    var awaitsRoom: Bool { observed < .assigned && cause == .updated && isStanding }
}
