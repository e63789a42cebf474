package import Base

/// Chooses the binding of a service when nodes disagree about its virtual addresses.
///
/// All nodes use the same total order, so they answer alike whatever the order of arrival: a
/// binding with a VIP before one without, then the lowest service id, then the lowest addresses.
/// Records carry no version of their service, so only a `ServiceDirectory` knows the newest binding.
/// Source: docs/guides/gossip.md.
package struct ServiceSettlement: Sendable {
    /// The chosen binding of each service that has more than one.
    package private(set) var standing: [DomainName: ServiceMembership] = [:]

    package init(_ endpoints: some Collection<Endpoint>) {
        var first: ServiceMembership?
        var isDisputed = false
        // Nearly always all endpoints belong to one service and agree.
        for endpoint in endpoints {
            guard let service = endpoint.service else { continue }
            guard let known = first else {
                first = service
                continue
            }
            if !Self.agree(known, service) || known.name != service.name {
                isDisputed = true
                break
            }
        }
        if isDisputed { settle(endpoints) }
    }

    private mutating func settle(_ endpoints: some Collection<Endpoint>) {
        var best: [DomainName: ServiceMembership] = [:]
        var disputed: [DomainName] = []
        for endpoint in endpoints {
            guard let service = endpoint.service else { continue }
            guard let known = best[service.name] else {
                best[service.name] = service
                continue
            }
            if !Self.agree(known, service) { disputed.append(service.name) }
            if Self.precedes(service, known) { best[service.name] = service }
        }
        for name in disputed { standing[name] = best[name] }
    }

    /// Whether the chosen binding of the endpoint's service has other addresses than the endpoint.
    package func overrules(_ endpoint: Endpoint) -> Bool {
        guard !standing.isEmpty, let service = endpoint.service,
            let known = standing[service.name]
        else { return false }
        return !Self.agree(known, service)
    }

    private static func agree(_ left: ServiceMembership, _ right: ServiceMembership) -> Bool {
        left.vip4 == right.vip4 && left.vip6 == right.vip6
    }

    private static func precedes(_ left: ServiceMembership, _ right: ServiceMembership) -> Bool {
        let (mine, others) = (left.virtualAddresses, right.virtualAddresses)
        if mine.isEmpty != others.isEmpty { return others.isEmpty }
        let (id, other) = (left.id ?? "\(left.name)", right.id ?? "\(right.name)")
        if id != other { return id < other }
        return mine.lexicographicallyPrecedes(others)
    }
}
