package import Base

/// The records of static zone files, prepared for merging and look-ups.
///
/// Visible to all sandboxes. Delegations and names without records are resolved here once instead
/// of for every question.
package struct StaticZone: Sendable {
    /// By full name.
    package private(set) var names: [DomainName: NameRecords] = [:]
    /// Names that have a SOA record, ascending.
    package private(set) var apexes: [DomainName] = []
    /// Delegated domains whose servers have addresses in the files, ascending.
    package private(set) var delegations: [Delegation] = []
    /// Whether names that are in no file may get an answer from them: by a wildcard, a DNAME
    /// record or a denial.
    package private(set) var speaksForOthers = false

    /// One record of a file.
    package struct Entry: Hashable, Sendable {
        package let owner: DomainName
        package let type: RecordType
        /// Seconds.
        package let ttl: UInt32
        package let data: RecordData

        package init(owner: DomainName, type: RecordType, ttl: UInt32, data: RecordData) {
            self.owner = owner
            self.type = type
            self.ttl = ttl
            self.data = data
        }
    }

    /// A domain delegated to other servers.
    package struct Delegation: Hashable, Sendable {
        package let domain: DomainName
        /// Addresses of its servers; never empty.
        package let servers: [IPAddress]
    }

    package init() {}

    /// Takes records in the order of their files; the lowest TTL of a set applies to all its
    /// records.
    ///
    /// If a name has several SOA records, perhaps from different files, the first one is used.
    package init(_ records: [Entry]) {
        var sets: [DomainName: [RecordSet]] = [:]
        var tops: Set<DomainName> = []
        for record in records {
            if record.type == .soa, !tops.insert(record.owner).inserted { continue }
            sets[record.owner, default: []].append(
                RecordSet(type: record.type, ttl: record.ttl, data: [record.data])
            )
        }
        apexes = tops.sorted()
        names = sets.mapValues { NameRecords(sets: []).adding($0) }
        delegate(below: tops)
        addEmptyNonTerminals(below: tops)
    }

    /// The records at or below a network's name, relative to it.
    package func part(under network: DomainName) -> [DomainName: NameRecords] {
        var part: [DomainName: NameRecords] = [:]
        for (name, records) in names.sorted(by: { $0.key < $1.key }) {
            if let relative = name.relative(to: network), !relative.isRoot, records.isOwn {
                part[relative] = records
            }
        }
        return part
    }

    /// Names with records at or below a network's name, relative to it.
    func names(under network: DomainName) -> [DomainName] {
        if names.isEmpty { return [] }
        return part(under: network).keys.sorted()
    }

    /// Names whose records differ in `other`, ascending.
    func differences(to other: StaticZone) -> [DomainName] {
        let all = Set(names.keys).union(other.names.keys)
        return all.filter { names[$0] != other.names[$0] }.sorted()
    }

    // MARK: Delegations

    /// Removes the records at and below delegations (RFC 1034 §4.2.1), except the delegations
    /// themselves and the addresses of their servers.
    private mutating func delegate(below tops: Set<DomainName>) {
        let cuts = names.filter { name, records in
            !tops.contains(name) && records.sets.contains { $0.type == .ns }
                && name.ancestors.contains { tops.contains($0) }
        }
        if cuts.isEmpty { return }
        var servers: Set<DomainName> = []
        for domain in cuts.keys.sorted() where Self.cut(above: domain, cuts, tops) == domain {
            let targets = Self.servers(cuts[domain])
            servers.formUnion(targets)
            let addresses = targets.flatMap { Self.addresses(names[$0]) }
            if !addresses.isEmpty {
                delegations.append(Delegation(domain: domain, servers: addresses))
            }
        }
        for name in names.keys.sorted() {
            guard let cut = Self.cut(above: name, cuts, tops), let records = names[name] else {
                continue
            }
            let kept = records.sets.filter { set in
                switch set.type {
                case .a, .aaaa: servers.contains(name)
                case .ns, .ds: name == cut
                default: false
                }
            }
            names[name] = kept.isEmpty ? nil : NameRecords(sets: kept, standing: .delegated)
        }
    }

    /// The highest delegation at or above a name, within its zone.
    private static func cut(
        above name: DomainName,
        _ cuts: [DomainName: NameRecords],
        _ tops: Set<DomainName>
    ) -> DomainName? {
        var highest: DomainName?
        for ancestor in [name] + name.ancestors {
            if tops.contains(ancestor) { return highest }
            if cuts[ancestor] != nil { highest = ancestor }
        }
        return nil
    }

    private static func servers(_ records: NameRecords?) -> [DomainName] {
        let data = records?.sets.first { $0.type == .ns }?.data ?? []
        return data.compactMap { if case .name(let name) = $0 { name } else { nil } }
    }

    private static func addresses(_ records: NameRecords?) -> [IPAddress] {
        (records?.sets ?? []).flatMap { $0.data }.compactMap { data in
            switch data {
            case .a(let address): .v4(address)
            case .aaaa(let address): .v6(address)
            case .name, .srv, .wire: nil
            }
        }
    }

    // MARK: Names without records

    /// Adds empty non-terminals (RFC 8020).
    ///
    /// Between an apex and its records they exist for every question. Above a wildcard they exist
    /// only for the search, which stops at the closest encloser (RFC 4592 §3.3.1). No names are
    /// added above an apex.
    private mutating func addEmptyNonTerminals(below tops: Set<DomainName>) {
        let wild = Set(names.keys.filter { $0.isWildcard }.compactMap { $0.parent })
        let isMoved = names.values.contains { $0.sets.contains { $0.type == .dname } }
        speaksForOthers = !tops.isEmpty || !wild.isEmpty || isMoved
        if !speaksForOthers { return }
        for (name, records) in names.sorted(by: { $0.key < $1.key }) {
            // Names below a delegation are unknown here.
            if records.standing == .delegated, !records.sets.contains(where: { $0.type == .ns }) {
                continue
            }
            let above = name.ancestors
            let inZone = above.lastIndex { tops.contains($0) }.map { $0 + 1 } ?? 0
            let claimed = max(inZone, above.lastIndex { wild.contains($0) }.map { $0 + 1 } ?? 0)
            for (index, ancestor) in above.prefix(claimed).enumerated()
            where names[ancestor] == nil {
                let standing = index < inZone ? NameRecords.Standing.whole : .underSuffixOnly
                names[ancestor] = NameRecords(sets: [], standing: standing)
            }
        }
    }
}

extension UpstreamRoutes {
    /// The configured domains and the delegations of zone files; the configuration takes
    /// precedence.
    func adding(_ delegations: [StaticZone.Delegation]) -> [Domain] {
        if delegations.isEmpty { return domains }
        let configured = Set(domains.map { $0.name })
        let more = delegations.filter { !configured.contains($0.domain) }.map { delegation in
            let servers = delegation.servers.map {
                UpstreamChoice(SocketEndpoint(address: $0, port: 53))
            }
            return Domain(name: delegation.domain, upstreams: servers)
        }
        return UpstreamRoutes(defaults: defaults, domains: domains + more).domains
    }
}

extension DomainName {
    /// The names above this one without the root, closest first.
    fileprivate var ancestors: [DomainName] {
        var names: [DomainName] = []
        var above = parent
        while let name = above, !name.isRoot {
            names.append(name)
            above = name.parent
        }
        return names
    }

    /// Whether the first label is `*` (RFC 4592 §2.1.1).
    package var isWildcard: Bool { bytes.starts(with: [1, UInt8(ascii: "*")]) }
}
