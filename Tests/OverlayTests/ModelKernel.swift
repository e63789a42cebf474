import Base
import Overlay

/// A kernel in memory that accepts what the real one accepts.
///
/// It keeps everything inside containers too, which the plans never look at.
struct ModelKernel: Equatable {
    struct Refusal: Error, CustomStringConvertible {
        let description: String
    }

    struct End: Hashable {
        let place: OverlayPlace
        let name: String
    }

    struct Device: Equatable {
        var shown: NetworkDevice
        var hardware: HardwareAddress?
        /// The other end of a pair.
        var peer: End?
        /// The node's end of a tunnel.
        var end: TunnelEnd?
    }

    struct Route: Hashable {
        let destination: CIDR?
        let router: IPv4Address
        let interface: String
    }

    struct Space: Equatable {
        var filter: Filter?
        var devices: [String: Device] = [:] {
            didSet { shown = devices.mapValues(\.shown) }
        }
        /// Kept up to date, so that views share the storage of what has not changed.
        private(set) var shown: [String: NetworkDevice] = [:]
        var routes: Set<Route> = []
        /// The route for answers that a rule picks.
        var answerRoute: Route?
        var answerRules: Set<AnswerRule> = []
        var settings: [String: String] = [:]
    }

    var spaces: [OverlayPlace: Space] = [.node: Space()]
    private(set) var rules: [NodeRules.Table: ShownRules] = [:]
    /// The nodes in the rules for tunnels.
    var accepted: Set<IPAddress> = []
    var forwardFilter: ForwardFilter?

    /// What the data plane reads.
    var view: KernelView {
        var view = KernelView(
            node: shown(.node),
            rules: rules,
            forwardFilter: forwardFilter
        )
        for (place, space) in spaces {
            switch place {
            case .node: break
            case .network(let id): view.networks[id] = shown(place)
            case .container(let path):
                view.filters[path] = space.filter?.role
            }
        }
        return view
    }

    private func shown(_ place: OverlayPlace) -> [String: NetworkDevice] {
        spaces[place]?.shown ?? [:]
    }

    // MARK: Containers and accidents

    mutating func start(_ container: AttachedContainer) {
        let place = OverlayPlace.container(container.namespace)
        if spaces[place] == nil { spaces[place] = Space() }
    }

    mutating func end(_ place: OverlayPlace) {
        for name in spaces[place]?.devices.keys.sorted() ?? [] { try? remove(name, place) }
        spaces[place] = nil
    }

    /// Removes any one device; or takes one that is outside of containers out of its bridge,
    /// disables it, or changes the rules.
    mutating func damage(using generator: inout SeededGenerator) {
        let ends = spaces.flatMap { place, space in
            space.devices.keys.map { End(place: place, name: $0) }
        }
        .sorted { "\($0)" < "\($1)" }
        guard let end = ends.randomElement(using: &generator) else { return }
        let isInside = if case .container = end.place { true } else { false }
        if isInside, generator.below(2) == 0 {
            spaces[end.place]?.filter?.services = Maps()
            return
        }
        switch isInside ? 5 : generator.below(6) {
        case 0: try? change(end) { $0.isUp = false }
        case 1:
            try? change(end) { device in
                device.bridge = nil
                device.isIsolated = false
            }
        case 2 where end.place == .node:
            rules = rules.mapValues { _ in .other }
            if let count = forwardFilter?.rules[.forward]?.count, count > 1 {
                forwardFilter?.rules[.forward]?.remove(
                    at: Int(generator.below(UInt32(count - 1))) + 1
                )
            }
        case 3: try? change(end) { $0.isIsolated = $0.bridge != nil }
        case 4:
            try? change(end) { device in
                if let hardware = device.rows.nodes.keys.min() { device.rows.nodes[hardware] = nil }
                for address in device.rows.neighbours.keys {
                    device.rows.neighbours[address] = HardwareAddress(of: IPv4Address(7))
                }
            }
        default: try? remove(end.name, end.place)
        }
    }

    // MARK: Operations

    mutating func apply(_ operation: OverlayOperation) throws(Refusal) {
        let place = operation.place
        guard spaces[place] != nil else { throw Refusal(description: "no namespace \(place)") }
        switch operation.action {
        case .addNamespace(let id):
            try check(place == .node && spaces[.network(id)] == nil, "namespace \(id) exists")
            spaces[.network(id)] = Space()
        case .removeNamespace(let id):
            try check(place == .node && spaces[.network(id)] != nil, "no namespace \(id)")
            end(.network(id))
        case .set(let setting): spaces[place]?.settings[setting.name] = setting.value
        case .addBridge(let name, let hardware):
            try add(name, Device(shown: NetworkDevice(kind: .bridge), hardware: hardware), place)
        case .addLeg(let interface, _, let hardware, let mtu, let port, let other):
            guard spaces[other] != nil else { throw Refusal(description: "no namespace \(other)") }
            try check(spaces[other]?.devices[port] == nil, "\(port) exists")
            let device = NetworkDevice(kind: .port, mtu: mtu)
            let inner = End(place: place, name: interface)
            let outer = End(place: other, name: port)
            try add(interface, Device(shown: device, hardware: hardware, peer: outer), place)
            try add(port, Device(shown: device, peer: inner), other)
        case .addTunnel(let name, let number, let end, let network):
            let isTaken = spaces.values.contains { space in
                space.devices.contains {
                    $0.key == "vxlan\(number)" && $0.value.end?.port == end.port
                }
            }
            try check(!isTaken, "VXLAN \(number) exists")
            guard place == .node, spaces[.network(network)] != nil else {
                throw Refusal(description: "no namespace \(network)")
            }
            let device = NetworkDevice(kind: .tunnel, mtu: end.payload)
            try add(name, Device(shown: device, end: end), .network(network))
        case .stopLearning(let port):
            let isPort = spaces[place]?.devices[port]?.shown.bridge != nil
            try check(isPort, "\(port) is in no bridge")
        case .addAddress(let address, let interface):
            try change(End(place: place, name: interface)) { device throws(Refusal) in
                try check(!device.addresses.contains(address), "\(address) exists")
                device.addresses = (device.addresses + [address]).sorted()
            }
        case .raise(let name): try change(End(place: place, name: name)) { $0.isUp = true }
        case .addRoute(let destination, let router): try add(destination, router, place)
        case .setAnswerRoute(let router, let interface):
            let isUp = spaces[place]?.devices[interface]?.shown.isUp ?? false
            try check(isUp, "\(interface) is not enabled")
            spaces[place]?.answerRoute = Route(
                destination: nil,
                router: router,
                interface: interface
            )
        case .addHostRoute(let address, let interface),
            .setNeighbour(let address, _, let interface):
            try check(
                spaces[place]?.devices[interface]?.shown.isUp == true,
                "\(interface) is not enabled"
            )
            spaces[place]?.routes.insert(
                Route(
                    destination: CIDR(around: .v4(address), prefixBits: 32),
                    router: address,
                    interface: interface
                )
            )
        case .addStaticRow(let hardware, let port):
            let device = spaces[place]?.devices[port]
            let peer = device?.peer.flatMap { spaces[$0.place]?.devices[$0.name] }
            try check(
                device?.shown.bridge != nil && peer?.hardware == hardware,
                "\(hardware) is not behind \(port)"
            )
        case .addAnswerRule(let rule): spaces[place]?.answerRules.insert(rule)
        case .join(let port, let bridge):
            try check(
                spaces[place]?.devices[bridge]?.shown.kind == .bridge,
                "no bridge \(bridge)"
            )
            try change(End(place: place, name: port)) { device in
                if device.bridge != bridge { device.isIsolated = false }
                device.bridge = bridge
            }
        case .isolate(let port):
            try change(End(place: place, name: port)) { device throws(Refusal) in
                try check(device.bridge != nil, "\(port) is in no bridge")
                device.isIsolated = true
            }
        case .reflect(let port):
            let bridge = spaces[place]?.devices[port]?.shown.bridge
            try check(bridge != nil, "\(port) is in no bridge")
        case .finish(let name, let mark):
            try check(mark.utf8.count <= 255, "the alias is too long")
            try change(End(place: place, name: name)) { device in
                device.isUp = true
                device.mark = mark
            }
        case .remove(let name): try remove(name, place)
        case .loadRules(let new): rules[new.table] = .loaded(new)
        case .removeRules(let table):
            try check(rules[table] != nil, "no rules")
            rules[table] = nil
            if table.hasNodes { accepted = [] }
        case .loadFilter(let role):
            var filter = spaces[place]?.filter ?? Filter(role: role)
            (filter.role, filter.isRead) = (role, false)
            spaces[place]?.filter = filter
        case .addForwardRule(let rule, let number):
            let count = forwardFilter?.rules[rule.chain]?.count ?? -1
            try check((1...(count + 1)).contains(number), "no place \(number)")
            forwardFilter?.rules[rule.chain]?.insert(rule.text, at: number - 1)
        case .removeForwardRule(let rule):
            guard let place = forwardFilter?.rules[rule.chain]?.firstIndex(of: rule.text) else {
                throw Refusal(description: "no rule \(rule)")
            }
            forwardFilter?.rules[rule.chain]?.remove(at: place)
        case .wait: break
        case .addWireGuard, .setWireGuard, .addDefaultRoute:
            throw Refusal(description: "the model has no WireGuard")
        case .ipv6: break
        case .setFirewallZone: throw Refusal(description: "firewalld is not running")
        }
    }

    private mutating func add(
        _ name: String,
        _ device: Device,
        _ place: OverlayPlace
    ) throws(Refusal) {
        try check((1...15).contains(name.utf8.count), "\(name) is not a name of a device")
        try check(spaces[place]?.devices[name] == nil, "\(name) exists")
        spaces[place]?.devices[name] = device
    }

    /// A router must be reachable through an enabled interface.
    private mutating func add(
        _ destination: CIDR?,
        _ router: IPv4Address,
        _ place: OverlayPlace
    ) throws(Refusal) {
        let interface = spaces[place]?.devices.first { _, device in
            device.shown.isUp
                && device.shown.addresses.contains { address in
                    address.subnet.contains(.v4(router)) && address.address != router
                }
        }
        guard let interface else { throw Refusal(description: "\(router) is unreachable") }
        let route = Route(destination: destination, router: router, interface: interface.key)
        let isNew = !(spaces[place]?.routes.contains { $0.destination == destination } ?? true)
        try check(isNew, "a route to \(destination?.description ?? "default") exists")
        spaces[place]?.routes.insert(route)
    }

    mutating func change(
        _ end: End,
        _ body: (inout NetworkDevice) throws(Refusal) -> Void
    ) throws(Refusal) {
        guard var device = spaces[end.place]?.devices[end.name] else {
            throw Refusal(description: "no device \(end)")
        }
        try body(&device.shown)
        spaces[end.place]?.devices[end.name] = device
        if !device.shown.isUp { forgetRoutes(end) }
    }

    /// Also removes the other end, and takes the ports of a bridge out of it.
    private mutating func remove(_ name: String, _ place: OverlayPlace) throws(Refusal) {
        guard let device = spaces[place]?.devices.removeValue(forKey: name) else {
            throw Refusal(description: "no device \(name) in \(place)")
        }
        forgetRoutes(End(place: place, name: name))
        if device.shown.kind == .bridge {
            for (port, other) in spaces[place]?.devices ?? [:] where other.shown.bridge == name {
                spaces[place]?.devices[port]?.shown.bridge = nil
                spaces[place]?.devices[port]?.shown.isIsolated = false
            }
        }
        if let peer = device.peer, spaces[peer.place]?.devices[peer.name] != nil {
            try remove(peer.name, peer.place)
        }
    }

    private mutating func forgetRoutes(_ end: End) {
        let routes = spaces[end.place]?.routes ?? []
        spaces[end.place]?.routes = routes.filter { $0.interface != end.name }
        if spaces[end.place]?.answerRoute?.interface == end.name {
            spaces[end.place]?.answerRoute = nil
        }
    }
}
