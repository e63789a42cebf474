package import Base
package import Names
import SwarmCore

/// The records of the zone for clients outside: which live nodes answer at which published ports.
package struct SwarmZone: Sendable {
    private static let ttl: UInt32 = 5

    private let facts: ZoneFacts
    private let live: [ZoneFacts.Host]
    /// The name that only one node has: its hostname, or else its id.
    private var ownNames: [NodeID: DomainName] = [:]
    private var data: [DomainName: Set<RecordData>] = [:]

    /// `alive`: the addresses of the members that gossip neither takes for dead nor avoids.
    package init(_ facts: ZoneFacts, alive: Set<IPAddress>) {
        self.facts = facts
        live = facts.hosts.filter { alive.contains($0.address) }
        let equals = Dictionary(grouping: facts.hosts) { $0.hostname.lowercased() }
        for host in live {
            let names = [host.hostname, "\(host.id)"].map { name("\($0).node") }
            let isUnique = equals[host.hostname.lowercased()]?.count == 1
            ownNames[host.id] = (isUnique ? names[0] : nil) ?? names[1]
            for case let name? in names { data[name, default: []].insert(RecordData(host.address)) }
        }
        for offer in facts.offers { add(offer) }
    }

    private func name(_ text: String) -> DomainName? {
        NameRule.isName(text) ? try? DomainName(DomainName(text), under: facts.zone) : nil
    }

    /// A node's addresses at which a port answers, one of each family.
    private func addresses(of host: ZoneFacts.Host, for port: ZoneFacts.Port) -> [IPAddress] {
        guard port.nodes?.contains(host.id) ?? host.isInMesh else { return [] }
        let open = host.published.filter { address in
            port.blocks?.contains { $0.contains(address) } ?? true
        }
        return [open.first { !$0.isV6 }, open.first { $0.isV6 }].compactMap { $0 }
    }

    private mutating func add(_ offer: ZoneFacts.Offer) {
        guard let service = name(offer.service) else { return }
        data[service, default: []].formUnion([])
        // Unordered: only a plan's ports are; these are an array.
        for port in offer.ports where port.number != 0 {
            let owners = (["\(port.number)"] + port.names).compactMap {
                name("_\($0)._\(port.transport).\(offer.service)")
            }
            for owner in owners { data[owner, default: []].formUnion([]) }
            for host in live {
                let addresses = addresses(of: host, for: port)
                guard !addresses.isEmpty, let target = target(host, at: addresses) else { continue }
                data[service]?.formUnion(addresses.map { RecordData($0) })
                let record = RecordData.srv(
                    priority: 10,
                    weight: 100,
                    port: port.number,
                    target: target
                )
                for owner in owners { data[owner]?.insert(record) }
            }
        }
    }

    /// A name with exactly these addresses, such as `10-9-0-1.HOSTNAME.node.ZONE`.
    private mutating func target(_ host: ZoneFacts.Host, at addresses: [IPAddress]) -> DomainName? {
        guard let own = ownNames[host.id] else { return nil }
        if addresses == [host.address] { return own }
        let words = addresses.map { address in String("\(address)".map { $0.isHexDigit ? $0 : "-" })
        }
        guard let name = try? DomainName(DomainName(words.joined(separator: "-")), under: own)
        else {
            return nil
        }
        data[name] = Set(addresses.map { RecordData($0) })
        return name
    }

    /// All names with their records.
    package var records: [DomainName: [RecordSet]] {
        var all = data.mapValues { records in
            [RecordType.a, .aaaa, .srv].compactMap { type in
                set(type, records.filter { $0.type == type })
            }
        }
        let servers = live.filter(\.servesZone).compactMap { ownNames[$0.id] }
        // Serial, refresh, retry and expiry are for transfers, which are refused.
        let numbers = [1, 60, 30, 3600, Self.ttl].flatMap { (number: UInt32) in
            (0..<4).reversed().map { UInt8(truncatingIfNeeded: number >> (8 * $0)) }
        }
        let owners: [UInt8] = [servers.first, name("hostmaster")].map { $0 ?? facts.zone }.flatMap {
            $0.bytes + [0]
        }
        all[facts.zone] = [
            set(.soa, [.wire(owners + numbers)]), set(.ns, Set(servers.map { .name($0) })),
        ].compactMap { $0 }
        return all
    }

    private func set(_ type: RecordType, _ records: Set<RecordData>) -> RecordSet? {
        let sorted = records.map { (key: $0.sortKey, data: $0) }
            .sorted { $0.key.lexicographicallyPrecedes($1.key) }.map(\.data)
        let glue = sorted.compactMap(\.target).flatMap { target in
            (data[target] ?? []).sorted { $0.sortKey.lexicographicallyPrecedes($1.sortKey) }
                .map { GlueRecord(owner: target, data: $0) }
        }
        return sorted.isEmpty ? nil : RecordSet(type: type, ttl: Self.ttl, data: sorted, glue: glue)
    }

    // MARK: Explanations

    /// Whether the name is in the zone.
    package func contains(_ name: DomainName) -> Bool { name.isAtOrBelow(facts.zone) }

    /// Why each node is among the answers for a name, or is not.
    package func reasons(for asked: DomainName) -> [(what: String, detail: String)] {
        let labels = (asked.relative(to: facts.zone).map { "\($0)" } ?? "").split(separator: ".")
            .map { String($0) }
        let isPort = labels.count == 3 && labels[0].hasPrefix("_") && labels[1].hasPrefix("_")
        guard labels.count == 1 || isPort,
            let offer = facts.offers.first(where: { $0.service.lowercased() == labels.last })
        else {
            if data[asked] != nil || asked == facts.zone { return [] }
            if let host = facts.hosts.first(where: { name("\($0.hostname).node") == asked }) {
                return [(host.hostname, Self.dead)]
            }
            let similar = Spelling.nearest(
                to: labels.last ?? "",
                among: facts.offers.map(\.service)
            )
            let text =
                "it has only nodes, and services with a port that is published beyond loopback"
            return [("zone", text + (similar.map { "; a similar name exists: \($0)" } ?? ""))]
        }
        // Unordered: only a plan's ports are; these are an array.
        let ports = offer.ports.filter { port in
            !isPort
                || labels[1] == "_\(port.transport)"
                    && (["\(port.number)"] + port.names).contains { labels[0] == "_\($0)" }
        }
        // Unordered: the same.
        let all = offer.ports.prefix(20).map {
            "_\($0.names.first ?? "\($0.number)")._\($0.transport)"
        }
        return [("ports", all.joined(separator: ", "))]
            + (ports.isEmpty ? [] : facts.hosts.prefix(50).map { ($0.hostname, reason($0, ports)) })
    }

    private static let dead = "left out: gossip does not reach it"

    private func reason(_ host: ZoneFacts.Host, _ wanted: [ZoneFacts.Port]) -> String {
        guard ownNames[host.id] != nil else { return Self.dead }
        if let address = wanted.lazy.flatMap({ addresses(of: host, for: $0) }).first {
            return "answers at \(address)"
        }
        if !wanted.contains(where: { $0.nodes?.contains(host.id) ?? host.isInMesh }) {
            return wanted.contains { $0.nodes == nil }
                ? "left out: it is not in the routing mesh" : "left out: it has no healthy task"
        }
        return host.published.isEmpty
            ? "left out: it has no address within its overlay.publish"
            : "left out: it has no address within the label waggle.publish"
    }
}

extension RecordData {
    fileprivate var target: DomainName? {
        switch self {
        case .name(let name), .srv(_, _, _, let name): name
        case .a, .aaaa, .wire: nil
        }
    }

    fileprivate var sortKey: [UInt8] {
        switch self {
        case .a(let address): address.bytes
        case .aaaa(let address): address.bytes
        case .name(let name): name.bytes
        case .srv(_, _, let port, let name): name.bytes + [UInt8(port >> 8), UInt8(port & 0xff)]
        case .wire(let bytes): bytes
        }
    }
}
