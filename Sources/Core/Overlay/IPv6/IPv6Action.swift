package import Base

/// What an operation does for IPv6, which overlay networks themselves do not have.
package enum IPv6Action: Hashable, Sendable {
    case addAddress(IPv6Address, prefixBits: Int, interface: String)
    case addDefaultRoute(interface: String, by: IPv6Address?)
    /// Adds a route to one address on an interface's link.
    case addHostRoute(IPv6Address, interface: String)
    /// Answers neighbours that look for an address which is behind another interface.
    case addProxy(IPv6Address, interface: String)
    /// Lets the packets within a bridge pass the rules for forwarded ones, where those of IPv4 can.
    case filterBridge(String)
    case addForwardRule(ForwardRule, at: Int)
    case removeForwardRule(ForwardRule)

    /// Leaves an interface with this address and without routes, whatever it had.
    ///
    /// The address has one owner, and the search for a second would lose the first connection.
    static func enabling(
        _ interface: String,
        as address: IPv6Address,
        prefixBits: Int
    ) -> [OverlayAction] {
        [disabling(interface)]
            + ["accept_dad", "accept_ra", "disable_ipv6"].map {
                .set(.ipv6($0, of: interface, "0"))
            }
            + [.ipv6(.addAddress(address, prefixBits: prefixBits, interface: interface))]
    }

    /// Removes the interface's addresses and routes.
    static func disabling(_ interface: String) -> OverlayAction {
        .set(.ipv6("disable_ipv6", of: interface, "1"))
    }
}

extension KernelSetting {
    /// The interface may be gone by now.
    static func ipv6(_ name: String, of interface: String, _ value: String) -> KernelSetting {
        KernelSetting("ipv6/conf/\(interface)/\(name)", value, isOptional: true)
    }
}
