package import Base

/// The networks and containers that a node should have.
package struct OverlayTables: Hashable, Sendable {
    /// Where `Steering` does not simply follow the peers and backends.
    package struct Cautions: Hashable, Sendable {
        /// The containers behind broken paths, by networks.
        package var avoided: [OverlayID: Set<IPv4Address>] = [:]
        /// The nodes whose containers keep their rows and connections when `peers` lacks them.
        package var spared: Set<IPAddress> = []
        /// Ports that refuse connections until the node's rules have these limits; nil is no limit.
        ///
        /// The mesh and the node's rules do not change at once, and the port may have a new owner.
        package var awaitedLimits: [NodePort: [CIDR]?] = [:]
        /// The peers that tasks with their own interfaces see under another address, by networks.
        package var callers: [OverlayID: Callers] = [:]
    }

    /// The way out of the node; nil while the node is in no swarm.
    package var gateway: GatewayBridge?
    /// This node's end of tunnels; nil for networks of this node alone.
    package var tunnel: TunnelEnd?
    /// Nil if the node cannot encrypt.
    package var encryption: Encryption?
    /// The containers of other nodes by networks.
    ///
    /// The ways to them stay for networks that are missing here, since a daemon that starts again
    /// has not heard of them yet. Of several with one address the last one counts.
    package var peers: [OverlayID: [OverlayPeer]] = [:]
    /// The virtual addresses of services by networks, with the backends to choose from, in order.
    ///
    /// Nil while a daemon that starts again does not know them; containers keep what they have.
    package var services: [OverlayID: [IPv4Address: [IPv4Address]]]?
    /// The networks whose services are not known yet; their containers keep what they have too.
    package var unknownServices: Set<OverlayID> = []
    package var cautions = Cautions()
    /// Nil while the node does not answer published ports.
    package var mesh: RoutingMesh?
    /// The ports that the mesh answers, with the backends to choose from, in order.
    ///
    /// Without a backend a port refuses connections. Backends know which of their ports is meant.
    package var ports: [NodePort: [IPv4Address]] = [:]
    /// The node's addresses at which published ports answer.
    package var publishedAt: [CIDR] = CIDR("0.0.0.0/0").map { [$0] } ?? []
    /// The fewer addresses at which some ports of the mesh answer.
    package var limits: [NodePort: [CIDR]] = [:]
    /// Whether a machine that is no router forwards only the packets of containers.
    package var limitsForwarding = true
    /// Networks; one without a container of this node leaves no trace in the kernel.
    package var networks: [OverlayNetwork]
    package var containers: [AttachedContainer]
    /// Whether `containers` has all of the node.
    ///
    /// Until then, legs of other containers stay: a daemon that starts again does not know all
    /// containers at once.
    package var isComplete: Bool

    package init(
        gateway: GatewayBridge? = nil,
        networks: [OverlayNetwork] = [],
        containers: [AttachedContainer] = [],
        isComplete: Bool = true
    ) {
        self.gateway = gateway
        self.networks = networks
        self.containers = containers
        self.isComplete = isComplete
    }

    var openPorts: [NodePort: [IPv4Address]] {
        ports.merging(cautions.awaitedLimits.filter { ports[$0.key] != nil }.mapValues { _ in [] })
        { $1 }
    }

    /// Whether the node's rules for the mesh's ports are the same for both.
    package func hasPorts(of other: OverlayTables) -> Bool {
        // Unordered: the keys are compared as sets.
        (services == nil) == (other.services == nil) && ports.keys == other.ports.keys
            && limits == other.limits
    }

    /// Whether a plan has to remove a container that has ended, since its address has a new owner.
    package var hasReplacedContainers: Bool { containers.indices.contains(where: isReplaced) }

    /// Adds the mesh as a container in this namespace.
    package mutating func addMesh(in path: NamespacePath, number: UInt64 = 0) {
        guard let mesh else { return }
        containers.insert(mesh.container(in: path, number: number), at: 0)
        if !networks.contains(where: { $0.id == mesh.network.id }) { networks.append(mesh.network) }
    }

    /// The containers without those that have ended and whose address another one has by now.
    var currentContainers: [AttachedContainer] {
        guard hasReplacedContainers else { return containers }
        return containers.indices.filter { !isReplaced(at: $0) }.map { containers[$0] }
    }

    /// Frees the addresses that ended containers have of these.
    package mutating func vacate(_ legs: [ContainerLeg]) {
        for place in containers.indices
        where containers[place].hasEnded && containers[place].has(anyOf: legs) {
            containers[place].life = .vacated
        }
    }

    /// It goes by indices, since copies of containers would take most of its time.
    private func isReplaced(at place: Int) -> Bool {
        guard containers[place].hasEnded else { return false }
        let legs = containers[place].legs
        return (place + 1..<containers.count).contains { containers[$0].has(anyOf: legs) }
            || legs.contains { leg in
                (peers[leg.network] ?? []).contains {
                    $0.address == leg.address.address && $0.node != tunnel?.address
                }
            }
    }
}

/// The node's bridge through which containers reach the outside, but not each other.
package struct GatewayBridge: Hashable, Sendable {
    /// The bridge's name, at most 15 bytes as the kernel demands.
    package static let name = "waggle_gwbridge"

    /// The bridge's own address, the first one of its subnet.
    package let address: InterfaceIP
    /// The MTU of the containers' legs, in bytes.
    package let mtu: Int

    /// Nil unless containers have a way out by IPv6.
    package var prefix: IPv6Prefix?

    /// Returns nil for a subnet that is not IPv4 or has no room for two interfaces.
    package init?(subnet: CIDR, mtu: Int = 1500) {
        guard case .v4(let network) = subnet.network, subnet.prefixBits <= 30,
            let address = InterfaceIP(
                IPv4Address(network.value + 1),
                prefixBits: subnet.prefixBits
            )
        else { return nil }
        self.address = address
        self.mtu = mtu
    }
}

/// A network with its subnets.
package struct OverlayNetwork: Hashable, Sendable {
    package let id: OverlayID
    /// The address of the network's bridge in each subnet.
    package let gateways: [InterfaceIP]
    /// The VXLAN number of each subnet that reaches other nodes.
    package let tunnels: [CIDR: UInt32]
    /// The MTU of the containers' legs, in bytes; tunnels may need a smaller one.
    package let mtu: Int
    /// Whether the network alone gives its containers no way out of the node.
    package let isInternal: Bool
    /// Whether it only carries the connections of published ports.
    package var isIngress = false
    package var isEncrypted = false
    /// Whether the user has chosen the MTU, so that it holds whatever the node's interface has.
    package var isMTUFixed = false

    package init(
        id: OverlayID,
        gateways: [InterfaceIP],
        tunnels: [CIDR: UInt32] = [:],
        mtu: Int = 1450,
        isInternal: Bool = false
    ) {
        self.id = id
        self.gateways = gateways
        self.tunnels = tunnels
        self.mtu = mtu
        self.isInternal = isInternal
    }

    /// The MTU of the network's legs on a node with this end of tunnels.
    func mtu(through tunnel: TunnelEnd?) -> Int {
        guard let tunnel, !tunnels.isEmpty else { return mtu }
        return min(mtu - longerHeaders(tunnel), end(of: tunnel).payload)
    }

    /// `mtu` leaves room for the headers of IPv4.
    private func longerHeaders(_ node: TunnelEnd) -> Int {
        node.address.longerHeader * (isEncrypted ? 2 : 1)
    }

    /// The node's end with the MTU of this network's tunnels.
    func end(of node: TunnelEnd) -> TunnelEnd {
        var end = node
        if isEncrypted { end.payload -= Encryption.overhead + node.address.longerHeader }
        if isMTUFixed { end.payload = max(end.payload, mtu - longerHeaders(node)) }
        return end
    }
}

/// A container of this node and its legs, which are interfaces on networks.
///
/// Without any network it has a way out of the node nonetheless.
package struct AttachedContainer: Hashable, Sendable {
    /// How long the legs outlive the container, in milliseconds.
    ///
    /// Meanwhile its addresses refuse connections. Without them, a client with an old answer of a
    /// name server would wait for many seconds.
    package static let lingerMilliseconds = 3_000

    package private(set) var id: OverlayID
    package var namespace: NamespacePath
    /// The namespace's number, which the data plane looks up before each plan.
    package var namespaceNumber: UInt64
    package private(set) var legs: [ContainerLeg]
    /// The number in the name of each leg's interface, and last that of the one on the gateway bridge.
    private(set) var numbers: [Int]
    package var engineNetworks = EngineNetworks.absent
    /// Who gets a host port that two tasks of one service have during an update.
    package var portClaim: PortClaim?
    /// The container's address on the gateway bridge; nil if any free one will do.
    package var egress: IPv4Address?
    /// The container's ports behind ports of the mesh, by the published ones.
    package var meshPorts: [NodePort: UInt16] = [:]
    /// The container's ports behind ports of this node alone, by the published ones.
    package var hostPorts: [NodePort: UInt16] = [:]
    /// The fewer addresses at which some of these answer.
    package var portLimits: [NodePort: [CIDR]] = [:]
    /// The names of sysctls that the container's user has set, which stay as they are.
    package var sysctls: [String] = []
    /// The user's sysctls of single interfaces, which are set whenever one is created.
    package var interfaceSettings: [KernelSetting] = []
    var life = Life.running
    package var kind = ContainerKind.plain

    enum Life {
        case running, ended
        /// It has ended and loses its legs, but its networks stay for the next one with its addresses.
        case vacated
    }

    /// Whether nothing runs in the container any more.
    package var hasEnded: Bool {
        get { life != .running }
        set { life = newValue ? .ended : .running }
    }

    /// Whether another program connects the container to its networks.
    package var isForeign: Bool {
        get { kind == .foreign }
        set { kind = newValue ? .foreign : .plain }
    }

    /// What its problems are about; those of a router are its task's.
    var subject: OverlaySubject { .container(id.routedTask ?? id) }

    package init(
        id: OverlayID,
        namespace: NamespacePath,
        legs: [ContainerLeg],
        egress: IPv4Address? = nil,
        namespaceNumber: UInt64 = 0
    ) {
        self.id = id
        self.namespace = namespace
        self.namespaceNumber = namespaceNumber
        self.legs = legs
        self.egress = egress
        numbers = []
        keep(numbers: [:])
    }

    /// Whether it has one of these addresses.
    func has(anyOf others: [ContainerLeg]) -> Bool {
        legs.contains { leg in
            others.contains { $0.address == leg.address && $0.network == leg.network }
        }
    }

    /// The name of a leg's interface; the place after the last leg is that on the gateway bridge.
    ///
    /// dockerd fails if the name that it wants for an interface of its own is in use.
    func interface(_ place: Int) -> String {
        if place < legs.count, let name = legs[place].name { return name }
        return "\(engineNetworks == .absent ? "eth" : "swarm")\(numbers[place])"
    }

    /// Keeps the names of the interfaces that the container has; new ones get the lowest free names.
    ///
    /// `known`: their numbers by address, and under nil that of the one on the gateway bridge.
    private mutating func keep(numbers known: [InterfaceIP?: Int]) {
        // Interfaces that the user has named have numbers of their own, and may have taken `ethN`.
        let named = legs.compactMap(\.name)
        let kept =
            legs.enumerated().map { $1.name == nil ? known[$1.address] : 1_000 + $0 } + [known[nil]]
        var free = (0...).lazy.filter { (number: Int) in
            !kept.contains(number) && !named.contains("eth\(number)")
        }
        .makeIterator()
        numbers = kept.map { $0 ?? free.next() ?? 0 }
    }

    /// Keeps the names of the interfaces that the container had before a change of its networks.
    package mutating func keepInterfaces(of old: AttachedContainer) {
        if old.hasEnded { return }
        if kind == .own { kind = old.kind }
        let addresses: [InterfaceIP?] = old.legs.map(\.address) + [nil]
        keep(numbers: Dictionary(zip(addresses, old.numbers)) { first, _ in first })
    }

    /// Keeps the names that the kernel shows; an earlier version had another order.
    package mutating func keepInterfaces(in view: KernelView) {
        func number(_ device: NetworkDevice?) -> Int? {
            guard let mark = device.flatMap({ LegMark($0.mark) }), mark.container == id else {
                return nil
            }
            return Int(mark.interface.drop { !$0.isNumber })
        }
        var known: [InterfaceIP?: Int] = [:]
        for leg in legs {
            let port = OverlayLayout.port(OverlayLayout.networkPort, leg.address.address)
            known[leg.address] = number(view.device(port, in: .network(leg.network)))
        }
        // Unordered: a minimum has no order.
        known[nil] = view.node.values.compactMap(number).min()
        // An earlier version has connected it without a router.
        if kind == .own, known[nil] != nil { kind = .plain }
        keep(numbers: known)
    }

    /// The task with its own networks, and its router with the mesh and the published ports.
    func split(
        _ link: TaskRouter,
        as id: OverlayID,
        in path: NamespacePath,
        number: UInt64,
        isIngress: (OverlayID) -> Bool
    ) -> [AttachedContainer] {
        var router = self
        router.id = id
        router.kind = .router(link)
        router.namespace = path
        router.namespaceNumber = number
        router.legs =
            legs.first { isIngress($0.network) }.map {
                [ContainerLeg(network: $0.network, address: $0.address)]
            } ?? []
        router.numbers = router.legs.isEmpty ? [2] : [1, 2]
        router.sysctls = sysctls.filter { $0.hasSuffix("disable_ipv6") }
        router.interfaceSettings = []

        var task = self
        let own = legs.indices.filter { !isIngress(legs[$0].network) }
        task.kind = .routed(link)
        task.legs = own.map { legs[$0] }
        task.numbers = (own + [legs.count]).map { numbers[$0] }
        task.egress = nil
        task.hostPorts = [:]
        task.meshPorts = [:]
        return [task, router]
    }
}

/// What a container has of the engine's own networks, beside those of the swarm.
package enum EngineNetworks: String, Hashable, Sendable {
    case absent
    /// Only internal ones.
    case closed
    /// One that has the container's default route and its published ports.
    case routed
}

/// A task's claim to its host ports; the highest rank of a service has them.
package struct PortClaim: Hashable, Sendable {
    package let service: String
    /// 0 while the task is not healthy.
    package var rank: Int64

    package init(service: String, rank: Int64) {
        self.service = service
        self.rank = rank
    }
}

/// One interface of a container on a network.
package struct ContainerLeg: Hashable, Sendable {
    package let network: OverlayID
    package let address: InterfaceIP
    package let hardware: HardwareAddress
    /// The interface's name, if the user has chosen it.
    package var name: String?
    /// The user's sysctls; `IFNAME` in their names stands for the interface.
    package var settings: [KernelSetting] = []

    /// `hardware`: nil for the one that follows from the address.
    package init(network: OverlayID, address: InterfaceIP, hardware: HardwareAddress? = nil) {
        self.network = network
        self.address = address
        self.hardware = hardware ?? HardwareAddress(of: address.address)
    }
}

/// What an operation or a problem is about.
package enum OverlaySubject: Hashable, Sendable, CustomStringConvertible {
    /// All networks of the node, which could not be looked at.
    case node
    case gateway
    /// The rules in the chains and zones of the machine's other firewalls.
    case firewall
    case neighbourTable
    case outboundIPv6
    case encryption
    case network(OverlayID)
    case container(OverlayID)
    /// A published port, which another program of this node may hold.
    case port(NodePort)
    /// Devices and namespaces that no table has.
    case leftovers

    /// Whether it belongs to other programs too; tasks run although it has a problem.
    package var isShared: Bool {
        self == .firewall || self == .neighbourTable || self == .outboundIPv6
    }

    package var description: String {
        switch self {
        case .node: "this node's networks"
        case .gateway: "gateway bridge"
        case .firewall: "the machine's firewall"
        case .neighbourTable: "size of the neighbour table"
        case .outboundIPv6: "overlay.outboundIPv6"
        case .encryption: "WireGuard"
        case .network(let id): "network \(id)"
        case .container(.mesh): "routing mesh"
        case .container(let id): "container \(id)"
        case .port(let port): "port \(port)"
        case .leftovers: "removed containers"
        }
    }
}
