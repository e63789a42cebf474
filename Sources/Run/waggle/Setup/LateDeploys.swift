import JSONWire
import SwarmKitWire

/// Finds the services that were changed in Docker's swarm after the decision to move.
///
/// Its managers take writes until they are parked, which may be long after an interruption.
struct LateDeploys {
    private static let prefix = "version "
    /// Tells a swarm without services from a record of an earlier version.
    private static let marker = "versions"

    /// By the names of the services.
    private let versions: [String: String]

    /// Asks a manager.
    init(at api: LocalAPI) async throws {
        versions = Dictionary(
            try await api.docker("GET", ["services"]).list.map {
                let service: Docker.Object = $0.fields()
                return (service.spec.name, "\(service.version.index)")
            }
        ) { $1 }
    }

    /// Reads a manager's files, which needs neither dockerd nor a quorum.
    init(in directory: DockerSwarmDirectory, unlockKey: String) throws {
        versions = try directory.secrets(versions: [:], unlockKey: unlockKey).serviceVersions
            .mapValues { "\($0)" }
    }

    /// Makes these the versions that the move knows.
    func record(in facts: inout CutOverDriver.Facts) {
        facts = facts.filter { !$0.key.hasPrefix(Self.prefix) }
        for (name, version) in versions { facts[Self.prefix + name] = version }
        facts[Self.marker] = ""
    }

    /// The services that were created, changed or removed since `record`.
    func names(since facts: CutOverDriver.Facts) -> [String] {
        guard facts[Self.marker] != nil else { return [] }
        let known = facts.keys.filter { $0.hasPrefix(Self.prefix) }.map {
            String($0.dropFirst(Self.prefix.count))
        }
        return Set(known).union(versions.keys).filter { versions[$0] != facts[Self.prefix + $0] }
            .sorted()
    }

    /// Names the services whose changes the new swarm may lack.
    static func report(_ names: [String]) {
        for name in names {
            let text =
                "service \(name) has changed in Docker's swarm since the decision to move; deploy that change again afterwards"
            SetupCommand.say(Consequence.note(text).line)
        }
    }
}
