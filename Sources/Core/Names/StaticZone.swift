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
    /// The names that have others below them, so that most networks need no search.
    private var domains: Set<DomainName> = []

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
        var tops: Set<DomainName> = []
        names.reserveCapacity(records.count)
        for record in records {
            if record.type == .soa, !tops.insert(record.owner).inserted { continue }
            names[record.owner, default: NameRecords(sets: [])].add(
                RecordSet(type: record.type, ttl: record.ttl, data: [record.data])
            )
        }
        apexes = tops.sorted()
        delegate(below: tops)
        addEmptyNonTerminals(below: tops)
    }

    /// The records at or below a network's name, relative to it.
    package func part(under network: DomainName) -> [DomainName: NameRecords] {
        var part: [DomainName: NameRecords] = [:]
        guard domains.contains(network) else { return part }
        // Unordered: the result is a dictionary.
        for (name, records) in names {
            if let relative = name.relative(to: network), !relative.isRoot, records.isOwn {
                part[relative] = records
            }
        }
        return part
    }

    /// Names with records at or below a network's name, relative to it.
    func names(under network: DomainName) -> [DomainName] {
        part(under: network).keys.sorted()
    }

    /// Those of a network's names whose records differ in `other`, ascending.
    func differences(to other: StaticZone, under network: DomainName) -> [DomainName] {
        let (own, others) = (part(under: network), other.part(under: network))
        return Set(own.keys).union(others.keys).filter { own[$0] != others[$0] }.sorted()
    }

    // MARK: Delegations

    /// Removes the records at and below delegations (RFC 1034 §4.2.1), except the delegations
    /// themselves and the addresses of their servers.
    private mutating func delegate(below tops: Set<DomainName>) {
        let cuts = names.filter { name, records in
            records.sets.contains { $0.type == .ns } && !tops.contains(name)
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
        // Most names share their parents.
        var isCut: [DomainName: Bool] = [:]
        // Unordered: each name changes by itself.
        for (name, records) in names {
            let parent = name.parent ?? .root
            if isCut[parent] == nil { isCut[parent] = Self.cut(above: parent, cuts, tops) != nil }
            guard isCut[parent] == true || cuts[name] != nil,
                let cut = Self.cut(above: name, cuts, tops)
            else { continue }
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
        var (wild, parents) = (Set<DomainName>(), Set<DomainName>())
        var isMoved = false
        // Unordered: the results are sets.
        for (name, records) in names {
            isMoved = isMoved || records.sets.contains { $0.type == .dname }
            guard let parent = name.parent else { continue }
            if name.isWildcard { wild.insert(parent) }
            // Names below a delegation are unknown here.
            if records.standing != .delegated || records.sets.contains(where: { $0.type == .ns }) {
                parents.insert(parent)
            }
        }
        speaksForOthers = !tops.isEmpty || !wild.isEmpty || isMoved
        // Unordered: a name's standing depends only on those above it.
        for parent in parents where !parent.isRoot {
            let above = [parent] + parent.ancestors
            domains.formUnion(above)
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
    package var isWildcard: Bool { bytes.first == 1 && bytes[1] == UInt8(ascii: "*") }
}
