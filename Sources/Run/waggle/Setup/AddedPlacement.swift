import HTTPAPI
import JSONWire

/// The constraints and the limit that keep a service of Docker's swarm at its data.
///
/// A return to that swarm stores them in a label of the swarm, so that the next move leaves them out.
struct AddedPlacement {
    /// The service's id follows.
    static let labelPrefix = "waggle.added."

    private struct Stored: JSONFields {
        let constraints: [String]
        let maxReplicas: Int?
    }

    private var constraints: [String]
    /// The service's own limit of tasks on a node, if it has got 1 instead; 0 for none.
    private var ownLimit: Int?

    /// Returns nil if both specs have the same placement.
    init?(from old: Docker.ServiceSpec, to new: Docker.ServiceSpec) {
        let (before, after) = (old.taskTemplate.placement, new.taskTemplate.placement)
        constraints = after.constraints.filter { !before.constraints.contains($0) }
        ownLimit = after.maxReplicas == before.maxReplicas ? nil : before.maxReplicas
        if constraints.isEmpty, ownLimit == nil { return nil }
    }

    /// What earlier returns have added to a listed service; nil if there is no record.
    init?(of service: Docker.Service, in swarm: Docker.Swarm) {
        guard let text = swarm.spec.labels[Self.labelPrefix + service.id],
            let stored = try? JSONValue(parsing: text).fields(Stored.self)
        else { return nil }
        (constraints, ownLimit) = (stored.constraints, stored.maxReplicas)
    }

    /// Adds it to the record of a listed service.
    func record(for service: Docker.Service, at api: LocalAPI) async throws {
        let swarm: Docker.Swarm = try await api.docker("GET", ["swarm"]).fields()
        let earlier = AddedPlacement(of: service, in: swarm)
        var stored: JSONValue = [
            "Constraints": .strings(
                constraints + (earlier?.constraints ?? []).filter { !constraints.contains($0) }
            )
        ]
        stored["MaxReplicas"] = (ownLimit ?? earlier?.ownLimit).map { .integer($0) }
        var spec = swarm.spec.json
        spec.setLabel(Self.labelPrefix + service.id, to: "\(stored)")
        try await api.docker(
            "POST",
            ["swarm", "update"],
            spec,
            query: [.init("version", "\(swarm.version.index)")]
        )
    }

    /// A spec without what is still there of it.
    func removed(from old: Docker.ServiceSpec) -> JSONValue {
        let placement = old.taskTemplate.placement
        var spec = old.json
        if placement.constraints.contains(where: constraints.contains) {
            let own = placement.constraints.filter { !constraints.contains($0) }
            spec["TaskTemplate"]?["Placement"]?["Constraints"] = own.isEmpty ? nil : .strings(own)
        }
        if let ownLimit, placement.maxReplicas == 1 {
            spec["TaskTemplate"]?["Placement"]?["MaxReplicas"] =
                ownLimit == 0 ? nil : .integer(ownLimit)
        }
        return spec
    }

    /// The command that removes it.
    func undoing(for service: String) -> String {
        let flags =
            constraints.map {
                "--constraint-rm '\($0.replacing("'", with: "'\\''"))'"
            }
            + (ownLimit.map { ["--replicas-max-per-node \($0)"] } ?? [])
        return "docker service update \(flags.joined(separator: " ")) \(service)"
    }
}
