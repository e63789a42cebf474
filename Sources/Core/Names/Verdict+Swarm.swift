import Base

/// The search for containers of a swarm.
///
/// Users name networks and aliases like domains that others own: `net`, `www.example.org`. So a
/// network is no zone here. It answers the records that it has, and the upstreams get the rest.
extension View {
    /// The best entry that the networks have for a name.
    private struct Match {
        var found: NetworkTable.Found?
        var network = 0
        /// Whether the query ends in the network's name.
        var isUnderNetwork = false
        /// Whether the entry is that of the client's own service or stack.
        var isOwn = false
        /// Whether local names lie below the name.
        var isAbove = false

        /// Whether the entry counts only if no other network has the name.
        var yields = false

        var isSettled: Bool { isOwn || found?.setCount ?? 0 > 0 && !yields }
    }

    func inSwarm<Trace: SearchTrace>(
        _ key: borrowing NameKey,
        _ type: RecordType,
        _ tables: NameTables,
        _ trace: inout Trace
    ) -> Verdict {
        let isAddress = type == .a || type == .aaaa
        var match = exactMatch(key, tables, &trace)
        let isExact = match.found != nil
        if !isExact, own.table != nil, !isOfProject(key),
            let verdict = inHosts(key, type, tables, &trace)
        {
            return verdict
        }
        if !isExact { matchWildcard(key, tables, &match, &trace) }
        if match.isOwn {
            trace.note(.special("the records of the task's own service or stack win"))
        } else if scopes.stack != 0, isOfProject(key) {
            trace.note(.special("the container's own Compose project has this name"))
            match = Match()
        }
        if let found = match.found, isExact || isAddress,
            let verdict = records(found, match, key, type, tables, &trace)
        {
            return verdict
        }
        if isAddress, SpecialNames.isLocalhost(key) {
            trace.note(.special("localhost is always this host (RFC 6761)"))
            return .synthetic(.loopback(type))
        }
        if match.found != nil { trace.note(.shared(type: type)) }
        let verdict = inZones(key, type, tables, &trace) ?? absent(key, type, tables, &trace)
        let exists =
            match.found != nil || own.table?.find(key, labels: key.labelCount) != nil
            || SpecialNames.isLocalhost(key)
        switch verdict {
        case .forward(let group) where exists && !group.upstreams.isEmpty: return .supplement(group)
        case .forward where exists, .nxDomain where exists || match.isAbove:
            return .noData(
                match.found == nil ? .resolver : authority(of: .network(match.network), key, tables)
            )
        default: return verdict
        }
    }

    private func isOfProject(_ key: borrowing NameKey) -> Bool {
        for place in own.project.indices where key.labels(before: own.project[place].bytes) == 0 {
            return true
        }
        return false
    }

    /// Looks up the whole name in each network, and then as `NAME.NETWORK`.
    private func exactMatch<Trace: SearchTrace>(
        _ key: borrowing NameKey,
        _ tables: NameTables,
        _ trace: inout Trace
    ) -> Match {
        var match = Match()
        for index in networks.indices {
            look(key, labels: key.labelCount, in: index, tables, &match, &trace)
            // A later network may have the name for the client's own stack.
            if match.isOwn || match.isSettled && scopes.stack == 0 { break }
        }
        for place in suffixOrder.indices where !match.isSettled {
            let index = suffixOrder[place]
            guard let labels = key.labels(before: networks[index].name.bytes), labels > 0 else {
                continue
            }
            look(key, labels: labels, in: index, tables, &match, &trace)
        }
        return match
    }

    @inline(__always)
    private func look<Trace: SearchTrace>(
        _ key: borrowing NameKey,
        labels: Int,
        in index: Int,
        _ tables: NameTables,
        _ match: inout Match,
        _ trace: inout Trace
    ) {
        let table = tables[networks[index].table]
        let found = table.find(key, labels: labels)
        // `_tcp.web` is in the table only because `_80._tcp.web` is.
        let isEmptyPort = found?.setCount == 0 && found?.hasVariants == false && key.byte(1) == 0x5f
        let isName = found?.underSuffixOnly == false && !isEmptyPort
        trace.note(
            .lookedUp(
                name: key.name(labels: 0..<labels),
                network: networks[index].name,
                found: isName
            )
        )
        guard let found else { return }
        if isName {
            consider(found, in: table, index, isUnderNetwork: labels < key.labelCount, &match)
        } else if isEmptyPort || labels < key.labelCount {
            match.isAbove = true
        }
    }

    /// The client's own entry wins, then the first one with records.
    @inline(__always)
    private func consider(
        _ found: NetworkTable.Found,
        in table: NetworkTable,
        _ index: Int,
        isUnderNetwork: Bool,
        _ match: inout Match
    ) {
        let own = table.variant(of: found, for: scopes)
        let yields = table.variant(of: found, for: .yielding) != nil
        let isBetter = !yields && (match.yields || !match.isSettled && found.setCount > 0)
        guard own != nil || match.found == nil || isBetter else {
            return
        }
        match = Match(
            found: own ?? found,
            network: index,
            isUnderNetwork: isUnderNetwork,
            isOwn: own != nil,
            yields: yields
        )
    }

    /// Finds the closest wildcard alias above a name, unless a zone file has the name itself.
    private func matchWildcard<Trace: SearchTrace>(
        _ key: borrowing NameKey,
        _ tables: NameTables,
        _ match: inout Match,
        _ trace: inout Trace
    ) {
        let last = key.labelCount - NameRule.wildcardLabelsMin
        guard last > 0, tables.zone.find(key, labels: key.labelCount)?.setCount ?? 0 == 0 else {
            return
        }
        for label in 1...last where match.found == nil {
            for index in networks.indices where !match.isOwn {
                let table = tables[networks[index].table]
                guard let found = table.find(key, fromLabel: label, wildcard: true),
                    !found.underSuffixOnly
                else { continue }
                trace.note(
                    .lookedUp(
                        name: key.wildcard(below: label),
                        network: networks[index].name,
                        found: true
                    )
                )
                consider(found, in: table, index, isUnderNetwork: false, &match)
            }
        }
    }

    /// The answer of an entry; nil if others may have records of the type.
    @inline(__always)
    private func records<Trace: SearchTrace>(
        _ found: NetworkTable.Found,
        _ match: Match,
        _ key: borrowing NameKey,
        _ type: RecordType,
        _ tables: NameTables,
        _ trace: inout Trace
    ) -> Verdict? {
        let (table, source) = (
            tables[networks[match.network].table], TableIndex.network(match.network)
        )
        let longer =
            type == .srv && match.isUnderNetwork ? table.set(of: .srvUnderNetwork, in: found) : nil
        if let set = longer ?? table.set(of: type, in: found) {
            trace.note(.chose(type: type, count: set.count))
            return .answer(SetHandle(table: source, set: set))
        }
        let isLocal =
            switch type {
            // A service without a healthy task has no records.
            case .a, .aaaa: found.setCount == 0 || table.hasAddress(found)
            // As in Docker, mail then goes to the address itself (RFC 5321 §5.1).
            case .mx: table.hasAddress(found)
            case .srv: found.setCount == 0 && key.byte(1) == 0x5f
            default: type == .any
            }
        guard isLocal || table.set(of: .cname, in: found) != nil else { return nil }
        return choose(found, in: table, source, key, type, tables, &trace)
    }
}
