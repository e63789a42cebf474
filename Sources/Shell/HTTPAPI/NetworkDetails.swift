import Base
package import JSONWire

/// The document of `GET networks/NAME`: what this node knows of a network.
package struct NetworkDetails: Sendable, Hashable {
    /// An endpoint of any node.
    package struct Endpoint: Sendable, Hashable {
        package var id: String
        package var name: String
        package var addresses: [String]
        /// The name of its node.
        package var owner: String
        /// `active`, `drained` or `suspected`.
        package var state: String

        package init(id: String, name: String, addresses: [String], owner: String, state: String) {
            self.id = id
            self.name = name
            self.addresses = addresses
            self.owner = owner
            self.state = state
        }
    }

    /// A service with a virtual address.
    package struct Service: Sendable, Hashable {
        package var name: String
        package var virtualAddress: String
        /// The addresses that connections are spread over.
        package var backends: [String]
        /// Published ports with those of the containers: `8080:80/tcp`.
        package var ports: [String] = []

        package init(name: String, virtualAddress: String, backends: [String]) {
            self.name = name
            self.virtualAddress = virtualAddress
            self.backends = backends
        }
    }

    package var name: String
    /// The id in the swarm; nil for a network of names alone.
    package var id: String?
    package var subnets: [String] = []
    package var sandboxes: [String] = []
    package var endpoints: [Endpoint] = []
    package var services: [Service] = []
    /// Nil unless this node's swarm connects containers by this network.
    package var kernel: KernelNetwork?

    package init(name: String) {
        self.name = name
    }

    package var json: JSONValue {
        [
            "name": .string(name), "id": .optional(id), "subnets": .strings(subnets),
            "sandboxes": .strings(sandboxes),
            "endpoints": .array(
                endpoints.map { (endpoint) -> JSONValue in
                    [
                        "id": .string(endpoint.id), "name": .string(endpoint.name),
                        "addresses": .strings(endpoint.addresses),
                        "owner": .string(endpoint.owner), "state": .string(endpoint.state),
                    ]
                }
            ),
            "services": .array(
                services.map { (service) -> JSONValue in
                    [
                        "name": .string(service.name), "vip": .string(service.virtualAddress),
                        "backends": .strings(service.backends), "ports": .strings(service.ports),
                    ]
                }
            ),
            "kernel": kernel?.json ?? .null,
        ]
    }
}

/// What the kernel has of a network on this node.
package struct KernelNetwork: Sendable, Hashable {
    /// A container's interface on the network.
    package struct Interface: Sendable, Hashable {
        package var name: String
        package var container: String
        package var address: String
        package var mtu: Int
        /// Whether packets pass between the container and the network.
        package var isConnected: Bool

        package init(
            name: String,
            container: String,
            address: String,
            mtu: Int,
            isConnected: Bool
        ) {
            self.name = name
            self.container = container
            self.address = address
            self.mtu = mtu
            self.isConnected = isConnected
        }
    }

    /// A container of another node.
    package struct Peer: Sendable, Hashable {
        package var address: String
        /// The address of its node.
        package var node: String

        package init(address: String, node: String) {
            self.address = address
            self.node = node
        }
    }

    /// What this node's containers spread connections over.
    package struct Balance: Sendable, Hashable {
        /// A virtual address, or a published port: `8080/tcp`.
        package var target: String
        package var backends: [String]

        package init(target: String, backends: [String]) {
            self.target = target
            self.backends = backends
        }
    }

    package var interfaces: [Interface] = []
    package var peers: [Peer] = []
    package var balances: [Balance] = []
    /// Dropped packets by what they were; without kinds of which there were none.
    package var drops: [String: Int] = [:]
    /// Why the kernel could not be asked.
    package var problem: String?

    package init() {}

    var json: JSONValue {
        var drops = JSONValue.object([])
        for (kind, count) in self.drops.sorted(by: { $0.key < $1.key }) {
            drops[kind] = .integer(count)
        }
        return [
            "interfaces": .array(
                interfaces.map { (interface) -> JSONValue in
                    [
                        "name": .string(interface.name), "container": .string(interface.container),
                        "address": .string(interface.address), "mtu": .integer(interface.mtu),
                        "connected": .bool(interface.isConnected),
                    ]
                }
            ),
            "peers": .array(
                peers.map { ["address": .string($0.address), "node": .string($0.node)] }
            ),
            "balance": .array(
                balances.map {
                    ["target": .string($0.target), "backends": .strings($0.backends)]
                }
            ),
            "drops": drops, "problem": .optional(problem),
        ]
    }
}
