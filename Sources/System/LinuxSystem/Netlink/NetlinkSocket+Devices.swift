package import Base
import Glibc

/// Numbers of `linux/rtnetlink.h`, `linux/if_link.h`, `linux/if_addr.h` and `linux/fib_rules.h`.
private enum Number {
    enum Message {
        static let link: UInt16 = 16
        static let removedLink: UInt16 = 17
        static let address: UInt16 = 20
        static let route: UInt16 = 24
        static let removedRoute: UInt16 = 25
        static let rule: UInt16 = 32
        static let removedRule: UInt16 = 33
        static let getLinks: UInt16 = 18
        static let getAddresses: UInt16 = 22
        static let getRoute: UInt16 = 26
        static let getRules: UInt16 = 34
    }

    enum Link {
        static let hardware: UInt16 = 1
        static let name: UInt16 = 3
        static let mtu: UInt16 = 4
        static let bridge: UInt16 = 10
        static let info: UInt16 = 18
        static let alias: UInt16 = 20
        static let namespace: UInt16 = 28
        static let details: UInt16 = 29
        static let withoutStatistics: UInt32 = 8
        static let isUp: UInt32 = 1
    }

    enum Info {
        static let kind: UInt16 = 1
        static let data: UInt16 = 2
        static let portKind: UInt16 = 4
        static let portData: UInt16 = 5
        static let peer: UInt16 = 1
        static let snooping: UInt16 = 23
        static let filtersIPv6: UInt16 = 37
    }

    enum Tunnel {
        static let number: UInt16 = 1
        static let local: UInt16 = 4
        static let learning: UInt16 = 7
        static let proxy: UInt16 = 11
        static let port: UInt16 = 15
        static let local6: UInt16 = 17
    }

    enum Address {
        static let peer: UInt16 = 1
        static let local: UInt16 = 2
        static let broadcast: UInt16 = 4
    }

    enum Route {
        static let destination: UInt16 = 1
        static let device: UInt16 = 4
        static let router: UInt16 = 5
        /// The same attribute for a rule.
        static let table: UInt16 = 15
        static let mainTable: UInt32 = 254
        /// The origin that `ip` gives its routes.
        static let boot: UInt8 = 3
        static let linkScope: UInt8 = 253
        static let unicast: UInt8 = 1
        static let local: UInt8 = 2
        static let isOnLink: UInt32 = 4
    }

    enum Rule {
        static let source: UInt16 = 2
        static let incoming: UInt16 = 3
        static let priority: UInt16 = 6
        static let mark: UInt16 = 10
        static let mask: UInt16 = 16
        static let lookUp: UInt8 = 1
        static let isInverted: UInt32 = 2
    }

    static let version4: UInt8 = 2
    static let version6: UInt8 = 10
    /// `NLM_F_CREATE` and `NLM_F_EXCL`.
    static let new = NetlinkMessages.Flags(rawValue: 0x600)
}

extension NetlinkSocket {
    /// Makes one change in the socket's namespace; a refusal names the change.
    package func make(_ change: DeviceChange) throws(NetlinkRefusal) {
        do throws(NetlinkRefusal) {
            try carryOut(change)
        } catch {
            if case .remove = change, error.error.code == ENODEV { return }
            if case .addRule = change, error.error.code == EEXIST { return }
            if case .removeRoute = change, error.error.code == ESRCH { return }
            if case .removeRule = change, error.isMissing { return }
            throw error.about(change.subject)
        }
    }

    private func carryOut(_ change: DeviceChange) throws(NetlinkRefusal) {
        switch change {
        case .addBridge(let name, let hardware):
            try link(name, Number.new) { link in
                link.put(Number.Link.hardware, hardware)
                link.put(kind: "bridge") { $0.put(Number.Info.snooping, native: UInt8(0)) }
            }
        case .addPair(let name, let index, let hardware, let mtu, let peer, let path):
            let namespace = try Self.open(path)
            try link(name, Number.new, index: index) { [raw = namespace.raw] link in
                link.put(Number.Link.hardware, hardware)
                link.put(Number.Link.mtu, native: UInt32(mtu))
                link.put(kind: "veth") { data in
                    data.nest(Number.Info.peer) { other in
                        other.appendLink(peer)
                        other.put(Number.Link.mtu, native: UInt32(mtu))
                        other.put(Number.Link.namespace, native: raw)
                    }
                }
            }
            // Keeps the descriptor open until the kernel has used it.
            _ = namespace.raw
        case .addTunnel(let name, let number, let port, let local, let mtu, let path):
            let namespace = try Self.open(path)
            try link(name, Number.new) { [raw = namespace.raw] link in
                link.put(Number.Link.namespace, native: raw)
                link.put(Number.Link.mtu, native: UInt32(mtu))
                link.put(kind: "vxlan") { data in
                    data.put(Number.Tunnel.number, native: number)
                    data.put(Number.Tunnel.port, native: port.bigEndian)
                    data.put(Number.Tunnel.learning, native: UInt8(0))
                    data.put(Number.Tunnel.proxy, native: UInt8(1))
                    data.put(local.isV6 ? Number.Tunnel.local6 : Number.Tunnel.local, local.packed)
                }
            }
            _ = namespace.raw
        case .remove(let name):
            try send { $0.add(Number.Message.removedLink, []) { $0.appendLink(name) } }
        case .raise(let name, let alias):
            try link(name, raising: Number.Link.isUp) { link in
                if let alias { link.put(Number.Link.alias, alias.utf8) }
            }
        case .join(let name, let bridge):
            let number = try number(of: bridge)
            try link(name) { $0.put(Number.Link.bridge, native: number) }
        case .filterIPv6(let name):
            try link(name) {
                $0.put(kind: "bridge") { $0.put(Number.Info.filtersIPv6, native: UInt8(1)) }
            }
        case .setPort(let name, let option, let isOn):
            try link(name) { link in
                link.nest(Number.Link.info) { info in
                    info.put(Number.Info.portKind, "bridge")
                    info.nest(Number.Info.portData) { $0.put(option.rawValue, [isOn ? 1 : 0]) }
                }
            }
        case .addAddress(let address, let bits, let device): try add(address, bits, to: device)
        case .addRoute(let route):
            let flags = route.table == nil ? Number.new : [.create, .replace]
            try send(Number.Message.route, flags, route)
        case .addIPv6DefaultRoute(let device, let router):
            try addIPv6Route(to: nil, device: device, by: router)
        case .addIPv6HostRoute(let host, let device):
            try addIPv6Route(to: host, device: device, by: nil)
        case .addProxy(let address, let device): try addProxy(for: address, on: device)
        case .setNeighbour(let address, let hardware, let device):
            try set([.neighbour(address, hardware)], of: device)
        case .addStaticRow(let hardware, let port): try addStaticRow(hardware, of: port)
        case .removeRoute(let route): try send(Number.Message.removedRoute, [], route)
        case .addRule(let rule): try send(Number.Message.rule, Number.new, rule)
        case .removeRule(let rule): try send(Number.Message.removedRule, [], rule)
        }
    }

    private func addIPv6Route(
        to host: IPv6Address?,
        device: String,
        by router: IPv6Address?
    ) throws(NetlinkRefusal) {
        let number = try number(of: device)
        try send { batch in
            batch.add(Number.Message.route, .create) { message in
                message.append([Number.version6, host == nil ? 0 : 128, 0, 0][...])
                message.append([0, Number.Route.boot, 0, Number.Route.unicast][...])
                message.append(UInt32(0))
                message.put(Number.Route.device, native: number)
                if let host { message.put(Number.Route.destination, host.bytes) }
                if let router { message.put(Number.Route.router, router.bytes) }
            }
        }
    }

    private static func open(_ path: String) throws(NetlinkRefusal) -> Descriptor {
        do throws(SystemError) {
            return try Descriptor.open(path: path)
        } catch {
            throw NetlinkRefusal(error: error, reason: "the network namespace \(path) is gone")
        }
    }

    private func link(
        _ name: String,
        _ flags: NetlinkMessages.Flags = [],
        index: Int = 0,
        raising: UInt32 = 0,
        _ attributes: (inout NetlinkMessages) -> Void
    ) throws(NetlinkRefusal) {
        try send { batch in
            batch.add(Number.Message.link, flags) { message in
                message.appendLink(name, index: index, raising: raising)
                attributes(&message)
            }
        }
    }

    private func add(_ address: IPAddress, _ bits: Int, to device: String) throws(NetlinkRefusal) {
        let number = try number(of: device)
        try send { batch in
            batch.add(Number.Message.address, Number.new) { message in
                message.append(
                    [address.isV6 ? Number.version6 : Number.version4, UInt8(bits), 0, 0][...]
                )
                message.append(number)
                message.put(Number.Address.local, address.packed)
                message.put(Number.Address.peer, address.packed)
                // Smaller subnets have no broadcast address (RFC 3021).
                guard case .v4(let address) = address, bits <= 30 else { return }
                message.put(Number.Address.broadcast, address.value | UInt32.max >> bits)
            }
        }
    }

    private func send(
        _ kind: UInt16,
        _ flags: NetlinkMessages.Flags,
        _ route: DeviceChange.Route
    ) throws(NetlinkRefusal) {
        var device: UInt32?
        if let name = route.device { device = try number(of: name) }
        let bits = UInt8(route.destination?.prefixBits ?? 0)
        let table = route.table ?? Number.Route.mainTable
        let scope = route.router == nil ? Number.Route.linkScope : 0
        try send { batch in
            batch.add(kind, flags) {
                $0.append([Number.version4, bits, 0, 0][...])
                $0.append([0, Number.Route.boot, scope, Number.Route.unicast][...])
                $0.append(route.router != nil && device != nil ? Number.Route.isOnLink : 0)
                $0.put(Number.Route.table, native: table)
                if case .v4(let network)? = route.destination?.network {
                    $0.put(Number.Route.destination, network.value)
                }
                if let router = route.router { $0.put(Number.Route.router, router.value) }
                if let device { $0.put(Number.Route.device, native: device) }
            }
        }
    }

    private func send(
        _ kind: UInt16,
        _ flags: NetlinkMessages.Flags,
        _ rule: DeviceChange.Rule
    ) throws(NetlinkRefusal) {
        let table = rule.table ?? Number.Route.mainTable
        try send { batch in
            batch.add(kind, flags) { message in
                message.append([Number.version4, 0, rule.source == nil ? 0 : 32, 0][...])
                message.append([0, 0, 0, Number.Rule.lookUp][...])
                message.append(rule.isInverted ? Number.Rule.isInverted : 0)
                message.put(Number.Route.table, native: table)
                message.put(Number.Rule.priority, native: rule.priority)
                if let source = rule.source { message.put(Number.Rule.source, source.value) }
                if let incoming = rule.incoming { message.put(Number.Rule.incoming, incoming) }
                guard rule.mask != 0 else { return }
                message.put(Number.Rule.mark, native: rule.mark)
                message.put(Number.Rule.mask, native: rule.mask)
            }
        }
    }
}

/// An interface as the kernel shows it.
package struct KernelLink: Sendable {
    package let index: Int
    package let name: String
    /// Such as `bridge` or `veth`; empty for hardware.
    package let kind: String
    package let alias: String
    package let mtu: Int
    package let isUp: Bool
    /// The index of the bridge that it is a port of.
    package let bridge: Int?
    package let isIsolated: Bool
    package fileprivate(set) var addresses: [(address: IPv4Address, prefixBits: Int)] = []

    fileprivate init(_ message: NetlinkPart) {
        let link = message.after(12)
        index = Int(message.bytes.native)
        name = link[Number.Link.name]?.text ?? ""
        kind = link[Number.Link.info, Number.Info.kind]?.text ?? ""
        alias = link[Number.Link.alias]?.text ?? ""
        mtu = Int(link[Number.Link.mtu]?.native ?? 0)
        isUp = message.bytes.dropFirst(4).native & Number.Link.isUp != 0
        bridge = link[Number.Link.bridge].map { Int($0.native) }
        let option = DeviceChange.PortOption.isolated.rawValue
        isIsolated = link[Number.Link.info, Number.Info.portData, option]?.first == 1
    }
}

/// What `ip` would show of the socket's namespace.
extension NetlinkSocket {
    /// All interfaces with their IPv4 addresses.
    package func links() throws(NetlinkRefusal) -> [KernelLink] {
        var addresses: [Int: [(IPv4Address, Int)]] = [:]
        for message in try dump(Number.Message.getAddresses, words: 2) {
            guard let local = message.after(4)[Number.Address.local] else { continue }
            addresses[Int(message.bytes.native), default: []]
                .append((IPv4Address(local.bigEndian), Int(message.family >> 8 & 0xff)))
        }
        return try send { batch in
            batch.add(Number.Message.getLinks, .dump) { message in
                for _ in 0..<4 { message.append(UInt32(0)) }
                message.put(Number.Link.details, native: Number.Link.withoutStatistics)
            }
        }.map { message in
            var link = KernelLink(message)
            link.addresses = addresses[link.index] ?? []
            return link
        }
    }

    /// One interface without its addresses; nil if it is not there.
    package func link(named name: String) throws(NetlinkRefusal) -> KernelLink? {
        do throws(NetlinkRefusal) {
            return try send { $0.add(Number.Message.getLinks, []) { $0.appendLink(name) } }
                .first.map(KernelLink.init)
        } catch  where error.error.code == ENODEV {
            return nil
        }
    }

    /// The way that a packet to an address would take; a refusal if there is none.
    package func route(
        to address: IPv4Address
    ) throws(NetlinkRefusal) -> (isLocal: Bool, router: IPv4Address?) {
        let found = try send { batch in
            batch.add(Number.Message.getRoute, []) { message in
                message.append([Number.version4, 32, 0, 0, 0, 0, 0, 0][...])
                message.append(UInt32(0))
                message.put(Number.Route.destination, address.value)
            }
        }.first
        return (
            found?.bytes.dropFirst(3).first == Number.Route.local,
            found?.after(8)[Number.Route.router].map { IPv4Address($0.bigEndian) }
        )
    }

    /// The routing rules for IPv4, with their tables and marks.
    package func rules() throws(NetlinkRefusal) -> [DeviceChange.Rule] {
        try dump(Number.Message.getRules, words: 3).map { message in
            let shown = message.after(8)
            var rule = DeviceChange.Rule(
                priority: shown[Number.Rule.priority]?.native ?? 0,
                table: shown[Number.Route.table]?.native
            )
            rule.mark = shown[Number.Rule.mark]?.native ?? 0
            rule.mask = shown[Number.Rule.mask]?.native ?? 0
            rule.isInverted = message.bytes.dropFirst(4).native & Number.Rule.isInverted != 0
            return rule
        }
    }

    /// All objects of a kind for IPv4; `words`: the length of the request's header.
    func dump(_ kind: UInt16, words: Int) throws(NetlinkRefusal) -> [NetlinkPart] {
        try send { batch in
            batch.add(kind, .dump) { message in
                for word in 0..<words { message.append(UInt32(word == 0 ? Number.version4 : 0)) }
            }
        }
    }
}

extension NetlinkMessages {
    /// Adds `ifinfomsg` and the device's name; `raising` has the flags to set.
    fileprivate mutating func appendLink(_ name: String, index: Int = 0, raising: UInt32 = 0) {
        for value in [0, UInt32(index), raising, raising] { append(value) }
        put(Number.Link.name, name)
    }

    /// Adds the kind of a new device, and the attributes of that kind.
    fileprivate mutating func put(kind: String, _ data: (inout NetlinkMessages) -> Void) {
        nest(Number.Link.info) { info in
            info.put(Number.Info.kind, kind)
            info.nest(Number.Info.data, data)
        }
    }
}
