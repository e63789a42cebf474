import Base

/// The data that a network's names are derived from.
struct NameSources {
    let network: DomainName
    let records: NetworkRecords
    let endpoints: EndpointStore
    let emptyServices: [DomainName: Moment]
    let zone: StaticZone
    let compiler: RecordCompiler

    /// The records of a name, or nil when the name does not exist.
    ///
    /// A name exists if endpoints give it records, if a service has it or had it recently, if a
    /// zone file has it, or if a longer name exists (RFC 8020).
    func records(
        of name: DomainName,
        _ sources: [UInt32],
        _ childCount: UInt32
    ) -> NameRecords? {
        let fromFiles = zoneRecords(of: name)
        if sources.isEmpty, fromFiles == nil, !isEmptyService(name), !records.declares(name) {
            if childCount == 0 { return nil }
            let belongsToService = name.bytes.count > 1 && name.bytes[1] == UInt8(ascii: "_")
            return NameRecords(sets: [], standing: belongsToService ? .whole : .underSuffixOnly)
        }
        if sources.count == 1, fromFiles == nil,
            let single = records.records(of: name, fromOnly: endpoints[sources[0]])
        {
            return single
        }
        var all = sources.map { endpoints[$0] }
        // An alias has no other records.
        if fromFiles != nil { all.removeAll { $0.target != nil } }
        let own = records.records(of: name, from: all)
        return fromFiles.map { own.adding($0.sets) } ?? own
    }

    func zoneRecords(of name: DomainName) -> NameRecords? {
        if zone.names.isEmpty { return nil }
        guard let whole = try? DomainName(name, under: network), let records = zone.names[whole],
            records.isOwn
        else { return nil }
        return records
    }

    private func isEmptyService(_ name: DomainName) -> Bool {
        // A service that managers have removed no longer hides the upstream's name.
        if emptyServices.isEmpty || records.isOfSwarm { return false }
        if emptyServices[name] != nil { return true }
        guard let parent = name.parent, emptyServices[parent] != nil else { return false }
        return name.firstLabel == SpecialNames.tasks
    }
}

/// The changed names of a network, with the changes to each.
struct TableUpdate: Sendable {
    /// An endpoint, given by its place, starts or stops providing records for a name.
    enum Step: Sendable {
        case gained(UInt32)
        case lost(UInt32)
    }

    /// By the number of labels.
    private var levels: [[DomainName: Touched]] = [[:]]
    /// The last endpoint that was lost, which the store no longer has.
    var lost: (place: UInt32, endpoint: Endpoint)?

    mutating func note(_ name: DomainName, _ step: Step?) {
        let level = name.labelCount
        while levels.count <= level { levels.append([:]) }
        levels[level][name, default: Touched()].add(step)
    }

    mutating func note(_ list: [DomainName], _ step: Step?) {
        for name in list { note(name, step) }
    }

    private struct Touched {
        /// Most names have one step, which needs no array.
        var first: Step?
        var later: [Step] = []
        var childDifference = 0
        /// Whether more has changed than its steps say.
        var isOutdated = false

        mutating func add(_ step: Step?) {
            guard let step else { return isOutdated = true }
            if first == nil { first = step } else { later.append(step) }
        }
    }

    /// The names that are added, changed or removed.
    ///
    /// Processes the longest names first, since a name exists as long as names below it do.
    func edits(
        to table: NetworkTable,
        from sources: NameSources
    ) -> TableEdits {
        var levels = levels
        var edits = TableEdits(seed: table.seed, image: sources.compiler.image)
        for level in levels.indices.dropFirst().reversed() {
            // Unordered: names of one level do not depend on each other, and a shard sorts its own.
            for (name, touched) in levels[level] {
                let known = table.content(of: name)
                let places = Self.places(known?.sources ?? [], after: touched)
                let children = Int(known?.childCount ?? 0) + touched.childDifference
                if places.count >= NameSources.splicedMin,
                    abs(places.count - (known?.sources.count ?? 0)) == 1,
                    let (endpoint, isGained) = onlyChange(of: touched, sources),
                    let sets = sources.splice(
                        endpoint,
                        isGained: isGained,
                        at: name,
                        among: places,
                        in: table
                    )
                {
                    edits.set(
                        name,
                        to: .init(
                            records: NameRecords(sets: []),
                            sources: places,
                            childCount: UInt32(children)
                        ),
                        encoded: sets
                    )
                    continue
                }
                let records = sources.records(of: name, places, UInt32(children))
                if records == nil, known == nil { continue }
                edits.set(
                    name,
                    to: records.map {
                        NameBlock.Content(
                            records: $0,
                            sources: places,
                            childCount: UInt32(children)
                        )
                    }
                )
                let existed = known != nil
                if level > 1, (records != nil) != existed, !ReverseName.isReverse(name),
                    let parent = name.parent
                {
                    levels[level - 1][parent, default: Touched()].childDifference +=
                        existed ? -1 : 1
                }
            }
        }
        return edits
    }

    /// The endpoint that a name has gained or lost, if nothing else has changed there.
    private func onlyChange(
        of touched: Touched,
        _ sources: NameSources
    ) -> (Endpoint, isGained: Bool)? {
        guard touched.later.isEmpty, !touched.isOutdated else { return nil }
        switch touched.first {
        case .gained(let place): return (sources.endpoints[place], true)
        case .lost(let place):
            return lost.flatMap { $0.place == place ? ($0.endpoint, false) : nil }
        case nil: return nil
        }
    }

    /// The places after the changes, ascending.
    private static func places(_ known: [UInt32], after touched: Touched) -> [UInt32] {
        guard let first = touched.first else { return known }
        if touched.later.isEmpty {
            switch first {
            case .lost(let place): return known.filter { $0 != place }
            case .gained(let place):
                let index = known.partitioningIndex { $0 >= place }
                var all = known
                if all[index...].first != place { all.insert(place, at: index) }
                return all
            }
        }
        // The last change of each endpoint counts.
        var last: [UInt32: Bool] = [:]
        for step in [first] + touched.later {
            switch step {
            case .gained(let place): last[place] = true
            case .lost(let place): last[place] = false
            }
        }
        let kept = known.filter { last[$0] == nil }
        return (kept + last.keys.sorted().filter { last[$0] == true }).sorted()
    }
}
