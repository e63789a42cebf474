import Base

/// Changes one endpoint's records in a name that has very many, without deriving the others again.
///
/// It knows no rule of its own. `NetworkRecords` says what the endpoint gives, and what a peer of
/// the same service gives. If the name has the peer's records, it has to have the endpoint's too.
extension NameSources {
    /// Fewer are derived in the time that the checks here take.
    static let splicedMin = 32

    /// The name's sets after the step; nil unless that is certain to be what `records` gives.
    ///
    /// `places`: its sources afterwards.
    func splice(
        _ endpoint: Endpoint,
        isGained: Bool,
        at name: DomainName,
        among places: [UInt32],
        in table: NetworkTable
    ) -> [NameBlock.Image]? {
        func isPlain(_ one: Endpoint, sharers: Int) -> Bool {
            one.condition == .active && one.service != nil && one.service == endpoint.service
                && !one.yieldsToServices
                && one.addresses.allSatisfy {
                    table.content(of: ReverseName.name(of: $0))?.sources.count ?? 0 == sharers
                }
        }
        guard let splice = compiler.splice, isPlain(endpoint, sharers: isGained ? 0 : 1),
            zoneRecords(of: name) == nil,
            let peer = places.prefix(4).lazy.map({ endpoints[$0] }).first(where: {
                isPlain($0, sharers: 1)
            }),
            var sets = table.images(of: name)
        else { return nil }
        let (own, other) = (
            records.records(of: name, from: [endpoint]), records.records(of: name, from: [peer])
        )
        guard own.variants.isEmpty, !sets.isEmpty,
            own.sets.allSatisfy({ [.a, .aaaa, .srv].contains($0.type) }),
            own.sets.map(\.storedType) == sets.map(\.type),
            other.sets.map(\.storedType) == sets.map(\.type)
        else { return nil }
        for index in sets.indices where own.sets[index] != other.sets[index] {
            let (bytes, count) = (sets[index].bytes, sets[index].count)
            guard own.sets[index].ttl == other.sets[index].ttl,
                splice(bytes, count, other.sets[index], false) != nil,
                let new = splice(bytes, count, own.sets[index], isGained)
            else { return nil }
            (sets[index].bytes, sets[index].count) = (new, count + (isGained ? 1 : -1))
        }
        return sets
    }
}
