import Base

/// Turns `endpoint add` into the changes that make it true.
///
/// A request with an id means the endpoint with that id. One without an id means the endpoint with
/// its network, name, address and service. If that exists, its other values are replaced, and its
/// drain stays. Its twins, which only a check or an id sets apart, are removed: each would keep the
/// address in the answers when the check fails.
///
/// It never replaces or removes an endpoint of the configuration file, of a container, of another
/// process or of another service. The registry applies the changes as one, so no query misses a name.
package struct EndpointAddition: Sendable {
    /// One endpoint of a command.
    package struct Request: Sendable {
        let endpoint: Endpoint
        /// Whether the command has chosen the id.
        let hasID: Bool

        package init(_ endpoint: Endpoint, hasID: Bool) {
            self.endpoint = endpoint
            self.hasID = hasID
        }
    }

    /// What tells new endpoints of one command apart.
    private struct Identity: Hashable {
        let network: DomainName
        let name: DomainName
        let ipv4: IPv4Address?
        let ipv6: IPv6Address?
        let service: DomainName?
    }

    /// The digits of an id that a daemon makes up.
    package static let generatedIDDigits = 12

    /// The id of each request's endpoint, in order.
    package private(set) var ids: [String] = []
    /// The endpoints that are new or have new values.
    package var added: [Endpoint] = []
    private var removed: Set<String> = []
    private var renewals: [String: Moment] = [:]

    /// Plans a command, all or nothing.
    ///
    /// `mayReplace`: whether a request may change the endpoint that has its id. Throws: the reason
    /// why the command is refused.
    package init(
        _ requests: [Request],
        mayReplace: Bool,
        in registry: borrowing Registry
    ) throws(RegistryError) {
        ids.reserveCapacity(requests.count)
        let named = Set(requests.lazy.filter(\.hasID).map(\.endpoint.id))
        var positions: [Identity: Int] = [:]
        for request in requests {
            var endpoint = request.endpoint
            let twins = registry.twins(of: endpoint).filter { !named.contains($0.id) }
            if request.hasID {
                try take(endpoint, beside: twins, mayReplace: mayReplace, registry)
                continue
            }
            let identity = Identity(
                network: endpoint.network,
                name: endpoint.name,
                ipv4: endpoint.ipv4,
                ipv6: endpoint.ipv6,
                service: endpoint.service?.name
            )
            if let position = positions[identity], added[position].mayBeReplaced(by: endpoint) {
                endpoint.inherit(from: added[position])
                added[position] = endpoint
                ids.append(endpoint.id)
                continue
            }
            let count = added.count
            take(endpoint, among: twins.filter { !removed.contains($0.id) })
            if added.count > count { positions[identity] = count }
        }
        try registry.check(added, replacing: removed)
    }

    /// To be applied as one; empty if everything is true already.
    package var changes: [Change] {
        let kept = renewals.filter { !removed.contains($0.key) }
        return removed.sorted().map { .removeEndpoint($0) }
            + (added.isEmpty ? [] : [.addEndpoints(added)])
            + kept.sorted { $0.key < $1.key }.map { .renewEndpoint($0.key, until: $0.value) }
    }

    private mutating func take(
        _ endpoint: Endpoint,
        beside twins: [Endpoint],
        mayReplace: Bool,
        _ registry: borrowing Registry
    ) throws(RegistryError) {
        guard let known = registry.endpoints[endpoint.id] else { return add(endpoint) }
        let isRepeated = known.isRepeated(by: endpoint)
        if !isRepeated {
            guard mayReplace else { throw .endpointExists(known.id) }
            guard known.mayBeReplaced(by: endpoint) else {
                throw .endpointOfAnother(known.id, known.keeper)
            }
        }
        // Two programs may each renew their own id for one address.
        let merged = twins.filter {
            $0.mayBeReplaced(by: endpoint) && (!isRepeated || $0.hasGeneratedID)
        }
        replace(known, by: endpoint, merging: merged)
    }

    private mutating func take(_ endpoint: Endpoint, among twins: [Endpoint]) {
        // Scripts know the ids that they have chosen.
        func rank(_ twin: Endpoint) -> (Int, Int, String) {
            (twin.hasGeneratedID ? 1 : 0, twin.isRepeated(by: endpoint) ? 0 : 1, twin.id)
        }
        guard let known = twins.min(by: { rank($0) < rank($1) }) else { return add(endpoint) }
        replace(
            known,
            by: endpoint,
            merging: twins.filter { $0.id != known.id && $0.mayBeReplaced(by: endpoint) }
        )
    }

    private mutating func add(_ endpoint: Endpoint) {
        ids.append(endpoint.id)
        added.append(endpoint)
    }

    private mutating func replace(_ known: Endpoint, by new: Endpoint, merging twins: [Endpoint]) {
        var endpoint = new
        endpoint.inherit(from: known)
        endpoint.drained = known.drained || twins.contains(where: \.drained)
        removed.formUnion(twins.map(\.id))
        guard known.isRepeated(by: new), known.drained == endpoint.drained else {
            removed.insert(known.id)
            return add(endpoint)
        }
        ids.append(known.id)
        if case .timeToLive(_, let until) = new.tie { renewals[known.id] = until }
    }
}

extension Registry {
    /// The own endpoints that a request without an id means.
    fileprivate func twins(of endpoint: Endpoint) -> [Endpoint] {
        guard let table = table(of: endpoint.network),
            let named = table.content(of: endpoint.name)?.sources
        else { return [] }
        // Many endpoints may share a name, or an address, but few share both.
        let located = Set(
            endpoint.addresses.flatMap {
                table.content(of: ReverseName.name(of: $0))?.sources ?? []
            }
        )
        let places =
            endpoint.target != nil || named.count <= located.count ? named : located.sorted()
        return places.map { endpoints[$0] }.filter {
            $0.gossip == nil && $0.isTwin(of: endpoint)
                && ($0.isRepeated(by: endpoint) || $0.mayBeReplaced(by: endpoint))
        }
    }
}

extension Endpoint {
    /// Whether both have one name, service and address; one of them may have a second address.
    func isTwin(of other: Endpoint) -> Bool {
        guard network == other.network, name == other.name, service?.name == other.service?.name
        else { return false }
        if target != nil || other.target != nil { return target != nil && other.target != nil }
        let (mine, theirs) = (Set(addresses), Set(other.addresses))
        return !mine.isEmpty && (mine.isSubset(of: theirs) || theirs.isSubset(of: mine))
    }

    fileprivate var hasGeneratedID: Bool {
        id.utf8.count == EndpointAddition.generatedIDDigits && id.allSatisfy(\.isHexDigit)
    }

    private var isOfContainer: Bool { isContainer || containerID != nil }

    /// What it belongs to, for a refusal.
    fileprivate var keeper: String {
        if origin == .file { return "the configuration file" }
        if isOfContainer { return "a container" }
        switch tie {
        case .sandbox(let name): return "the sandbox \(name)"
        case .process(let pid, _): return "the process \(pid)"
        case .static, .timeToLive:
            return service.map { "the service \($0.name)" } ?? "another command"
        }
    }

    fileprivate func isRepeated(by new: Endpoint) -> Bool {
        origin == .command && check == new.check && hasSameRecords(as: new)
            && tie.isSame(as: new.tie)
    }

    fileprivate func mayBeReplaced(by new: Endpoint) -> Bool {
        guard origin == .command, !isOfContainer, !new.isOfContainer else { return false }
        if let service, let other = new.service, service.name != other.name { return false }
        switch tie {
        case .static, .timeToLive: return true
        case .sandbox, .process: return tie == new.tie
        }
    }

    /// Takes over what a command does not say.
    fileprivate mutating func inherit(from old: Endpoint) {
        id = old.id
        addedAt = old.addedAt
        drained = old.drained
        // A dead server does not return until the new check has run.
        if check != nil, addresses.first == old.addresses.first { health = old.health }
    }
}
