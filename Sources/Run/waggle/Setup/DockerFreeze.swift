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
        try await changeNodes { spec in
            if spec["Availability"] == "active" {
                var labels = spec["Labels"] ?? [:]
                labels[Self.label] = "true"
                (spec["Availability"], spec["Labels"]) = ("pause", labels)
            }
        }
        try await awaitNothingMissing(seconds: 60) {
            let ready = try await api.docker("GET", ["nodes"]).list.filter {
                $0["Status"]?["State"] == "ready"
            }.map { $0["ID"] }
            let isStarting = try await wantedTasks().contains {
                ready.contains($0["NodeID"])
                    && ["assigned", "accepted", "preparing", "ready"].contains(
                        $0["Status"]?["State"]
                    )
            }
            return isStarting ? "Docker is starting a task" : nil
        }
    }

    /// Lets the tasks start again; a service with data gets constraints for the nodes in `facts`.
    func thaw(_ facts: CutOverDriver.Facts) async throws {
        var nodes: [JSONValue] = []
        try await awaitNothingMissing(seconds: 300) {
            nodes = try await api.docker("GET", ["nodes"]).list
            return nil
        }
        if nodes.contains(where: { $0["Spec"]?["Labels"]?[Self.label] != nil }) {
            try await resume(nodes, facts)
        }
        try await restoreUpdateSettings()
    }

    private func resume(_ nodes: [JSONValue], _ facts: CutOverDriver.Facts) async throws {
        let hostnames = nodes.compactMap { $0["Description"]?["Hostname"]?.stringValue }
        var (prepared, constrained): (Set<JSONValue?>, Set<JSONValue?>) = ([], [])
        try await awaitNothingMissing(seconds: 60) {
            for service in try await api.docker("GET", ["services"]).list
            where !prepared.contains(service["ID"]) {
                if try await prepare(service, facts, among: hostnames) {
                    constrained.insert(service["ID"])
                }
                prepared.insert(service["ID"])
            }
            return nil
        }
        try await awaitNewTasks(of: constrained)
        try await changeNodes { spec in
            if spec["Labels"]?[Self.label] != nil {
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
        _ service: JSONValue,
        _ facts: CutOverDriver.Facts,
        among hostnames: [String]
    ) async throws -> Bool {
        guard var spec = service["Spec"], let name = SwarmSpecs.name(of: spec) else { return false }
        let homes = (facts["data \(name)"] ?? "").split(separator: " ").map { String($0) }
        let isBound = hostnames.count > 1 && !homes.isEmpty && spec["Mode"]?["Replicated"] != nil
        if isBound {
            spec.constrain(to: homes, among: hostnames, isForData: true)
            let added = AddedPlacement(from: service["Spec"] ?? [:], to: spec)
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
            spec["TaskTemplate"]?["RestartPolicy"]?["Condition"] ?? "any" != "any"
        {
            let forced = spec["TaskTemplate"]?["ForceUpdate"]?.intValue ?? 0
            spec["TaskTemplate"]?["ForceUpdate"] = .integer(forced &+ 1)
        }
        if spec != service["Spec"] { try await api.update("services", service, to: spec) }
        return isBound
    }

    /// An update that goes task by task, or starts first, gets nowhere while the nodes are paused.
    ///
    /// So such a service has other update settings for a moment, and its own in a label.
    private static func hurryUpdate(of spec: inout JSONValue) {
        var labels = spec["Labels"] ?? [:]
        let isStepwise =
            spec["Mode"]?["Replicated"]?["Replicas"] != 1
            || spec["UpdateConfig"]?["Order"] == "start-first"
        guard isStepwise, labels[label] == nil else { return }
        labels[label] = .string("\(spec["UpdateConfig"] ?? .null)")
        spec["Labels"] = labels
        spec["UpdateConfig"] = [
            "Parallelism": 0, "Order": "stop-first", "FailureAction": "continue",
        ]
    }

    /// Returns once no task of these services waits for a node with its earlier constraints.
    private func awaitNewTasks(of services: Set<JSONValue?>) async throws {
        try await awaitNothingMissing(seconds: 120) {
            let waiting = try await unplacedTasks()
            let late = try await api.docker("GET", ["services"]).list.first { service in
                services.contains(service["ID"])
                    && waiting[service["ID"], default: []].contains {
                        $0["Spec"]?["Placement"] != service["Spec"]?["TaskTemplate"]?["Placement"]
                    }
            }
            return late?["Spec"].flatMap(SwarmSpecs.name).map {
                "a task of \($0) could start without its data"
            }
        }
    }

    /// Takes back `hurryUpdate`; Docker never places a task that was waiting when its service changed.
    private func restoreUpdateSettings() async throws {
        let limit = ContinuousClock.now + .seconds(120)
        try await awaitNothingMissing(seconds: 180) {
            let waiting = try await unplacedTasks()
            var missing: String?
            for service in try await api.docker("GET", ["services"]).list {
                var spec = service["Spec"] ?? [:]
                let (name, own) = (SwarmSpecs.name(of: spec) ?? "", spec["Labels"]?[Self.label])
                // A second update keeps a rollback from bringing the other settings back.
                if own ?? service["PreviousSpec"]?["Labels"]?[Self.label] == nil { continue }
                missing = "Docker has not placed all tasks of \(name)"
                if let own = own?.stringValue {
                    if waiting[service["ID"]] != nil {
                        if .now < limit { continue }
                        SetupCommand.say(
                            "service \(name): once its nodes are back, run 'docker service update --force \(name)'"
                        )
                    }
                    spec["UpdateConfig"] = try JSONValue(parsing: own)
                    spec["Labels"]?[Self.label] = nil
                }
                try await api.update("services", service, to: spec)
            }
            return missing
        }
    }

    /// By the ids of their services.
    private func unplacedTasks() async throws -> [JSONValue?: [JSONValue]] {
        Dictionary(grouping: try await wantedTasks().filter { $0["NodeID"] == nil }) {
            $0["ServiceID"]
        }
    }

    private func wantedTasks() async throws -> [JSONValue] {
        try await api.docker("GET", ["tasks"]).list.filter {
            ["ready", "running"].contains($0["DesiredState"])
        }
    }

    /// Another writer may change a node's version at any time, so a failed round is repeated.
    private func changeNodes(_ change: (inout JSONValue) -> Void) async throws {
        try await awaitNothingMissing(seconds: 30) {
            for node in try await api.docker("GET", ["nodes"]).list {
                var spec = node["Spec"] ?? [:]
                change(&spec)
                if spec != node["Spec"] { try await api.update("nodes", node, to: spec) }
            }
            return nil
        }
    }
}

extension LocalAPI {
    /// Gives a listed node or service another spec.
    func update(_ kind: String, _ object: JSONValue, to spec: JSONValue) async throws {
        try await docker(
            "POST",
            [kind, object["ID"]?.stringValue ?? "", "update"],
            spec,
            query: [.init("version", "\(object["Version"]?["Index"] ?? 0)")]
        )
    }

    /// Waits until each service that ran before the move has its tasks again.
    func awaitServices(_ facts: CutOverDriver.Facts, besides accepted: [String]) async throws {
        try await awaitNothingMissing(seconds: 180) {
            let down = try await docker("GET", ["services"], query: [.init("status", "true")]).list
                .filter { service in
                    let name = service["Spec"].flatMap(SwarmSpecs.name) ?? ""
                    let (before, status) = (
                        facts["runs \(name)"].flatMap { Int($0) } ?? 0, service["ServiceStatus"]
                    )
                    let wanted =
                        service["Spec"]?["Mode"]?["Replicated"] == nil
                        ? 1 : status?["DesiredTasks"]?.intValue ?? 0
                    return !accepted.contains(name)
                        && status?["RunningTasks"]?.intValue ?? 0 < min(before, wanted)
                }
            let names = down.compactMap { $0["Spec"].flatMap(SwarmSpecs.name) }.joined(
                separator: " "
            )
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
        var placement = self["TaskTemplate"]?["Placement"] ?? [:]
        for constraint in wanted.map(JSONValue.string)
        where !placement["Constraints"].list.contains(constraint) {
            placement["Constraints"] = .array(placement["Constraints"].list + [constraint])
        }
        if isForData, allowed.count > 1,
            self["Mode"]?["Replicated"]?["Replicas"]?.intValue == allowed.count
        {
            placement["MaxReplicas"] = 1
        }
        if placement != [:] { self["TaskTemplate"]?["Placement"] = placement }
    }
}
