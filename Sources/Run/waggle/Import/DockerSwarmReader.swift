import HTTPAPI
import JSONWire
import LinuxSystem
import Manager
import SwarmCore

/// Reads Docker's swarm or Waggle's at one of its managers, and changes nothing.
struct DockerSwarmReader {
    let api: LocalAPI

    /// `withCredentials`: also secrets and keys.
    ///
    /// `root`: the new swarm's authority; nil for a new one.
    func read(
        withCredentials: Bool,
        root: JSONValue? = nil
    ) async throws -> (saved: SavedSwarm, consequences: [Consequence]) {
        let (swarm, info) = (try await get("swarm"), try await get("info"))
        var lists: [SwarmSpecs.Kind: JSONValue] = [:]
        for kind in SwarmSpecs.Kind.allCases { lists[kind] = try await get(kind.rawValue) }
        let (nodes, tasks) = (try await get("nodes"), try await get("tasks"))
        let names = await predefinedNetworks()
        let notes = Self.removeAddedPlacement(from: &lists[.services], in: swarm.fields())
        var saved = SavedSwarm(lists, names, swarm: swarm, info: info, nodes: nodes, tasks: tasks)
        saved.notes = notes
        if await api.isWaggle {
            saved.take(
                export: try await api.docker(
                    "GET",
                    WaggleRoute.prefix + ["swarm", "export"],
                    query: [.init("secrets", "\(withCredentials)")]
                )
            )
            if withCredentials { saved.credentials?["Root"] = try Self.newRoot() }
            saved.notes = saved.forDocker().notes
            return (saved, saved.notes.map(Consequence.note))
        }
        if withCredentials {
            let unlockKey = try await get("swarm", "unlockkey")["UnlockKey"]?.stringValue ?? ""
            let directory = DockerSwarmDirectory(info: info.fields())
            saved.takeCredentials(of: lists, from: directory, unlockKey: unlockKey)
            saved.credentials?["Root"] = try root ?? Self.newRoot()
        }
        let all =
            try await saved.notes.map(Consequence.note) + saved.refusals() + saved.losses(in: swarm)
            + SavedSwarm.unfinished(.init(reading: lists[.services]), tasks.fields())
        saved.notes = all.map(\.text)
        return (saved, all)
    }

    /// Waggle keeps tasks at their data without them; returns a note for each service.
    private static func removeAddedPlacement(
        from services: inout JSONValue?,
        in swarm: Docker.Swarm
    ) -> [String] {
        var notes: [String] = []
        services = .array(
            [Docker.Service](reading: services).map { old in
                guard let added = AddedPlacement(of: old, in: swarm) else { return old.json }
                var service = old.json
                let spec = added.removed(from: old.spec)
                (service["Spec"], service["PreviousSpec"]) = (
                    spec, old.previousSpec.map(added.removed)
                )
                if spec != old.spec.json {
                    notes.append(
                        "service \(old.spec.name): the constraints and limits that a return has added are left out"
                    )
                }
                return service
            }
        )
        return notes
    }

    private func get(_ path: String...) async throws -> JSONValue {
        try await api.docker("GET", path)
    }

    /// Services name `host` and `bridge` by ids that the list of networks does not have.
    private func predefinedNetworks() async -> [String: String] {
        var names: [String: String] = [:]
        for name in ["host", "bridge"] {
            let network = try? await api.docker(
                "GET",
                ["networks", name],
                query: [.init("scope", "swarm")]
            )
            if let id = network?.fields(Docker.Object.self).id { names[id] = name }
        }
        return names
    }

    /// It is made now, so that all nodes have their tokens before the swarm exists.
    private static func newRoot() throws -> JSONValue {
        let root = try RootCA(at: Clock.unixSeconds())
        return [
            "Certificate": .string(String(decoding: root.certificate, as: UTF8.self)),
            "Key": .string(String(decoding: root.key, as: UTF8.self)),
            "WorkerToken": .string(root.workerToken), "ManagerToken": .string(root.managerToken),
        ]
    }
}
