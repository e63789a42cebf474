import Base
import Overlay
import Testing

extension OverlayPlanTests {
    /// A small world: with few names and addresses, its states differ in every way.
    struct World {
        static let gateways = [
            ("172.18.0.0/16", 1500), ("192.168.16.0/20", 1500), ("172.18.0.0/16", 1400),
        ].compactMap { subnet, mtu in
            CIDR(subnet).flatMap { GatewayBridge(subnet: $0, mtu: mtu) }
        }
        static let networks: [OverlayNetwork] = (0..<4).compactMap { number in
            let gateways = ["10.0.\(number).1/24", "10.1.\(number).1/24"]
                .prefix(number == 3 ? 2 : 1).compactMap { InterfaceIP($0) }
            // All but one reach other nodes.
            let numbers = gateways.enumerated().map { place, gateway in
                (gateway.subnet, UInt32(4096 + 16 * number + place))
            }
            return OverlayID("net\(number)").map {
                OverlayNetwork(
                    id: $0,
                    gateways: gateways,
                    tunnels: number == 2 ? [:] : Dictionary(uniqueKeysWithValues: numbers),
                    isInternal: number == 1
                )
            }
        }
        /// This node's address and port for tunnels at different times.
        static let ends = [
            TunnelEnd(address: .v4(IPv4Address(192, 0, 2, 1)), port: 4789, mtu: 1500),
            TunnelEnd(address: .v4(IPv4Address(192, 0, 2, 1)), port: 4790, mtu: nil),
            TunnelEnd(address: .v4(IPv4Address(192, 0, 2, 2)), port: 4789, mtu: 1400),
        ]

        var generator: SeededGenerator
        /// Whether some containers have a router, each time anew.
        var hasRouters = false
        /// How often each container was started; every time in another namespace.
        var starts = [Int](repeating: 0, count: 6)

        mutating func container(_ number: Int) -> AttachedContainer? {
            if generator.below(4) == 0 { starts[number] += 1 }
            let legs = Self.networks.filter { _ in generator.below(2) == 0 }
                .compactMap { network -> ContainerLeg? in
                    let own = network.gateways[Int(generator.below(UInt32(network.gateways.count)))]
                    let address = IPv4Address(own.address.value + 10 + UInt32(number))
                    return InterfaceIP(address, prefixBits: 24).map {
                        ContainerLeg(network: network.id, address: $0)
                    }
                }
            guard let id = OverlayID("c\(number)"),
                let path = NamespacePath("/run/box/\(number)-\(starts[number])")
            else { return nil }
            return AttachedContainer(
                id: id,
                namespace: path,
                legs: legs,
                namespaceNumber: UInt64(starts[number])
            )
        }

        /// Some containers of three nodes, one of which is sometimes this one.
        mutating func peers() -> [OverlayID: [OverlayPeer]] {
            var peers: [OverlayID: [OverlayPeer]] = [:]
            for network in Self.networks {
                peers[network.id] = []
                if generator.below(4) == 0 { continue }
                for gateway in network.gateways {
                    // Some have the address of the gateway or of a container here.
                    peers[network.id, default: []] += (0..<8).compactMap { _ in
                        let host = IPv4Address(gateway.address.value + generator.below(20))
                        let node = IPv4Address(192, 0, 2, UInt8(2 + generator.below(3)))
                        return OverlayPeer(address: host, node: .v4(node))
                    }
                }
            }
            return peers
        }

        /// Two services a network, sometimes with more backends than before.
        mutating func services() -> [OverlayID: [IPv4Address: [IPv4Address]]] {
            var services: [OverlayID: [IPv4Address: [IPv4Address]]] = [:]
            for network in Self.networks where generator.below(4) > 0 {
                for gateway in network.gateways {
                    let address = IPv4Address(gateway.address.value + 200 + generator.below(3))
                    let count = generator.below(generator.below(4) == 0 ? 40 : 4)
                    services[network.id, default: [:]][address] = (0..<count).map { _ in
                        IPv4Address(gateway.address.value + 10 + generator.below(9))
                    }
                }
            }
            return services
        }

        /// Published ports, sometimes with more backends than before.
        mutating func ports() -> [NodePort: [IPv4Address]] {
            var ports: [NodePort: [IPv4Address]] = [:]
            for number in 0..<generator.below(4) {
                let port = NodePort(number == 1 ? .udp : .tcp, UInt16(8080 + generator.below(3)))
                ports[port] = (0..<generator.below(20)).map {
                    IPv4Address(10, 0, 0, UInt8(10 + $0))
                }
            }
            return ports
        }

        /// The mesh and the published ports of containers.
        private mutating func publish(_ tables: inout OverlayTables) throws {
            if generator.below(4) > 0 {
                let address = try #require(InterfaceIP("10.0.0.\(250 + generator.below(2))/24"))
                let mesh = RoutingMesh(network: Self.networks[0], address: address)
                let namespace = try #require(NamespacePath("/run/netns/mesh"))
                var container = mesh.container(in: namespace, number: 1)
                container.egress = tables.gateway.map {
                    IPv4Address($0.address.address.value + 100)
                }
                tables.mesh = mesh
                tables.containers.insert(container, at: 0)
            }
            if generator.below(3) == 0 {
                tables.publishedAt = [try #require(CIDR("192.0.2.0/24"))]
            }
            tables.ports = ports()
            for place in tables.containers.indices where tables.containers[place].id != .mesh {
                let port = NodePort(.tcp, UInt16(9000 + place))
                if generator.below(3) == 0 { tables.containers[place].hostPorts[port] = 80 }
                if generator.below(3) == 0 { tables.containers[place].meshPorts[port] = 80 }
            }
        }

        mutating func tables() throws -> OverlayTables {
            var tables = OverlayTables(networks: Self.networks)
            if generator.below(8) > 0 {
                tables.gateway = Self.gateways[max(0, Int(generator.below(6)) - 3)]
            }
            for number in 0..<6 where generator.below(3) > 0 {
                guard var container = container(number) else { continue }
                container.egress = tables.gateway.map {
                    IPv4Address($0.address.address.value + 1 + UInt32(number))
                }
                tables.containers.append(container)
            }
            tables.isComplete = generator.below(5) > 0
            let end = Int(generator.below(8))
            tables.tunnel = end == 7 ? nil : Self.ends[max(0, end - 4)]
            if generator.below(4) > 0 { tables.peers = peers() }
            if generator.below(4) > 0 { tables.services = services() }
            try publish(&tables)
            guard hasRouters else { return tables }
            tables.networks[0].isIngress = true
            for index in tables.containers.indices
            where tables.containers[index].id != .mesh && generator.below(3) > 0 {
                tables.containers[index].kind = .own
            }
            tables.addRouters { NamespacePath("/run/netns/\($0)").map { ($0, 1) } }
            return tables
        }
    }
}
