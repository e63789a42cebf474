package import Base
package import Names
import Overlay
import SwarmCore

/// The records of the zone for clients outside: which live nodes answer at which published ports.
package struct SwarmZone: Sendable {
    private static let ttl: UInt32 = 5

    /// What a client finds at a node's port, the best first; the zone lists the best that there is.
    enum Fitness: Comparable {
        case works, drained, stopping, starting, booting, noTask, taken
    }

    let facts: ZoneFacts
    private let notes: [IPAddress: GossipNote]
    let live: [ZoneFacts.Host]
    /// The host name that only one node has: its hostname, or else its id.
    private var ownNames: [NodeID: DomainName] = [:]
    private(set) var data: [DomainName: Set<RecordData>] = [:]

    /// `notes`: those of the live nodes, by their advertised addresses.
    package init(_ facts: ZoneFacts, notes: [IPAddress: GossipNote]) {
        (self.facts, self.notes) = (facts, notes)
        live = facts.hosts.filter { notes[$0.address] != nil }
        let equals = Dictionary(grouping: facts.hosts) { $0.hostname.lowercased() }
        for host in live {
            let names = [host.hostname, "\(host.id)"].map { name("\($0).node") }
            let isOwn =
                equals[host.hostname.lowercased()]?.count == 1 && NameRule.isHostName(host.hostname)
            ownNames[host.id] = (isOwn ? names[0] : nil) ?? names[1]
            for case let name? in names {
                data[name, default: []].formUnion(host.named.map { RecordData($0) })
            }
        }
        for offer in facts.offers {
            for case let service? in [offer.service, offer.hostName] { add(offer, as: service) }
        }
    }

    func name(_ text: String) -> DomainName? {
        NameRule.isName(text) ? try? DomainName(DomainName(text), under: facts.zone) : nil
    }

    /// A node's addresses at which a port is published, one of each family.
    func addresses(of host: ZoneFacts.Host, for port: ZoneFacts.Port) -> [IPAddress] {
        func isOpen(_ address: IPAddress) -> Bool {
            port.blocks?.contains { $0.contains(address) } ?? true
        }
        guard port.nodes?.contains(host.id) ?? host.isInMesh, host.published.contains(where: isOpen)
        else { return [] }
        let open = (host.publicAddresses + host.published).filter(isOpen)
        return [open.first { !$0.isV6 }, open.first { $0.isV6 }].compactMap { $0 }
    }

    func fitness(of host: ZoneFacts.Host, for port: ZoneFacts.Port) -> Fitness {
        let own = NodePort(port.transport, port.number)
        let isStopping =
            port.stopping.contains(host.id)
            && port.stopping.count { $0 == host.id } == port.nodes?.count { $0 == host.id }
        switch notes[host.address]?.ports {
        case nil: return isStopping ? .stopping : .works
        case .starting: return .starting
        case .booting: return .booting
        case .only(_, let taken) where taken.contains(own),
            .allBut(_, let taken) where taken.contains(own):
            return .taken
        case .only(let open, _) where !open.contains(own) && !port.isForeign: return .noTask
        case .allBut(let closed, _) where closed.contains(own): return .noTask
        case .only, .allBut: return host.isDrained ? .drained : isStopping ? .stopping : .works
        }
    }

    /// The nodes that the zone gives for these ports: for each, the fittest at which it is published.
    ///
    /// A client of a service's name may use any of its ports, so a node that one of them leaves out
    /// is left out for all, while others remain.
    func listed(for ports: [ZoneFacts.Port]) -> [(host: ZoneFacts.Host, port: ZoneFacts.Port)] {
        var all: [(host: ZoneFacts.Host, port: ZoneFacts.Port)] = []
        var unfit: Set<NodeID> = []
        // Unordered: only a plan's ports are; these are an array.
        for port in ports where port.number != 0 {
            let hosts = live.filter { !addresses(of: $0, for: port).isEmpty }.map {
                ($0, fitness(of: $0, for: port))
            }
            let best = hosts.map(\.1).min()
            for (host, fitness) in hosts {
                if fitness == best { all.append((host, port)) } else { unfit.insert(host.id) }
            }
        }
        let whole = all.filter { !unfit.contains($0.host.id) }
        return whole.isEmpty ? all : whole
    }

    private mutating func add(_ offer: ZoneFacts.Offer, as text: String) {
        guard let service = name(text) else { return }
        let all = listed(for: offer.ports).flatMap { addresses(of: $0.host, for: $0.port) }
        data[service, default: []].formUnion(all.map { RecordData($0) })
        // Unordered: only a plan's ports are; these are an array.
        for port in offer.ports where port.number != 0 {
            let chosen = Set(listed(for: [port]).map(\.host.id))
            var records: [RecordData] = []
            for host in live {
                // A target that clients have stored also resolves while its node is left out.
                let addresses = addresses(of: host, for: port)
                guard !addresses.isEmpty, let target = target(host, at: addresses),
                    chosen.contains(host.id)
                else { continue }
                records.append(.srv(priority: 10, weight: 100, port: port.number, target: target))
            }
            for label in ["\(port.number)"] + port.names {
                guard let owner = name("_\(label)._\(port.transport.rawValue).\(text)") else {
                    continue
                }
                data[owner, default: []].formUnion(records)
            }
        }
    }

    /// A name with exactly these addresses, such as `10-9-0-1.HOSTNAME.node.ZONE`.
    private mutating func target(_ host: ZoneFacts.Host, at addresses: [IPAddress]) -> DomainName? {
        guard let own = ownNames[host.id] else { return nil }
        if Set(addresses) == Set(host.named) { return own }
        let words = addresses.map { address in String("\(address)".map { $0.isHexDigit ? $0 : "-" })
        }
        let label = words.joined(separator: "-")
        guard
            let name = try? DomainName(
                DomainName(label.last == "-" ? label + "0" : label),
                under: own
            )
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
        let servers = live.filter { $0.servesZone && notes[$0.address]?.isZoneClosed != true }
            .compactMap { ownNames[$0.id] }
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
