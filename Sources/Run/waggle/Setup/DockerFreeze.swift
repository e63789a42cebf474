import HTTPAPI
import JSONWire

/// Keeps Docker's swarm from replacing tasks, by pausing its nodes, and lets it go on again.
///
/// The pause is in that swarm's own log, so it outlasts reboots, and is parked with it.
struct DockerFreeze {
    /// On the nodes that were active.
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

    /// Lets the tasks start again; a service with data gets a constraint for the node in `facts`.
    func thaw(_ facts: CutOverDriver.Facts) async throws {
        var nodes: [JSONValue] = []
        try await awaitNothingMissing(seconds: 300) {
            nodes = try await api.docker("GET", ["nodes"]).list
            return nil
        }
        guard nodes.contains(where: { $0["Spec"]?["Labels"]?[Self.label] != nil }) else { return }
        var changed: Set<JSONValue?> = []
        try await awaitNothingMissing(seconds: 60) {
            let tasks = Dictionary(grouping: try await wantedTasks()) { $0["ServiceID"] }
            for service in try await api.docker("GET", ["services"]).list
            where !changed.contains(service["ID"]) {
                try await prepare(
                    service,
                    tasks[service["ID"]] ?? [],
                    facts,
                    isAlone: nodes.count == 1
                )
                changed.insert(service["ID"])
            }
            return nil
        }
        try await changeNodes { spec in
            if spec["Labels"]?[Self.label] != nil {
                spec["Availability"] = "active"
                spec["Labels"]?[Self.label] = nil
            }
        }
    }

    private func prepare(
        _ service: JSONValue,
        _ tasks: [JSONValue],
        _ facts: CutOverDriver.Facts,
        isAlone: Bool
    ) async throws {
        guard var spec = service["Spec"], let name = SwarmSpecs.name(of: spec),
            case let count = facts["runs \(name)"].flatMap({ Int($0) }) ?? 0,
            // One that was down must not start without its data either.
            tasks.count(where: { $0["Status"]?["State"] == "running" })
                < max(count, min(tasks.count, 1))
        else { return }
        let constraint =
            isAlone || spec["Mode"]?["Replicated"] == nil
            ? nil : facts["data \(name)"].map { "node.hostname==\($0)" }
        if let constraint, spec.constrain([constraint]) {
            SetupCommand.say(
                "service \(name): has the constraint \(constraint) now, to stay with its data"
            )
        }
        // Its restart policy would leave it down.
        if count > 0, spec["TaskTemplate"]?["RestartPolicy"]?["Condition"] ?? "any" != "any" {
            let forced = spec["TaskTemplate"]?["ForceUpdate"]?.intValue ?? 0
            spec["TaskTemplate"]?["ForceUpdate"] = .integer(forced &+ 1)
        }
        if spec == service["Spec"] { return }
        try await api.update("services", service, to: spec)
        // Docker replaces a waiting task a moment later, and only one at a time.
        try? await awaitNothingMissing(seconds: 3) {
            let isOld = try await wantedTasks().contains {
                $0["ServiceID"] == service["ID"] && $0["NodeID"] == nil
                    && $0["Spec"]?["Placement"] != spec["TaskTemplate"]?["Placement"]
            }
            return isOld ? name : nil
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
    /// Adds constraints to a service's spec, and returns whether any of them is new.
    @discardableResult
    mutating func constrain(_ constraints: [String]) -> Bool {
        var placement = self["TaskTemplate"]?["Placement"] ?? [:]
        let (old, wanted) = (placement["Constraints"].list, constraints.map(JSONValue.string))
        if wanted.allSatisfy(old.contains) { return false }
        placement["Constraints"] = .array(old + wanted.filter { !old.contains($0) })
        self["TaskTemplate"]?["Placement"] = placement
        return true
    }
}
