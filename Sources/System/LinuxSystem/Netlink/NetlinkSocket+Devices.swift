import Base
import Glibc

/// Numbers of `linux/rtnetlink.h`, `linux/if_link.h`, `linux/if_addr.h` and `linux/fib_rules.h`.
private enum Number {
    enum Message {
        static let link: UInt16 = 16
        static let removedLink: UInt16 = 17
        static let address: UInt16 = 20
        static let route: UInt16 = 24
        static let rule: UInt16 = 32
    }

    enum Link {
        static let hardware: UInt16 = 1
        static let name: UInt16 = 3
        static let mtu: UInt16 = 4
        static let bridge: UInt16 = 10
        static let info: UInt16 = 18
        static let alias: UInt16 = 20
        static let namespace: UInt16 = 28
        static let isUp: UInt32 = 1
    }

    enum Info {
        static let kind: UInt16 = 1
        static let data: UInt16 = 2
        static let portKind: UInt16 = 4
        static let portData: UInt16 = 5
        static let peer: UInt16 = 1
        static let snooping: UInt16 = 23
    }

    enum Tunnel {
        static let number: UInt16 = 1
        static let local: UInt16 = 4
        static let learning: UInt16 = 7
        static let proxy: UInt16 = 11
        static let port: UInt16 = 15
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
        static let mainTable: UInt8 = 254
        /// The origin that `ip` gives its routes.
        static let boot: UInt8 = 3
        static let linkScope: UInt8 = 253
        static let unicast: UInt8 = 1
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
                    if let local { data.put(Number.Tunnel.local, local.value) }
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
        case .setPort(let name, let option, let isOn):
            try link(name) { link in
                link.nest(Number.Link.info) { info in
                    info.put(Number.Info.portKind, "bridge")
                    info.nest(Number.Info.portData) { $0.put(option.rawValue, [isOn ? 1 : 0]) }
                }
            }
        case .addAddress(let address, let bits, let device): try add(address, bits, to: device)
        case .addRoute(let route): try add(route)
        case .addRule(let rule): try add(rule)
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

    private func add(_ address: IPv4Address, _ bits: Int, to device: String) throws(NetlinkRefusal)
    {
        let number = try number(of: device)
        try send { batch in
            batch.add(Number.Message.address, Number.new) { message in
                message.append([Number.version4, UInt8(bits), 0, 0][...])
                message.append(number)
                message.put(Number.Address.local, address.value)
                message.put(Number.Address.peer, address.value)
                // Smaller subnets have no broadcast address (RFC 3021).
                guard bits <= 30 else { return }
                message.put(Number.Address.broadcast, address.value | UInt32.max >> bits)
            }
        }
    }

    private func add(_ route: DeviceChange.Route) throws(NetlinkRefusal) {
        var device: UInt32?
        if let name = route.device { device = try number(of: name) }
        let bits = UInt8(route.destination?.prefixBits ?? 0)
        let table = route.table ?? Number.Route.mainTable
        let scope = route.router == nil ? Number.Route.linkScope : 0
        try send { batch in
            batch.add(Number.Message.route, route.table == nil ? Number.new : [.create, .replace]) {
                $0.append([Number.version4, bits, 0, 0][...])
                $0.append([table, Number.Route.boot, scope, Number.Route.unicast][...])
                $0.append(route.router != nil && device != nil ? Number.Route.isOnLink : 0)
                if case .v4(let network)? = route.destination?.network {
                    $0.put(Number.Route.destination, network.value)
                }
                if let router = route.router { $0.put(Number.Route.router, router.value) }
                if let device { $0.put(Number.Route.device, native: device) }
            }
        }
    }

    private func add(_ rule: DeviceChange.Rule) throws(NetlinkRefusal) {
        let table = rule.table ?? Number.Route.mainTable
        try send { batch in
            batch.add(Number.Message.rule, Number.new) { message in
                message.append([Number.version4, 0, rule.source == nil ? 0 : 32, 0][...])
                message.append([table, 0, 0, Number.Rule.lookUp][...])
                message.append(rule.isInverted ? Number.Rule.isInverted : 0)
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

extension NetlinkMessages {
    /// Adds `ifinfomsg` and the device's name; `raising` has the flags to set.
    fileprivate mutating func appendLink(_ name: String, index: Int = 0, raising: UInt32 = 0) {
        for value in [0, UInt32(index), raising, raising] { append(value) }
        put(Number.Link.name, name)
    }

    /// Adds a number in the machine's order.
    fileprivate mutating func put(_ attribute: UInt16, native value: some FixedWidthInteger) {
        var number = NetlinkMessages(sequence: 0)
        number.append(value)
        put(attribute, number.bytes)
    }

    /// Adds the kind of a new device, and the attributes of that kind.
    fileprivate mutating func put(kind: String, _ data: (inout NetlinkMessages) -> Void) {
        nest(Number.Link.info) { info in
            info.put(Number.Info.kind, kind)
            info.nest(Number.Info.data, data)
        }
    }
}
