import Base
import LinuxSystem
import Overlay

/// What connections are balanced by: a virtual address or a published port.
protocol BalancedService: Hashable, Sendable {
    /// The service in a key of the kernel, where each field takes four bytes.
    var key: [UInt8] { get }

    init?(key: ArraySlice<UInt8>)
}

extension IPv4Address: BalancedService {
    var key: [UInt8] { [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: value >> UInt32($0)) } }

    init?(key: ArraySlice<UInt8>) {
        guard key.count == 4 else { return nil }
        self.init(key.bigEndian)
    }
}

extension NodePort: BalancedService {
    var key: [UInt8] {
        [
            transport.number, 0, 0, 0, UInt8(number >> 8), UInt8(truncatingIfNeeded: number), 0, 0,
        ]
    }

    init?(key: ArraySlice<UInt8>) {
        guard key.count == 8, let transport = key.first.flatMap(Transport.init) else { return nil }
        self.init(transport, UInt16(key.suffix(4).bigEndian >> 16))
    }
}

extension NodePort.Transport {
    /// The protocol's number in packets.
    var number: UInt8 {
        switch self {
        case .tcp: 6
        case .udp: 17
        case .sctp: 132
        }
    }

    init?(number: UInt8) {
        guard let known = [Self.tcp, .udp, .sctp].first(where: { $0.number == number }) else {
            return nil
        }
        self = known
    }
}

/// The two maps of a packet filter that lead from services to backends.
struct BalanceMaps {
    private static let drawPrefix = "one_of_"

    let table: String
    private var choices: FilterMap { FilterMap(table: table, name: "choose") }
    private var backends: FilterMap { FilterMap(table: table, name: "backends") }

    /// The name of the chain that draws one of `count` backends.
    private static func chain(_ count: Int) -> String {
        count == 0 ? "refuse" : "\(drawPrefix)\(count)"
    }

    /// `draws`: the numbers of backends that have no chain yet.
    func put(_ change: BalanceChange, draws: Set<Int>, in batch: inout NetlinkMessages) {
        for count in draws.sorted() where count > 0 {
            batch.addDraw(Self.chain(count), of: count, next: "translate", table: table)
        }
        put(change.services, in: &batch)
        put(change.ports, in: &batch)
    }

    private func put(_ change: MapChange<some BalancedService>, in batch: inout NetlinkMessages) {
        choices.remove(change.removedChoices.map { $0.service.key }, &batch)
        backends.remove(change.removedBackends.map { $0.key }, &batch)
        backends.add(change.addedBackends.map { ($0.key, .bytes($0.address.key)) }, &batch)
        let added = change.addedChoices
        choices.add(added.map { ($0.service.key, .chain(Self.chain($0.count))) }, &batch)
    }

    /// What the maps have; `isWhole`: whether they have exactly that, or another program was there.
    func read<Service: BalancedService>(
        _ socket: NetlinkSocket
    ) throws(NetlinkRefusal) -> (services: [Service: [IPv4Address]], isWhole: Bool) {
        let (chosen, rows) = (try choices.elements(socket), try backends.elements(socket))
        var numbered: [Service: [(number: UInt32, address: IPv4Address)]] = [:]
        for case (let key, .bytes(let value)) in rows ?? [] {
            guard let service = Service(key: key.dropLast(4)),
                let address = IPv4Address(key: value[...])
            else { continue }
            numbered[service, default: []].append((key.suffix(4).native, address))
        }
        var services: [Service: [IPv4Address]] = [:]
        var (count, isWhole) = (0, true)
        for case (let key, .chain(let chain)) in chosen ?? [] {
            guard let service = Service(key: key) else { continue }
            let own = (numbered[service] ?? []).sorted { $0.number < $1.number }
            services[service] = own.map { $0.address }
            count += own.count
            let hasGaps = own.last.map { $0.number != own.count - 1 } ?? false
            if hasGaps || chain != Self.chain(own.count) { isWhole = false }
        }
        return (services, isWhole && count == rows?.count && services.count == chosen?.count)
    }
}

extension MapChange.Backend where Service: BalancedService {
    /// The kernel draws numbers in the machine's order of bytes.
    fileprivate var key: [UInt8] {
        service.key + [0, 8, 16, 24].map { UInt8(truncatingIfNeeded: number.littleEndian >> $0) }
    }
}
