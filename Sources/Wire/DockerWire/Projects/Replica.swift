package import JSONWire
package import SwarmCore

/// A replica of a project's service under Compose's name, with the task that stands for it now.
///
/// Paths, filters and bodies all find their task here. A manager knows all replicas from their
/// `ProjectSlot`, and a worker knows those of its own tasks.
package struct Replica: Sendable {
    package let name: String
    /// The one that runs, or else the last one that has started.
    package let task: SwarmTask

    /// Returns nil for a slot that has never had a container.
    package init?(_ slot: ProjectSlot) {
        guard let task = slot.task else { return nil }
        self.init(slot.name, task)
    }

    private init(_ name: String, _ task: SwarmTask) {
        self.name = name
        self.task = task
    }

    /// The id of the task's container on its node.
    package var container: String { task.status.container?.id ?? "" }

    /// Those among a worker's tasks, or the one with a name; a global service's counts as the first.
    package static func all(in assignment: Assignment, named wanted: String? = nil) -> [Replica] {
        var byName: [String: [SwarmTask]] = [:]
        for (_, task) in assignment.tasks where task.observed >= .starting {
            let service = task.template.value.serviceAnnotations
            guard service.isProject, case let name = service.containerName(max(task.slot, 1)),
                name == wanted ?? name
            else { continue }
            byName[name, default: []].append(task)
        }
        return byName.keys.sorted().compactMap { name in
            TaskName.current(among: byName[name] ?? []).map { Replica(name, $0) }
        }
    }
}

/// The places in a request's body that name other containers.
package enum ContainerReferences {
    /// The body of `containers/create` or of `networks/NAME/connect`, with each name that `resolve` knows replaced.
    package static func replacing(in body: JSONValue, by resolve: (String) -> String?) -> JSONValue
    {
        func replaced(_ text: String, at place: Int) -> JSONValue {
            var parts = text.split(separator: ":", omittingEmptySubsequences: false).map {
                String($0)
            }
            guard place < parts.count, let id = resolve(parts[place]) else { return .string(text) }
            parts[place] = id
            return .string(parts.joined(separator: ":"))
        }
        var body = body
        if let name = body["Container"]?.stringValue { body["Container"] = replaced(name, at: 0) }
        guard var host = body["HostConfig"] else { return body }
        for key in ["NetworkMode", "PidMode", "IpcMode"] {
            if let mode = host[key]?.stringValue { host[key] = replaced(mode, at: 1) }
        }
        if host["VolumesFrom"].isSet {
            host["VolumesFrom"] = .array(host["VolumesFrom"].texts.map { replaced($0, at: 0) })
        }
        body["HostConfig"] = host
        return body
    }

    /// The names in those places.
    package static func names(in body: JSONValue) -> [String] {
        var names: [String] = []
        _ = replacing(in: body) {
            names.append($0)
            return nil
        }
        return names
    }
}
