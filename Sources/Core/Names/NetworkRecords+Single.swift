import Base

/// A short way for the two names that most endpoints have alone: their own, and that of their address.
///
/// It gives the same records as `records(of:from:)`, which `DerivationTests` checks.
extension NetworkRecords {
    /// The records of a name that only this endpoint has; nil if they may depend on anything else.
    func records(of name: DomainName, fromOnly endpoint: Endpoint) -> NameRecords? {
        guard directory.services.isEmpty, let address = endpoint.ipv4,
            endpoint.isPlain || endpoint.isPlainInstance,
            !endpoint.yieldsToServices, !endpoint.isStarting
        else { return nil }
        if name == endpoint.name {
            if ReverseName.isReverse(name) { return nil }
            return NameRecords(sets: [RecordSet(type: .a, ttl: policy.taskTTL, data: [.a(address)])]
            )
        }
        guard ReverseName.address(of: name) == .v4(address),
            let target = try? DomainName(endpoint.name, under: network)
        else { return nil }
        return NameRecords(sets: [RecordSet(type: .ptr, ttl: policy.taskTTL, data: [.name(target)])]
        )
    }
}

extension Endpoint {
    /// Whether it has one address, and its service adds nothing to its own two names.
    fileprivate var isPlainInstance: Bool {
        guard let service, ipv6 == nil, aliases.isEmpty, taskAliases.isEmpty, ports.isEmpty else {
            return false
        }
        return service.vip4 != ipv4 && service.name != name && !ReverseName.isReverse(service.name)
            && !name.bytes.starts(with: SpecialNames.tasks.bytes)
    }
}
