package import Base

/// The decision for a question, without its encoding.
///
/// The types enforce an invariant that most container resolvers have broken at some time:
/// `nxDomain` needs an `Absence`, which only the end of a search without a match can create.
package enum Verdict: Sendable {
    /// A record set; the handle holds its table and position.
    case answer(SetHandle)
    /// The name is an alias for `target`; the search continues there.
    case alias(SetHandle, target: DomainName)
    /// An answer that is not in any table.
    case synthetic(Synthetic)
    /// The name exists without records of the type.
    case noData(Authority)
    /// The name does not exist, and no other server is responsible for it.
    case nxDomain(Absence)
    /// These upstreams may know the name.
    case forward(UpstreamGroup)
    /// The name exists here, and these upstreams may have records of the type for it.
    case supplement(UpstreamGroup)
    case refuse(Refusal)

    /// The servers that are asked; nil for a local answer.
    package var upstreams: UpstreamGroup? {
        switch self {
        case .forward(let group), .supplement(let group): group
        default: nil
        }
    }
}

/// The position of a record set in the tables of a view.
package struct SetHandle: Hashable, Sendable {
    package let table: TableIndex
    package let set: NetworkTable.SetPlace
}

/// A table of a view.
package enum TableIndex: Hashable, Sendable {
    /// Index into `View.networks`.
    case network(Int)
    case zone
    /// The container's extra hosts.
    case hosts
}

/// The source of the SOA record for a denial.
package enum Authority: Hashable, Sendable {
    /// A network of the view, by index.
    case network(Int)
    /// A zone file: its SOA record, and the number of the name's labels below the apex.
    case zone(NetworkTable.SetPlace, labels: Int)
    /// The resolver itself, for special names and for files without a SOA record.
    case resolver
}

/// Proof that a search of the whole view did not find the name.
///
/// Only this file creates it.
package struct Absence: Sendable {
    package let authority: Authority
    /// Whether upstreams may know the name but are not asked because the sandbox is internal.
    package let isBlocked: Bool

    fileprivate init(authority: Authority, isBlocked: Bool = false) {
        self.authority = authority
        self.isBlocked = isBlocked
    }
}

package enum Synthetic: Hashable, Sendable {
    /// `localhost` and below (RFC 6761 §6.3).
    case loopback(RecordType)
    case loopbackPointer
    /// The SOA record of a network, by index.
    case networkSOA(Int)
    /// The NS record of a network, by index.
    case networkNS(Int)
    /// The address of `ns.NETWORK`, which is this resolver.
    case resolverAddress
    /// The minimal answer to ANY for a name that is not local (RFC 8482 §4.2).
    case minimalAny
}

package enum Refusal: Hashable, Sendable {
    /// The sandbox is internal and has Docker's profile: no upstream is asked.
    case internalSandbox
    /// Zone transfers are not supported (RFC 5936).
    case transfer
    /// An obsolete type.
    case obsoleteType
    /// The server is only authoritative, and the name is outside of its zone.
    case otherZone
    /// The server does not know all names of its zone now.
    case unknown
}

extension View {
    /// Decides a question.
    ///
    /// The class is IN, and the type is not a meta type, which is refused before the search. No
    /// allocation on the way to `.answer`, `.noData` and `.forward`.
    ///
    /// Source: docs/internals/architecture.md "How a question is answered".
    package func verdict(
        _ key: borrowing NameKey,
        type: RecordType,
        in tables: NameTables
    ) -> Verdict {
        var trace = NoTrace()
        let verdict = search(key, type, tables, &trace)
        return tables.missing.isEmpty || !doubts(verdict, key, type, tables)
            ? verdict : .refuse(.unknown)
    }

    /// Decides a question and returns every step of the search.
    package func explanation(
        _ key: borrowing NameKey,
        type: RecordType,
        in tables: NameTables
    ) -> (verdict: Verdict, steps: [SearchStep]) {
        var trace = StepTrace()
        let verdict = search(key, type, tables, &trace)
        guard doubts(verdict, key, type, tables) else { return (verdict, trace.steps) }
        return (
            .refuse(.unknown), trace.steps + [.special("another node has not sent its names yet")]
        )
    }

    private func search<Trace: SearchTrace>(
        _ key: borrowing NameKey,
        _ type: RecordType,
        _ tables: NameTables,
        _ trace: inout Trace
    ) -> Verdict {
        if isAuthority {
            if zoneKind == .partial {
                guard key.labels(before: zoneApexes[0].bytes) != nil else {
                    return .refuse(.otherZone)
                }
                return inZones(key, type, tables, &trace) ?? .refuse(.unknown)
            }
            guard let zone = zone(of: key, tables) else { return .refuse(.otherZone) }
            return inZones(key, type, tables, &trace) ?? .nxDomain(Absence(authority: zone))
        }
        if key.labelCount == 0 { return outside(key, type, &trace) }
        if isOfSwarm, !isDocker { return inSwarm(key, type, tables, &trace) }
        if !isDocker, SpecialNames.isLocalhost(key) {
            trace.note(.special("localhost is always this host (RFC 6761)"))
            let known = type == .a || type == .aaaa
            return known ? .synthetic(.loopback(type)) : .noData(.resolver)
        }
        // Look up the whole name in each network, in priority order.
        var first: (found: NetworkTable.Found, index: Int)?
        var yielding: (found: NetworkTable.Found, index: Int)?
        for index in networks.indices {
            let table = tables[networks[index].table]
            let found = table.find(key, labels: key.labelCount)
            trace.note(
                .lookedUp(name: key.name, network: networks[index].name, found: found != nil)
            )
            guard let found, !found.underSuffixOnly else { continue }
            if let own = table.variant(of: found, for: scopes) {
                trace.note(.special("the records of the task's own service or stack win"))
                return choose(own, in: table, .network(index), key, type, tables, &trace)
            }
            if table.variant(of: found, for: .yielding) != nil {
                yielding = yielding ?? (found, index)
                continue
            }
            // A later network may have the name for the client's own stack.
            if scopes.stack == 0 {
                return choose(found, in: table, .network(index), key, type, tables, &trace)
            }
            if first == nil { first = (found, index) }
        }
        if let (found, index) = first ?? yielding {
            let table = tables[networks[index].table]
            return choose(found, in: table, .network(index), key, type, tables, &trace)
        }
        if let verdict = underNetworkName(key, type, tables, &trace) { return verdict }
        return inHosts(key, type, tables, &trace) ?? inZones(key, type, tables, &trace)
            ?? absent(key, type, tables, &trace)
    }

    /// Looks up `NAME.NETWORK`: the part before the network's name, in that network.
    private func underNetworkName<Trace: SearchTrace>(
        _ key: borrowing NameKey,
        _ type: RecordType,
        _ tables: NameTables,
        _ trace: inout Trace
    ) -> Verdict? {
        var claimed: Int?
        for place in suffixOrder.indices {
            let index = suffixOrder[place]
            guard let labels = key.labels(before: networks[index].name.bytes) else { continue }
            if labels == 0 {
                trace.note(.apex(network: networks[index].name))
                return apex(index, key, type, tables, &trace)
            }
            let table = tables[networks[index].table]
            let found = table.find(key, labels: labels)
            trace.note(
                .lookedUp(
                    name: key.name(labels: 0..<labels),
                    network: networks[index].name,
                    found: found != nil
                )
            )
            if let found {
                let own = table.variant(of: found, for: scopes) ?? found
                return choose(own, in: table, .network(index), key, type, tables, &trace)
            }
            if labels == 1, isNameServerLabel(key) {
                return resolverAddress.matches(type)
                    ? .synthetic(.resolverAddress) : .noData(.network(index))
            }
            // The longest network name is the closest authority.
            claimed = index
        }
        guard let claimed else { return nil }
        if let verdict = inHosts(key, type, tables, &trace) ?? inZones(key, type, tables, &trace) {
            return verdict
        }
        trace.note(.ours(why: "it ends in the name of one of the sandbox's networks"))
        return isDocker
            ? outside(key, type, &trace)
            : .nxDomain(
                Absence(authority: authority(of: .network(claimed), key, tables))
            )
    }

    private func apex<Trace: SearchTrace>(
        _ index: Int,
        _ key: borrowing NameKey,
        _ type: RecordType,
        _ tables: NameTables,
        _ trace: inout Trace
    ) -> Verdict {
        if isDocker { return outside(key, type, &trace) }
        if let found = tables.zone.find(key, labels: key.labelCount) {
            if let set = tables.zone.set(of: type, in: found) {
                return .answer(SetHandle(table: .zone, set: set))
            }
            if let set = tables.zone.set(of: .cname, in: found),
                let target = tables.zone.target(of: set)
            {
                return .alias(SetHandle(table: .zone, set: set), target: target)
            }
        }
        return switch type {
        case .soa, .any: .synthetic(.networkSOA(index))
        case .ns: .synthetic(.networkNS(index))
        default: .noData(authority(of: .network(index), key, tables))
        }
    }

    /// Selects the answer for a name that exists: records, an alias or NODATA, never NXDOMAIN.
    func choose<Trace: SearchTrace>(
        _ found: NetworkTable.Found,
        in source: NetworkTable,
        _ table: TableIndex,
        _ key: borrowing NameKey,
        _ type: RecordType,
        _ tables: NameTables,
        _ trace: inout Trace
    ) -> Verdict {
        if isDocker {
            let answered = type == .a || type == .aaaa || type == .ptr
            if type == .mx, source.hasAddress(found) {
                // Mail then goes to the address itself (RFC 5321 §5.1).
                trace.note(.lacks(type: type))
                return .noData(authority(of: table, key, tables))
            }
            // Docker forwards the types that it does not answer, and names without any address.
            let isPort =
                table != .zone && source.set(of: .srv, in: found) != nil
                && !source.hasAddress(found)
            if !answered || isPort || found.setCount == 0 { return outside(key, type, &trace) }
        }
        let set = type == .any ? source.anySet(in: found) : source.set(of: type, in: found)
        if let set {
            trace.note(.chose(type: RecordType(set.type), count: set.count))
            return .answer(SetHandle(table: table, set: set))
        }
        if let set = source.set(of: .cname, in: found), let target = source.target(of: set) {
            trace.note(.chose(type: .cname, count: 1))
            return .alias(SetHandle(table: table, set: set), target: target)
        }
        // The domain's own servers have everything except its DS record (RFC 4035 §3.1.4.1).
        if found.isDelegated, type != .ds { return outside(key, type, &trace) }
        trace.note(.lacks(type: type))
        return .noData(authority(of: table, key, tables))
    }

    /// Decides a name without local records.
    func absent<Trace: SearchTrace>(
        _ key: borrowing NameKey,
        _ type: RecordType,
        _ tables: NameTables,
        _ trace: inout Trace
    ) -> Verdict {
        if isDocker { return outside(key, type, &trace) }
        if let verdict = reverse(key, type, tables, &trace) { return verdict }
        if !isOfSwarm || key.labelCount == 2 && isTasksLabel(key),
            let index = servicePrefix(key, tables)
        {
            trace.note(.ours(why: "it names a port or the tasks of a local service"))
            return .nxDomain(Absence(authority: .network(index)))
        }
        if case .zone(let set, let labels)? = zone(of: key, tables), !isRouted(key, below: labels) {
            trace.note(.ours(why: "a zone file is authoritative for it"))
            return .nxDomain(Absence(authority: .zone(set, labels: labels)))
        }
        // A domain with configured upstreams is asked there, even if it is a special name.
        if let route = route(key) { return outside(key, type, &trace, route) }
        if isTasksLabel(key), let index = network(ofTasks: key) {
            trace.note(.ours(why: "it names the tasks of a service"))
            return .nxDomain(Absence(authority: .network(index)))
        }
        switch SpecialNames.answer(key) {
        case .loopbackPointer:
            trace.note(.special("the loopback address is localhost (RFC 6303)"))
            return type == .ptr || type == .any
                ? .synthetic(.loopbackPointer) : .noData(.resolver)
        case .noData where !isOfSwarm:
            trace.note(.special("a special-use name that is answered here"))
            return .noData(.resolver)
        case .nxDomain where !isOfSwarm:
            trace.note(.special("a special-use name that never exists in the DNS"))
            return .nxDomain(Absence(authority: .resolver))
        default:
            return outside(key, type, &trace, upstreams)
        }
    }

    /// The network that answers for `tasks.NAME`; nil for an ordinary name (decision 0003).
    func network(ofTasks key: borrowing NameKey) -> Int? {
        if key.labelCount == 2 { return networks.isEmpty || SpecialNames.isPublic(key) ? nil : 0 }
        for index in networks.indices where key.labels(before: networks[index].name.bytes) ?? 0 > 1
        {
            return index
        }
        return nil
    }

    /// Answers reverse names in the networks' own blocks, which are never forwarded.
    private func reverse<Trace: SearchTrace>(
        _ key: borrowing NameKey,
        _ type: RecordType,
        _ tables: NameTables,
        _ trace: inout Trace
    ) -> Verdict? {
        guard let reading = ReverseName.read(key) else { return nil }
        let block = reading.block
        for index in networks.indices {
            for subnet in tables[networks[index].table].subnets {
                if subnet.contains(block) {
                    let partial = !reading.isAddress && !reading.hasStrayLabels
                    trace.note(.reverse(block: "\(block)", why: "inside \(subnet)"))
                    return partial
                        ? .noData(.network(index))
                        : .nxDomain(Absence(authority: .network(index)))
                }
                // A private block that contains a subnet of the network exists because the subnet
                // does.
                if block.prefixBits > 0, block.contains(subnet), !reading.hasStrayLabels,
                    block.network.isPrivate, !isOfSwarm || isInternal
                {
                    trace.note(.reverse(block: "\(block)", why: "holds \(subnet)"))
                    return .noData(.network(index))
                }
            }
        }
        return nil
    }

    /// The network of the existing service in `_x._y.SERVICE` or `tasks.NAME`, when the name
    /// itself does not exist.
    private func servicePrefix(_ key: borrowing NameKey, _ tables: NameTables) -> Int? {
        var labels = key.labelCount > 1 && isTasksLabel(key) ? 1 : 0
        while labels < key.labelCount, key.byte(key.labelRange(labels).lowerBound) == 0x5f {
            labels += 1
        }
        guard labels > 0, labels < key.labelCount else { return nil }
        var rest = NameKey(seed: tables.zone.seed)
        rest.load(key.name(labels: labels..<key.labelCount))
        for index in networks.indices {
            let table = tables[networks[index].table]
            if let found = table.find(rest, labels: rest.labelCount), !found.underSuffixOnly {
                return index
            }
        }
        return nil
    }

    /// The upstreams of the closest domain that has its own.
    private func route(_ key: borrowing NameKey) -> UpstreamGroup? {
        for place in domains.indices where key.labels(before: domains[place].domain.bytes) != nil {
            return domains[place].upstreams
        }
        return nil
    }

    func outside<Trace: SearchTrace>(
        _ key: borrowing NameKey,
        _ type: RecordType,
        _ trace: inout Trace
    ) -> Verdict {
        outside(key, type, &trace, route(key) ?? upstreams)
    }

    private func outside<Trace: SearchTrace>(
        _ key: borrowing NameKey,
        _ type: RecordType,
        _ trace: inout Trace,
        _ group: UpstreamGroup
    ) -> Verdict {
        trace.note(.notOurs)
        if type == .maila || type == .mailb { return .refuse(.obsoleteType) }
        // An internal sandbox has upstreams on its own networks or none.
        if isInternal, group.upstreams.isEmpty { return blocked(key, &trace) }
        if isDocker, hasNdots, key.labelCount == 1, type == .a || type == .aaaa {
            trace.note(.lacks(type: type))
            return .noData(.resolver)
        }
        if type == .any, !isDocker, !isOfSwarm { return .synthetic(.minimalAny) }
        return .forward(group)
    }

    /// Denies the name instead of refusing the question.
    ///
    /// After a failure a client stops its search and does not find the names that exist.
    private func blocked<Trace: SearchTrace>(
        _ key: borrowing NameKey,
        _ trace: inout Trace
    ) -> Verdict {
        trace.note(.blocked)
        if isDocker { return .refuse(.internalSandbox) }
        // A name above a local name exists; otherwise clients would conclude that the local name
        // does not (RFC 8020).
        let name = key.name
        let isAbove =
            networks.contains { $0.name.isAtOrBelow(name) }
            || zoneApexes.contains { $0.isAtOrBelow(name) }
        return isAbove
            ? .noData(.resolver) : .nxDomain(Absence(authority: .resolver, isBlocked: true))
    }

    /// The table of a handle.
    @inline(__always)
    package func table(_ index: TableIndex, in tables: NameTables) -> NetworkTable {
        switch index {
        case .network(let index): tables[networks[index].table]
        case .zone: tables.zone
        case .hosts: own.table ?? tables.zone
        }
    }

    private func isNameServerLabel(_ key: borrowing NameKey) -> Bool {
        key.byte(0) == 2 && key.byte(1) == 0x6e && key.byte(2) == 0x73
    }

    func isTasksLabel(_ key: borrowing NameKey) -> Bool {
        let tasks: InlineArray<6, UInt8> = [5, 0x74, 0x61, 0x73, 0x6b, 0x73]
        for index in 0..<6 where key.byte(index) != tasks[index] { return false }
        return true
    }
}

extension NetworkTable {
    /// The answer to ANY: exactly one set (RFC 8482 §4.1), preferably an address.
    func anySet(in found: Found) -> SetPlace? {
        for preferred in [RecordType.a, .aaaa, .srv, .txt] {
            if let index = set(of: preferred, in: found) { return index }
        }
        return firstSet(in: found)
    }

    func hasAddress(_ found: Found) -> Bool {
        set(of: .a, in: found) != nil || set(of: .aaaa, in: found) != nil
    }
}

extension IPAddress {
    fileprivate func matches(_ type: RecordType) -> Bool {
        switch self {
        case .v4: type == .a || type == .any
        case .v6: type == .aaaa || type == .any
        }
    }
}
