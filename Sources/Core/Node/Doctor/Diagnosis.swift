package import Base
import Overlay
package import SwarmCore

/// Names the causes behind the examinations of a swarm's nodes, and what they could not show.
///
/// It starts from the nodes' own lists of problems. A failed probe counts only between two nodes
/// without an `obstacle`. One cause often makes several probes fail, so each rule leaves out what an
/// earlier one has explained.
package struct Diagnosis: Sendable {
    private static let clockOffsetMax: Int64 = 10

    let nodes: [ExaminedNode]
    /// The place of the node that has asked.
    let own: Int
    /// The causes of the problems that follow from the swarm's state.
    private var shared: [String] = []
    package internal(set) var findings: [Finding] = []
    package internal(set) var notes: [DoctorNote] = []
    package internal(set) var skipped: [SkippedCheck] = []
    /// Whether a finding rests on lost packets, so that the probes should be repeated.
    package internal(set) var needsConfirmation = false

    /// `hasPlainNetwork`: false if all networks are encrypted, so that VXLAN's port may be closed.
    package init(
        _ nodes: [ExaminedNode],
        own: Int,
        vxlanPort: Int,
        hasPlainNetwork: Bool,
        shared: [String] = []
    ) {
        self.shared = shared
        self.nodes = nodes
        self.own = own
        for place in nodes.indices { checkMachine(place) }
        // The probes below have newer results for the broken paths on the lists.
        let unprobed = nodes.filter { $0.obstacle != nil }.map(\.name)
        findings.removeAll { $0.check == .vxlan && !unprobed.contains($0.node) }
        let listed = findings
        var shutOut: [Pair] = []
        for place in nodes.indices where nodes[place].examination == nil {
            let pairs = closedManagers(of: place)
            if pairs.isEmpty { checkAbsent(place) }
            shutOut += pairs
        }
        checkNetwork(shutOut, vxlanPort: vxlanPort, hasPlainNetwork: hasPlainNetwork)
        // A list only says that gossip or the managers are silent; the probes have found out why.
        let causes = findings.dropFirst(listed.count).map(\.check)
        findings.removeAll { finding in
            [.gossip, .managerPort].contains(finding.check) && listed.contains(finding)
                && (causes.contains(.node) || causes.contains(finding.check))
        }
    }

    /// The fault of a port 4788 that no network needs yet; nil if the datagrams have passed, or say nothing.
    package static func closedWireGuardPort(
        among nodes: [ExaminedNode],
        vxlanPort: Int
    ) -> Complaint? {
        var diagnosis = Diagnosis(nodes, own: 0, vxlanPort: vxlanPort, hasPlainNetwork: false)
        diagnosis.findings = []
        diagnosis.checkUnusedWireGuardPort(vxlanPort - 1)
        return diagnosis.findings.first.map { Complaint("\($0.node): \($0.problem)", fix: $0.fix) }
    }

    /// Mentions the slow encryption of some nodes, and the networks that span nodes in clear text.
    package mutating func noteEncryption(in state: ClusterState) {
        guard nodes.count > 1 else { return }
        let slow = nodes.indices.filter { nodes[$0].examination?.machine.usesWireGuardGo == true }
        if let first = slow.first {
            let text =
                "the slow wireguard-go encrypts on \(names(slow)); load the kernel's module wireguard there, and reboot"
            notes.append(DoctorNote(node: nodes[first].name, check: .wireguard, text: text))
        }
        let clear = state.allNetworks.filter { network in
            guard network.spec.isOverlay, !network.spec.isEncrypted else { return false }
            let tasks = state.services(on: network.id).flatMap { state.tasks(of: $0.id) }.filter(
                \.isLive
            )
            return Set(tasks.compactMap(\.node)).count > (network.spec.isIngress ? 0 : 1)
        }.map(\.name).sorted()
        if clear.isEmpty { return }
        let list =
            clear.prefix(5).joined(separator: ", ")
            + (clear.count > 5 ? " and \(clear.count - 5) more" : "")
        let text =
            "traffic on \(list) crosses between nodes in clear text; only a new network can be encrypted"
        notes.append(DoctorNote(node: nodes[own].name, check: .wireguard, text: text))
    }

    /// For a node that cannot examine others; `why` is nil outside of a swarm.
    ///
    /// `closedManagers`: the managers that gossip hears, but whose port is silent.
    package init(
        alone node: ExaminedNode,
        why: String?,
        closedManagers: [(name: String, endpoint: SocketEndpoint)] = []
    ) {
        nodes = [node]
        own = 0
        checkMachine(0)
        if let why { skip(0, .node, "the other nodes and the network between them", why: why) }
        if !closedManagers.isEmpty { findings.removeAll { $0.check == .managerPort } }
        for (name, endpoint) in closedManagers {
            findings.append(
                Finding(
                    name,
                    .managerPort,
                    "port \(endpoint.port)/tcp gets no packets from \(node.name)",
                    fix: "open it there, and in firewalls between the nodes"
                )
            )
        }
    }

    /// Adds that a manager has no leader; `missing`: the managers that it does not reach, of `count`.
    package mutating func addLostQuorum(missing: [String], of count: Int) {
        guard missing.count * 2 >= count else { return }
        // Managers that are away also explain why gossip is silent.
        findings.removeAll { [.quorum, .gossip].contains($0.check) }
        let problem =
            "the swarm has lost its quorum: \(missing.sorted().joined(separator: ", ")) cannot be reached"
        let starts = missing.sorted().map { "on \($0): systemctl start waggle; " }.joined()
        let isShutOut = findings.contains { $0.check == .managerPort }
        add(
            own,
            .quorum,
            problem,
            fix: isShutOut
                ? "open the managers' port"
                : starts + "if they are gone for good: docker swarm init --force-new-cluster"
        )
    }

    /// Adds the findings of a first examination that this one, with repeated probes, does not have.
    package mutating func addUnconfirmed(of first: Diagnosis) {
        for finding in first.findings
        where !findings.contains(where: { ($0.node, $0.check) == (finding.node, finding.check) }) {
            skipped.append(
                SkippedCheck(
                    finding.node,
                    finding.check,
                    "whether \(finding.problem)",
                    why: "a second probe has not confirmed it"
                )
            )
        }
    }

    /// Drops the findings that others say better.
    package mutating func remove(problems: [String]) {
        findings.removeAll { problems.contains(where: $0.says) }
    }

    func result(_ from: Int, _ to: Int) -> PeerResult? { nodes[from].examination?.peers[to] }

    func names(_ places: some Sequence<Int>) -> String {
        let list: [String] = Set(places).sorted().map { nodes[$0].name }
        return list.prefix(5).joined(separator: ", ")
            + (list.count > 5 ? " and \(list.count - 5) more" : "")
    }

    mutating func add(_ place: Int, _ check: Finding.Check, _ problem: String, fix: String) {
        findings.append(Finding(nodes[place].name, check, problem, fix: fix))
    }

    mutating func skip(_ place: Int, _ check: Finding.Check, _ what: String, why: String) {
        skipped.append(SkippedCheck(nodes[place].name, check, what, why: why))
    }

    private mutating func checkMachine(_ place: Int) {
        let node = nodes[place]
        guard let machine = node.examination?.machine else { return }
        // Each manager lists the problems of the whole swarm.
        findings += machine.findings(of: node.name).filter {
            place == own || !shared.contains(where: $0.says)
        }
        skipped += machine.skipped(
            of: node.name,
            isForwardingProbed: !forwarded(from: place).isEmpty
        )
        if nodes.count > 1, let why = node.obstacle {
            skip(place, .node, "its ports and paths", why: why)
        }
        let version = nodes[own].examination?.machine.version ?? machine.version
        if machine.version != version {
            let problem =
                "it runs Waggle \(machine.version), and \(nodes[own].name) runs \(version)"
            add(place, .version, problem, fix: "install the same package on all nodes")
        }
        if node.clockOffset.magnitude > Self.clockOffsetMax {
            let side = node.clockOffset > 0 ? "ahead of" : "behind"
            let problem =
                "its clock is \(node.clockOffset.magnitude) s \(side) that of \(nodes[own].name)"
            add(place, .clock, problem, fix: "synchronise the clocks with NTP")
        }
    }

    // MARK: Nodes that have not answered

    /// The node that has taken this one's place at its address.
    private func successor(of place: Int) -> ExaminedNode? {
        nodes.first { $0.examination != nil && $0.address == nodes[place].address }
    }

    /// The node's own probes, of which it has told by gossip.
    private func closedManagers(of place: Int) -> [Pair] {
        guard successor(of: place) == nil, let closed = nodes[place].gossip?.closedManagers else {
            return []
        }
        return nodes.indices.filter {
            isListening($0) && nodes[$0].managerEndpoint.map(closed.contains) == true
        }
        .map { Pair(from: place, to: $0) }
    }

    private mutating func checkAbsent(_ place: Int) {
        let (node, seen) = (nodes[place], nodes[own].obstacle == nil ? result(own, place) : nil)
        let data =
            node.volumes.prefix(5).joined(separator: ", ")
            + (node.volumes.count > 5 ? " and more" : "")
        let removal =
            "if it is gone for good, \(data == "" ? "" : "with the data of \(data), ")on \(nodes[own].name): \(node.removal)"
        if node.isDown, let new = successor(of: place) {
            let problem = "node \(node.id) is down, and node \(new.id) has its address now"
            return add(place, .node, problem, fix: "on \(nodes[own].name): \(node.removal)")
        }
        if node.isSpare, node.gossip == nil {
            return notes.append(
                DoctorNote(
                    node: node.name,
                    check: .node,
                    text: "it is drained, and does not answer"
                )
            )
        }
        switch seen?.gossipPort {
        case .silent where !node.isDown,
            .open where !node.isDown && node.gossip != nil && seen?.vxlan?.fault != .tooLarge:
            checkConnected(place)
        case .silent:
            add(
                place,
                .node,
                "it does not answer at \(node.address)",
                fix: "check its power and its network; \(removal)"
            )
        case .refused where node.gossip == nil:
            add(
                place,
                .node,
                "Waggle does not run, is locked, or has left the swarm",
                fix: "systemctl start waggle; \(removal)"
            )
        case .open where seen?.vxlan?.fault == .tooLarge:
            addTooLarge(place, [own], seen?.vxlan?.mtu)
        case .open where node.gossip == nil:
            add(
                place,
                .node,
                "its machine answers, but Waggle hangs or is not in this swarm",
                fix: "systemctl restart waggle; \(removal)"
            )
        case _ where node.isDown && nodes[own].obstacle == nil:
            add(
                place,
                .node,
                "it is not connected to the leader",
                fix: "run waggle doctor there; \(removal)"
            )
        default: skipSilent(place)
        }
    }

    /// The leader hears the node, so it has power, and is not gone.
    private mutating func checkConnected(_ place: Int) {
        let node = nodes[place]
        if node.staysSilent == nil { needsConfirmation = true }
        guard node.staysSilent == true else { return skipSilent(place) }
        findings += node.listed.map { $0.finding(on: node.name) }
        add(
            place,
            .node,
            "it is connected to the leader, but does not answer",
            fix: "waggle status; if that hangs too: systemctl restart waggle"
        )
    }

    private mutating func skipSilent(_ place: Int) {
        findings += nodes[place].listed.map { $0.finding(on: nodes[place].name) }
        skip(
            place,
            .node,
            "anything",
            why: "it has not answered in time; try again, or run waggle doctor there"
        )
    }
}

extension Finding {
    /// Whether this is the same fact; the counts of a network's addresses can change during an examination.
    fileprivate func says(_ cause: String) -> Bool {
        check == .addresses
            ? problem.prefix { $0 != ":" } == cause.prefix { $0 != ":" } : problem == cause
    }
}
