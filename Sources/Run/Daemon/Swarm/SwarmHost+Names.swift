import Base
import Configuration
import HTTPAPI
import NameServer
import Names
import Node
import Routes
import Waiting

extension SwarmHost: NameHost {
    func zoneSettings() -> any AsyncSequence<ZoneSettings?, Never> {
        around.external.values().map { external in
            external.map { ZoneSettings(zone: $0.zone, listen: $0.listen, rateLimit: $0.rateLimit) }
        }
    }

    func liveMembers() async -> Set<IPAddress> {
        await around.gossip.service?.liveAddresses() ?? []
    }

    func serve(
        _ zone: (names: [DomainName: [RecordSet]], ZoneSettings, SocketEndpoint)?
    ) async throws {
        let seed = try await around.loop.perform { $0.registry.seed }
        // Not on the control thread, which tasks wait for.
        let built = await onThread {
            zone.map {
                (AuthoritativeZone(apex: $1.zone, names: $0, seed: seed, compiler: .images), $2)
            }
        }
        try await around.loop.perform { state in
            Result { try state.server.serve(built, rateLimit: zone?.1.rateLimit ?? 0) }
        }.get()
    }

    func sandboxes() async throws -> [SandboxReport] {
        try await around.loop.perform { Reports.sandboxes($0) }
    }

    func explain(
        _ name: DomainName,
        _ type: RecordType,
        in sandbox: String
    ) async throws -> LocalExplanation? {
        try await around.loop.perform { state in
            guard let sandbox = state.registry.sandboxes[sandbox] else { return nil }
            let view = state.publication.view(of: sandbox, state.registry, state.keeper)
            var key = NameKey(seed: state.registry.seed)
            key.load(name)
            var upstreams: [Upstream] = []
            if case .forward(let group) = view.verdict(key, type: type, in: state.registry.tables) {
                upstreams = group.upstreams
            }
            return LocalExplanation(
                report: Explanation.report(of: name, type, in: view, state),
                endpoints: sandbox.networks.flatMap { state.registry.allEndpoints(in: $0) },
                upstreams: upstreams
            )
        }
    }
}
