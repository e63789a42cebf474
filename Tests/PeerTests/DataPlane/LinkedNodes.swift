import Base
import DataPlane
import Harness
import Overlay
import Testing

/// Three nodes on one wire, in namespaces of their own, and empty namespaces for containers.
struct LinkedNodes: Sendable {
    /// The bridge between the nodes, with a port for each: `port0` and so on.
    let wire: Namespace
    /// The nodes 192.0.2.1, 192.0.2.2 and 192.0.2.3.
    let nodes: [Namespace]
    let containers: [Namespace]
    /// A network of two subnets, each with a tunnel.
    let network: OverlayNetwork

    init(wire: Namespace, nodes: [Namespace], containers: [Namespace]) throws {
        self.wire = wire
        self.nodes = nodes
        self.containers = containers
        network = OverlayNetwork(
            id: try #require(OverlayID("net0")),
            gateways: ["10.0.0.1/24", "10.1.0.1/24"].compactMap { InterfaceIP($0) },
            tunnels: [
                try #require(CIDR("10.0.0.0/24")): 4097, try #require(CIDR("10.1.0.0/24")): 4098,
            ]
        )
    }

    static func address(_ node: Int) -> IPv4Address { IPv4Address(192, 0, 2, UInt8(node + 1)) }

    /// A data plane as a daemon on this node has it; another one is the daemon's next start.
    func plane(_ node: Int) -> DataPlane {
        let space = nodes[node]
        let scope = OverlayID(space.name)
        return DataPlane(DataPlaneSettings(nodeNamespace: space.path, scope: scope))
    }

    /// The data plane of a node that has joined.
    func joined(_ node: Int) async throws -> DataPlane {
        let plane = plane(node)
        try await plane.makeGateway()
        try await plane.setTunnel(address: .v4(Self.address(node)))
        #expect(await plane.replace(networks: [], containers: []) == [])
        return plane
    }

    /// The container with this number and an address on the network.
    func container(_ number: Int, _ address: String) throws -> AttachedContainer {
        let leg = ContainerLeg(
            network: network.id,
            address: try #require(InterfaceIP("\(address)/24"))
        )
        return AttachedContainer(
            id: try #require(OverlayID("box\(number)")),
            namespace: try #require(NamespacePath(containers[number].path)),
            legs: [leg]
        )
    }

    /// What gossip tells: the node of each address.
    func peers(_ places: KeyValuePairs<String, Int>) throws -> [OverlayID: [OverlayPeer]] {
        let peers = try places.map { address, node in
            let address = try #require(IPv4Address(address))
            return try #require(OverlayPeer(address: address, node: .v4(Self.address(node))))
        }
        return [network.id: peers]
    }
}

/// Runs `body` with three nodes and so many containers, and removes all of them in every case.
func withLinkedNodes(
    containers count: Int,
    _ body: (LinkedNodes) async throws -> Void
) async throws {
    try await withNamespaces(count + 4) { spaces in
        let wire = spaces[0].name
        try await require("ip -n \(wire) link add bridge0 type bridge")
        try await require("ip -n \(wire) link set bridge0 up")
        for (number, node) in spaces[1...3].enumerated() {
            let address = LinkedNodes.address(number)
            for command in [
                "link add eth0 type veth peer name port\(number) netns \(wire)",
                "address add \(address)/24 dev eth0", "link set eth0 up",
            ] {
                try await require("ip -n \(node.name) \(command)")
            }
            try await require("ip -n \(wire) link set port\(number) master bridge0 up")
        }
        let all = try LinkedNodes(
            wire: spaces[0],
            nodes: Array(spaces[1...3]),
            containers: Array(spaces[4...])
        )
        do {
            try await body(all)
            for node in 0..<3 { try await all.plane(node).removeAll() }
        } catch {
            for node in 0..<3 { try? await all.plane(node).removeAll() }
            throw error
        }
    }
}

/// A program in a container that sends back what it gets on port 7, by TCP and UDP.
enum Echo {
    private static let server = """
        import contextlib, select, socket
        datagrams = socket.socket(type=socket.SOCK_DGRAM)
        streams = socket.socket()
        streams.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        for one in datagrams, streams: one.bind(("", 7))
        streams.listen()
        print("ready", flush=True)
        while True:
            for one in select.select([datagrams, streams], [], [])[0]:
                if one is datagrams:
                    one.sendto(*one.recvfrom(65536))
                else:
                    with one.accept()[0] as stream, contextlib.suppress(OSError):
                        stream.settimeout(5)
                        while part := stream.recv(65536): stream.sendall(part)
        """
    /// Prints the length of the answer, or the reason why there is none.
    ///
    /// Its datagrams are never fragmented.
    private static let client = """
        import socket, sys
        kind = {"tcp": socket.SOCK_STREAM, "udp": socket.SOCK_DGRAM}[sys.argv[1]]
        one = socket.socket(type=kind)
        one.settimeout(5)
        one.setsockopt(socket.IPPROTO_IP, 10, 2)
        try:
            one.connect((sys.argv[2], 7))
            one.sendall(bytes(int(sys.argv[3])))
            print(len(one.makefile("rb", 65536).read(int(sys.argv[3]))))
        except OSError as error:
            print(error.strerror or error)
        """

    static func serving(_ space: Namespace, _ body: () async throws -> Void) async throws {
        try await withBackground(space.inside + [Tool.python, "-c", server]) { server in
            guard await eventually({ server.output == "ready\n" }) else {
                throw HarnessError("no echo in \(space.name): \(server.error)")
            }
            try await body()
        }
    }

    /// What the client in `space` prints.
    static func ask(
        _ space: Namespace,
        _ kind: String,
        _ address: String,
        bytes: Int = 100
    ) async throws -> String {
        try await space.run(Tool.python, "-c", client, kind, address, "\(bytes)").text
    }
}
