import Base

/// Answers from zone files, also for names that are not in them.
extension View {
    /// Looks up a name in the zone files: directly, by a wildcard, by a DNAME record or by a
    /// delegation; nil when none applies.
    func inZones<Trace: SearchTrace>(
        _ key: borrowing NameKey,
        _ type: RecordType,
        _ tables: NameTables,
        _ trace: inout Trace
    ) -> Verdict? {
        let zone = tables.zone
        if let found = zone.find(key, labels: key.labelCount) {
            // An empty non-terminal outside a zone: neither a wildcard nor a zone answers for it.
            if found.underSuffixOnly { return nil }
            // An empty non-terminal inside a zone: upstreams configured for the name take
            // precedence.
            if found.setCount == 0, case .zone(_, let labels)? = self.zone(of: key, tables),
                isRouted(key, below: labels)
            {
                return outside(key, type, &trace)
            }
            trace.note(.zone(name: key.name, found: true))
            return choose(found, in: zone, .zone, key, type, tables, &trace)
        }
        guard hasZones else { return nil }
        for label in 1..<max(1, key.labelCount) {
            // The closest encloser decides (RFC 4592 §3.3.1).
            guard let closest = zone.find(key, fromLabel: label) else { continue }
            if closest.isDelegated {
                trace.note(.delegated(key.name(labels: label..<key.labelCount)))
                return outside(key, type, &trace)
            }
            if isRouted(key, below: label) { return outside(key, type, &trace) }
            if let moved = moved(key, label, by: closest, zone) {
                trace.note(.zone(name: key.name(labels: label..<key.labelCount), found: true))
                return moved
            }
            guard let wildcard = zone.find(key, fromLabel: label, wildcard: true) else {
                return nil
            }
            trace.note(.zone(name: key.wildcard(below: label), found: true))
            return choose(wildcard, in: zone, .zone, key, type, tables, &trace)
        }
        return nil
    }

    /// The alias that a DNAME record creates for a name below its owner (RFC 6672 §2.2).
    private func moved(
        _ key: borrowing NameKey,
        _ label: Int,
        by closest: NetworkTable.Found,
        _ zone: NetworkTable
    ) -> Verdict? {
        guard let set = zone.set(of: .dname, in: closest), let above = zone.target(of: set),
            let target = try? DomainName(key.name(labels: 0..<label), under: above)
        else { return nil }
        return .alias(SetHandle(table: .zone, set: set), target: target)
    }

    /// Whether a domain with its own upstreams is a closer match than the suffix from label
    /// `label` on.
    func isRouted(_ key: borrowing NameKey, below label: Int) -> Bool {
        for place in domains.indices {
            // The longest domain comes first.
            if let own = key.labels(before: domains[place].domain.bytes) { return own < label }
        }
        return false
    }

    /// The zone that contains a name; nil when no zone file with a SOA record does.
    func zone(of key: borrowing NameKey, _ tables: NameTables) -> Authority? {
        guard hasZones else { return nil }
        for label in 0..<key.labelCount {
            if let found = tables.zone.find(key, fromLabel: label),
                let authority = tables.zone.set(of: .soa, in: found)
            {
                return .zone(authority, labels: label)
            }
        }
        return nil
    }

    /// The authority for a name in a table: the network, unless a zone file is closer.
    func authority(
        of table: TableIndex,
        _ key: borrowing NameKey,
        _ tables: NameTables
    ) -> Authority {
        let zone = zone(of: key, tables)
        guard case .network(let index) = table else { return zone ?? .resolver }
        guard case .zone(_, let labels)? = zone,
            let own = key.labels(before: networks[index].name.bytes), labels <= own
        else { return .network(index) }
        return zone ?? .network(index)
    }
}

extension NameKey {
    /// `*` directly below the suffix from label `label` on.
    func wildcard(below label: Int) -> DomainName {
        let above = name(labels: label..<labelCount)
        return (try? DomainName(wire: [1, UInt8(ascii: "*")] + above.bytes)) ?? above
    }
}
