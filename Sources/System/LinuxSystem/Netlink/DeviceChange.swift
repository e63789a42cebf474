package import Base

/// A change of a namespace's interfaces, addresses, routes or rules, as `ip` would make it.
package enum DeviceChange: Hashable, Sendable {
    /// A setting of a bridge's port; the numbers are those of `linux/if_link.h`.
    package enum PortOption: UInt16, Sendable {
        case hairpin = 4
        case learning = 8
        case isolated = 33
    }

    /// An IPv4 route.
    package struct Route: Hashable, Sendable {
        /// Nil for the default route.
        package var destination: CIDR?
        package var router: IPv4Address?
        /// With a router, that one is on this device's link, whatever its address.
        package var device: String?
        /// Nil for the main table; in any other one it replaces a route to the same destination.
        package var table: UInt32?

        package init(to destination: CIDR? = nil, by router: IPv4Address? = nil) {
            self.destination = destination
            self.router = router
        }
    }

    /// A rule that chooses a routing table for IPv4 packets.
    package struct Rule: Hashable, Sendable {
        package let priority: UInt32
        /// Nil for the main table.
        package let table: UInt32?
        package var source: IPv4Address?
        package var incoming: String?
        package var mark: UInt32 = 0
        /// The bits of the mark that count; 0 for none.
        package var mask: UInt32 = 0
        /// Whether it is for the packets that do not match.
        package var isInverted = false

        package init(priority: UInt32, table: UInt32?) {
            self.priority = priority
            self.table = table
        }
    }

    /// Adds a bridge that does not snoop on multicast.
    case addBridge(String, hardware: [UInt8])
    /// Adds a veth pair, whose other end is in the namespace at a path.
    case addPair(String, index: Int, hardware: [UInt8], mtu: Int, peer: String, namespace: String)
    /// Adds a VXLAN device that learns nothing and answers ARP to the namespace at a path.
    case addTunnel(
        String,
        number: UInt32,
        port: UInt16,
        local: IPAddress,
        mtu: Int,
        namespace: String
    )
    /// Removes a device, unless it is gone.
    case remove(String)
    /// Enables a device, and sets its alias if one is given.
    case raise(String, alias: String?)
    case join(String, bridge: String)
    /// Passes the IPv6 packets within a bridge to the packet filter, if the kernel filters bridges at all.
    case filterIPv6(bridge: String)
    case setPort(String, PortOption, isOn: Bool)
    case addAddress(IPAddress, prefixBits: Int, device: String)
    case addRoute(Route)
    case addIPv6DefaultRoute(device: String, by: IPv6Address?)
    case addIPv6HostRoute(IPv6Address, device: String)
    /// Answers neighbour solicitations for an address.
    case addProxy(IPv6Address, device: String)
    case setNeighbour(IPv4Address, hardware: [UInt8], device: String)
    /// Adds a row to the bridge of a port that neither expires nor follows frames.
    case addStaticRow(hardware: [UInt8], port: String)
    /// Adds a rule, unless it is there.
    case addRule(Rule)
    /// Removes a route; a missing route is no error.
    case removeRoute(Route)
    /// Removes a rule; a missing rule is no error.
    case removeRule(Rule)

    /// What an error is about.
    var subject: String {
        switch self {
        case .addBridge(let name, _), .addPair(let name, _, _, _, _, _),
            .addTunnel(let name, _, _, _, _, _):
            "add interface \(name)"
        case .remove(let name): "remove interface \(name)"
        case .raise(let name, _): "enable interface \(name)"
        case .join(let name, let bridge): "connect \(name) to \(bridge)"
        case .filterIPv6(let bridge): "filter IPv6 in \(bridge)"
        case .setPort(let name, let option, _): "set \(option) of \(name)"
        case .addAddress(let address, let bits, let device): "add \(address)/\(bits) to \(device)"
        case .addRoute(let route): "add the route to \(route.destination.map { "\($0)" } ?? "all")"
        case .addIPv6DefaultRoute: "add the default route for IPv6"
        case .addIPv6HostRoute(let address, _), .addProxy(let address, _):
            "add the route to \(address)"
        case .setNeighbour(let address, _, _): "set the neighbour \(address)"
        case .addStaticRow(_, let port): "add the hardware address of \(port)"
        case .addRule(let rule): "add routing rule \(rule.priority)"
        case .removeRoute: "remove a route"
        case .removeRule(let rule): "remove routing rule \(rule.priority)"
        }
    }
}
