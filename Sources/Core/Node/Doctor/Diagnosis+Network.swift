import Base
import Overlay

/// The rules about ports and paths.
extension Diagnosis {
    /// The places of a probe's sender and receiver.
    struct Pair: Hashable {
        let from: Int
        let to: Int

        var reversed: Pair { Pair(from: to, to: from) }
    }

    /// `shutOut`: the closed ports of managers that nodes have reported by gossip.
    mutating func checkNetwork(_ shutOut: [Pair], vxlanPort: Int, hasPlainNetwork: Bool) {
        let count = findings.count
        let apart = checkPartitions()
        func rest(_ all: [Pair]) -> [Pair] { all.filter { !apart.contains($0) } }
        let probed = rest(pairs { $0.managerPort ?? .open != .open }).filter { isListening($0.to) }
        for place in Set((probed + shutOut).map(\.to)).sorted() {
            let port = Int(nodes[place].managerEndpoint?.port ?? 0)
            addClosed(.managerPort, port, "tcp", (probed + shutOut).filter { $0.to == place })
        }
        let port = Int(SwarmGossip.port)
        addClosed(.gossip, port, "tcp", rest(pairs { $0.gossipPort ?? .open != .open }))
        addClosed(.gossip, port, "udp", rest(pairs { $0.isHeardByGossip == false }).map(\.reversed))
        if hasPlainNetwork {
            // The datagrams need no network, so they also work while `ingress` is encrypted.
            let lost = pairs {
                $0.isHeardOnDataPort == false
                    && ($0.vxlan == nil || $0.vxlan?.fault == .unreachable)
            }
            checkTunnel(
                .vxlan,
                \.vxlan,
                port: vxlanPort,
                closed: rest(lost).map(\.reversed),
                besides: apart
            )
            for (place, others) in grouped(pairs { $0.vxlan == nil }) {
                skip(
                    place,
                    .mtu,
                    "large packets and TCP inside VXLAN to \(names(others))",
                    why: "they do not share an unencrypted ingress network now"
                )
            }
        }
        let lost = pairs {
            $0.isHeardOnWireGuardPort == false && $0.wireGuard?.fault == .unreachable
        }
        checkTunnel(
            .wireguard,
            \.wireGuard,
            port: vxlanPort - 1,
            closed: rest(lost).map(\.reversed),
            besides: apart
        )
        checkPackets()
        checkForwarding()
        if findings.count > count { needsConfirmation = true }
    }

    mutating func checkUnusedWireGuardPort(_ port: Int) {
        addClosed(
            .wireguard,
            port,
            "udp",
            pairs { $0.isHeardOnWireGuardPort == false }.map(\.reversed)
        )
    }

    func isListening(_ place: Int) -> Bool {
        nodes[place].obstacle == nil
            && nodes[place].examination?.standing?.isManagerListening == true
    }

    /// The nodes that one has probed, if both are up, ready and at their addresses.
    private func probed(by from: Int) -> [Int] {
        guard nodes[from].obstacle == nil else { return [] }
        return (nodes[from].examination?.peers ?? [:]).keys.sorted().filter {
            nodes.indices.contains($0) && nodes[$0].obstacle == nil
        }
    }

    private func pairs(where isFaulty: (PeerResult) -> Bool) -> [Pair] {
        nodes.indices.flatMap { from in
            probed(by: from).filter { result(from, $0).map(isFaulty) == true }.map {
                Pair(from: from, to: $0)
            }
        }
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

    /// One command for each of some nodes.
    private func commands(on places: [Int], _ command: (MachineState) -> String?) -> [String] {
        Set(places).sorted().compactMap { place in
            command(nodes[place].machine).map { "on \(nodes[place].name): \($0)" }
        }
    }

    // MARK: Ports

    /// Two nodes that reach others but not each other, at any port; a route may be missing.
    private mutating func checkPartitions() -> Set<Pair> {
        let silent = Set(
            pairs {
                $0.gossipPort == .silent && $0.managerPort != .open
                    && ($0.vxlan == nil || $0.vxlan?.fault == .unreachable)
            }
        )
        let reached = Set(pairs { $0.gossipPort == .open }.map(\.to))
        // Unordered: the result is a set, and `grouped` sorts.
        let apart = silent.filter {
            silent.contains($0.reversed) && reached.isSuperset(of: [$0.from, $0.to])
        }
        // Unordered: `grouped` sorts them.
        for (place, others) in grouped(Array(apart)) {
            add(
                place,
                .node,
                "it cannot connect to \(names(others)), although other nodes can",
                fix: "check the network between them"
            )
        }
        return apart
    }

    /// One finding for each node that does not get packets.
    private mutating func addClosed(
        _ check: Finding.Check,
        _ port: Int,
        _ transport: String,
        _ all: [Pair]
    ) {
        for place in Set(all.map(\.to)).sorted() {
            let (senders, machine) = (
                all.filter { $0.to == place }.map(\.from), nodes[place].machine
            )
            // A published port is only a fault if no rule of its node can close it.
            let local = check == .mesh ? nil : machine.opening(port, transport)
            let steps =
                (local.map { [$0] } ?? []) + commands(on: senders) { $0.sending(port, transport) }
            let fix = steps.isEmpty ? "" : steps.joined(separator: "; ") + ", and "
            add(
                place,
                check,
                "port \(port)/\(transport) gets no packets from \(names(senders))",
                fix: fix + "open it in firewalls between the nodes"
            )
        }
    }

    // MARK: Paths

    private mutating func checkTunnel(
        _ check: Finding.Check,
        _ path: KeyPath<PeerResult, PeerResult.Path?>,
        port: Int,
        closed: [Pair],
        besides apart: Set<Pair>
    ) {
        addClosed(check, port, "udp", closed)
        let explained = apart.union(closed + closed.map(\.reversed))
        let broken = pairs { $0[keyPath: path]?.fault == .unreachable }.filter {
            !explained.contains($0)
        }
        let kind = check == .vxlan ? "overlay" : "encrypted"
        for (place, others) in grouped(broken) {
            let subject = "the \(kind) path to \(names(others))"
            let results = others.flatMap { [result(place, $0), result($0, place)] }
            if results.contains(where: { $0?[keyPath: path]?.isLasting == true }) {
                add(
                    place,
                    check,
                    "\(subject) is broken, although datagrams reach port \(port)/udp",
                    fix:
                        "check whether the network between them uses that port for tunnels of its own, or changes addresses"
                )
            } else {
                skip(
                    place,
                    check,
                    subject,
                    why: "it passes nothing yet, although its port is open; try again"
                )
            }
        }
    }

    private mutating func checkPackets() {
        func faults(_ result: PeerResult) -> [PathFault?] {
            [result.vxlan?.fault, result.wireGuard?.fault]
        }
        for (place, others) in grouped(pairs { faults($0).contains(.tooLarge) }) {
            let results = others.flatMap { [result(place, $0), result($0, place)] }
            // WireGuard pads its packets, so its measurement is a few bytes too low.
            let plain = results.compactMap { $0?.vxlan?.mtu }.min()
            addTooLarge(place, others, plain ?? results.compactMap { $0?.wireGuard?.mtu }.min())
        }
        for (place, others) in grouped(pairs { faults($0).contains(.noTCP) }) {
            let steps = commands(on: [place] + others) {
                "ethtool -K \($0.interface) tx-checksum-ip-generic off"
            }
            add(
                place,
                .checksums,
                "TCP inside VXLAN does not reach \(names(others)) while ping does; a network card may break checksums",
                fix: steps.joined(separator: "; ")
            )
        }
    }

    mutating func addTooLarge(_ place: Int, _ others: [Int], _ mtu: Int?) {
        needsConfirmation = true
        guard let mtu else {
            return add(
                place,
                .mtu,
                "large packets do not reach \(names(others))",
                fix: "lower the MTU of these nodes"
            )
        }
        let known = ([place] + others).filter { nodes[$0].examination != nil }
        let steps = commands(on: known) { "ip link set dev \($0.interface) mtu \(mtu)" }
        add(
            place,
            .mtu,
            "packets above \(mtu) bytes do not reach \(names(others))",
            fix: steps.joined(separator: "; ")
                + (known.contains(place) ? "" : ", and set that MTU on \(nodes[place].name)")
        )
    }

    // MARK: Forwarding

    /// How a node's containers reach the ports that the node itself reaches.
    func forwarded(from place: Int) -> [PeerResult.Port] {
        probed(by: place).compactMap { result(place, $0) }.filter { $0.gossipPort == .open }
            .compactMap(\.forwardedPort)
    }

    private mutating func checkForwarding() {
        for place in nodes.indices {
            let results = forwarded(from: place)
            if results.isEmpty || results.contains(.open) { continue }
            add(
                place,
                .forwarding,
                "the firewall drops the forwarded packets of containers",
                fix: nodes[place].machine.forwarding
                    ?? "remove the rule that drops them from the chain \(nodes[place].machine.filterNames)"
            )
        }
        let silent = pairs { $0.publishedPort == .silent }
        // A published port is also silent if its tasks are, or the way to them.
        let isExplained =
            nodes.contains { $0.obstacle != nil }
            || !pairs { $0.vxlan?.fault != nil || $0.wireGuard?.fault != nil }.isEmpty
            || findings.contains { [.node, .forwarding].contains($0.check) }
        for place in Set(silent.map(\.to)).sorted() {
            guard !isExplained, let port = nodes[place].examination?.standing?.publishedPort else {
                skip(place, .mesh, "its published ports", why: "their tasks cannot be reached now")
                continue
            }
            addSilent(publishedPort: Int(port), of: place, silent.filter { $0.to == place })
        }
    }

    /// An administrator may close a published port on purpose, so no fix undoes a node's rules.
    private mutating func addSilent(publishedPort port: Int, of index: Int, _ probes: [Pair]) {
        let node = nodes[index]
        let subject = "the published port \(port)/tcp is closed to \(names(probes.map(\.from)))"
        guard let filters = node.machine.portFilters else {
            let why = "its firewall rules cannot be read, or it runs an older Waggle"
            return skip(index, .mesh, "why \(subject)", why: why)
        }
        if filters.isEmpty { return addClosed(.mesh, port, "tcp", probes) }
        let place =
            filters.allSatisfy { $0.contains("waggle_ufw") }
            ? "ufw" : "the chain \(node.machine.filterNames)"
        let advice = "if that is not intended, allow it in \(place)"
        notes.append(DoctorNote(node: node.name, check: .mesh, text: "\(subject); \(advice)"))
        needsConfirmation = true
    }
}
