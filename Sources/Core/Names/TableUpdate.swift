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
        let own = records.records(of: name, from: sources.map { endpoints[$0] })
        return fromFiles.map { own.adding($0.sets) } ?? own
    }

    private func zoneRecords(of name: DomainName) -> NameRecords? {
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

    mutating func note(_ name: DomainName, _ step: Step?) {
        let level = name.labelCount
        while levels.count <= level { levels.append([:]) }
        if let step {
            levels[level][name, default: Touched()].steps.append(step)
        } else if levels[level][name] == nil {
            levels[level][name] = Touched()
        }
    }

    private struct Touched {
        var steps: [Step] = []
        var childDifference = 0
    }

    /// The new blocks of all added and changed names; nil for removed ones.
    ///
    /// Processes the longest names first, since a name exists as long as names below it do.
    func edits(
        to table: NetworkTable,
        from sources: NameSources
    ) -> [(name: DomainName, block: [UInt8]?)] {
        var levels = levels
        var edits: [(name: DomainName, block: [UInt8]?)] = []
        edits.reserveCapacity(levels.reduce(0) { $0 + $1.count })
        for level in levels.indices.dropFirst().reversed() {
            // Unordered: names of one level do not depend on each other, and a shard sorts its own.
            for (name, touched) in levels[level] {
                let known = table.content(of: name)
                let places = Self.places(known?.sources ?? [], after: touched.steps)
                let children = Int(known?.childCount ?? 0) + touched.childDifference
                let records = sources.records(of: name, places, UInt32(children))
                if records == nil, known == nil { continue }
                edits.append((name, records.map { block(name, $0, places, children, sources) }))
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

    private func block(
        _ name: DomainName,
        _ records: NameRecords,
        _ places: [UInt32],
        _ children: Int,
        _ sources: NameSources
    ) -> [UInt8] {
        let content = NameBlock.Content(
            records: records,
            sources: places,
            childCount: UInt32(children)
        )
        var block: [UInt8] = []
        // Enough for one record.
        block.reserveCapacity(128)
        NameBlock.append(name, content, image: sources.compiler.image, to: &block)
        return block
    }

    /// The places after the changes, ascending.
    private static func places(_ known: [UInt32], after steps: [Step]) -> [UInt32] {
        if steps.isEmpty { return known }
        if known.isEmpty, steps.count == 1, case .gained(let place) = steps[0] { return [place] }
        // The last change of each endpoint counts.
        var last: [UInt32: Bool] = [:]
        for step in steps {
            switch step {
            case .gained(let place): last[place] = true
            case .lost(let place): last[place] = false
            }
        }
        let kept = known.filter { last[$0] == nil }
        return (kept + last.keys.sorted().filter { last[$0] == true }).sorted()
    }
}
