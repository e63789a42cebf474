import NodeRuntime
import Base
import Configuration
import HTTPAPI
import NameServer
import Names
import Node
import Waiting

extension LinuxMachine {
    func zoneSettings() -> any AsyncSequence<ZoneSettings?, Never> {
        environment.external.values().map { external in
            external.map { ZoneSettings(zone: $0.zone, listen: $0.listen, rateLimit: $0.rateLimit) }
        }
    }

    func members() -> any AsyncSequence<([ZoneMember], isIsolated: Bool), Never> {
        environment.gossip.memberNews.values().map { [environment] in
            await environment.gossip.service?.zoneMembers() ?? ([], false)
        }
    }

    func announce(isZoneClosed: Bool) {
        environment.gossip.announce { $0.isZoneClosed = isZoneClosed }
    }

    func serve(_ zone: ZoneAnswers?) async throws {
        let seed = try await environment.loop.perform { $0.registry.seed }
        // Not on the control thread, which tasks wait for.
        let built = await onThread {
            zone.map { ($0.zone(seed: seed, compiler: .images), $0.address) }
        }
        try await environment.loop.perform { state in
            Result { try state.server.serve(built, rateLimit: zone?.settings.rateLimit ?? 0) }
        }.get()
    }

    func sandboxes() async throws -> [SandboxReport] {
        try await environment.loop.perform { state in
            var reports = Reports.sandboxes(state)
            for (index, report) in reports.enumerated() where report.request.owner == nil {
                reports[index].names = state.registry.endpoints(ofSandbox: report.request.name)
                    .flatMap { endpoint in
                        ([endpoint.name, endpoint.service?.name].compactMap(\.self)
                            + endpoint.taskAliases).map { "\($0)" }
                            + [endpoint.containerID].compactMap(\.self)
                    }
            }
            return reports
        }
    }

    func queries(
        _ filter: QueryFilter
    ) async throws -> @Sendable () -> (entries: [QueryLogEntry], lost: Int) {
        let reader = QueryReader(of: try await environment.loop.perform { $0.server }, filter)
        return { reader.take() }
    }

    func explain(
        _ name: DomainName,
        _ type: RecordType,
        in sandbox: String
    ) async throws -> LocalExplanation? {
        try await environment.loop.perform { state in
            var found = state.registry.sandboxes[sandbox]
            if found == nil, let network = try? DomainName(sandbox),
                state.registry.networks[network]?.isInUse == true
            {
                found = Sandbox(name: sandbox, place: .namespace(path: ""), networks: [network])
            }
            guard let sandbox = found else { return nil }
            let view = state.publication.view(of: sandbox, state.registry, state.keeper)
            var key = NameKey(seed: state.registry.seed)
            key.load(name)
            let group = view.verdict(key, type: type, in: state.registry.tables).upstreams
            return LocalExplanation(
                report: Explanation.report(of: name, type, in: view, state),
                endpoints: sandbox.networks.flatMap { state.registry.allEndpoints(in: $0) },
                upstreams: group?.upstreams ?? []
            )
        }
    }
}
