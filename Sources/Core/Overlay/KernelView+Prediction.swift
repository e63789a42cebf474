import Base

extension KernelView {
    /// Makes the change that the kernel shows after the operation.
    ///
    /// So a plan for the next change needs no look at the kernel, as long as everything succeeds.
    package mutating func apply(_ operation: OverlayOperation) {
        let place = operation.place
        if place == .node { ipv6?.apply(operation.action) }
        switch operation.action {
        case .addNamespace(let id):
            networks[id] = [:]
            brokenNamespaces.remove(id)
        case .removeNamespace(let id):
            networks[id] = nil
            brokenNamespaces.remove(id)
        case .set(let setting):
            if place == .node { host.apply(setting) }
        case .addBridge(let name, _): change(place) { $0[name] = NetworkDevice(kind: .bridge) }
        case .addLeg(_, _, _, let mtu, let port, let other):
            change(other) { $0[port] = NetworkDevice(kind: .port, mtu: mtu) }
        case .addTunnel(let name, _, let end, let network):
            change(.network(network)) {
                $0[name] = NetworkDevice(kind: .tunnel, mtu: end.payload)
            }
        case .addWireGuard(let name, let mtu):
            change(.network(.wireGuard)) { $0[name] = NetworkDevice(kind: .other, mtu: mtu) }
        case .addAddress(let address, let name):
            change(place) { devices in
                let addresses = devices[name]?.addresses ?? []
                devices[name]?.addresses = (addresses + [address]).sorted()
            }
        case .raise(let name): change(place) { $0[name]?.isUp = true }
        case .addRoute, .addHostRoute, .setNeighbour, .addStaticRow, .reflect, .stopLearning,
            .setAnswerRoute, .addAnswerRule,
            .setWireGuard, .addDefaultRoute, .wait, .ipv6:
            break
        case .join(let port, let bridge):
            change(place) { devices in
                if devices[port]?.bridge != bridge { devices[port]?.isIsolated = false }
                devices[port]?.bridge = bridge
            }
        case .isolate(let port): change(place) { $0[port]?.isIsolated = true }
        case .finish(let name, let mark):
            change(place) { devices in
                devices[name]?.isUp = true
                devices[name]?.mark = mark
            }
        case .remove(let name):
            change(place) { devices in
                guard devices.removeValue(forKey: name)?.kind == .bridge else { return }
                devices = devices.mapValues { device in
                    guard device.bridge == name else { return device }
                    var device = device
                    device.bridge = nil
                    device.isIsolated = false
                    return device
                }
            }
        case .loadRules(let new): rules[new.table] = .loaded(new)
        case .removeRules(let table): rules[table] = nil
        case .loadFilter(let role):
            if case .container(let path) = place { filters[path] = role }
        case .addForwardRule(let rule, let number):
            forwardFilter?.rules[rule.chain]?.insert(rule.text, at: number - 1)
        case .removeForwardRule(let rule):
            if let place = forwardFilter?.rules[rule.chain]?.firstIndex(of: rule.text) {
                forwardFilter?.rules[rule.chain]?.remove(at: place)
            }
        case .setFirewallZone(let zone): zones?.hasGateway = zone != nil
        }
    }

    /// Nothing is kept of interfaces inside containers.
    private mutating func change(
        _ place: OverlayPlace,
        _ body: (inout [String: NetworkDevice]) -> Void
    ) {
        switch place {
        case .node: body(&node)
        case .network(let id): body(&networks[id, default: [:]])
        case .container: break
        }
    }
}
