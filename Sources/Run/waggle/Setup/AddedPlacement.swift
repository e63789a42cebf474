import HTTPAPI
import JSONWire

/// The constraints and the limit that keep a service of Docker's swarm at its data.
///
/// A return to that swarm stores them in a label of the swarm, so that the next move leaves them out.
struct AddedPlacement {
    /// The service's id follows.
    static let labelPrefix = "waggle.added."

    private var constraints: [JSONValue]
    /// The service's own limit of tasks on a node, if it has got 1 instead; 0 for none.
    private var ownLimit: JSONValue?

    /// Returns nil if both specs have the same placement.
    init?(from old: JSONValue, to new: JSONValue) {
        let (before, after) = (old["TaskTemplate"]?["Placement"], new["TaskTemplate"]?["Placement"])
        constraints = (after?["Constraints"]).list.filter {
            !(before?["Constraints"]).list.contains($0)
        }
        ownLimit =
            after?["MaxReplicas"] == before?["MaxReplicas"] ? nil : before?["MaxReplicas"] ?? 0
        if constraints.isEmpty, ownLimit == nil { return nil }
    }

    /// What earlier returns have added to a listed service; nil if there is no record.
    init?(of service: JSONValue, in swarm: JSONValue) {
        guard let text = swarm["Spec"]?["Labels"]?[Self.label(of: service)]?.stringValue,
            let stored = try? JSONValue(parsing: text)
        else { return nil }
        (constraints, ownLimit) = (stored["Constraints"].list, stored["MaxReplicas"])
    }

    private static func label(of service: JSONValue) -> String {
        labelPrefix + (service["ID"]?.stringValue ?? "")
    }

    /// Adds it to the record of a listed service.
    func record(for service: JSONValue, at api: LocalAPI) async throws {
        let swarm = try await api.docker("GET", ["swarm"])
        let earlier = AddedPlacement(of: service, in: swarm)
        var stored: JSONValue = [
            "Constraints": .array(
                constraints + (earlier?.constraints ?? []).filter { !constraints.contains($0) }
            )
        ]
        stored["MaxReplicas"] = ownLimit ?? earlier?.ownLimit
        var spec = swarm["Spec"] ?? [:]
        var labels = spec["Labels"]?.objectValue.map(JSONValue.object) ?? [:]
        labels[Self.label(of: service)] = .string("\(stored)")
        spec["Labels"] = labels
        try await api.docker(
            "POST",
            ["swarm", "update"],
            spec,
            query: [.init("version", "\(swarm["Version"]?["Index"] ?? 0)")]
        )
    }

    /// A spec without what is still there of it.
    func removed(from old: JSONValue) -> JSONValue {
        guard var placement = old["TaskTemplate"]?["Placement"] else { return old }
        if placement["Constraints"].list.contains(where: constraints.contains) {
            let own = placement["Constraints"].list.filter { !constraints.contains($0) }
            placement["Constraints"] = own.isEmpty ? nil : .array(own)
        }
        if let ownLimit, placement["MaxReplicas"] == 1 {
            placement["MaxReplicas"] = ownLimit == 0 ? nil : ownLimit
        }
        var spec = old
        spec["TaskTemplate"]?["Placement"] = placement
        return spec
    }

    /// The command that removes it.
    func undoing(for service: String) -> String {
        let flags =
            constraints.compactMap(\.stringValue).map {
                "--constraint-rm '\($0.replacing("'", with: "'\\''"))'"
            }
            + (ownLimit.map { ["--replicas-max-per-node \($0)"] } ?? [])
        return "docker service update \(flags.joined(separator: " ")) \(service)"
    }
}
