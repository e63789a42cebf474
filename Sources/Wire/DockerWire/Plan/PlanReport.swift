package import JSONWire
package import SwarmCore

/// What `waggle plan` prints: the difference between two states, and what becomes of the tasks.
package struct PlanReport {
    /// Something that a user creates, as the user wrote it.
    private struct Object {
        let kind: String
        let name: String
        let id: String
        let spec: JSONValue
    }

    private let before: ClusterState
    private let after: ClusterState
    private let time: Timestamp

    /// `after`: the state with the command's writes, before a leader has seen them.
    package init(before: ClusterState, after: ClusterState, at time: Timestamp) {
        (self.before, self.after, self.time) = (before, after, time)
    }

    /// The document of `waggle plan --json`; `refused`: the errors that the command got.
    package func json(refused: [String]) -> JSONValue {
        var json = objectChanges()
        let hasNodeChanges = after.allNodes.map(\.spec) != before.allNodes.map(\.spec)
        func matters(_ service: Service) -> Bool {
            guard let old = before.service(service.id) else { return true }
            return old.spec != service.spec || old.jobStatus != service.jobStatus
                || old.isPendingDelete != service.isPendingDelete
                || hasNodeChanges && service.spec.mode?.isJob != true
        }
        let services = Set(after.allServices.filter(matters).map(\.id))
        let tasks = TaskForecast(before: before, after: after, services: services, at: time)
        for (key, list) in tasks.lists { json[key] = .array(list) }
        json["changes"] = .bool(json.objectValue?.contains { $0.value != [] } ?? false)
        (json["refused"], json["complete"]) = (.strings(refused), .bool(tasks.isComplete))
        return json
    }

    private func objectChanges() -> JSONValue {
        let (old, new) = (Self.objects(in: before), Self.objects(in: after))
        let known = Dictionary(old.map { ($0.id, $0) }) { first, _ in first }
        let kept = Set(new.map(\.id))
        func json(_ object: Object) -> JSONValue {
            ["kind": .string(object.kind), "name": .string(object.name)]
        }
        let changed = new.compactMap { object -> JSONValue? in
            guard let old = known[object.id], old.spec != object.spec,
                case let fields = FieldChange.all(from: old.spec, to: object.spec), !fields.isEmpty
            else { return nil }
            var json = json(object)
            json["fields"] = .array(fields.map(\.json))
            return json
        }
        return [
            "created": .array(new.filter { known[$0.id] == nil }.map(json)),
            "changed": .array(changed),
            "removed": .array(old.filter { !kept.contains($0.id) }.map(json)),
        ]
    }

    private static func objects(in state: ClusterState) -> [Object] {
        var all = state.allNetworks.filter { !$0.isPendingDelete }.map {
            Object(kind: "network", name: $0.spec.annotations.name, id: "\($0.id)", spec: [:])
        }
        for file in state.files(.secret) + state.files(.config) where !file.isRevision {
            let shown = state.shown(file)
            var spec = shown.json["Spec"] ?? [:]
            spec["Data"] = .base64(shown.content.data)
            all.append(
                Object(
                    kind: file.kind.rawValue,
                    name: file.annotations.name,
                    id: file.id,
                    spec: spec
                )
            )
        }
        for service in state.allServices where service.isShown {
            var spec = state.shown(service.spec).withDefaults
            if var container = spec.task.container {
                container.build = service.spec.task.container?.build
                spec.task.runtime = .container(container)
            }
            func name(_ target: String) -> String {
                NetworkID(target).flatMap { state.network($0) }?.spec.annotations.name ?? target
            }
            for place in spec.task.networks.indices {
                spec.task.networks[place].target = name(spec.task.networks[place].target)
            }
            all.append(
                Object(kind: "service", name: service.name, id: "\(service.id)", spec: spec.json)
            )
        }
        all += state.allNodes.map {
            Object(kind: "node", name: $0.hostname, id: "\($0.id)", spec: $0.spec.json)
        }
        return all.sorted { ($0.kind, $0.name) < ($1.kind, $1.name) }
    }
}
