import NodeRuntime
import Base
import DataPlane
import LinuxSystem
import Node
import Overlay
import Waiting

/// One round of a node's probes of other nodes; it listens for theirs from its creation.
///
/// A UDP port answers no probe. So each node sends its number there, and the receiver sees whether
/// that has passed its firewall.
struct PeerProbes: Sendable {
    private typealias Heard = any WritableKeyPath<PeerResult, Bool?> & Sendable
    private typealias Connection = (
        peer: Int, key: WritableKeyPath<PeerResult, PeerResult.Port?>,
        endpoint: SocketEndpoint
    )

    /// Time for five attempts.
    static let milliseconds: UInt64 = 1_300
    /// Time for a distant node, whose order may be late too; only a fault uses all of it.
    private static let patientMilliseconds: UInt64 = 3_000
    private static let pause = Duration.milliseconds(10)

    let tables: OverlayTables
    private let monitor: PathMonitor?
    private let listeners: [(key: Heard, port: UInt16, sockets: [ProbeListener])]

    init(_ monitor: PathMonitor?) {
        self.monitor = monitor
        tables = monitor?.plane.tables ?? OverlayTables()
        var ports: [(Heard, UInt16)] = [(\.isHeardByGossip, SwarmGossip.port)]
        if let port = monitor?.vxlanPort {
            ports += [(\.isHeardOnDataPort, port), (\.isHeardOnWireGuardPort, port &- 1)]
        }
        // A node's two addresses may be of different families.
        let families = ["0.0.0.0", "::"].compactMap { IPAddress($0) }
        listeners = ports.map { key, port in
            (key, port, families.compactMap { try? ProbeListener(port: port, like: $0) })
        }
    }

    /// Why this node cannot send its probes now; nil if it can.
    ///
    /// An interface lists a new IPv6 address at once, but cannot use it until the kernel has found
    /// no duplicate.
    var obstacle: String? {
        guard let tunnelSource else { return nil }
        do {
            let endpoint = SocketEndpoint(address: tunnelSource, port: 0)
            _ = try Sockets.datagram(boundTo: endpoint, shared: false)
            return nil
        } catch {
            return "it cannot send from its address \(tunnelSource) now (\(error))"
        }
    }

    /// The address from which tunnels send, if an interface has it; a firewall may admit no other.
    private var tunnelSource: IPAddress? {
        tables.tunnel?.mtu == nil ? nil : tables.tunnel?.address
    }

    /// The results by the nodes' numbers; this node's own has only its published port.
    func run(_ order: NodeExaminer.Order) async -> [Int: PeerResult] {
        if order.peers.isEmpty { return [:] }
        let end = ContinuousClock.now + .milliseconds(Self.patientMilliseconds)
        // Nothing answers them, so they go on after the round, for nodes that still listen.
        Task { await sendMarks(order) }
        async let paths = testPaths(to: order.peers)
        var results = await connect(order)
        for (peer, path, found) in await paths {
            if path.isEncrypted {
                results[peer]?.wireGuard = found
            } else {
                results[peer]?.vxlan = found
            }
        }
        for (key, port, sockets) in listeners {
            guard !sockets.isEmpty,
                order.own.map({ address(of: $0, port) != nil }) ?? true
            else { continue }
            let senders = order.peers.filter { address(of: $0, port) != nil }.map(\.number)
            let heard = await Self.listen(on: sockets, for: senders, until: end)
            for sender in senders { results[sender]?[keyPath: key] = heard.contains(sender) }
        }
        // What the node would repair within a minute must not fail the repeated probes too.
        if tables.isComplete,
            results.values.contains(where: {
                $0.gossipPort == .open
                    && ($0.forwardedPort ?? .open != .open || $0.vxlan?.fault != nil)
            })
        {
            _ = await monitor?.plane.repair()
        }
        return results
    }

    /// The nodes whose marks have arrived, once all have or the time is over.
    private static func listen(
        on sockets: [ProbeListener],
        for senders: [Int],
        until end: ContinuousClock.Instant
    ) async -> [Int] {
        var marks: Set<[UInt8]> = []
        while true {
            marks.formUnion(sockets.flatMap { $0.datagrams() })
            let heard = senders.filter { marks.contains(mark($0)) }
            // These sockets are in no poller, and the wait is short.
            guard heard.count < senders.count, .now < end,
                (try? await Task.sleep(for: pause)) != nil
            else { return heard }
        }
    }

    private static func mark(_ number: Int) -> [UInt8] {
        [UInt8(truncatingIfNeeded: number >> 8), UInt8(truncatingIfNeeded: number)]
    }

    private func address(of peer: ExaminedPeer, _ port: UInt16) -> IPAddress? {
        IPAddress(port == SwarmGossip.port ? peer.address : peer.dataPathAddress)
    }

    private func sendMarks(_ order: NodeExaminer.Order) async {
        await withDiscardingTaskGroup { group in
            for (_, port, _) in listeners {
                let probes = order.peers.compactMap { address(of: $0, port) }.map {
                    Probe.datagram(
                        SocketEndpoint(address: $0, port: port),
                        Self.mark(order.number)
                    )
                }
                let source = port == SwarmGossip.port ? nil : tunnelSource
                group.addTask { _ = await Self.run(probes, from: source) }
            }
        }
    }

    /// Runs probes from the node's own namespace; empty if that is not possible.
    static func run(
        _ probes: [Probe],
        from source: IPAddress? = nil,
        milliseconds: UInt64 = milliseconds
    ) async -> [Probe.Result] {
        await onThread { (try? Probe.run(probes, from: source, milliseconds: milliseconds)) ?? [] }
    }

    private func connect(_ order: NodeExaminer.Order) async -> [Int: PeerResult] {
        var (direct, forwarded): ([Connection], [Connection]) = ([], [])
        for peer in order.peers + [order.own].compactMap({ $0 }) {
            guard let address = IPAddress(peer.address) else { continue }
            if let port = peer.publishedPort {
                direct.append(
                    (peer.number, \.publishedPort, SocketEndpoint(address: address, port: port))
                )
            }
            if peer.number == order.number { continue }
            let gossip = SocketEndpoint(address: address, port: SwarmGossip.port)
            direct.append((peer.number, \.gossipPort, gossip))
            if let manager = peer.managerAddress.flatMap({ SocketEndpoint($0) }) {
                direct.append((peer.number, \.managerPort, manager))
            }
            if !address.isV6, tables.mesh != nil {
                forwarded.append((peer.number, \.forwardedPort, gossip))
            }
        }
        let routed = forwarded.map { Probe.connect($0.endpoint) }
        // The mesh is on the gateway bridge like a container.
        async let routedResults = monitor?.plane.probe(
            routed,
            in: .network(.mesh),
            milliseconds: Self.patientMilliseconds
        )
        let directResults = await Self.run(
            direct.map { .connect($0.endpoint) },
            milliseconds: Self.patientMilliseconds
        )
        var results: [Int: PeerResult] = [:]
        for (port, result) in Array(zip(direct, directResults))
            + zip(forwarded, await routedResults ?? [])
        {
            results[port.peer, default: PeerResult()][keyPath: port.key] =
                result == .answered ? .open : result == .refused ? .refused : .silent
        }
        return results
    }

    private func testPaths(to peers: [ExaminedPeer]) async -> [(Int, OverlayPath, PeerResult.Path)]
    {
        guard let monitor else { return [] }
        var paths: [(peer: Int, probe: PathProbe)] = []
        for peer in peers {
            guard let node = IPAddress(peer.dataPathAddress) else { continue }
            let mesh = IPv4Address(peer.meshAddress).flatMap {
                tables.knows($0, on: node) ? $0 : nil
            }
            for isEncrypted in peer.encrypts ? [false, true] : [false] {
                let path = OverlayPath(node: node, isEncrypted: isEncrypted)
                if let probe = tables.probe(of: path, meshAddress: mesh) {
                    paths.append((peer.number, probe))
                }
            }
        }
        let faults = await monitor.plane.test(
            paths.map(\.probe),
            milliseconds: Self.patientMilliseconds
        )
        let narrow = paths.map(\.probe).filter { faults[$0.path] == .tooLarge }
        let sizes = await monitor.plane.measure(narrow, milliseconds: Self.milliseconds)
        return paths.compactMap { peer, probe in
            guard let fault = faults[probe.path] else { return nil }
            var found = PeerResult.Path(fault: fault, mtu: sizes[probe.path])
            found.isLasting = monitor.broken[probe.path] != nil
            return (peer, probe.path, found)
        }
    }
}
