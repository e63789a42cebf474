package import Base

/// What a node's machine shows of IPv6, as far as the containers' way out depends on it.
///
/// Only `all/forwarding` makes the kernel forward. Writing it turns every interface into a router, which
/// loses the routes that were advertised to it. So each interface is shielded, and then made a host again.
package struct IPv6Host: Hashable, Sendable {
    /// The settings of each interface that are read.
    package static let names = ["forwarding", "force_forwarding", "accept_ra"]
    /// Any value but 0 forwards; this one tells a later daemon that no other program has asked for it.
    package static let forContainers = "7"

    /// By interface, with `all` and `default`, and then by name.
    package var settings: [String: [String: String]] = [:]
    /// That of the gateway bridge.
    package var address: IPv6Address?
    /// The rules of ip6tables; nil without that program.
    package var filter: ForwardFilter?
    /// The machine's other bridges, in ascending order.
    package var bridges: [String] = []

    /// A machine without IPv6.
    package init() {}

    private var forwarding: String { settings["all"]?["forwarding"] ?? "0" }

    /// Whether another program has made the machine a router.
    var isRouter: Bool { forwarding != "0" && forwarding != Self.forContainers }

    /// The interfaces whose setting has such a value.
    func interfaces(_ name: String, _ fits: (String) -> Bool) -> [String] {
        settings.filter { $0.key != "all" && $0.value[name].map(fits) == true }.keys.sorted()
    }

    /// The settings that turn forwarding on or off, and leave each interface as it was.
    func settings(forwarding isWanted: Bool) -> [KernelSetting] {
        let wanted = isWanted ? Self.forContainers : "0"
        func set(_ name: String, _ value: String, _ all: [String]) -> [KernelSetting] {
            all.map { .ipv6(name, of: $0, value) }
        }
        if isRouter { return [] }
        // An earlier daemon may have ended halfway.
        if forwarding == wanted {
            return set("forwarding", "0", interfaces("forwarding") { $0 == Self.forContainers })
        }
        let hosts = interfaces("forwarding") { $0 == "0" || $0 == Self.forContainers }
        let routers = interfaces("forwarding") { $0 != "0" && $0 != Self.forContainers }
        let listening = interfaces("accept_ra") { $0 == "1" }
        return Array(
            [
                set("accept_ra", "2", listening), set("forwarding", wanted, ["all"]),
                set("forwarding", "0", hosts),
                set("forwarding", "1", routers),
                set("force_forwarding", "1", interfaces("force_forwarding") { $0 == "1" }),
                set("accept_ra", "1", listening),
            ].joined()
        )
    }

    /// Makes the change that the kernel shows after an action in the node's namespace.
    mutating func apply(_ action: OverlayAction) {
        switch action {
        case IPv6Action.disabling(GatewayBridge.name), .remove(GatewayBridge.name): address = nil
        case .ipv6(.addAddress(let new, _, GatewayBridge.name)): address = new
        case .ipv6(.addForwardRule(let rule, let number)):
            filter?.rules[rule.chain]?.insert(rule.text, at: number - 1)
        case .ipv6(.removeForwardRule(let rule)):
            if let place = filter?.rules[rule.chain]?.firstIndex(of: rule.text) {
                filter?.rules[rule.chain]?.remove(at: place)
            }
        case .set(let setting) where setting.name.hasPrefix("ipv6/conf/"):
            let name = String(setting.name.split(separator: "/").last ?? "")
            for interface in setting.interface == "all"
                ? settings.keys.sorted() : [setting.interface]
            where settings[interface]?[name] != nil {
                settings[interface]?[name] = setting.value
            }
        default: break
        }
    }
}
