import Base
import JSONWire
import Terminal

/// `waggle import create` at a manager of Docker's swarm.
struct WayOut {
    private let saved: SavedSwarm
    private let api: LocalAPI

    init(_ saved: SavedSwarm, at api: LocalAPI) { (self.saved, self.api) = (saved, api) }

    /// Creates what that swarm lacks, and returns what it has refused.
    func create(secrets: String?) async throws -> [Consequence] {
        var wanted = saved.forDocker()
        let existing = try await DockerSwarmReader(api: api).read(
            withCredentials: saved.credentials != nil
        ).saved
        // dockerd removes an ingress network only some time after its answer, so it keeps its own if it can.
        if wanted.ingressNetwork.options.isEmpty { wanted.ingress = nil }
        wanted.specs[.networks] = wanted.specs[.networks].map { network in
            var network = network
            guard let subnet = network.fields(Docker.Network.self).ipam.config.first?.subnet,
                subnet == existing.ingressNetwork.ipam.config.first?.subnet,
                wanted.ingress == nil
            else { return network }
            network["IPAM"]?["Config"] = nil
            return network
        }
        for note in wanted.notes + differences(of: existing, from: wanted) {
            Console.complain(note.printable())
        }
        try await labelNodes()
        var creation = SwarmCreation(wanted, secrets: secrets, at: api)
        creation.isOfDocker = true
        return try await creation.create()
    }

    private func labelNodes() async throws {
        let nodes = try await api.nodes()
        for old in saved.members {
            guard
                let node = nodes.first(where: {
                    $0.description.hostname == old.hostname && $0.status.state == "ready"
                })
            else {
                Console.complain(
                    "node \(Table.cell(.optional(old.hostname))): has not joined; run the command again then, for its labels"
                )
                continue
            }
            var spec = node.spec.json
            for (key, value) in old.labels where node.spec.labels[key] == nil {
                spec.setLabel(key, to: value)
            }
            if node.spec.availability == "active" {
                spec["Availability"] = .string(old.availability ?? "active")
            }
            if spec != node.spec.json { try await api.update("nodes", node.json, to: spec) }
        }
    }

    private func differences(of existing: SavedSwarm, from wanted: SavedSwarm) -> [String] {
        SwarmSpecs.Kind.allCases.flatMap { kind in
            wanted.specs[kind].compactMap { spec in
                guard let name = SwarmSpecs.name(of: spec),
                    let other = existing.specs[kind].first(where: {
                        SwarmSpecs.name(of: $0) == name
                    })
                else { return nil }
                var fields = Self.differingFields(spec, other, at: "")
                if kind == .secrets {
                    guard let value = existing.value(ofSecret: name),
                        let own = wanted.value(ofSecret: name)
                    else { return "secret \(name): exists, and its value cannot be compared" }
                    if value != own { fields.append("its value") }
                }
                return fields.isEmpty
                    ? nil
                    : "\(kind.noun) \(name): exists, and differs in \(Set(fields).sorted().joined(separator: ", "))"
            }
        }
    }

    /// Ids do not count, and neither does whether an empty value is written.
    private static func differingFields(
        _ left: JSONValue?,
        _ right: JSONValue?,
        at key: String
    ) -> [String] {
        let empty: [JSONValue?] = [nil, .null, "", 0, false, [], [:], "default"]
        if left == right || ["SecretID", "ConfigID", "ForceUpdate"].contains(key)
            || [left, right].allSatisfy(empty.contains)
        {
            return []
        }
        if left?.objectValue ?? right?.objectValue != nil {
            return Set([left, right].flatMap { $0?.objectValue ?? [] }.map(\.key)).flatMap {
                differingFields(left?[$0], right?[$0], at: $0)
            }
        }
        guard !left.list.isEmpty, left.list.count == right.list.count else { return [key] }
        return zip(left.list, right.list).flatMap { differingFields($0, $1, at: key) }
    }
}
