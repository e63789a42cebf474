package import Base

/// The names of an endpoint.
extension NetworkRecords {
    /// Every name for which an endpoint provides a record, relative to the network; reverse names
    /// are full names.
    ///
    /// The list may contain duplicates.
    package func names(of endpoint: Endpoint) -> [DomainName] { Self.names(of: endpoint) }

    static func names(of endpoint: borrowing Endpoint) -> [DomainName] {
        if endpoint.isPlain, let address = endpoint.ipv4 {
            return [endpoint.name, ReverseName.name(of: .v4(address))]
        }
        return allNames(of: copy endpoint)
    }

    private static func allNames(of endpoint: Endpoint) -> [DomainName] {
        var names = [endpoint.name] + endpoint.taskAliases
        if let short = Self.shortID(endpoint) { names.append(short) }
        names += endpoint.aliases
        if let service = endpoint.service {
            names.append(service.name)
            names += ([service.name] + endpoint.aliases).compactMap(SpecialNames.tasks)
            for address in service.virtualAddresses { names.append(ReverseName.name(of: address)) }
        }
        for address in endpoint.addresses { names.append(ReverseName.name(of: address)) }
        let ports = endpoint.ports
        if ports.isEmpty { return names }
        for name in Self.offerNames(endpoint) {
            for port in ports { names += serviceNames(port, of: name) }
        }
        return names + (SlotNames(endpoint)?.names(for: Self.offerNames(endpoint)) ?? [])
    }

    /// `_http._tcp.SERVICE` and `_8080._tcp.SERVICE` (RFC 2782; the second form is an extension).
    private static func serviceNames(_ port: ServicePort, of name: DomainName) -> [DomainName] {
        guard let transport = child("_\(port.transport.rawValue)", of: name) else { return [] }
        return [port.name, String(port.port)].compactMap { child("_\($0)", of: transport) }
    }

    /// The names that have SRV records for an endpoint's ports.
    static func offerNames(_ endpoint: Endpoint) -> [DomainName] {
        endpoint.service.map { [$0.name] + endpoint.aliases.filter { !$0.isWildcard } } ?? [
            endpoint.name
        ]
    }

    private static func shortID(_ endpoint: Endpoint) -> DomainName? {
        endpoint.containerID.flatMap { label(String($0.prefix(12))) }
    }

    private static func child(_ text: String, of name: DomainName) -> DomainName? {
        Self.label(text).flatMap { try? DomainName($0, under: name) }
    }

    /// A name of one label; nil when the text is not one.
    static func label(_ text: String) -> DomainName? {
        guard let name = try? DomainName(text), name.labelCount == 1 else { return nil }
        return name
    }
}
