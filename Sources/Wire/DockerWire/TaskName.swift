package import JSONWire
package import SwarmCore

/// What a user writes for a task.
package enum TaskName: Hashable, Sendable {
    /// `SERVICE.PLACE`, where the place is a slot, or the id or hostname of a node.
    ///
    /// A dot and the beginning of the task's id may follow.
    case place(service: String, String)
    /// The beginning of the id of a task or of its container.
    case id(String)

    /// Returns nil for a text that cannot be one.
    package init?(_ text: String) {
        let name = text.first == "/" ? text.dropFirst() : text[...]
        if let dot = name.firstIndex(of: ".") {
            self = .place(service: String(name[..<dot]), String(name[dot...].dropFirst()))
        } else if name.utf8.count >= LocalContainers.shortID {
            self = .id(String(name))
        } else {
            return nil
        }
    }

    /// The task that is meant on a manager.
    package func task(in state: ClusterState) -> SwarmTask? {
        let tasks =
            switch self {
            case .place(let name, _): state.service(named: name).map { state.tasks(of: $0.id) }
            case .id(let id) where id.allSatisfy(\.isHexDigit): state.allTasks
            case .id(let id): TaskID(id).map { state.tasks(prefix: $0) }
            }
        return task(among: tasks ?? []) { state.node($0)?.hostname }
    }

    /// The current one of the tasks with this name.
    package func task(among tasks: [SwarmTask], hostname: (NodeID) -> String?) -> SwarmTask? {
        Self.current(among: tasks.filter { !$0.isAttachment && names($0, hostname) })
    }

    /// Of the tasks with a container, the one that runs, or else the newest.
    static func current(among tasks: [SwarmTask]) -> SwarmTask? {
        func rank(_ task: SwarmTask) -> (Int, Int, Timestamp, Timestamp) {
            // A successor that waits for its restart delay has written nothing yet.
            // Workers know only the time of the status.
            (
                task.observed == .running ? 1 : 0, task.observed >= .starting ? 1 : 0,
                task.meta.createdAt, task.status.time
            )
        }
        return tasks.filter { $0.status.container != nil }.max { rank($0) < rank($1) }
    }

    private func names(_ task: SwarmTask, _ hostname: (NodeID) -> String?) -> Bool {
        switch self {
        case .id(let id): return isID(of: task) || task.status.container?.id.hasPrefix(id) == true
        case .place(let service, let place):
            guard service == task.template.value.serviceAnnotations.name else { return false }
            if place == task.place { return true }
            if task.dockerSlot == 0, place == task.node.flatMap(hostname) { return true }
            if task.slot > 0, place == "\(task.dockerSlot)" { return true }
            let words = place.split(separator: ".")
            return words.count == 2 && TaskName(String(words[1]))?.isID(of: task) == true
        }
    }

    /// Whether it is the id of the task itself.
    package func isID(of task: SwarmTask) -> Bool {
        if case .id(let id) = self { "\(task.id)".hasPrefix(id) } else { false }
    }
}

extension SwarmTask {
    /// The slot as Docker counts: those of jobs begin at 0, and clients wait for that one.
    var dockerSlot: UInt64 { jobIteration != nil && slot > 0 ? slot - 1 : slot }

    fileprivate var place: String { dockerSlot == 0 ? node?.description ?? "" : String(dockerSlot) }

    /// As `docker service ps` prints it.
    package var shortName: String { "\(template.value.serviceAnnotations.name).\(place)" }

    /// The same with the hostname of its node, if it has one, in place of that node's id.
    func name(on hostname: String?) -> String {
        guard dockerSlot == 0, let hostname, hostname != "" else { return shortName }
        return "\(template.value.serviceAnnotations.name).\(hostname)"
    }

    /// The answer to a client that inspects a container by the id of this task.
    ///
    /// `docker exec` and `docker logs` stop if that fails. But `docker inspect TASK` asks the same
    /// first, and has to print the task. So this is the task, with the one field that `logs` reads.
    package func asContainer(in state: ClusterState) -> JSONValue {
        var writer = TaskWriter(state)
        var json = writer.json(self)
        json["Config"] = ["Tty": .bool(template.value.spec.container?.hasTerminal ?? false)]
        // A template fails at a missing key.
        json["Slot"] = .integer(dockerSlot)
        for key in ["Message", "Err"] where json["Status"]?[key] == nil {
            json["Status"]?[key] = ""
        }
        return json
    }
}
