import Base
import ClusterPort
import DockerWire
import HTTPAPI
package import JSONWire
import LinuxSystem
import Node
import Overlay
import SwarmCore

/// Answers `waggle doctor`: for this node, and on a manager for the whole swarm.
package struct SwarmDoctor: Sendable {
    /// How long a node may take to say that it is ready, and then to report.
    private static let readyTimeout = Duration.milliseconds(2_500)
    private static let reportTimeout = Duration.seconds(8)
    /// In a large swarm, a node probes the managers and so many neighbours on each side.
    private static let neighbours = 15

    let swarm: any LocalNode

    private let examiner: NodeExaminer

    package init(swarm: any LocalNode, host: any ExaminedHost) {
        self.swarm = swarm
        examiner = NodeExaminer(swarm: swarm, host: host)
    }

    package func report() async -> JSONValue {
        let node = await swarm.node()
        var (names, findings) = ([node.machine.name], [Finding]())
        if let manager = swarm.manager, node.membership == .manager {
            let state = await manager.current(isWriting: false)
            if let state, node.managers.count(where: \.isReachable) * 2 > node.managers.count {
                (names, findings) = await examine(state, manager, node)
            } else {
                // Managers that are away also explain why gossip is silent.
                findings = await alone(node).filter { $0.check != .gossip }
                findings.append(quorum(node, manager.state))
            }
        } else {
            findings = await alone(node)
        }
        return [
            "nodes": .strings(names),
            "findings": .array(
                findings.map { finding -> JSONValue in
                    [
                        "node": .string(finding.node), "check": .string(finding.check.rawValue),
                        "problem": .string(finding.problem), "fix": .string(finding.fix),
                    ]
                }
            ),
        ]
    }

    // MARK: This node

    private func alone(_ node: DockerNode) async -> [Finding] {
        let (name, machine) = (node.machine.name, await examiner.machine())
        var findings = machine.findings(of: name)
        if !machine.droppingChains.isEmpty { findings.append(machine.forwardingFinding(of: name)) }
        guard node.membership == .worker, let paths = swarm.running.paths else { return findings }
        return findings
            + paths.broken.sorted { $0.key < $1.key }.map { path, fault in
                Finding(
                    name,
                    path.isEncrypted ? .wireguard : .vxlan,
                    "\(paths.name(of: path)) is broken: \(fault.rawValue)",
                    fix: "waggle doctor on a manager"
                )
            }
    }

    private func quorum(_ node: DockerNode, _ state: ClusterState) -> Finding {
        let missing = node.managers.filter { $0.id != node.id && !$0.isReachable }
            .map { state.node($0.id)?.hostname ?? $0.address }
        return Finding(
            node.machine.name,
            .quorum,
            "the swarm has lost its quorum"
                + (missing.isEmpty
                    ? "" : ": \(missing.sorted().joined(separator: ", ")) cannot be reached"),
            fix:
                "systemctl start waggle on the other managers; if they are gone for good: docker swarm init --force-new-cluster"
        )
    }

    // MARK: The swarm

    private func examine(
        _ state: ClusterState,
        _ manager: any LocalManager,
        _ node: DockerNode
    ) async -> (names: [String], findings: [Finding]) {
        let known = state.findings(on: node.machine.name)
        let nodes = state.allNodes.filter { $0.level >= .probes }.sorted {
            ($0.hostname, $0.id) < ($1.hostname, $1.id)
        }
        // An older leader cannot pass the calls on.
        guard let own = nodes.firstIndex(where: { $0.id == manager.node }),
            node.managers.allSatisfy({ other in
                !other.isLeader || nodes.contains { $0.id == other.id }
            })
        else { return ([node.machine.name], await alone(node) + known) }
        var patients = nodes.map { Diagnosis.Patient(name: $0.hostname) }
        let calls = nodes.map { manager.port.call($0.id, for: .examination) }
        let began = Clock.unixSeconds()
        let ready = await Self.next(NodeExaminer.Ready.self, of: calls, within: Self.readyTimeout)
        let (peers, port) = (Self.peers(nodes, state, ready), state.anyPublishedPort)
        for (place, answer) in ready.enumerated() {
            guard let answer else { continue }
            // The node has read its clock somewhere in between.
            patients[place].clockOffset =
                answer.unixSeconds - min(max(answer.unixSeconds, began), Clock.unixSeconds())
            let others = peers.filter { peer in
                let distance = abs(peer.number - place)
                return distance > 0
                    && (min(distance, peers.count - distance) <= Self.neighbours || place == own
                        || peer.number == own)
            }
            calls[place].send(
                NodeExaminer.Order(number: place, peers: others, publishedPort: port).callBytes
            )
        }
        let waiting = zip(calls, ready).map { $1 == nil ? nil : $0 }
        for (place, found) in await Self.next(
            Examination.self,
            of: waiting,
            within: Self.reportTimeout
        ).enumerated() {
            patients[place].examination = found
        }
        let vxlan = Int(state.cluster?.value.vxlanPort ?? 4789)
        let diagnosis = Diagnosis(patients, own: own, vxlanPort: vxlan, publishedPort: port)
        return (patients.map(\.name), diagnosis.findings + known)
    }

    private static func peers(
        _ nodes: [SwarmCore.Node],
        _ state: ClusterState,
        _ ready: [NodeExaminer.Ready?]
    ) -> [ExaminedPeer] {
        let known = state.peers
        return nodes.enumerated().map { place, node in
            var peer = ExaminedPeer(number: place, address: node.status.address)
            peer.dataPathAddress = node.description?.dataPathAddress ?? ""
            peer.meshAddress = known[peer.dataPathAddress]?.meshAddress ?? ""
            (peer.managerAddress, peer.encrypts) = (
                node.manager?.address, ready[place]?.encrypts ?? false
            )
            return peer
        }
    }

    /// The next message of each call; nil for those that fail or are late.
    private static func next<Message: Decodable & Sendable>(
        _ type: Message.Type,
        of calls: [NodeCall?],
        within limit: Duration
    ) async -> [Message?] {
        await withTaskGroup(of: (Int, Message?)?.self) { group in
            for case (let place, let call?) in calls.enumerated() {
                group.addTask {
                    (place, try? Message(callBytes: try await call.read() ?? []))
                }
            }
            group.addTask {
                // A node that is cut off says nothing at all.
                try? await Task.sleep(for: limit)
                return nil
            }
            var messages = [Message?](repeating: nil, count: calls.count)
            for _ in calls.compactMap({ $0 }) {
                guard case let (place, message)?? = await group.next() else { break }
                messages[place] = message
            }
            group.cancelAll()
            return messages
        }
    }
}
