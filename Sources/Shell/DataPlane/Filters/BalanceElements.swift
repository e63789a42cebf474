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
    let table: String
    private var choices: FilterMap { FilterMap(table: table, name: "choose") }
    private var backends: FilterMap { FilterMap(table: table, name: "backends") }

    /// `draws`: the numbers of backends that have no rule yet.
    func put(_ change: BalanceChange, draws: Set<Int>, in batch: inout NetlinkMessages) {
        for count in draws.sorted() where count > 0 {
            batch.addDraw(of: count, next: "translate", chain: "draw", table: table)
        }
        put(change.services, in: &batch)
        put(change.ports, in: &batch)
    }

    private func put(_ change: MapChange<some BalancedService>, in batch: inout NetlinkMessages) {
        choices.remove(change.removedChoices.map { $0.service.key }, &batch)
        backends.remove(change.removedBackends.map { $0.key }, &batch)
        backends.add(change.addedBackends.map { ($0.key, $0.address.key) }, &batch)
        let added = change.addedChoices
        choices.add(added.map { ($0.service.key, UInt32($0.count).nativeBytes) }, &batch)
    }

    /// What the maps have; `isWhole`: whether they have exactly that, or another program was there.
    func read<Service: BalancedService>(
        _ socket: NetlinkSocket
    ) throws(NetlinkRefusal) -> (services: [Service: [IPv4Address]], isWhole: Bool) {
        let (chosen, rows) = (try choices.elements(socket), try backends.elements(socket))
        var numbered: [Service: [(number: UInt32, address: IPv4Address)]] = [:]
        for (key, value) in rows ?? [] {
            guard let service = Service(key: key.dropLast(4)),
                let address = IPv4Address(key: value)
            else { continue }
            numbered[service, default: []].append((key.suffix(4).native, address))
        }
        var services: [Service: [IPv4Address]] = [:]
        var (count, isWhole) = (0, true)
        // Release 0.1.0 has the same keys, with verdicts for values.
        for (key, value) in chosen ?? [] {
            guard let service = Service(key: key) else { continue }
            let own = (numbered[service] ?? []).sorted { $0.number < $1.number }
            services[service] = own.map { $0.address }
            count += own.count
            let hasGaps = own.last.map { $0.number != own.count - 1 } ?? false
            if hasGaps || Array(value) != UInt32(own.count).nativeBytes { isWhole = false }
        }
        return (services, isWhole && count == rows?.count && services.count == chosen?.count)
    }
}

extension MapChange.Backend where Service: BalancedService {
    fileprivate var key: [UInt8] { service.key + UInt32(number).nativeBytes }
}
