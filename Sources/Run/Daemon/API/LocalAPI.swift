import NodeRuntime
import Base
import DockerWire
import HTTPAPI
import JSONWire
import LinuxSystem
import NameServer
import Names
import Routes

/// Answers requests under `/waggle/v1` on the control thread or the gossip service.
struct LocalAPI: Sendable {
    /// Maximum duration of a watch without a change.
    static let watchSeconds: UInt64 = 55

    let swarm: NodeRuntime
    let machine: LinuxMachine

    private var loop: ControlLoop { machine.environment.loop }
    private var gossip: GossipControl { machine.environment.gossip }

    func answer(_ request: APIRequest) async -> APIResponse {
        let route: WaggleRoute
        do throws(RouteError) {
            route = try WaggleRoute(request)
        } catch {
            return error.response
        }
        do {
            if let index = route.watch {
                try await loop.change(after: index, seconds: Self.watchSeconds)
            }
            switch route {
            case .gossip(let route): return try await answer(route)
            case .audit: return try await audit()
            case .status:
                var report = try await loop.perform { state in Reports.status(state) }
                await swarm.describe(in: &report)
                return .json(report.json, index: report.index)
            case .network(let name, _): return try await network(name)
            case .explain(let name, let type, let sandbox):
                let search = ResolverSearch(swarm: swarm)
                let report = try await search.explain(name, type, from: sandbox)
                return .json(report, index: try await loop.perform { $0.waiters.index })
            default: return try await loop.perform { state in state.answer(route) }
            }
        } catch let fault as DockerFault {
            return .failure(fault.status, fault.message)
        } catch ControlLoop.Refusal.full {
            return .failure(503, "the daemon is busy; try again")
        } catch {
            return .failure(503, "the daemon is stopping; try again when it is back")
        }
    }

    private func answer(_ route: GossipRoute) async throws -> APIResponse {
        let index = try await loop.perform { state in state.waiters.index }
        let response = try await gossip.answer(route, index: index)
        guard case .forget(let node) = route else { return response }
        // The list of members may have dropped the node by itself.
        let hadNames = try await loop.perform { $0.gossip.tables.lostNames.forget(node) }
        return hadNames && response.status == 404 ? .done : response
    }

    private func network(_ text: String) async throws -> APIResponse {
        let name = try? DomainName(text)
        let (found, index) = try await loop.perform { state in
            (name.flatMap { Reports.network($0, state) }, state.waiters.index)
        }
        guard var details = found else {
            return .failure(404, "\(RegistryError.noNetwork(name ?? .root))")
        }
        await swarm.describe(&details, machine.networks)
        return .json(details.json, index: index)
    }

    private func audit() async throws -> APIResponse {
        _ = try await gossip.current()
        guard let differences = try await loop.audit() else {
            return .failure(
                503,
                "the gossip cluster's tables could not be read; see 'waggle status', and try again"
            )
        }
        return .json(["repaired": .integer(differences)])
    }
}

extension WaggleRoute {
    fileprivate var watch: UInt64? {
        switch self {
        case .status(let watch), .sandboxes(let watch), .networks(let watch),
            .network(_, let watch),
            .endpoints(_, let watch), .records(_, _, let watch), .gossip(.members(_, let watch)):
            watch
        default: nil
        }
    }
}

extension ControlState {
    mutating func answer(_ route: WaggleRoute) -> APIResponse {
        do throws(Failure) {
            return try carryOut(route)
        } catch .refused(.noEndpoint(let text)) {
            let error = Failure.refused(.noEndpoint(text))
            return .failure(error.status, idHint(text) ?? error.message)
        } catch {
            return .failure(error.status, error.message)
        }
    }

    /// Suggests ids if the text is the name of endpoints instead of an id; nil without such
    /// endpoints.
    private func idHint(_ text: String) -> String? {
        guard let name = try? DomainName(text) else { return nil }
        let ids = registry.endpoints.ids.filter { registry.endpoints[$0]?.name == name }
        if ids.isEmpty { return nil }
        let list = ids.prefix(Self.idsShownMax).map { id in
            "\(id) (network \(registry.endpoints[id].map { "\($0.network)" } ?? ""))"
        }
        let more = ids.count > list.count ? ", ..." : ""
        return
            "endpoint \(text): that is a name; use its id: \(list.joined(separator: ", "))\(more)"
    }

    private static var idsShownMax: Int { 5 }

    private mutating func carryOut(_ route: WaggleRoute) throws(Failure) -> APIResponse {
        switch route {
        case .gossip, .audit, .status, .network, .explain:
            preconditionFailure("LocalAPI answers these")
        case .top: return .json(Reports.top(self).json, index: waiters.index)
        case .sandboxes: return list(Reports.sandboxes(self).map { $0.json })
        case .endpoints(let network, _):
            return list(Reports.endpoints(of: try known(network), self).map { $0.json })
        case .networks: return list(Reports.networks(self).map { $0.json })
        case .records(let network, let name, _):
            return list(
                Reports.sorted(Reports.records(of: try known(network), self), named: name).map {
                    $0.json
                }
            )
        case .addSandbox(let request, let mayReplace):
            try add(request, mayReplace: mayReplace)
            let report = keeper.sandboxes[request.name].map { Reports.sandbox($0) }
            return .json(report?.json ?? .null, status: 201, index: waiters.index)
        case .removeSandbox(let name):
            if try removeDisplaced(by: .removeSandbox(name)) { return .done }
            try refuseFileObject(registry.sandboxes[name]?.origin, "sandbox \(name)")
            try commit(.removeSandbox(name))
            return .done
        case .addEndpoints(let requests, let isList, let mayReplace):
            let ids = try addOrAwait(requests, mayReplace: mayReplace)
            let body: JSONValue = isList ? ["ids": .strings(ids)] : ["id": .optional(ids.first)]
            return APIResponse.json(body, status: 201, index: waiters.index).with(
                notes: notes.added(ids, in: registry) + HandmadeOverlays.notes(about: ids, self)
            )
        case .removeEndpoint(let id):
            if upkeep.awaited.remove(where: { $0.id == id }) { return .done }
            if try removeDisplaced(by: .removeEndpoint(id)) { return .done }
            try refuseFileObject(registry.endpoints[id]?.origin, "endpoint \(id)")
            let endpoint = registry.endpoints[id]
            try commit(.removeEndpoint(id))
            guard let endpoint else { return .done }
            return APIResponse.done.with(notes: notes.removed(endpoint, in: registry))
        case .drainEndpoint(let id):
            try commit(.drainEndpoint(id))
            return APIResponse.done.with(notes: notes.drained(id, in: registry))
        case .undrainEndpoint(let id):
            try commit(.undrainEndpoint(id))
            return APIResponse.done.with(notes: notes.undrained(id, in: registry))
        case .renewEndpoint(let id):
            try renew(id)
            return .done
        case .attachNetwork(let attach):
            if registry.networks[RequestMapping.name(attach.name)] == nil {
                try HandmadeOverlays.useOverlays(among: [RequestMapping.name(attach.name)], &self)
            }
            try commit(RequestMapping.change(attach, origin: .command))
            return .done
        case .detachNetwork(let text):
            guard let name = try? DomainName(text) else {
                throw .refused(.noNetwork(.root))
            }
            try refuseFileObject(registry.networks[name]?.explicit, "network \(text)")
            try commit(.detach(name))
            return .done
        case .flush(let name):
            return .json(["flushed": .integer(server.flush(name))])
        }
    }

    private var notes: EndpointNotes {
        let service = gossip.service
        return EndpointNotes { endpoint in
            endpoint.gossip.map { service?.name(of: $0.owner) ?? "\($0.owner)" } ?? ""
        }
    }

    private func list(_ items: [JSONValue]) -> APIResponse {
        .json(.array(items), index: waiters.index)
    }

    /// Objects of the file must be changed there; otherwise they would return at the next start.
    private func refuseFileObject(_ origin: Origin?, _ what: String) throws(Failure) {
        if origin == .file { throw .refused(.ownedByFile(what)) }
    }

    /// Validates a network's name; nil stands for all networks.
    private func known(_ network: String?) throws(Failure) -> DomainName? {
        guard let network else { return nil }
        guard let name = try? DomainName(network), registry.networks[name] != nil else {
            throw .refused(.noNetwork((try? DomainName(network)) ?? .root))
        }
        return name
    }
}
