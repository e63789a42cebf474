package import NodeRuntime
import Transfers
import Base
import ClusterPort
import DockerWire
package import JSONWire
import LinuxSystem
import Node
import SwarmCore
import Waiting

/// Answers `waggle doctor`: for this node, and on a manager for the whole swarm.
package struct SwarmDoctor: Sendable {
    /// How long a node may take to say that it is ready, and then to report.
    private static let readyTimeout = Duration.seconds(8)
    private static let reportTimeout = Duration.seconds(15)
    /// In a large swarm, a node probes the manager that asks and this many neighbours on each side.
    private static let neighbours = 15

    private static let ownChecks = ["engine", "kernel", "disks", "upstream DNS"]
    private static let serviceChecks = [
        "tasks", "repeated failures", "jobs", "volumes", "listeners on published ports",
        "failing names",
    ]

    private let swarm: NodeRuntime
    private let examiner: NodeExaminer

    package init(swarm: NodeRuntime) {
        self.swarm = swarm
        examiner = NodeExaminer(swarm: swarm)
    }

    /// The document of `GET swarm/doctor`.
    package func report() async -> JSONValue {
        for _ in 0..<3 {
            if let report = await attempt() { return report }
        }
        let node = await swarm.node()
        let why = "this node keeps losing the swarm's leader"
        return Self.json([node.machine.name], await alone(node, why: why))
    }

    /// Nil if it has to begin again.
    private func attempt() async -> JSONValue? {
        // An election must not count as a lost quorum.
        let state = await swarm.manager?.current(isWriting: true)
        let node = await swarm.node()
        guard let manager = swarm.manager, node.membership == .manager else {
            let why = node.membership == .inactive ? nil : "only a manager can examine them"
            return Self.json([node.machine.name], await alone(node, why: why))
        }
        guard let state, state.node(manager.node) != nil else {
            var diagnosis = await alone(node, why: "the swarm has no leader")
            let missing = await swarm.node().managers.filter { $0.id != node.id && !$0.isReachable }
            diagnosis.addLostQuorum(missing: missing.map(name), of: node.managers.count)
            return Self.json([node.machine.name], diagnosis)
        }
        // The hold's finding names those that are up and too old to be called.
        let nodes = state.allNodes.filter { $0.id == manager.node || !$0.holdsSwarm }
            .sorted { ($0.shownName, $0.id) < ($1.shownName, $1.id) }
        let canCall = !state.hasOutdatedRules
        async let silent = Self.silentNameServers(in: state)
        let examined =
            canCall
            ? await examine(nodes, state, manager)
            : await alone(node, why: "a manager runs an older Waggle")
        guard var diagnosis = examined else { return nil }
        diagnosis.noteEncryption(in: state)
        // A manager that has failed, or cannot open the address, is reported already.
        let absent = diagnosis.findings.filter { $0.check == .node }.map(\.node)
        for check in await silent where !absent.contains(check.node) {
            check.addFailure(to: &diagnosis)
        }
        let health = SwarmHealth(manager.state, hasLeader: true)
        let ids = Dictionary(grouping: nodes, by: \.shownName).mapValues { $0.map(\.id) }
        // A node that is down has been found already.
        let short = manager.shortfalls.filter { $0.service != nil }.map {
            (Finding(node.machine.name, .service, $0.cause, fix: $0.fix), $0.service)
        }
        // A full subnet is one fact, however many tasks wait for it.
        let crowded = state.crowdedNetworks
        diagnosis.remove(
            problems: NetworkRoom.all(in: state).filter { crowded.contains($0.name) }.compactMap(
                \.warning?.complaint.cause
            )
        )
        let subjects = Dictionary(short) { first, _ in first }
        return Self.json(
            canCall ? nodes.map(\.shownName) : [node.machine.name],
            diagnosis,
            state.findings(on: node.machine.name, manager.node, besides: short.compactMap(\.1))
                + short.map(\.0),
            isWhole: canCall,
            services: { finding in
                if case let service?? = subjects[finding] { return [service] }
                return health.services(with: finding.problem, on: ids[finding.node] ?? [])
            }
        )
    }

    private static func json(
        _ names: [String],
        _ diagnosis: Diagnosis,
        _ more: [Finding] = [],
        isWhole: Bool = false,
        services: (Finding) -> [String] = { _ in [] }
    ) -> JSONValue {
        let findings = (diagnosis.findings + more).map { finding -> JSONValue in
            [
                "node": .string(finding.node), "check": .string(finding.check.rawValue),
                "problem": .string(finding.problem), "fix": .string(finding.fix),
                "services": .strings(services(finding)),
            ]
        }
        let skipped = diagnosis.skipped.map { check -> JSONValue in
            [
                "node": .string(check.node), "check": .string(check.check.rawValue),
                "what": .string(check.what), "why": .string(check.why),
            ]
        }
        let notes = diagnosis.notes.map { note -> JSONValue in
            [
                "node": .string(note.node), "check": .string(note.check.rawValue),
                "note": .string(note.text),
            ]
        }
        return [
            "nodes": .strings(names), "findings": .array(findings), "unchecked": .array(skipped),
            "notes": .array(notes),
            "checked": .strings(
                ownChecks
                    + (isWhole
                        ? (names.count > 1 ? ["paths between nodes", "clocks"] : []) + serviceChecks
                        : [])
            ),
        ]
    }

    // MARK: This node

    private func name(_ manager: DockerNode.Manager) -> String {
        let address = SocketEndpoint(manager.address).map { "\($0.address)" } ?? manager.address
        return swarm.manager?.state.node(manager.id)?.hostname ?? swarm.containers.assignment.peers[
            address
        ]?.name ?? address
    }

    private func alone(_ node: DockerNode, why: String?) async -> Diagnosis {
        async let machine = examiner.machine()
        var closed = node.managers.filter { $0.id != node.id }.compactMap {
            SocketEndpoint($0.address)
        }
        // A manager that is starting refuses connections, so only silence counts, and only twice.
        for _ in 0..<2 {
            closed = await ManagerProbes.closed(among: closed).filter(\.isSilent).map(\.endpoint)
        }
        let alive = await swarm.machine.gossipMembers() ?? [:]
        var (own, examination) = (
            ExaminedNode(id: node.id ?? .none, name: node.machine.name, address: node.address),
            Examination()
        )
        examination.machine = await machine
        own.examination = examination
        let managers = node.managers.compactMap { manager in
            closed.first { $0 == SocketEndpoint(manager.address) && alive[$0.address] != nil }.map {
                (name(manager), $0)
            }
        }
        return Diagnosis(alone: own, why: why, closedManagers: managers)
    }

    // MARK: The swarm

    /// Nil if this node has lost its role or its leader meanwhile, so that its failed calls say nothing about the others.
    private func examine(
        _ nodes: [SwarmCore.Node],
        _ state: ClusterState,
        _ manager: SwarmManager
    ) async -> Diagnosis? {
        func canStillCall() async -> Bool {
            await manager.current(isWriting: true) != nil && manager === swarm.manager
        }
        let own = nodes.firstIndex { $0.id == manager.node } ?? 0
        func diagnosis(_ all: [ExaminedNode]) -> Diagnosis {
            Diagnosis(
                all,
                own: own,
                vxlanPort: Int(state.cluster?.value.vxlanPort ?? 4789),
                hasPlainNetwork: state.allNetworks.contains {
                    $0.spec.isOverlay && !$0.spec.isEncrypted
                },
                shared: (state.problems + manager.state.problems).map(\.complaint.cause)
            )
        }
        var all = await round(nodes, calling: nodes.map(\.takesCalls), own: own, manager)
        let first = diagnosis(all)
        guard first.needsConfirmation else { return first }
        guard await canStillCall() else { return nil }
        let again = await round(
            nodes,
            calling: all.indices.map {
                all[$0].examination != nil || !all[$0].isDown && nodes[$0].takesCalls
            },
            own: own,
            manager
        )
        guard await canStillCall() else { return nil }
        for place in all.indices { all[place].confirm(by: again[place]) }
        var confirmed = diagnosis(all)
        confirmed.addUnconfirmed(of: first)
        return confirmed
    }

    /// Where two rounds of datagrams have not reached WireGuard's port; nodes that are down are not asked.
    func closedWireGuardPort(in state: ClusterState) async -> Complaint? {
        let nodes = state.allNodes.filter {
            $0.status.state == .ready && $0.description?.wireGuard != nil
        }
        guard let manager = swarm.manager, nodes.count > 1 else { return nil }
        let own = nodes.firstIndex { $0.id == manager.node } ?? -1
        let port = Int(state.cluster?.value.vxlanPort ?? 4789)
        var all = await round(nodes, calling: nodes.map(\.takesCalls), own: own, manager)
        guard Diagnosis.closedWireGuardPort(among: all, vxlanPort: port) != nil else { return nil }
        let again = await round(
            nodes,
            calling: all.map { $0.examination != nil },
            own: own,
            manager
        )
        for place in all.indices { all[place].confirm(by: again[place]) }
        return Diagnosis.closedWireGuardPort(among: all, vxlanPort: port)
    }

    private static func silentNameServers(in state: ClusterState) async -> [NameServerCheck] {
        var silent = NameServerCheck.all(in: state)
        for _ in 0..<2 where !silent.isEmpty {
            let probes: [Probe] = silent.map { .datagram($0.server, $0.query) }
            let replies = await onThread {
                try? Probe.exchange(probes, milliseconds: PeerProbes.milliseconds).replies
            }
            guard let replies else { return [] }
            silent = silent.indices.filter { !NameServerCheck.isAnswer(replies[$0] ?? []) }.map {
                silent[$0]
            }
        }
        return silent
    }

    /// Lets the nodes probe each other once.
    private func round(
        _ nodes: [SwarmCore.Node],
        calling isCalled: [Bool],
        own: Int,
        _ manager: SwarmManager
    ) async -> [ExaminedNode] {
        let began = Clock.unixSeconds()
        let sessions = await Self.each(nodes.indices) { place -> NodeExaminer.Session? in
            if place == own { return examiner.begin() }
            return isCalled[place]
                ? await Self.open(manager.port.call(.node(nodes[place].id, .examination))) : nil
        }
        let (ended, known) = (Clock.unixSeconds(), manager.state.peers)
        let peers = nodes.enumerated().map { place, node in
            var peer = ExaminedPeer(number: place, address: node.status.address)
            peer.dataPathAddress = node.description?.dataPathAddress ?? ""
            peer.meshAddress = known[peer.dataPathAddress]?.meshAddress ?? ""
            peer.managerAddress = node.manager?.address
            peer.encrypts = sessions[place]?.ready.encrypts ?? false
            peer.publishedPort = sessions[place]?.ready.publishedPort
            return peer
        }
        let broken = nodes.map { $0.description?.brokenPaths ?? [] }
        let examinations = await Self.each(nodes.indices) { place in
            let others = peers.filter { peer in
                let distance = abs(peer.number - place)
                let isSuspect =
                    broken[place].contains(peer.dataPathAddress)
                    || broken[peer.number].contains(peers[place].dataPathAddress)
                return distance > 0
                    && (min(distance, peers.count - distance) <= Self.neighbours
                        || [place, peer.number].contains(own) || isSuspect)
            }
            return await sessions[place]?.examine(
                NodeExaminer.Order(number: place, peers: others, own: peers[place])
            )
        }
        let health = SwarmHealth(manager.state, hasLeader: true)
        let (members, state) = (await swarm.machine.gossipMembers() ?? [:], manager.state)
        return nodes.enumerated().map { place, node in
            var found = ExaminedNode(
                id: node.id,
                name: node.shownName,
                address: node.status.address
            )
            found.managerEndpoint = node.manager.flatMap { SocketEndpoint($0.address) }
            found.isDown = state.node(node.id)?.status.state == .down
            found.isSpare = node.isSpare
            if examinations[place] == nil { found.volumes = state.homeVolumes(on: node.id) }
            found.examination = examinations[place]
            found.listed = health.byNode[node.id]?.map(\.problem) ?? []
            found.gossip = IPAddress(found.address).flatMap { members[$0] }
            // The node has read its clock somewhere in between.
            if let time = sessions[place]?.ready.unixSeconds {
                found.clockOffset = time &- min(max(time, began), ended)
            }
            return found
        }
    }

    private static func open(_ call: NodeCall) async -> NodeExaminer.Session? {
        let ready = await withTimeout(readyTimeout) {
            try? NodeExaminer.Ready(callBytes: try await call.read() ?? [])
        }
        guard let ready else { return nil }
        return NodeExaminer.Session(ready: ready) { order in
            call.send(order.callBytes)
            return await withTimeout(reportTimeout) {
                try? Examination(callBytes: try await call.read() ?? [])
            }
        }
    }

    /// Runs `body` for all places at once.
    private static func each<Value: Sendable>(
        _ places: Range<Int>,
        _ body: @escaping @Sendable (Int) async -> Value?
    ) async -> [Value?] {
        await withTaskGroup(of: (Int, Value?).self) { group in
            for place in places { group.addTask { (place, await body(place)) } }
            var values = [Value?](repeating: nil, count: places.count)
            for await (place, value) in group { values[place] = value }
            return values
        }
    }
}

extension SwarmCore.Node {
    /// A node that is joining has no hostname yet.
    fileprivate var shownName: String { hostname == "" ? "\(id)" : hostname }
}
