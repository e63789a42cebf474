import Base
import LinuxSystem
import Overlay

/// What connections are balanced by: a virtual address or a published port.
protocol BalancedService {
    /// The service in a key of the kernel, where each field takes four bytes.
    var key: [UInt8] { get }
}

extension IPv4Address: BalancedService {
    var key: [UInt8] { [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: value >> UInt32($0)) } }
}

extension NodePort: BalancedService {
    var key: [UInt8] {
        [
            transport.number, 0, 0, 0, UInt8(number >> 8), UInt8(truncatingIfNeeded: number), 0, 0,
        ]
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
}

extension Balance {
    /// Whether the connection leads to a backend that its service no longer has.
    func hasLost(_ connection: TrackedConnection) -> Bool {
        let backends =
            switch role {
            case .container: services[connection.destination]
            case .mesh:
                ports.first {
                    $0.key.number == connection.port
                        && $0.key.transport.number == connection.transport
                }?.value
            }
        return backends.map { !$0.contains(connection.backend) } ?? false
    }
}

extension MapChange where Service: BalancedService {
    /// Adds the change to a message for the kernel.
    func put(in batch: inout NetlinkMessages, of table: String) {
        let choices = FilterMap(table: table, name: "choose")
        let backends = FilterMap(table: table, name: "backends")
        choices.remove(removedChoices.map(\.service.key), &batch)
        backends.remove(removedBackends.map(\.key), &batch)
        backends.add(addedBackends.map { ($0.key, .bytes($0.address.key)) }, &batch)
        choices.add(addedChoices.map { ($0.service.key, .chain(Balance.chain($0.count))) }, &batch)
    }
}

extension MapChange.Backend where Service: BalancedService {
    /// The kernel draws numbers in the machine's order of bytes.
    fileprivate var key: [UInt8] {
        service.key + [0, 8, 16, 24].map { UInt8(truncatingIfNeeded: number.littleEndian >> $0) }
    }
}

extension MapChange {
    /// The elements for `nft`; `name` is how it writes a service.
    func rows(_ name: (Service) -> String) -> (backends: [String], choices: [String]) {
        (
            addedBackends.map { row in
                let number = [row.number >> 16, row.number & 0xffff].map { String($0, radix: 16) }
                return "\(name(row.service)) . \(number[0]):\(number[1]) : \(row.address)"
            },
            addedChoices.map { "\(name($0.service)) : goto \(Balance.chain($0.count))" }
        )
    }
}
