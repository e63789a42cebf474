import Base
import Overlay

/// Names the causes behind the examinations of a swarm's nodes.
///
/// One cause often makes several probes fail. Each rule below leaves out what an earlier one has
/// explained, so that a fault gets one line.
package struct Diagnosis: Sendable {
    package struct Patient: Sendable {
        package let name: String
        /// Nil if the node has not answered.
        package var examination: Examination?
        /// How far its clock is ahead of the manager's, in seconds.
        package var clockOffset: Int64 = 0

        package init(name: String) { self.name = name }
    }

    private typealias Pair = (from: Int, to: Int)

    private static let clockOffsetMax: Int64 = 10

    private let nodes: [Patient]
    /// The place of the manager that has asked.
    private let own: Int
    private let ports: (vxlan: Int, published: Int?)
    package private(set) var findings: [Finding] = []

    package init(_ nodes: [Patient], own: Int, vxlanPort: Int, publishedPort: Int?) {
        self.nodes = nodes
        self.own = own
        ports = (vxlanPort, publishedPort)
        for (place, node) in nodes.enumerated() { checkMachine(place, node) }
        // A manager without its address cannot tell anything of the others.
        if hasLostAddress(own) { return }
        checkSessions()
        let silent = pairs { $0.gossipPort == .silent }
        closed(.gossip, 7946, "tcp", silent)
        closed(.gossip, 7946, "udp", pairs { $0.isHeardByGossip == false }.map { ($0.to, $0.from) })
        checkPaths()
        checkForwarding()
        // A node's own list only says that gossip is silent; the probes have found out why.
        let listed = Set(nodes.indices.flatMap { machine($0).knownFindings(of: nodes[$0].name) })
        if findings.contains(where: { !listed.contains($0) && [.node, .gossip].contains($0.check) })
        {
            findings.removeAll { $0.check == .gossip && listed.contains($0) }
        }
    }

    private func result(_ from: Int, _ to: Int) -> PeerResult? {
        nodes[from].examination?.peers[to]
    }
    private func machine(_ place: Int) -> MachineState {
        nodes[place].examination?.machine ?? MachineState()
    }

    /// Such a node explains every failed probe from it and to it.
    private func hasLostAddress(_ place: Int) -> Bool {
        machine(place).known.contains { $0.check == .addresses }
    }

    /// The probes between nodes that have both answered, with such a result.
    private func pairs(where isFaulty: (PeerResult) -> Bool) -> [Pair] {
        nodes.indices.flatMap { from in
            (nodes[from].examination?.peers ?? [:]).filter { isFaulty($0.value) }.keys.sorted()
                .filter { nodes.indices.contains($0) && nodes[$0].examination != nil }
                .filter { !hasLostAddress(from) && !hasLostAddress($0) }
                .map { (from, $0) }
        }
    }

    private func names(_ places: some Sequence<Int>) -> String {
        let list: [String] = Set(places).sorted().map { nodes[$0].name }
        return list.prefix(5).joined(separator: ", ")
            + (list.count > 5 ? " and \(list.count - 5) more" : "")
    }

    private mutating func add(_ place: Int, _ check: Finding.Check, _ problem: String, fix: String)
    {
        findings.append(Finding(nodes[place].name, check, problem, fix: fix))
    }

    private mutating func checkMachine(_ place: Int, _ node: Patient) {
        guard let machine = node.examination?.machine else { return }
        findings += machine.findings(of: node.name)
        let version = nodes[own].examination?.machine.version ?? machine.version
        if machine.version != version {
            let problem =
                "it runs Waggle \(machine.version), and \(nodes[own].name) runs \(version)"
            add(place, .version, problem, fix: "install the same package on all nodes")
        }
        if abs(node.clockOffset) > Self.clockOffsetMax {
            let side = node.clockOffset > 0 ? "ahead of" : "behind"
            let problem =
                "its clock is \(abs(node.clockOffset)) s \(side) that of \(nodes[own].name)"
            add(place, .clock, problem, fix: "timedatectl set-ntp true")
        }
    }

    /// A node that has not answered is down, unless its gossip port is open.
    private mutating func checkSessions() {
        var shutOut = pairs { $0.managerPort == .silent }
        for place in nodes.indices where nodes[place].examination == nil {
            switch result(own, place) {
            case let seen? where seen.vxlan?.fault == .tooLarge:
                tooLarge(place, [own], seen.vxlan?.mtu)
            case let seen? where seen.gossipPort == .open: shutOut.append((place, own))
            case let seen:
                let problem =
                    seen?.gossipPort == .refused ? "Waggle does not run" : "it does not answer"
                let removal = "if it is gone for good: docker node rm --force \(nodes[place].name)"
                add(place, .node, problem, fix: "systemctl start waggle; \(removal)")
            }
        }
        closed(.managerPort, 2377, "tcp", shutOut)
    }

    /// One finding for each node that does not get packets.
    private mutating func closed(
        _ check: Finding.Check,
        _ port: Int,
        _ transport: String,
        _ all: [Pair]
    ) {
        for place in Set(all.map(\.to)).sorted() {
            let senders = names(all.filter { $0.to == place }.map(\.from))
            add(
                place,
                check,
                "port \(port)/\(transport) gets no packets from \(senders)",
                fix: machine(place).opening(port, transport)
                    + ", and open it in firewalls between the nodes"
            )
        }
    }

    private mutating func checkPaths() {
        let lost = pairs { $0.vxlan?.fault == .unreachable && $0.isHeardByVXLAN == false }
        closed(.vxlan, ports.vxlan, "udp", lost.map { ($0.to, $0.from) })
        // A handshake needs both directions, so the closed one is not known.
        for (place, others) in grouped(pairs { $0.wireGuard?.fault == .unreachable }) {
            let port = ports.vxlan - 1
            let problem = "WireGuard on port \(port)/udp does not reach \(names(others))"
            add(
                place,
                .wireguard,
                problem,
                fix: "on these nodes: " + machine(place).opening(port, "udp")
            )
        }
        func faults(_ result: PeerResult) -> [PathFault?] {
            [result.vxlan?.fault, result.wireGuard?.fault]
        }
        for (place, others) in grouped(pairs { faults($0).contains(.tooLarge) }) {
            let results = others.flatMap { [result(place, $0), result($0, place)] }
            // WireGuard pads its packets, so its measurement is a few bytes too low.
            let plain = results.compactMap { $0?.vxlan?.mtu }.min()
            tooLarge(place, others, plain ?? results.compactMap { $0?.wireGuard?.mtu }.min())
        }
        for (place, others) in grouped(pairs { faults($0).contains(.noTCP) }) {
            add(
                place,
                .checksums,
                "TCP inside VXLAN does not reach \(names(others)) while ping does; a network card may break checksums",
                fix:
                    "on these nodes: ethtool -K \(machine(place).interface) tx-checksum-ip-generic off"
            )
        }
    }

    private mutating func tooLarge(_ place: Int, _ others: [Int], _ mtu: Int?) {
        let size = mtu.map { "\($0)" } ?? "MTU"
        add(
            place,
            .mtu,
            "\(mtu == nil ? "large packets" : "packets above \(size) bytes") do not reach \(names(others))",
            fix:
                "on these nodes: ip link set dev \(machine(place).interface) mtu \(size)"
        )
    }

    /// Blames the nodes that are in the most of these pairs, each with its partners.
    private func grouped(_ all: [Pair]) -> [(place: Int, others: [Int])] {
        var (rest, groups) = (all, [(Int, [Int])]())
        while !rest.isEmpty {
            let partners = nodes.indices.map { place in
                Set(rest.compactMap { $0.from == place ? $0.to : $0.to == place ? $0.from : nil })
            }
            guard let place = nodes.indices.max(by: { partners[$0].count < partners[$1].count })
            else { break }
            groups.append((place, partners[place].sorted()))
            rest.removeAll { $0.from == place || $0.to == place }
        }
        return groups
    }

    private mutating func checkForwarding() {
        for place in nodes.indices where nodes[place].examination != nil {
            let results = nodes.indices.compactMap { result(place, $0) }
                .filter { $0.gossipPort == .open && $0.forwardedPort != nil }
            // Without another node, only the rules can tell.
            let isDropping =
                results.isEmpty
                ? !machine(place).droppingChains.isEmpty
                : results.allSatisfy { $0.forwardedPort == .silent }
            if isDropping {
                findings.append(machine(place).forwardingFinding(of: nodes[place].name))
            }
        }
        let causes: Set<Finding.Check> = [
            .node, .vxlan, .wireguard, .mtu, .checksums, .forwarding, .managerPort,
        ]
        guard let port = ports.published, !findings.contains(where: { causes.contains($0.check) })
        else { return }
        closed(.mesh, port, "tcp", pairs { $0.publishedPort == .silent })
    }
}
