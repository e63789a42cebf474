import Base

/// The private /64 of a gateway bridge; each address in it ends with the IPv4 address of its interface.
package struct IPv6Prefix: Hashable, Sendable, CustomStringConvertible {
    private let high: UInt64

    /// The same for all nodes of a swarm (RFC 4193).
    package init(swarm id: String) {
        high =
            0xfd << 56 | SipHash(key: 0, 0).value(Array(id.utf8), 0..<id.utf8.count, and: 0)
            & 0x00ff_ffff_ffff_0000
    }

    package var description: String { "\(IPv6Address(high: high, low: 0))/64" }

    func address(of own: InterfaceIP) -> IPv6Address {
        IPv6Address(high: high, low: UInt64(own.address.value))
    }
}

/// The node's rules for the containers' way out by IPv6.
package struct OutboundRules: Hashable, Sendable {
    package let prefix: IPv6Prefix
    /// Whether the machine forwards for containers alone.
    package let isLimited: Bool
    /// The interfaces on which another program has forced forwarding.
    package let forced: [String]
    /// The bridges whose ports go on reaching each other.
    package let bridges: [String]
}

/// Adds or removes the way out by IPv6, without touching the interfaces' IPv4.
struct OutboundIPv6 {
    private let view: KernelView
    private let host: IPv6Host
    private let gateway: GatewayBridge?

    /// Returns nil if the machine has no trace of it, and needs none.
    init?(_ view: KernelView, _ gateway: GatewayBridge?) {
        guard let host = view.ipv6 else { return nil }
        (self.view, self.host, self.gateway) = (view, host, gateway)
    }

    /// The rules come first and go last, so that nothing passes without them.
    func onNode(hasNewBridge: Bool) -> [OverlayOperation] {
        var actions: [OverlayAction] = []
        let (bridge, isWanted) = (GatewayBridge.name, gateway?.prefix != nil)
        if let gateway, let prefix = gateway.prefix {
            let forced = host.interfaces("force_forwarding") { $0 == "1" }
            let rules = NodeRules.outbound(
                OutboundRules(
                    prefix: prefix,
                    isLimited: !host.isRouter,
                    forced: forced,
                    bridges: host.bridges
                )
            )
            if view.rules[.outbound] != .loaded(rules) { actions.append(.loadRules(rules)) }
            let address = prefix.address(of: gateway.address)
            if hasNewBridge || host.address != address {
                actions +=
                    [.ipv6(.filterBridge(bridge))]
                    + IPv6Action.enabling(bridge, as: address, prefixBits: 64)
            }
        } else if host.address != nil {
            actions.append(IPv6Action.disabling(bridge))
        }
        actions += host.settings(forwarding: isWanted).map { .set($0) }
        for action in host.filter?.actions(hasGateway: isWanted) ?? [] {
            if case .addForwardRule(let rule, let number) = action {
                actions.append(.ipv6(.addForwardRule(rule, at: number)))
            }
            if case .removeForwardRule(let rule) = action {
                actions.append(.ipv6(.removeForwardRule(rule)))
            }
        }
        if !isWanted, view.rules[.outbound] != nil { actions.append(.removeRules(.outbound)) }
        return actions.map { OverlayOperation(place: .node, action: $0) }
    }

    /// `mark`: what the port of the container's leg on the gateway bridge has by then.
    ///
    /// `task`: for a router, the namespace of its task.
    func inside(
        _ container: AttachedContainer,
        _ leg: OverlayLayout.Leg,
        mark: String,
        task: NamespacePath
    ) -> [OverlayOperation] {
        // The user has decided about IPv6 in this container.
        let isUsers = container.sysctls.contains { $0.hasSuffix("disable_ipv6") }
        let prefix = container.id == .mesh || isUsers ? nil : gateway?.prefix
        if mark.hasSuffix(LegMark.ipv6Suffix) == (prefix != nil) { return [] }
        var actions = [IPv6Action.disabling(leg.mark.interface)]
        if let gateway, let prefix {
            actions = IPv6Action.enabling(
                leg.mark.interface,
                as: prefix.address(of: leg.mark.address),
                prefixBits: 64
            )
            actions.append(
                .ipv6(
                    .addDefaultRoute(
                        interface: leg.mark.interface,
                        by: prefix.address(of: gateway.address)
                    )
                )
            )
        }
        let end = OverlayAction.finish(
            leg.port,
            mark: "\(leg.mark)\(prefix == nil ? "" : LegMark.ipv6Suffix)"
        )
        var ofTask: [OverlayAction] = []
        if case .router(let router) = container.kind {
            (actions, ofTask) = routing(router, for: leg.mark.address, prefix)
        }
        return actions.map { OverlayOperation(place: .container(container.namespace), action: $0) }
            + ofTask.map { OverlayOperation(place: .container(task), action: $0) } + [
                OverlayOperation(place: .node, action: end)
            ]
    }

    /// Gives a task the address that it would have on the gateway bridge, where its router stands in for it.
    private func routing(
        _ router: TaskRouter,
        for egress: InterfaceIP,
        _ prefix: IPv6Prefix?
    ) -> (ofRouter: [OverlayAction], ofTask: [OverlayAction]) {
        let inner = TaskRouter.inner
        let outer = TaskRouter.outer
        guard let gateway, let prefix else {
            return (
                [inner, outer].map(IPv6Action.disabling), [IPv6Action.disabling(router.interface)]
            )
        }
        let task = prefix.address(of: egress)
        // The router needs an address of its own to say that a packet is too large.
        let own = IPv6Address(high: task.high, low: task.low | 1 << 32)
        let nextHop = IPv6Address(high: 0xfe80 << 48, low: task.low)
        let settings = [
            KernelSetting.ipv6("forwarding", of: "all", "1"), .ipv6("proxy_ndp", of: "all", "1"),
            KernelSetting("ipv6/neigh/\(outer)/proxy_delay", "0", isOptional: true),
        ]
        var actions =
            settings.map(OverlayAction.set) + IPv6Action.enabling(outer, as: own, prefixBits: 64)
        actions += IPv6Action.enabling(inner, as: nextHop, prefixBits: 64)
        actions += [
            .ipv6(.addDefaultRoute(interface: outer, by: prefix.address(of: gateway.address))),
            .ipv6(.addHostRoute(task, interface: inner)), .ipv6(.addProxy(task, interface: outer)),
        ]
        let ofTask = IPv6Action.enabling(router.interface, as: task, prefixBits: 128)
        return (
            actions, ofTask + [.ipv6(.addDefaultRoute(interface: router.interface, by: nextHop))]
        )
    }
}
