package import Base

/// The way to the containers of another node.
package struct OverlayPath: Hashable, Comparable, Sendable {
    /// The other node's data path address.
    package let node: IPAddress
    package let isEncrypted: Bool

    package init(node: IPAddress, isEncrypted: Bool) {
        self.node = node
        self.isEncrypted = isEncrypted
    }

    package static func < (left: Self, right: Self) -> Bool {
        (left.node, left.isEncrypted ? 1 : 0) < (right.node, right.isEncrypted ? 1 : 0)
    }
}

/// How to test a path: the other node's kernel answers a ping, and refuses a TCP connection.
///
/// A plain path is tested between the nodes' addresses on the ingress network, an encrypted one
/// between their WireGuard interfaces.
package struct PathProbe: Hashable, Sendable {
    package let path: OverlayPath
    package let address: IPAddress
    /// The size of the largest packet that has to pass.
    package let bytes: Int
}

package enum PathFault: String, Hashable, Sendable, Codable {
    case unreachable = "no packets pass"
    case tooLarge = "large packets are dropped"
    case noTCP = "TCP is dropped while ping passes"

    /// Returns nil if all three probes were answered.
    package init?(small: Bool, large: Bool, tcp: Bool) {
        if large, tcp { return nil }
        self = !small && !large && !tcp ? .unreachable : large ? .noTCP : .tooLarge
    }
}

/// Tests the paths to other nodes in turn, and knows which of them are broken.
///
/// Each round has a fixed number of probes at most, however many nodes there are.
package struct PathWatch: Sendable {
    package static let roundMilliseconds: UInt64 = 1_000
    /// The time for answers on a path that may be only slow.
    package static let patientMilliseconds: UInt64 = 2_500
    /// The pings by which losses are counted.
    package static let pings = 40
    /// Paths that work and are tested in one round.
    private static let turnsPerRound = 2
    /// Paths that have failed and are tested again in one round.
    private static let retriesPerRound = 32
    /// Rounds between two tests of a path that works.
    private static let restRounds: UInt64 = 5
    /// Failures in a row after which a path is broken; WireGuard may need 5 s for a handshake.
    private static let failuresMax = 7

    private struct Known {
        var round: UInt64
        var failures = 0
        var fault: PathFault?
        /// The first and the last round of those in a row in which it has lost pings.
        var losses: ClosedRange<UInt64>?
    }

    private var known: [OverlayPath: Known] = [:]
    private var round = restRounds

    package init() {}

    package var broken: [OverlayPath: PathFault] {
        known.compactMapValues { $0.failures >= Self.failuresMax ? $0.fault : nil }
    }

    /// The probes of the next round; paths that are not among `all` are forgotten.
    package mutating func next(of all: [PathProbe]) -> [PathProbe] {
        round += 1
        let paths = Set(all.map(\.path))
        known = known.filter { paths.contains($0.key) }
        let oldest = all.map { (round: known[$0.path]?.round ?? 0, probe: $0) }
            .sorted { ($0.round, $0.probe.path) < ($1.round, $1.probe.path) }
        let failing = oldest.filter { known[$0.probe.path]?.fault != nil }
        let due = oldest.filter {
            known[$0.probe.path]?.fault == nil && $0.round + Self.restRounds <= round
        }
        return (failing.prefix(Self.retriesPerRound) + due.prefix(Self.turnsPerRound)).map(\.probe)
    }

    /// The time for a round's probes; a path gets more before it counts as broken.
    package func milliseconds(for due: [PathProbe]) -> UInt64 {
        let isLast = due.contains { known[$0.path]?.failures == Self.failuresMax - 1 }
        return isLast ? Self.patientMilliseconds : Self.roundMilliseconds
    }

    package mutating func note(_ fault: PathFault?, on path: OverlayPath) {
        let failures = fault == nil ? 0 : (known[path]?.failures ?? 0) + 1
        known[path] = Known(
            round: round,
            failures: failures,
            fault: fault,
            losses: known[path]?.losses
        )
    }

    /// The paths that work, but have been losing packets for half a minute.
    package var lossy: [OverlayPath] {
        known.keys.sorted().filter { known[$0]?.losses?.count ?? 0 > 30 && broken[$0] == nil }
    }

    /// The paths of a round whose lost pings have to be counted; `wasSlow`: whether a probe had to be repeated.
    package func suspects(among due: [PathProbe], wasSlow: Bool) -> [PathProbe] {
        due.filter { known[$0.path]?.fault == nil && (wasSlow || known[$0.path]?.losses != nil) }
    }

    /// Takes how many of `pings` were answered; none are on a path that is broken.
    package mutating func note(answered: Int, on path: OverlayPath) {
        let first = known[path]?.losses?.lowerBound ?? round
        known[path]?.losses = (1...Self.pings * 9 / 10).contains(answered) ? first...round : nil
    }
}

extension OverlayTables {
    private var knownNetworks: [OverlayNetwork] {
        networks.filter { $0.id != mesh?.network.id } + (mesh.map { [$0.network] } ?? [])
    }

    /// The probes of the paths behind which this node has backends.
    ///
    /// `meshAddresses`: where nodes answer probes of plain paths, by their data path addresses.
    package func probes(at meshAddresses: [IPAddress: IPv4Address]) -> [PathProbe] {
        var sizes: [OverlayPath: Int] = [:]
        for network in knownNetworks {
            // Unordered: the result is a set.
            let backends = Set((services?[network.id] ?? [:]).values.joined())
            for peer in peers[network.id] ?? [] where backends.contains(peer.address) {
                let path = OverlayPath(node: peer.node, isEncrypted: network.isEncrypted)
                sizes[path] = max(sizes[path] ?? 0, network.mtu(through: tunnel))
            }
        }
        let known = Set(mesh.flatMap { peers[$0.network.id] }?.map(\.address) ?? [])
        return sizes.sorted { $0.key < $1.key }.compactMap { path, bytes in
            let address = meshAddresses[path.node].flatMap { known.contains($0) ? $0 : nil }
            return probe(of: path, meshAddress: address, bytes: bytes)
        }
    }

    /// Returns nil if this node cannot test the path.
    ///
    /// `bytes`: nil for the largest MTU of its networks of that kind.
    package func probe(
        of path: OverlayPath,
        meshAddress: IPv4Address?,
        bytes: Int? = nil
    ) -> PathProbe? {
        let sizes = usedNetworks.filter { $0.isEncrypted == path.isEncrypted }
            .map { $0.mtu(through: tunnel) }
        guard let bytes = bytes ?? sizes.max(), path.node != tunnel?.address,
            path.node.isV6 == tunnel?.address.isV6 ?? false
        else { return nil }
        if path.isEncrypted {
            return PathProbe(
                path: path,
                address: path.node,
                bytes: bytes + TunnelEnd.overhead + path.node.longerHeader
            )
        }
        guard let mesh, !mesh.network.isEncrypted, let meshAddress else { return nil }
        let largest = mesh.network.mtu(through: tunnel)
        return PathProbe(path: path, address: .v4(meshAddress), bytes: min(bytes, largest))
    }

    /// Whether gossip has brought the way to a node's address on the ingress network.
    package func knows(_ meshAddress: IPv4Address, on node: IPAddress) -> Bool {
        mesh.flatMap { peers[$0.network.id] }?.contains {
            $0.address == meshAddress && $0.node == node
        } == true
    }

    /// The TCP ports of the mesh that have tasks, and that no setting closes at this address.
    package func openPorts(at address: IPAddress) -> [NodePort] {
        guard mesh != nil, !address.isV6 || tunnel?.address.isV6 == true,
            publishedAt.contains(where: { $0.contains(address) })
        else { return [] }
        return ports.filter {
            $0.key.transport == .tcp && !$0.value.isEmpty && limits[$0.key] == nil
        }.keys.sorted()
    }

    /// The networks that are in the kernel.
    package var usedNetworks: [OverlayNetwork] {
        let used = Set(containers.flatMap(\.legs).map(\.network))
        return knownNetworks.filter { used.contains($0.id) || $0.isIngress }
    }

    /// The addresses of the containers behind these paths, by their networks.
    package func addresses(behind paths: Set<OverlayPath>) -> [OverlayID: Set<IPv4Address>] {
        var all: [OverlayID: Set<IPv4Address>] = [:]
        for network in paths.isEmpty ? [] : knownNetworks {
            for peer in peers[network.id] ?? []
            where paths.contains(OverlayPath(node: peer.node, isEncrypted: network.isEncrypted)) {
                all[network.id, default: []].insert(peer.address)
            }
        }
        return all
    }

    /// The backends without those behind broken paths; at least half stay, since a probe may err.
    func reachable<Service>(
        _ services: [Service: [IPv4Address]],
        on network: OverlayID
    ) -> [Service: [IPv4Address]] {
        guard let avoided = cautions.avoided[network] else { return services }
        return services.mapValues { backends in
            let dropped = Set(backends.filter(avoided.contains).prefix(backends.count / 2))
            return backends.filter { !dropped.contains($0) }
        }
    }
}
