import SwarmCore
import Base
import Configuration
import Gossip
import HTTPAPI
import LinuxSystem
import NameServer
import Names
import Node

/// The documents of the GET routes, made from the state.
enum Reports {
    static func status(_ state: borrowing ControlState) -> StatusReport {
        let configuration = state.configuration
        var report = StatusReport(version: WaggleVersion.text, nodeName: configuration.nodeName)
        report.sandboxCount = state.registry.sandboxes.count
        report.endpointCount = state.registry.endpoints.count
        report.remoteEndpointCount = state.registry.endpoints.remoteCount
        report.networkCount = state.registry.networks.values.count(where: \.isInUse)
        for name in state.registry.networks.keys {
            report.nameCount += state.registry.table(of: name)?.nameCount ?? 0
        }
        report.uptimeSeconds = Int(Clock.now().milliseconds(since: state.startedAt) / 1000)
        report.stateDirectory = configuration.stateDirectory
        report.socket = configuration.api.socket
        report.profile = state.registry.policy.profile.rawValue
        report.upstreams = state.publication.routes.defaults.map { $0.text }
        report.index = state.waiters.index
        report.gossip = state.gossip.plane
        return report
    }

    /// The part of the node's problems that the control thread knows.
    static func problems(_ state: borrowing ControlState) -> [Problem] {
        var list: [Problem] = []
        func add(_ kind: Problem.Kind, _ cause: Complaint, fix: String = "") {
            list.append(Problem(kind, cause, fix: fix))
        }
        let failures = state.server.redirectFailures
        let troubled = state.keeper.sandboxes.filter {
            $1.error != nil || $1.filesError != nil || failures[$1.slot] != nil
        }
        for hosted in sorted(troubled) {
            if let why = failures[hosted.slot] {
                add(
                    .resolverRules,
                    "sandbox \(hosted.sandbox.name) resolves no names, since its table waggle-dns cannot be restored: \(why)",
                    fix: "restart that container"
                )
            }
            for error in [hosted.error, hosted.filesError.map { "\($0)" }].compactMap({ $0 }) {
                add(.sandbox, "sandbox \(hosted.sandbox.name): \(error)")
            }
        }
        for (path, error) in state.keeper.stuckFiles.sorted(by: { $0.key < $1.key }) {
            add(.sandbox, "\(path): cannot restore the original content: \(error)")
        }
        if state.publication.routes.defaults.isEmpty {
            add(.noUpstreams, "no upstreams: only local names resolve")
        }
        for upstream in state.server.loopingUpstreams(at: Clock.now()) {
            add(
                .upstreams,
                "queries that the upstream \(upstream) does not answer come back from its address, so it may forward them to this node",
                fix: "let it forward only the names of Waggle's networks, or use another upstream"
            )
        }
        if let error = state.saved.problem {
            add(.disk, "state directory: \(error)", fix: "free space there, or check its disk")
        }
        for (own, other, address) in state.registry.addressClashes.prefix(20) {
            add(
                .sandbox,
                "the containers \(own.name) and \(other.name) of \(owner(of: other, state)) both have the address \(address)",
                fix:
                    "give the containers of each node their own subnet, and add routes between the nodes"
            )
        }
        for entry in state.saved.displaced.entries.prefix(20) {
            add(
                .configuration,
                "the \(entry.kind) \(entry.name) of a command is not in use: \(entry.reason)",
                fix:
                    "run 'waggle \(entry.kind) rm \(entry.name.asArgument)', or change the configuration file and reload"
            )
        }
        list +=
            state.gossip.status.problems.map { Problem(.gossip, $0) }
            + (state.gossip.service?.problems ?? [])
            + failedNodes(state)
        list += failingChecks(state)
        for cause in state.gossip.tables.problems { add(.gossip, cause) }
        for cause in state.configuration.notYetBuilt + state.configuration.dns.faults {
            add(.configuration, "\(cause)")
        }
        return list
    }

    private static func sorted(
        _ sandboxes: [String: SandboxKeeper.Hosted]
    ) -> [SandboxKeeper.Hosted] {
        sandboxes.values.sorted { $0.sandbox.name < $1.sandbox.name }
    }

    static func sandboxes(_ state: borrowing ControlState) -> [SandboxReport] {
        sorted(state.keeper.sandboxes).map { sandbox($0) }
    }

    static func sandbox(_ hosted: SandboxKeeper.Hosted) -> SandboxReport {
        let hasNamespace = if case .address = hosted.sandbox.place { false } else { true }
        return SandboxReport(
            request: RequestMapping.request(hosted.sandbox),
            origin: hosted.sandbox.origin,
            state: hosted.sockets != nil ? .serving : hasNamespace ? .waiting : .failed,
            error: hosted.error?.description ?? hosted.filesError,
            address: hosted.sockets.map { "\($0.address)" },
            foundUpstreams: hosted.found.upstreams
        )
    }

    static func endpoints(
        of network: DomainName?,
        _ state: borrowing ControlState
    ) -> [EndpointReport] {
        let now = Clock.now()
        return state.registry.endpoints(in: network).map { endpoint in
            var left: Int?
            if case .timeToLive(_, let until) = endpoint.tie {
                left = Int(until.milliseconds(since: now) / 1000)
            }
            var report = EndpointReport(
                id: endpoint.id,
                request: RequestMapping.request(endpoint),
                origin: endpoint.origin,
                isDrained: endpoint.drained,
                ageSeconds: Int(now.milliseconds(since: endpoint.addedAt) / 1000),
                secondsLeft: left
            )
            report.health = endpoint.health
            return report
        }
    }

    static func networks(_ state: borrowing ControlState) -> [NetworkReport] {
        var reports: [NetworkReport] = []
        for name in state.registry.networks.keys.sorted() {
            guard let network = state.registry.networks[name], network.isInUse else { continue }
            reports.append(
                NetworkReport(
                    name: "\(name)",
                    isAttached: true,
                    subnets: network.declaredSubnets.map { "\($0)" },
                    endpointCount: network.endpointCount,
                    remoteEndpointCount: network.remoteCount,
                    sandboxCount: network.sandboxCount,
                    nameCount: state.registry.table(of: name)?.nameCount ?? 0
                )
            )
        }
        return reports
    }

    /// All records with the endpoint that provides each.
    ///
    /// A value that several endpoints share, such as the VIP of a service, is listed once, with
    /// the first endpoint, unless the results of their checks differ.
    static func records(
        of network: DomainName?,
        _ state: borrowing ControlState
    ) -> [RecordReport] {
        var reports: [RecordReport] = []
        for name in network.map({ [$0] }) ?? state.registry.networks.keys.sorted() {
            var seen: Set<[String]> = []
            let derivation = state.registry.derivation(of: name)
            let endpoints = state.registry.allEndpoints(in: name)
            let settlement = ServiceSettlement(endpoints)
            for endpoint in endpoints {
                let isOverruled = derivation.overrules(endpoint, settlement)
                for owner in Set(derivation.names(of: endpoint)).sorted() {
                    reports += self.reports(
                        owner,
                        from: endpoint,
                        by: derivation,
                        isOverruled,
                        &seen,
                        state
                    )
                }
            }
            for (owner, records) in state.registry.zone.part(under: name).sorted(by: {
                $0.key < $1.key
            }) {
                reports += zoneReports(network: name, owner: owner, records, state)
            }
        }
        if network == nil {
            for (owner, records) in state.registry.zone.names.sorted(by: { $0.key < $1.key }) {
                reports += zoneReports(network: .root, owner: owner, records, state)
            }
        }
        return reports
    }

    /// By network and name; with `named`, only those whose name contains its labels or is `NAME.NETWORK`.
    static func sorted(_ records: [RecordReport], named text: String?) -> [RecordReport] {
        let wanted = text.map { ".\((try? DomainName(typed: $0)).map { "\($0)" } ?? $0)." }
        return records.filter { record in
            wanted.map {
                ".\(record.name).".contains($0) || ".\(record.name).\(record.network)." == $0
            } ?? true
        }.sorted { ($0.network, $0.name) < ($1.network, $1.name) }
    }

    /// The same for one name in a network.
    static func records(
        of name: DomainName,
        in network: DomainName,
        _ state: borrowing ControlState
    ) -> [RecordReport] {
        var seen: Set<[String]> = []
        let derivation = state.registry.derivation(of: network)
        let sources = state.registry.sources(of: name, in: network)
        let settlement = ServiceSettlement(sources)
        var reports: [RecordReport] = []
        for endpoint in sources {
            let isOverruled = derivation.overrules(endpoint, settlement)
            reports += self.reports(name, from: endpoint, by: derivation, isOverruled, &seen, state)
        }
        if let whole = try? DomainName(name, under: network),
            let records = state.registry.zone.names[whole]
        {
            reports += zoneReports(network: network, owner: name, records, state)
        }
        return reports
    }

    private static func reports(
        _ owner: DomainName,
        from endpoint: Names.Endpoint,
        by derivation: NetworkRecords,
        _ isOverruled: Bool,
        _ seen: inout Set<[String]>,
        _ state: borrowing ControlState
    ) -> [RecordReport] {
        var reports: [RecordReport] = []
        let isOfService = isOfService(owner, endpoint)
        for set in derivation.records(of: owner, from: [endpoint]).sets where !set.isUnderNetwork {
            for data in set.data
            where seen.insert(["\(owner)", "\(set.type)", data.text, endpoint.health?.output ?? ""])
                .inserted
            {
                var report = report(owner, set, data, endpoint, state)
                report.isOverruled = isOverruled && isOfService
                report.health = endpoint.health
                reports.append(report)
            }
        }
        return reports
    }

    /// Whether an endpoint has a name only through its service.
    private static func isOfService(_ owner: DomainName, _ endpoint: Names.Endpoint) -> Bool {
        guard let service = endpoint.service else { return false }
        let names = [service.name] + endpoint.aliases
        return names.contains { owner.isAtOrBelow($0) } && owner != endpoint.name
            && !endpoint.taskAliases.contains(owner)
    }

    /// The name of the node that owns an endpoint.
    static func owner(
        of endpoint: Names.Endpoint,
        _ state: borrowing ControlState
    ) -> String {
        guard let gossip = endpoint.gossip else { return state.configuration.nodeName }
        return state.gossip.service?.name(of: gossip.owner) ?? "\(gossip.owner)"
    }

    private static func report(
        _ owner: DomainName,
        _ set: RecordSet,
        _ data: RecordData,
        _ endpoint: Names.Endpoint,
        _ state: borrowing ControlState
    ) -> RecordReport {
        RecordReport(
            network: "\(endpoint.network)",
            name: "\(owner)",
            type: "\(set.type)",
            value: data.text(as: set.type),
            ttlSeconds: Int(set.ttl),
            owner: self.owner(of: endpoint, state),
            path: RecordReport.Path(endpoint.gossip?.path ?? .own),
            ageSeconds: Int(Clock.now().milliseconds(since: endpoint.addedAt) / 1000),
            isDrained: ![.active, .failing].contains(endpoint.condition),
            isStatic: endpoint.tie == .static && endpoint.gossip == nil,
            endpoint: endpoint.id
        )
    }

    private static func zoneReports(
        network: DomainName,
        owner: DomainName,
        _ records: NameRecords,
        _ state: borrowing ControlState
    ) -> [RecordReport] {
        let node = state.configuration.nodeName
        let age = Int(Clock.now().milliseconds(since: state.startedAt) / 1000)
        return records.sets.flatMap { set in
            set.data.map { data in
                RecordReport(
                    network: "\(network)",
                    name: "\(owner)",
                    type: "\(set.type)",
                    value: data.text(as: set.type),
                    ttlSeconds: Int(set.ttl),
                    owner: node,
                    path: .own,
                    ageSeconds: age,
                    isDrained: false,
                    isStatic: true,
                    endpoint: nil
                )
            }
        }
    }
}

extension RecordReport.Path {
    fileprivate init(_ path: NetworkDB.Path) {
        switch path {
        case .own: self = .own
        case .gossip: self = .gossip
        case .push: self = .push
        case .sync: self = .sync
        }
    }
}
