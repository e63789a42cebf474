import FoundationEssentials
import LinuxSystem
package import Node
import Terminal

/// How far this machine is in a move; it is in dockerd's data root, which both swarms leave alone.
package struct MoveRecord: Codable, Sendable {
    /// One machine of the move.
    struct Machine: Codable, Hashable, Sendable {
        let id: String
        let name: String
        var address = ""
    }

    private var format = 1
    let isBack: Bool
    var own: Machine
    var coordinator: Machine
    /// The coordinator's list of all other machines.
    var others: [Machine] = []
    /// For `RollCall`.
    var secrets: [String]
    package var progress = CutOver.Progress()
    /// The objects that the import has created, such as `service db`; none is created twice.
    var created: [String] = []

    init(isBack: Bool, own: Machine, coordinator: Machine, secrets: [String]) {
        (self.isBack, self.own, self.coordinator, self.secrets) = (
            isBack, own, coordinator, secrets
        )
    }

    /// Reads the record in a data root; nil if there is none.
    package init?(in root: String?) throws {
        guard let path = root.map(Self.path), Console.exists(path) else { return nil }
        guard
            let read = try? JSONDecoder().decode(
                Self.self,
                from: Data(try TextFile.bytes(path: path, bytesMax: 16 << 20))
            ), read.format == 1
        else {
            throw SetupPlan.failure(
                "\(path) is damaged, or of a newer Waggle",
                "remove it only if no move is under way"
            )
        }
        self = read
    }

    private static func path(in root: String) -> String { root + "/swarm.move.json" }

    func write(in root: String) throws {
        try DurableFile.replace(Self.path(in: root), with: Array(try JSONEncoder().encode(self)))
    }

    /// Whether a command has to continue from it.
    var hasBegun: Bool { ![.waiting, .returned].contains(progress.phase) }
    var isCoordinator: Bool { own.id == coordinator.id }

    /// The line of the plan about the other machines.
    var summary: [String] {
        if !isCoordinator {
            return [
                "wait until \(coordinator.name) has heard all nodes, on its TCP port \(RollCall.port)"
            ]
        }
        return others.isEmpty
            ? []
            : [
                "wait for \(others.map(\.name).joined(separator: ", ")), on TCP port \(RollCall.port)"
            ]
    }
}

extension [MoveRecord.Machine] {
    /// Without those that the operator has named with `--gone`.
    func removing(_ gone: [String]) throws -> Self {
        if let unknown = gone.first(where: { name in !contains { [$0.id, $0.name].contains(name) } }
        ) {
            throw SetupPlan.failure(
                "--gone: there is no other node \(unknown)",
                "see 'docker node ls'"
            )
        }
        return filter { !gone.contains($0.id) && !gone.contains($0.name) }
    }
}
