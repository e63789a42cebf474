import Base
import FoundationEssentials
import Overlay

/// An interface in the output of `ip -json -details address show`.
struct ShownInterface: Decodable {
    struct Link: Decodable {
        struct Port: Decodable {
            let isolated: Bool?
        }

        let info_kind: String?
        let info_slave_data: Port?
    }

    struct Address: Decodable {
        let family: String?
        let local: String?
        let prefixlen: Int?
    }

    let ifindex: Int?
    let ifname: String
    let flags: [String]?
    let mtu: Int?
    let master: String?
    let ifalias: String?
    let linkinfo: Link?
    let addr_info: [Address]?

    /// Nil for text of another shape.
    static func all(in text: String) -> [ShownInterface]? {
        try? JSONDecoder().decode([ShownInterface].self, from: Data(text.utf8))
    }

    var device: NetworkDevice {
        let kind: NetworkDevice.Kind =
            switch linkinfo?.info_kind {
            case "bridge": .bridge
            case "veth": .port
            case "vxlan": .tunnel
            default: .other
            }
        let addresses = (addr_info ?? []).compactMap { address -> InterfaceIP? in
            guard address.family == "inet", let local = address.local.flatMap({ IPv4Address($0) }),
                let bits = address.prefixlen
            else { return nil }
            return InterfaceIP(local, prefixBits: bits)
        }
        return NetworkDevice(
            kind: kind,
            mark: ifalias ?? "",
            mtu: mtu ?? 0,
            addresses: addresses.sorted(),
            bridge: master,
            isIsolated: linkinfo?.info_slave_data?.isolated ?? false,
            isUp: flags?.contains("UP") ?? false
        )
    }
}

extension [ShownInterface] {
    /// The devices by name.
    var devices: [String: NetworkDevice] {
        Dictionary(map { ($0.ifname, $0.device) }) { first, _ in first }
    }
}

/// A route in the output of `ip -json route show`.
struct ShownRoute: Decodable {
    let dst: String?

    /// The destinations other than default, loopback and multicast; nil for text of another shape.
    static func destinations(in text: String) -> [CIDR]? {
        let all = try? JSONDecoder().decode([ShownRoute].self, from: Data(text.utf8))
        return all.map { all in
            Set(all.compactMap { $0.dst.flatMap { CIDR($0) } })
                .filter { $0.prefixBits > 0 && !$0.network.isLoopback && !$0.network.isMulticast }
                .sorted()
        }
    }
}

extension IPAddress {
    fileprivate var isMulticast: Bool {
        if case .v4(let address) = self { address.value >> 28 == 14 } else { false }
    }
}
