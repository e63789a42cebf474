import Base

/// The operations that lead from the kernel's present state to the one that the tables describe.
///
/// A plan follows from both alone. So a daemon that was killed between any two operations goes on
/// where it stopped, and what was changed by hand is repaired. Devices that are complete stay
/// untouched, and so do the connections through them.
package struct OverlayPlan: Sendable {
    /// Operations for one subject, in order; after one that failed the rest has no use.
    ///
    /// After one for the node, the rest of the plan has none either.
    package struct Step: Hashable, Sendable {
        package let subject: OverlaySubject
        package let operations: [OverlayOperation]
    }

    /// How often a plan is made anew after an operation failed.
    ///
    /// A container that ends takes its devices along, at any moment and partly a little later.
    package static let attemptsMax = 3

    /// The number of a container's first leg.
    ///
    /// The kernel delays the start of a pair by up to a second if both ends have the same number
    /// in their namespaces. Numbers of ports are assigned from 1 on.
    private static let firstIndex = 1 << 20

    package private(set) var steps: [Step] = []
    /// What no operation can mend, such as containers that the tables do not describe rightly.
    package let problems: [OverlayProblem]

    private let view: KernelView
    private let tables: OverlayTables
    private let layout: OverlayLayout
    /// The places whose bridge is made anew, so that every port has to join it.
    private var rebuilt: Set<OverlayPlace> = []

    package init(from view: KernelView, to tables: OverlayTables) {
        var tables = tables
        // A daemon that starts again has not looked yet.
        let isStarting = !tables.isComplete && tables.gateway == nil
        if isStarting { tables.gateway = view.gateway }
        tables.containers = tables.currentContainers
        let awaited = tables.containers.flatMap {
            $0.life == .vacated && !$0.isForeign ? $0.legs : []
        }
        tables.containers.removeAll { $0.life == .vacated }
        self.view = view
        self.tables = tables
        layout = OverlayLayout(tables, view, keeping: awaited.map(\.network))
        let firewall = tables.gateway.flatMap {
            view.forwardFilterProblem ?? view.forwardFilter?.problem(of: $0)
        }
        // Without a key a network has no tunnels, which a single node does not miss.
        let hasNoKey =
            tables.encryption == nil
            && layout.networks.contains { network in
                network.isEncrypted
                    && tables.peers[network.id]?.contains { $0.node != tables.tunnel?.address }
                        == true
            }
        problems =
            layout.problems + [firewall].compactMap { $0 }.map { OverlayProblem(.firewall, $0) }
            + (hasNoKey ? [OverlayProblem(.encryption, "install wireguard-tools")] : [])
        // A connection that is sent to a removed interface would hang.
        let movesPortsFirst = hasPortsOfLeftovers
        if movesPortsFirst { planPorts() }
        removeLeftovers()
        planGateway()
        planFirewalls()
        let networks = layout.networks.map { ($0, tunnels(of: $0)) }
        planGuard(networks.map(\.1))
        planEncryption()
        for (network, tunnels) in networks { plan(network, tunnels) }
        for (container, legs) in layout.containers where !container.hasEnded {
            plan(container, legs)
        }
        if !movesPortsFirst { planPorts() }
        if !isStarting { planIPv6() }
    }

    /// Plans only the packet filters, for containers that another program connects.
    package init(filtering tables: OverlayTables, from view: KernelView) {
        self.view = view
        self.tables = tables
        layout = OverlayLayout(OverlayTables(), view)
        problems = []
        for container in tables.containers where !container.hasEnded {
            let inside = OverlayPlace.container(container.namespace)
            let actions = tables.filtering(container, view)
            let operations = actions.map { OverlayOperation(place: inside, action: $0) }
            add(.container(container.id), operations)
        }
    }

    private mutating func add(_ subject: OverlaySubject, _ operations: [OverlayOperation]) {
        if !operations.isEmpty { steps.append(Step(subject: subject, operations: operations)) }
    }

    // MARK: Removal

    private mutating func removeLeftovers() {
        var operations = leftovers(in: .node, view.node)
        for id in view.brokenNamespaces.sorted() { operations.append(.node(.removeNamespace(id))) }
        var used = Set(layout.networks.map(\.id))
        if tables.mesh != nil { used.insert(.mesh) }
        used.formUnion(tables.containers.map(\.id).filter { $0.routedTask != nil })
        if layout.networks.contains(where: \.isEncrypted) { used.insert(.wireGuard) }
        for (id, devices) in view.networks.sorted(by: { $0.key < $1.key }) {
            operations += leftovers(in: .network(id), devices)
            if tables.isComplete, !used.contains(id) {
                // The next device with this VXLAN number may come before the namespace has ended.
                for name in devices.keys.sorted()
                where devices[name]?.kind == .tunnel || name == tables.encryption?.device {
                    operations.append(OverlayOperation(place: .network(id), action: .remove(name)))
                }
                operations.append(.node(.removeNamespace(id)))
            }
        }
        add(.leftovers, operations)
    }

    /// Removes ports that are half-made, or that no container should have.
    ///
    /// A namespace would take its ports along, but the kernel does that some time later.
    private func leftovers(
        in place: OverlayPlace,
        _ devices: [String: NetworkDevice]
    ) -> [OverlayOperation] {
        // Unordered: the result is sorted.
        let names = devices.keys.filter { name in
            if let wanted = layout.leg(name, in: place) { return !isKept(wanted) }
            guard OverlayLayout.isPort(name, in: place) else { return false }
            return tables.isComplete
                || devices[name]?.legMark.map { layout.knows($0.container) } ?? true
        }
        return names.sorted().map { OverlayOperation(place: place, action: .remove($0)) }
    }

    /// Whether the leg is there as described, up to its membership in the bridge.
    private func isKept(_ leg: OverlayLayout.Leg) -> Bool {
        guard let shown = view.device(leg.port, in: leg.place) else { return false }
        return shown.kind == .port && shown.legMark == leg.mark && shown.mtu == leg.mtu
            && (leg.isIsolated || !shown.isIsolated) && leg.prerequisites.allSatisfy(isKept)
    }

    // MARK: Bridges

    private mutating func planGateway() {
        guard let gateway = tables.gateway else {
            if tables.isComplete { removeGateway() }
            return
        }
        var operations: [OverlayOperation] = []
        // The rules come first, so that nothing passes without them.
        let rules = loading(.gateway(gateway))
        operations += rules
        let building = bridge(
            GatewayBridge.name,
            in: .node,
            [gateway.address],
            mark: GatewayMark(gateway).description,
            settings: KernelSetting.gateway
        )
        operations += building
        // An earlier version may have made the bridge without them.
        if building.isEmpty, !rules.isEmpty {
            operations += KernelSetting.gateway.filter {
                view.ipv6 == nil || !$0.name.hasPrefix("ipv6")
            }.map { .node(.set($0)) }
        }
        let limit = view.host.limit(isWanted: tables.limitsForwarding)
        if let limit { operations += loading(.forwarding(limit)) }
        operations += view.host.forwardingSettings(isLimited: tables.limitsForwarding)
            .map { .node(.set($0)) }
        if limit == nil { operations += removing(.forwarding) }
        add(.gateway, operations)
        add(
            .neighbourTable,
            view.host.neighbourSettings(hasIPv6: gateway.prefix != nil).map { .node(.set($0)) }
        )
    }

    /// `ip_forward` and the size of the neighbour table stay: other programs may rely on them by now.
    private mutating func removeGateway() {
        var operations = view.host.closingSettings.map { OverlayOperation.node(.set($0)) }
        if view.node[GatewayBridge.name] != nil {
            operations.append(.node(.remove(GatewayBridge.name)))
        }
        add(.gateway, operations + removing(.forwarding) + removing(.gateway))
    }

    /// Lets the packets of the gateway bridge pass the firewalls of other programs.
    private mutating func planFirewalls() {
        let hasGateway = tables.gateway != nil
        guard hasGateway || tables.isComplete else { return }
        if let ufw = view.forwardFilter?.ufw, hasGateway {
            add(.firewall, loading(.ufw(ufw)))
        } else if view.forwardFilterProblem == nil || !hasGateway {
            add(.firewall, removing(.ufw))
        }
        add(.firewall, view.forwardFilter?.actions(hasGateway: hasGateway).map { .node($0) } ?? [])
        if let zones = view.zones, zones.hasGateway != hasGateway {
            add(.firewall, [.node(.setFirewallZone(hasGateway ? zones.zone : nil))])
        }
    }

    private mutating func planIPv6() {
        guard let outbound = OutboundIPv6(view, tables.gateway) else { return }
        add(.outboundIPv6, outbound.onNode(hasNewBridge: rebuilt.contains(.node)))
        for (index, (container, legs)) in layout.containers.enumerated() where !container.hasEnded {
            guard let leg = legs.last, leg.place == .node else { continue }
            // A router follows its task.
            let task =
                leg.prerequisites.isEmpty ? container : layout.containers[index - 1].container
            let mark = isKept(leg) && hasJoined(leg) ? view.node[leg.port]?.mark : nil
            add(
                .outboundIPv6,
                outbound.inside(container, leg, mark: mark ?? "", task: task.namespace)
            )
        }
    }

    private func removing(_ table: NodeRules.Table) -> [OverlayOperation] {
        view.rules[table] == nil ? [] : [.node(.removeRules(table))]
    }

    private func loading(_ rules: NodeRules) -> [OverlayOperation] {
        view.rules[rules.table] == .loaded(rules) ? [] : [.node(.loadRules(rules))]
    }

    // MARK: Networks

    /// Nil while a daemon that starts again does not know the node's address.
    private func tunnels(of network: OverlayNetwork) -> NetworkTunnels? {
        if tables.tunnel == nil, !tables.isComplete { return nil }
        return NetworkTunnels(of: network, in: tables)
    }

    /// Loads the rules for frames from tunnels, before there are any.
    private mutating func planGuard(_ known: [NetworkTunnels?]) {
        var spaces = known.compactMap { $0?.devices }
        if !tables.isComplete {
            let ids = Set(layout.networks.map(\.id))
            spaces += view.networks.sorted { $0.key < $1.key }
                .filter { !ids.contains($0.key) }.map(\.value)
        }
        // Unordered: numbers and nodes are sorted.
        let devices = spaces.flatMap { $0.filter { $0.value.kind != .port } }
        let numbers = devices.compactMap { NetworkTunnels.number($0.key) }.sorted()
        if let end = tables.tunnel, !numbers.isEmpty {
            let rules = TunnelGuard(
                address: end.mtu == nil ? nil : end.address,
                isV6: end.address.isV6,
                port: end.port,
                numbers: numbers
            )
            add(.node, loading(.tunnels(rules)) + removing(rules.isV6 ? .tunnels : .tunnels6))
        } else if tables.isComplete {
            add(.node, removing(.tunnels) + removing(.tunnels6))
        }
    }

    private mutating func planEncryption() {
        guard let encryption = tables.encryption, let end = tables.tunnel,
            layout.networks.contains(where: \.isEncrypted)
        else { return }
        add(.encryption, encryption.operations(from: view.networks[.wireGuard], at: end))
    }

    private mutating func plan(_ network: OverlayNetwork, _ tunnels: NetworkTunnels?) {
        let place = OverlayPlace.network(network.id)
        var operations: [OverlayOperation] = []
        if view.networks[network.id] == nil {
            operations.append(.node(.addNamespace(network.id)))
        }
        operations += bridge(
            OverlayLayout.networkBridge,
            in: place,
            network.gateways.sorted(),
            mark: "bridge",
            settings: KernelSetting.network(isRouting: network.gateways.count > 1)
        )
        operations +=
            tunnels?.operations(
                from: view.networks[network.id] ?? [:],
                // Tunnels end with the namespace that they send from.
                isRebuilt: rebuilt.contains(place)
                    || network.isEncrypted && view.networks[.wireGuard] == nil
            ) ?? []
        add(.network(network.id), operations)
    }

    /// Makes a bridge, unless it is there with exactly these addresses.
    private mutating func bridge(
        _ name: String,
        in place: OverlayPlace,
        _ addresses: [InterfaceIP],
        mark: String,
        settings: [KernelSetting]
    ) -> [OverlayOperation] {
        let shown = view.device(name, in: place)
        if let shown, shown.kind == .bridge, shown.mark == mark, shown.addresses == addresses,
            shown.isUp
        {
            return []
        }
        rebuilt.insert(place)
        let hardware = HardwareAddress(of: addresses.first?.address ?? IPv4Address(0))
        var actions: [OverlayAction] = shown == nil ? [] : [.remove(name)]
        actions.append(.addBridge(name, hardware))
        actions += settings.map { .set($0) }
        actions += addresses.map { .addAddress($0, interface: name) }
        actions.append(.finish(name, mark: mark))
        return actions.map { OverlayOperation(place: place, action: $0) }
    }

    // MARK: Containers

    private mutating func plan(_ container: AttachedContainer, _ legs: [OverlayLayout.Leg]) {
        let missing = legs.filter { !isKept($0) }
        var actions: [OverlayAction] = []
        var settings = container.id == .mesh ? KernelSetting.mesh : KernelSetting.container
        if case .router = container.kind { settings = KernelSetting.router }
        if !missing.isEmpty {
            actions += settings.filter { !container.sysctls.contains(where: $0.isNamed) }
                .map { .set($0) }
        }
        for leg in missing {
            actions.append(
                .addLeg(
                    interface: leg.mark.interface,
                    index: Self.firstIndex + leg.number,
                    hardware: leg.mark.hardware,
                    mtu: leg.mtu,
                    port: leg.port,
                    in: leg.place
                )
            )
            let own = container.legs.first { .network($0.network) == leg.place }?.settings ?? []
            actions += own.map {
                .set(KernelSetting($0.name.replacing("IFNAME", with: leg.mark.interface), $0.value))
            }
            actions += container.interfaceSettings.filter { $0.interface == leg.mark.interface }
                .map { .set($0) }
            actions += enabling(leg.mark, of: container.kind)
            actions += leg.routes.map { .addRoute($0.destination, by: $0.router) }
        }
        actions += tables.filtering(container, hasNewLegs: !missing.isEmpty, view)
        let inside = OverlayPlace.container(container.namespace)
        var operations = actions.map { OverlayOperation(place: inside, action: $0) }
        // A leg works from here on, when the container's side is complete.
        for leg in legs where missing.contains(leg) || !hasJoined(leg) {
            var joining: [OverlayAction] = [.join(port: leg.port, bridge: leg.bridge)]
            if leg.place == .node {
                joining.append(leg.isIsolated ? .isolate(port: leg.port) : .reflect(port: leg.port))
            }
            // No ARP teaches the bridge these addresses, and it would send their frames to all ports.
            if leg.mark.isRouted {
                joining.append(.addStaticRow(leg.mark.hardware, port: leg.port))
            }
            joining.append(.finish(leg.port, mark: leg.mark.description))
            operations += joining.map { OverlayOperation(place: leg.place, action: $0) }
        }
        add(container.subject, operations)
    }

    /// Gives a new interface its address, and what its routes need.
    private func enabling(_ mark: LegMark, of kind: ContainerKind) -> [OverlayAction] {
        let name = mark.interface
        let usual: [OverlayAction] = [.addAddress(mark.address, interface: name), .raise(name)]
        switch kind {
        case .routed(let router) where mark.isRouted:
            return usual + [.setNeighbour(router.gateway, router.hardware, interface: name)]
        case .router(let router) where mark.isRouted:
            let task = router.leg.address.address
            return [
                .raise(name), .addHostRoute(task, interface: name),
                .setNeighbour(task, router.leg.hardware, interface: name),
            ]
        default: return usual
        }
    }

    private var hasPortsOfLeftovers: Bool {
        guard case .loaded(.ports(let old))? = view.rules[.ports] else { return false }
        let kept = Set(layout.containers.compactMap { $0.1.last?.mark.address.address })
        // Unordered: they are compared as a set.
        return !kept.isSuperset(of: old.targets.values.map(\.address))
    }

    /// Leads published ports to the mesh and to containers, when these are ready.
    ///
    /// A daemon that starts again does not know all ports at once; until then they stay.
    private mutating func planPorts() {
        if tables.services == nil, view.rules[.ports] == .other { return }
        if let ports = layout.publishedPorts(tables) {
            add(.node, loading(.ports(ports)))
        } else if view.rules[.ports] != nil {
            add(.node, [.node(.removeRules(.ports))])
        }
    }

    private func hasJoined(_ leg: OverlayLayout.Leg) -> Bool {
        guard !rebuilt.contains(leg.place), let shown = view.device(leg.port, in: leg.place) else {
            return false
        }
        return shown.bridge == leg.bridge && shown.isIsolated == leg.isIsolated && shown.isUp
            && shown.addresses.isEmpty
    }
}

extension OverlayOperation {
    fileprivate static func node(_ action: OverlayAction) -> OverlayOperation {
        OverlayOperation(place: .node, action: action)
    }
}
