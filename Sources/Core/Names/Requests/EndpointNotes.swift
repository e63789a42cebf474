package import Base

/// Tells where a command's effect on the answers is not what its name says.
///
/// Each function reads the registry after the change, and returns lines for people.
package struct EndpointNotes {
    /// The most names or endpoints that a command talks about.
    private static let listedMax = 10

    /// The name of the node that has an endpoint.
    private let node: (Endpoint) -> String

    /// `node`: the name of a remote endpoint's node.
    package init(node: @escaping (Endpoint) -> String) { self.node = node }

    /// After `add`: what else the names of these endpoints lead to.
    package func added(_ ids: [String], in registry: borrowing Registry) -> [String] {
        var notes: [String] = []
        var seen: Set<Registry.ServiceKey> = []
        let own = Set(ids)
        for id in ids where notes.count < Self.listedMax {
            guard let endpoint = registry.endpoints[id] else { continue }
            if endpoint.drained {
                notes.append(
                    "\(id) stays drained; run 'waggle endpoint undrain \(id.asArgument)' to end that"
                )
            }
            let count =
                registry.table(of: endpoint.network)?.content(of: endpoint.name)?.sources.count ?? 0
            guard count > 1,
                seen.insert(.init(network: endpoint.network, name: endpoint.name)).inserted
            else { continue }
            let others = registry.sources(of: endpoint.name, in: endpoint.network).filter {
                $0.gossip == nil ? !own.contains($0.id) : !$0.hasSameRecords(as: endpoint)
            }
            if let note = rivalry(of: endpoint, with: others) { notes.append(note) }
        }
        return notes
    }

    private func rivalry(of endpoint: Endpoint, with others: [Endpoint]) -> String? {
        let winners = others.filter { other in
            guard let target = endpoint.target else { return other.target == nil }
            return other.target.map { $0.isLower(than: target) } ?? true
        }
        if !winners.isEmpty, endpoint.target != nil {
            return "the target has no effect while \(endpoint.name) leads to \(list(winners))"
        }
        if !winners.isEmpty {
            let advice =
                winners.contains { $0.gossip == nil && $0.origin == .command }
                ? "; 'waggle endpoint rm ID' removes one" : ""
            return "\(endpoint.name) also leads to \(list(winners))\(advice)"
        }
        let hidden = others.filter { $0.target != endpoint.target }
        return hidden.isEmpty ? nil : "\(endpoint.name) no longer leads to \(list(hidden))"
    }

    /// After `drain`: the names that lead to the endpoint all the same, and why.
    package func drained(_ id: String, in registry: borrowing Registry) -> [String] {
        guard let endpoint = registry.endpoints[id] else { return [] }
        return endpoint.sharedNames.prefix(Self.listedMax).compactMap { name in
            // Addresses win over a target, even if they are drained.
            let others = registry.rivals(of: endpoint, for: name).filter {
                endpoint.target != nil || $0.target == nil
            }
            let best = others.map(\.condition).min() ?? endpoint.condition
            let copies = others.filter { $0.condition == best && $0.leads(like: endpoint) }
            let start = "\(name) still leads to \(endpoint.destination)"
            if best < endpoint.condition {
                return copies.isEmpty
                    ? nil
                    : "\(start) through \(list(copies, withDestinations: false)); drain that too"
            }
            let why =
                others.isEmpty
                ? "no other endpoint can take its place"
                : "its other endpoints are drained, failing or silent"
            return "\(start), because \(why); 'waggle endpoint rm \(id.asArgument)' takes it out"
        }
    }

    /// After `undrain`: why the endpoint does not return.
    package func undrained(_ id: String, in registry: borrowing Registry) -> [String] {
        guard let health = registry.endpoints[id]?.health, health.isFailing else { return [] }
        return ["\(id) fails its check (\(health.output)), and returns when that passes"]
    }

    /// After `rm`: the endpoints that keep the name at the same address.
    package func removed(_ endpoint: Endpoint, in registry: borrowing Registry) -> [String] {
        let copies = registry.sources(of: endpoint.name, in: endpoint.network).filter {
            $0.leads(like: endpoint)
        }
        if copies.isEmpty { return [] }
        return [
            "\(endpoint.name) still leads to \(endpoint.destination) through \(list(copies, withDestinations: false)); remove that too"
        ]
    }

    private func list(_ endpoints: [Endpoint], withDestinations: Bool = true) -> String {
        let items = endpoints.prefix(3).map { endpoint in
            let source =
                "endpoint \(endpoint.id.prefix { $0 != "@" })"
                + (endpoint.gossip == nil ? "" : " on \(node(endpoint))")
            return withDestinations ? "\(endpoint.destination) (\(source))" : source
        }
        return items.joined(separator: ", ")
            + (endpoints.count > 3 ? " and \(endpoints.count - 3) more" : "")
    }
}

extension Registry {
    /// The other endpoints that have one of an endpoint's names.
    fileprivate func rivals(of endpoint: Endpoint, for name: DomainName) -> [Endpoint] {
        sources(of: name, in: endpoint.network).filter { $0.gossip != nil || $0.id != endpoint.id }
    }

    /// The names of these own endpoints that lead only to failing ones, each with one of those.
    package func failingNames(of ids: [String]) -> [(name: DomainName, endpoint: Endpoint)] {
        var seen: Set<ServiceKey> = []
        var names: [(name: DomainName, endpoint: Endpoint)] = []
        for case let endpoint? in ids.map({ endpoints[$0] }) {
            for name in endpoint.sharedNames
            where seen.insert(ServiceKey(network: endpoint.network, name: name)).inserted {
                // Addresses win over a target, even if they fail.
                let all = unsortedSources(of: name, in: endpoint.network).filter {
                    $0.target == nil
                }
                if all.allSatisfy({ $0.health?.isFailing == true }) {
                    names.append((name, endpoint))
                }
            }
        }
        return names
    }
}

extension Endpoint {
    /// The names by which clients choose among endpoints; the own name of a service's endpoint is none.
    fileprivate var sharedNames: [DomainName] { [service?.name ?? name] + aliases }

    fileprivate var destination: String {
        target.map { "\($0)" } ?? addresses.map { "\($0)" }.joined(separator: " and ")
    }

    fileprivate func leads(like other: Endpoint) -> Bool {
        target == nil ? addresses.contains(where: other.addresses.contains) : target == other.target
    }
}
