import Waiting
import Base
import DataPlane
import DockerWire
import Node
import NodeRuntime
import Overlay
import SwarmCore

/// Tries the encrypted paths of a node that has just joined; an error is all that `docker swarm join` prints.
struct JoinCheck {
    /// The time for the node's networks, without which nothing is known.
    private static let readyTimeout = Duration.seconds(5)
    /// Handshakes that cross are repeated within 15 s.
    private static let pathTimeout = Duration.seconds(18)
    private static let peersMax = 3

    let swarm: NodeRuntime

    /// Throws if the swarm's ingress network is encrypted, and this node provably cannot take part.
    func run() async throws(DockerFault) {
        let start = ContinuousClock.now
        var failure: (probe: PathProbe, fault: PathFault)?
        while start.duration(to: .now) < (failure == nil ? Self.readyTimeout : Self.pathTimeout) {
            guard let probes = try await probes() else { return }
            let faults =
                await swarm.paths?.plane.test(probes, milliseconds: PathWatch.patientMilliseconds)
                ?? [:]
            if faults.values.contains(nil) { return }
            for probe in probes {
                if case let fault?? = faults[probe.path] { failure = (probe, fault) }
            }
            // The key goes to the leader and the ingress network comes back, and no event has both.
            guard (try? await Task.sleep(for: .milliseconds(20))) != nil else { return }
        }
        guard let failure, let plane = swarm.paths?.plane else { return }
        let peer = failure.probe.path.node
        if failure.fault == .tooLarge,
            let mtu = await plane.measure(
                [failure.probe],
                milliseconds: PathWatch.patientMilliseconds
            ).values.first
        {
            throw Self.fault(
                "packets above \(mtu) bytes do not reach \(peer); set that MTU on both nodes' interfaces"
            )
        }
        let port = plane.tables.tunnel?.wireGuardPort ?? 0
        throw Self.fault(
            "the encrypted path to \(peer) is broken: \(failure.fault.rawValue); open port \(port)/udp between all nodes"
        )
    }

    /// Empty while the node is not ready; nil if there is nothing to try.
    private func probes() async throws(DockerFault) -> [PathProbe]? {
        guard let parts = swarm.parts, parts.agent != nil else { return nil }
        guard let assignment = parts.node.orders.value.assignment else { return [] }
        let peers = assignment.peers.map(\.value).filter { $0.key != "" && $0.presence == .up }
            .compactMap { IPAddress($0.address) }.filter { $0 != swarm.member?.tunnel }
        if peers.isEmpty || assignment.routingMesh?.network.isEncrypted == false { return nil }
        if let why = await swarm.machine.encryptionProblem() {
            throw Self.fault("it cannot encrypt; \(why)")
        }
        guard let tables = swarm.paths?.plane.tables else { return [] }
        return peers.prefix(Self.peersMax).compactMap {
            tables.probe(of: OverlayPath(node: $0, isEncrypted: true), meshAddress: nil)
        }
    }

    private static func fault(_ why: String) -> DockerFault {
        DockerFault(
            503,
            "This node has joined the swarm, but \(why). Then run \"waggle doctor\" on a manager."
        )
    }
}
