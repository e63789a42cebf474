import Base
import HTTPAPI
import JSONWire

/// Keeps Docker's swarm from replacing tasks, by pausing its nodes, and lets it go on again.
///
/// The pause is in that swarm's own log, so it outlasts reboots, and is parked with it.
struct DockerFreeze {
    /// On the nodes that were active, and for a moment on services.
    static let label = "waggle.paused"

    /// A manager of Docker's swarm.
    let api: LocalAPI

    /// Returns once no task is on its way to a node.
    func freeze() async throws {
        try await changeNodes { old, spec in
            if old.availability == "active" {
                spec["Availability"] = "pause"
                spec.setLabel(Self.label, to: "true")
            }
        }
        try await awaitNothingMissing(seconds: 60) {
            let ready = try await api.nodes().filter { $0.status.state == "ready" }.map(\.id)
            let isStarting = try await api.tasks().contains {
                $0.isWanted && ready.contains($0.nodeID)
                    && ["assigned", "accepted", "preparing", "ready"].contains($0.status.state)
            }
            return isStarting ? "Docker is starting a task" : nil
        }
    }

    /// Lets the tasks start again; a service with data gets constraints for the nodes in `facts`.
    func thaw(_ facts: CutOverDriver.Facts) async throws {
        var nodes: [Docker.Node] = []
        try await awaitNothingMissing(seconds: 300) {
            nodes = try await api.nodes()
            return nil
        }
        if nodes.contains(where: { $0.spec.labels[Self.label] != nil }) {
            try await resume(nodes, facts)
        }
        try await restoreUpdateSettings()
    }

    private func resume(_ nodes: [Docker.Node], _ facts: CutOverDriver.Facts) async throws {
        let hostnames = nodes.compactMap(\.description.hostname)
        var (prepared, constrained): (Set<String>, Set<String>) = ([], [])
        try await awaitNothingMissing(seconds: 60) {
            for service in try await api.services()
            where !prepared.contains(service.id) {
                if try await prepare(service, facts, among: hostnames) {
                    constrained.insert(service.id)
                }
                prepared.insert(service.id)
            }
            return nil
        }
        try await awaitNewTasks(of: constrained)
        try await changeNodes { old, spec in
            if old.labels[Self.label] != nil {
                spec["Availability"] = "active"
                spec["Labels"]?[Self.label] = nil
            }
        }
    }

    /// Returns whether the service has to stay on its nodes.
    ///
    /// It does not ask which tasks have stopped: a manager learns that late, or never from a lost node.
    /// Docker keeps a running task that meets the new constraints.
    private func prepare(
        _ service: Docker.Service,
        _ facts: CutOverDriver.Facts,
        among hostnames: [String]
    ) async throws -> Bool {
        let (old, name) = (service.spec, service.spec.name)
        var spec = old.json
        let homes = (facts["data \(name)"] ?? "").split(separator: " ").map { String($0) }
        let isBound = hostnames.count > 1 && !homes.isEmpty && old.mode.replicated != nil
        if isBound {
            spec.constrain(to: homes, among: hostnames, isForData: true)
            let added = AddedPlacement(from: old, to: spec.fields())
            if let added {
                try await added.record(for: service, at: api)
                Self.hurryUpdate(of: &spec)
            }
            let doubt =
                homes.count > 1 ? "; check that no two of its tasks have changed places" : ""
            SetupCommand.say(
                "service \(name): constrained to its data on \(homes.joined(separator: ", "))\(doubt)"
            )
            if let added {
                SetupCommand.say("  to undo that: \(added.undoing(for: name))".printable())
            }
        }
        // Its restart policy would leave it down.
        if facts["runs \(name)"] ?? "0" != "0",
            old.taskTemplate.restartPolicy.condition ?? "any" != "any"
        {
            spec["TaskTemplate"]?["ForceUpdate"] = .integer(old.taskTemplate.forceUpdate &+ 1)
        }
        if spec != old.json { try await api.update("services", service.json, to: spec) }
        return isBound
    }

    /// An update that goes task by task, or starts first, gets nowhere while the nodes are paused.
    ///
    /// So such a service has other update settings for a moment, and its own in a label.
    private static func hurryUpdate(of spec: inout JSONValue) {
        let old: Docker.ServiceSpec = spec.fields()
        let isStepwise =
            old.mode.replicated?.replicas != 1 || old.updateConfig.order == "start-first"
        guard isStepwise, old.labels[label] == nil else { return }
        spec.setLabel(label, to: "\(old.updateConfig.json)")
        spec["UpdateConfig"] = [
            "Parallelism": 0, "Order": "stop-first", "FailureAction": "continue",
        ]
    }

    /// Returns once no task of these services waits for a node with its earlier constraints.
    private func awaitNewTasks(of services: Set<String>) async throws {
        try await awaitNothingMissing(seconds: 120) {
            let waiting = try await unplacedTasks()
            let late = try await api.services().first { service in
                services.contains(service.id)
                    && waiting[service.id, default: []].contains {
                        $0.spec.placement.json != service.spec.taskTemplate.placement.json
                    }
            }
            return late.map {
                "a task of \($0.spec.name) could start without its data"
            }
        }
    }

    /// Takes back `hurryUpdate`; Docker never places a task that was waiting when its service changed.
    private func restoreUpdateSettings() async throws {
        let limit = ContinuousClock.now + .seconds(120)
        try await awaitNothingMissing(seconds: 180) {
            let waiting = try await unplacedTasks()
            var missing: String?
            for service in try await api.services() {
                var spec = service.spec.json
                let (name, own) = (service.spec.name, service.spec.labels[Self.label])
                // A second update keeps a rollback from bringing the other settings back.
                if own ?? service.previousSpec?.labels[Self.label] == nil { continue }
                missing = "Docker has not placed all tasks of \(name)"
                if let own {
                    if waiting[service.id] != nil {
                        if .now < limit { continue }
                        SetupCommand.say(
                            "service \(name): once its nodes are back, run 'docker service update --force \(name)'"
                        )
                    }
                    spec["UpdateConfig"] = try JSONValue(parsing: own)
                    spec["Labels"]?[Self.label] = nil
                }
                try await api.update("services", service.json, to: spec)
            }
            return missing
        }
    }

    /// By the ids of their services.
    private func unplacedTasks() async throws -> [String: [Docker.Task]] {
        Dictionary(
            grouping: try await api.tasks().filter { $0.isWanted && $0.nodeID == "" },
            by: \.serviceID
        )
    }

    /// Another writer may change a node's version at any time, so a failed round is repeated.
    private func changeNodes(_ change: (Docker.Node.Spec, inout JSONValue) -> Void) async throws {
        try await awaitNothingMissing(seconds: 30) {
            for node in try await api.nodes() {
                var spec = node.spec.json
                change(node.spec, &spec)
                if spec != node.spec.json { try await api.update("nodes", node.json, to: spec) }
            }
            return nil
        }
    }
}

extension LocalAPI {
    /// Gives a listed node or service another spec.
    func update(_ kind: String, _ listed: JSONValue, to spec: JSONValue) async throws {
        let object: Docker.Object = listed.fields()
        try await docker(
            "POST",
            [kind, object.id, "update"],
            spec,
            query: [.init("version", "\(object.version.index)")]
        )
    }

    /// Waits until each service that ran before the move has its tasks again.
    func awaitServices(_ facts: CutOverDriver.Facts, besides accepted: [String]) async throws {
        try await awaitNothingMissing(seconds: 180) {
            let down = try await docker("GET", ["services"], query: [.init("status", "true")])
                .fields([Docker.Service].self)
                .filter { service in
                    let (name, status) = (service.spec.name, service.serviceStatus)
                    let before = facts["runs \(name)"].flatMap { Int($0) } ?? 0
                    let wanted = service.spec.mode.replicated == nil ? 1 : status.desiredTasks
                    return !accepted.contains(name) && status.runningTasks < min(before, wanted)
                }
            let names = down.map(\.spec.name).joined(separator: " ")
            return down.isEmpty
                ? nil
                : "not all tasks run; see 'docker service ps --no-trunc \(names)', or go on with --accept"
        }
    }
}

extension JSONValue {
    /// Keeps the tasks of a service's spec on some of the nodes; `isForData`: each of these needs one.
    mutating func constrain(to allowed: [String], among hostnames: [String], isForData: Bool) {
        let wanted =
            allowed.count == 1
            ? ["node.hostname==\(allowed[0])"]
            : hostnames.filter { !allowed.contains($0) }.sorted().map { "node.hostname!=\($0)" }
        let old: Docker.ServiceSpec = fields()
        var (placement, constraints) = (
            old.taskTemplate.placement.json, old.taskTemplate.placement.constraints
        )
        for constraint in wanted where !constraints.contains(constraint) {
            constraints.append(constraint)
            placement["Constraints"] = .strings(constraints)
        }
        if isForData, allowed.count > 1, old.mode.replicated?.replicas == allowed.count {
            placement["MaxReplicas"] = 1
        }
        if placement != .null { self["TaskTemplate"]?["Placement"] = placement }
    }
}
