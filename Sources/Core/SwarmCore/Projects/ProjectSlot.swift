import Base

/// One replica of a project's service, which Compose sees as one container through all of its tasks.
package struct ProjectSlot: Sendable {
    /// In Docker's words.
    package enum Condition: String, Sendable {
        case created, running, paused
        /// Between two tasks, or on a node that is down.
        case restarting
        case exited
    }

    /// All ids begin with it, so that requests for other containers need no search.
    private static let idPrefix = "5107"

    package let service: Service
    /// From 1.
    package let number: UInt64
    /// The task that runs, or else the last one that has started.
    package private(set) var task: SwarmTask?
    package internal(set) var condition = Condition.exited
    /// That of the task's container, if it runs.
    private var container: SlotStatus?
    /// The node of a global service's slot.
    private let node: NodeID?

    /// `slot`: nil for the one entry of a service without tasks.
    fileprivate init(
        _ service: Service,
        _ slot: ServiceStatus.Slot?,
        number: UInt64,
        in state: ClusterState
    ) {
        self.service = service
        self.number = number
        node = slot?.place.node
        guard let slot else { return }
        let started = slot.place.tasks.map(\.value).filter {
            $0.hasStarted && $0.status.container != nil
        }
        let running = started.filter { $0.isLive && SlotStatus($0, in: state) != .lost }
        task = running.last { $0.id == slot.server?.task.id } ?? running.last ?? started.last
        if let task, !running.isEmpty {
            container = SlotStatus(container: task)
            condition = container == .paused ? .paused : .running
        } else if task?.isLive == true
            || !service.isStopped && !service.isPendingDelete && !slot.status.isOver
        {
            condition = task == nil ? .created : .restarting
        }
    }

    /// As Compose would call the container.
    package var name: String { service.spec.annotations.containerName(number) }

    /// No engine has this id, so no request that would change the container reaches one.
    package var id: String {
        Self.id(of: service, at: node.map { "\($0)" } ?? "\(number)", parts: 4)
    }

    /// The beginning of the id of a slot, whose `place` is its node or its number; each part has 15 digits.
    fileprivate static func id(of service: Service, at place: String, parts: UInt64) -> String {
        let bytes = Array("\(service.name) \(place)".utf8)
        return (0..<parts).reduce(idPrefix) { text, part in
            text
                + String(
                    SipHash(key: 0, 0).value(bytes, bytes.indices, and: part) | 1 << 63,
                    radix: 16
                ).dropFirst()
        }
    }

    /// Docker's word; nil unless it runs and is known to have a check.
    package var health: String? {
        let hasCheck = task?.template.value.spec.container?.hasHealthCheck == true
        return switch container {
        case .unhealthy: "unhealthy"
        case .healthy: hasCheck ? "healthy" : nil
        case .starting, .waiting: hasCheck ? "starting" : nil
        case .paused, .restarting, .stopping, .lost, .completed, .failed, .stopped, nil: nil
        }
    }

    /// By the swarm's time.
    package var startedAt: Timestamp? { task?.time(since: .starting) }

    /// The mounts of its task, with the names that its volumes have.
    package var mounts: [Mount] {
        guard let task, var mounts = task.template.value.spec.container?.mounts else { return [] }
        for (index, name) in LocalMounts(task.template.value.spec, Labels()).names(
            mounts.map(\.source),
            for: task
        ).enumerated() { mounts[index].source = name }
        return mounts
    }

    fileprivate static func mayBeID(_ text: String) -> Bool {
        text.utf8.count >= 12 && text.hasPrefix(idPrefix)
    }
}

extension ClusterState {
    /// The slots of one project, or of all.
    package func slots(ofProject project: String?) -> [ProjectSlot] {
        services.filter {
            $1.value.isOfProject
                && $1.value.spec.annotations.stack == project ?? $1.value.spec.annotations.stack
        }.flatMap { slots(of: $1.value) }
    }

    /// The slots with this name, or with an id that begins so.
    package func slots(named text: String) -> [ProjectSlot] {
        if ProjectSlot.mayBeID(text) {
            let found = services.filter { $1.value.isOfProject && mayHave($1.value, id: text) }
                .flatMap { slots(of: $1.value) }.filter { $0.id.hasPrefix(text) }
            if !found.isEmpty { return found }
        }
        if text.utf8.count == 64 { return [] }
        let isNumbered = text.utf8.last { !(48...57).contains($0) } == UInt8(ascii: "-")
        return services.filter {
            $1.value.spec.annotations.labels[ServiceLabel.projectContainer] == text
                || isNumbered && text.hasPrefix($1.value.spec.annotations.stack + "-")
        }.filter(\.value.value.isOfProject).flatMap { slots(of: $1.value) }.filter {
            $0.name == text
        }
    }

    /// The slot whose container has started or ended by a change, with the task as it is now.
    package func slotEvent(
        for change: Change
    ) -> (slot: ProjectSlot, task: SwarmTask, hasStarted: Bool, hasEnded: Bool)? {
        guard case .task(let step) = change.content, let old = step.old, let new = step.new,
            old.value.isLive,
            new.value.template.value.serviceAnnotations.isProject,
            new.value.status.container != nil,
            old.value.hasStarted ? !new.value.isLive : new.value.hasStarted,
            let service = new.value.service.flatMap(service)
        else { return nil }
        let task = new.value
        let slot =
            task.slot > 0
            ? ProjectSlot(service, nil, number: task.slot, in: self)
            : slots(of: service).first { $0.task?.node == task.node }
        return slot.map { ($0, task, !old.value.hasStarted, !task.isLive) }
    }

    /// Rules out most services without making their slots, since Compose inspects each container by its id.
    private func mayHave(_ service: Service, id text: String) -> Bool {
        if service.spec.mode?.isByNode == true { return true }
        return Set(sharedTasks(of: service.id).map(\.value.slot) + [1]).contains { number in
            let start = ProjectSlot.id(of: service, at: "\(number)", parts: 1)
            return zip(start.utf8, text.utf8).allSatisfy(==)
        }
    }

    private func slots(of service: Service) -> [ProjectSlot] {
        let isByNode = service.spec.mode?.isByNode == true
        let tasks = sharedTasks(of: service.id).filter {
            $0.value.desired != .remove || $0.value.isServing
        }
        let places = ServiceStatus(
            service,
            places: TaskSlot.places(tasks, byNode: isByNode),
            in: self
        ).slots.filter {
            $0.presence == .expected || $0.place.tasks.contains(where: \.value.isLive)
        }
        // Without an entry, `docker compose down -v` would go on to the volumes.
        if places.isEmpty { return [ProjectSlot(service, nil, number: 1, in: self)] }
        return places.enumerated().map {
            ProjectSlot(service, $1, number: isByNode ? UInt64($0) + 1 : $1.place.slot, in: self)
        }
    }
}
