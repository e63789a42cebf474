import Base
import ClusterPort
import DataPlane
import FoundationEssentials
import HTTPAPI
import LinuxSystem
import Manager
import Names
import Node
import NodeStore
import Overlay
import SwarmCore
import Waiting

/// This node's part in `waggle doctor`: it reads its machine, and probes other nodes.
///
/// In a manager's call the node first listens and says `Ready`. The manager's `Order` then reaches
/// all nodes at once, so each can also tell whose probes have arrived.
struct NodeExaminer: Sendable {
    struct Ready: Codable {
        let unixSeconds: Int64
        let encrypts: Bool
    }

    struct Order: Codable {
        /// This node's place among all.
        let number: Int
        let peers: [ExaminedPeer]
        let publishedPort: Int?
    }

    /// TCP repeats a lost packet after a second.
    private static let probeMilliseconds: UInt64 = 1_300
    private static let measureMilliseconds: UInt64 = 400
    /// A query for the name servers of the root.
    private static let query: [UInt8] = [0x57, 0x44, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 2, 0, 1]

    let swarm: any LocalNode
    let host: any ExaminedHost
    private var networks: PathMonitor? { swarm.running.paths }

    // MARK: The machine

    func machine() async -> MachineState {
        async let upstreams = silentUpstreams()
        let (engine, root) = await swarm.engine.examine()
        let directories = [swarm.environment.stateDirectory] + [root].compactMap { $0 }
        var machine = await onThread { [address = swarm.running.member?.tunnel] in
            MachineReader.read(directories: directories, address: address)
        }
        (machine.version, machine.engineProblem) = (WaggleVersion.text, engine)
        machine.silentUpstreams = await upstreams
        // The doctor has better evidence of these, and names a missing tool instead of its effects.
        let hasTools = machine.hasIPRoute && machine.nftables != nil
        let probed: [Finding.Check] =
            [.quorum, .vxlan] + (engine == nil ? [] : [.engine])
            + (hasTools ? [] : [.subnets, .firewall])
        let problems = await swarm.problems(of: swarm.node(), isThorough: true)
        machine.known = problems.filter { !probed.contains($0.check) }.map(\.finding)
        return machine
    }

    private func silentUpstreams() async -> [String] {
        let servers =
            await host.upstreams().defaults.filter { $0.scope == nil && !$0.isStreamOnly }.map(
                \.address
            )
        let results = await onThread {
            try? Probe.run(
                servers.map { .datagram($0, Self.query) },
                milliseconds: Self.probeMilliseconds
            )
        }
        return zip(servers, results ?? []).filter { $0.1 != .answered }.map { "\($0.0)" }
    }

    // MARK: Other nodes

    /// Answers a manager's call.
    func serve(_ call: IncomingCall) async throws {
        async let machine = machine()
        let (pings, datagrams) = (
            await networks?.plane.listenForPings(), try? ProbeListener(port: SwarmGossip.port)
        )
        let encrypts = networks?.plane.tables.usedNetworks.contains(where: \.isEncrypted) == true
        try await call.send(Ready(unixSeconds: Clock.unixSeconds(), encrypts: encrypts).callBytes)
        let order = try Order(callBytes: try await call.receive())
        var examination = Examination()
        examination.peers = await probe(order)
        let (senders, contents) = (pings?.senders(), datagrams?.datagrams())
        for peer in order.peers {
            examination.peers[peer.number]?.isHeardByVXLAN = IPv4Address(peer.meshAddress).flatMap {
                senders?.contains($0)
            }
            if IPv4Address(peer.address) != nil {
                examination.peers[peer.number]?.isHeardByGossip = contents?.contains(
                    Self.mark(peer.number)
                )
            }
        }
        examination.machine = await machine
        try await call.send(examination.callBytes)
    }

    private static func mark(_ number: Int) -> [UInt8] {
        [UInt8(truncatingIfNeeded: number >> 8), UInt8(truncatingIfNeeded: number)]
    }

    func probe(_ order: Order) async -> [Int: PeerResult] {
        guard let plane = networks?.plane else { return [:] }
        typealias Port = (
            peer: Int, key: WritableKeyPath<PeerResult, PeerResult.Port?>, endpoint: SocketEndpoint
        )
        var (direct, forwarded, marks): ([Port], [Port], [Probe]) = ([], [], [])
        var paths: [(peer: Int, probe: PathProbe)] = []
        let tables = plane.tables
        for peer in order.peers {
            guard let address = IPAddress(peer.address) else { continue }
            let gossip = SocketEndpoint(address: address, port: SwarmGossip.port)
            direct.append((peer.number, \.gossipPort, gossip))
            marks.append(.datagram(gossip, Self.mark(order.number)))
            if let manager = peer.managerAddress.flatMap({ SocketEndpoint($0) }) {
                direct.append((peer.number, \.managerPort, manager))
            }
            if address.isV6 { continue }
            forwarded.append((peer.number, \.forwardedPort, gossip))
            if let port = order.publishedPort {
                direct.append(
                    (
                        peer.number, \.publishedPort,
                        SocketEndpoint(address: address, port: UInt16(clamping: port))
                    )
                )
            }
            guard let node = IPv4Address(peer.dataPathAddress) else { continue }
            for isEncrypted in peer.encrypts ? [false, true] : [false] {
                let path = OverlayPath(node: node, isEncrypted: isEncrypted)
                if let probe = tables.probe(of: path, meshAddress: IPv4Address(peer.meshAddress)) {
                    paths.append((peer.number, probe))
                }
            }
        }
        let (own, routed) = (
            direct.map { Probe.connect($0.endpoint) } + marks,
            forwarded.map { Probe.connect($0.endpoint) }
        )
        async let ownResults = plane.probe(own, in: .node, milliseconds: Self.probeMilliseconds)
        // The mesh is on the gateway bridge like a container.
        async let routedResults = plane.probe(
            routed,
            in: .network(.mesh),
            milliseconds: Self.probeMilliseconds
        )
        let faults = await plane.test(paths.map(\.probe), milliseconds: Self.probeMilliseconds)
        let narrow = paths.map(\.probe).filter { faults[$0.path] == .tooLarge }
        let sizes = await plane.measure(narrow, milliseconds: Self.measureMilliseconds)
        var results: [Int: PeerResult] = [:]
        for (port, result) in Array(zip(direct, await ownResults ?? []))
            + zip(forwarded, await routedResults ?? [])
        {
            results[port.peer, default: PeerResult()][keyPath: port.key] =
                result == .answered ? .open : result == .refused ? .refused : .silent
        }
        for (peer, probe) in paths {
            let found = faults[probe.path].map {
                PeerResult.Path(fault: $0, mtu: sizes[probe.path])
            }
            if probe.path.isEncrypted {
                results[peer]?.wireGuard = found
            } else {
                results[peer]?.vxlan = found
            }
        }
        return results
    }
}

extension Encodable {
    /// As JSON.
    var callBytes: [UInt8] { (try? JSONEncoder().encode(self)).map { Array($0) } ?? [] }
}

extension Decodable {
    init(callBytes bytes: [UInt8]) throws {
        self = try JSONDecoder().decode(Self.self, from: Data(bytes))
    }
}
