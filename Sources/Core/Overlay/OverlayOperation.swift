package import Base

/// One change of the kernel's state, carried out as a whole or not at all.
package struct OverlayOperation: Hashable, Sendable {
    package let place: OverlayPlace
    package let action: OverlayAction

    package init(place: OverlayPlace, action: OverlayAction) {
        self.place = place
        self.action = action
    }
}

/// The network namespace in which an operation takes place.
package enum OverlayPlace: Hashable, Sendable {
    case node
    case network(OverlayID)
    case container(NamespacePath)
}

/// What an operation does.
///
/// Each action that adds something has an action that removes it, if only together with the
/// device or namespace that it belongs to.
package enum OverlayAction: Hashable, Sendable {
    case addNamespace(OverlayID)
    /// Removes a network's namespace and every device in it.
    case removeNamespace(OverlayID)
    case set(KernelSetting)
    case addBridge(String, HardwareAddress)
    /// Adds a pair of devices: the interface here, and its port in another namespace.
    /// `index`: the interface's number in the container.
    case addLeg(
        interface: String,
        index: Int,
        hardware: HardwareAddress,
        mtu: Int,
        port: String,
        in: OverlayPlace
    )
    /// Adds a VXLAN device to a network's namespace, whose packets leave by this one.
    case addTunnel(String, number: UInt32, TunnelEnd, in: OverlayID)
    /// Adds an interface to WireGuard's namespace, whose encrypted packets leave by this one.
    case addWireGuard(String, mtu: Int)
    /// Replaces the interface's key, port and peers; sessions with the remaining peers go on.
    case setWireGuard(Encryption, TunnelEnd)
    case addDefaultRoute(interface: String)
    /// Delays the operations that follow it.
    case wait(milliseconds: Int32)
    case addAddress(InterfaceIP, interface: String)
    case raise(String)
    /// Adds a route; nil is the default route.
    case addRoute(CIDR?, by: IPv4Address)
    /// Adds a route to one address on an interface's link.
    case addHostRoute(IPv4Address, interface: String)
    /// Sets a permanent neighbour entry.
    case setNeighbour(IPv4Address, HardwareAddress, interface: String)
    /// Tells a bridge for good which port has a hardware address.
    case addStaticRow(HardwareAddress, port: String)
    /// Sets the router of answers that a rule picks, whatever the other routes say.
    case setAnswerRoute(by: IPv4Address, interface: String)
    /// Adds the rule, unless it is there.
    case addAnswerRule(AnswerRule)
    case join(port: String, bridge: String)
    case isolate(port: String)
    /// Lets the bridge send packets back through the port that they came by: a container may ask
    /// for a port of the node that is its own.
    case reflect(port: String)
    /// Keeps the bridge from learning hardware addresses from the port's frames.
    case stopLearning(port: String)
    /// Enables a device and writes its mark.
    case finish(String, mark: String)
    /// Removes a device, and for a port also the interface in the container.
    case remove(String)
    /// Replaces the whole table of the rules.
    case loadRules(NodeRules)
    case removeRules(NodeRules.Table)
    /// Replaces the rules of a container or of the mesh; their maps keep their elements.
    case loadFilter(FilterRole)
    case addForwardRule(ForwardRule, at: Int)
    case removeForwardRule(ForwardRule)
    /// Puts the gateway bridge into this zone of firewalld; nil takes it out of its zone.
    case setFirewallZone(String?)
    case ipv6(IPv6Action)
}

/// The packets of the mesh that leave by the route for answers.
package enum AnswerRule: Hashable, Sendable {
    /// All but those that come in by this interface.
    case notFrom(String)
    /// Not those that the namespace itself sends from this address, which are probes.
    case exceptOwn(IPv4Address)
}

/// A value below `/proc/sys/net`.
package struct KernelSetting: Hashable, Sendable {
    package let name: String
    package let value: String
    /// Whether a kernel without the setting needs none.
    package let isOptional: Bool
    /// Whether any refusal is passed over; never for one that closes or isolates, or that a user has asked for.
    package private(set) var isTuning = false

    package init(_ name: String, _ value: String, isOptional: Bool = false) {
        self.name = name
        self.value = value
        self.isOptional = isOptional
    }

    /// A default without which containers still work.
    static func tuning(_ name: String, _ value: String) -> KernelSetting {
        var setting = KernelSetting(name, value)
        setting.isTuning = true
        return setting
    }

    /// Reads a sysctl such as `net.ipv4.conf.eth0.rp_filter`; nil for one of the whole namespace.
    package init?(interfaceSysctl name: String, _ value: String) {
        let parts = name.split { $0 == "." || $0 == "/" }
        guard parts.count == 5, parts[0] == "net", ["conf", "neigh"].contains(parts[2]),
            !["all", "default", "lo"].contains(parts[3])
        else { return nil }
        self.init(parts.dropFirst().joined(separator: "/"), value)
    }

    /// The interface that a setting from `init(interfaceSysctl:_:)` belongs to.
    package var interface: String { String(name.split(separator: "/").dropFirst(2).first ?? "") }

    /// Settings of a container's namespace, written before its first leg is added.
    ///
    /// As in Docker, ports below 1024 and `ping` need no privileges, and the kernel adds no IPv6
    /// addresses by itself. TCP finds a smaller MTU on the path after some seconds (RFC 4821).
    package static let container = [
        tuning("ipv4/ip_unprivileged_port_start", "0"),
        // A user namespace lacks the last group, so dockerd skips it there too.
        tuning("ipv4/ping_group_range", "0 2147483647"),
        tuning("ipv4/tcp_mtu_probing", "1"),
        KernelSetting("ipv6/conf/default/disable_ipv6", "1", isOptional: true),
    ]

    /// Settings of the mesh's namespace, written before its first leg is added.
    ///
    /// It forwards packets whose senders it has no route to.
    static let mesh = [
        KernelSetting("ipv4/ip_forward", "1"),
        KernelSetting("ipv4/conf/all/rp_filter", "0"),
        KernelSetting("ipv4/conf/default/rp_filter", "0"),
        KernelSetting("ipv6/conf/default/disable_ipv6", "1", isOptional: true),
    ]

    /// Settings of a `TaskRouter`, which answers ARP for no address on its task's network.
    static let router = mesh + [KernelSetting("ipv4/conf/default/arp_ignore", "1")]

    /// Settings of a network's namespace.
    ///
    /// A new namespace may inherit the node's. The bridge routes only between the network's own
    /// subnets, and bridged packets pass no rules.
    static func network(isRouting: Bool) -> [KernelSetting] {
        [
            KernelSetting("ipv4/ip_forward", isRouting ? "1" : "0"),
            KernelSetting("ipv6/conf/default/disable_ipv6", "1", isOptional: true),
            KernelSetting("bridge/bridge-nf-call-iptables", "0", isOptional: true),
        ]
    }

    /// The node's settings for the gateway bridge alone.
    ///
    /// The first one lets the node reach published ports on 127.0.0.1; rules keep others from that.
    static let gateway = [
        KernelSetting("ipv4/conf/\(GatewayBridge.name)/route_localnet", "1"),
        forwarding(of: GatewayBridge.name, .on),
        KernelSetting("ipv6/conf/\(GatewayBridge.name)/disable_ipv6", "1", isOptional: true),
    ]

    static let forwarding = KernelSetting("ipv4/ip_forward", "1")

    /// Whether packets that arrive by an interface are forwarded; it may be gone by now.
    static func forwarding(
        of interface: String,
        _ value: HostSettings.Uplink.Forwarding
    ) -> KernelSetting {
        KernelSetting("ipv4/conf/\(interface)/forwarding", value.rawValue, isOptional: true)
    }

    /// Whether this is the setting with a name as `sysctl` takes it, such as `net.ipv4.ip_forward`.
    func isNamed(_ sysctl: String) -> Bool {
        sysctl.split { $0 == "." || $0 == "/" } == ["net"] + name.split(separator: "/")
    }
}
