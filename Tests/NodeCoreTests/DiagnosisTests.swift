import Base
import Node
import Overlay
import SwarmCore
import Testing

/// The examinations of a healthy swarm: the manager n0, and the workers n1 and n2.
private struct Swarm {
    var hasPlainNetwork = true
    var nodes = (0..<3).map { place in
        var (examination, result) = (Examination(), PeerResult())
        (result.gossipPort, result.forwardedPort, result.vxlan) = (.open, .open, .init(fault: nil))
        for other in 0..<3 where other != place { examination.peers[other] = result }
        (examination.machine.nftables, examination.machine.interface) = ("1.0.6", "eth\(place)")
        examination.standing = ProbeStanding()
        examination.standing?.isManagerListening = place == 0
        examination.standing?.publishedPort = 80
        var node = ExaminedNode(
            id: NodeID("id\(place)") ?? .none,
            name: "n\(place)",
            address: "192.0.2.\(place)"
        )
        (node.examination, node.gossip) = (examination, GossipNote())
        node.managerEndpoint = place == 0 ? SocketEndpoint("192.0.2.0:2400") : nil
        return node
    }

    subscript(from: Int, to: Int) -> PeerResult {
        get { nodes[from].examination?.peers[to] ?? PeerResult() }
        set { nodes[from].examination?.peers[to] = newValue }
    }

    /// Of n1.
    var machine: MachineState {
        get { nodes[1].examination?.machine ?? MachineState() }
        set { nodes[1].examination?.machine = newValue }
    }

    var diagnosis: Diagnosis {
        Diagnosis(nodes, own: 0, vxlanPort: 4789, hasPlainNetwork: hasPlainNetwork)
    }
    var lines: [String] { diagnosis.findings.map { "\($0.node): \($0.problem). \($0.fix)" } }

    /// n1 does not answer the manager.
    mutating func lose(_ port: PeerResult.Port, gossip: GossipNote? = nil, isDown: Bool = true) {
        (nodes[1].examination, nodes[1].gossip, nodes[1].isDown) = (nil, gossip, isDown)
        self[0, 1].gossipPort = port
    }

    mutating func ask(upstreamOf domain: String? = nil, codes: UInt8...) {
        var check = UpstreamCheck(
            SocketEndpoint(address: .v4(IPv4Address(192, 0, 2, 53)), port: 53),
            domain: domain.flatMap { try? DomainName($0) }
        )
        check.take(codes.map { [0, 0, 0x81, $0] + [UInt8](repeating: 0, count: 8) })
        machine.upstreams = [check]
    }
}

@Suite("Each finding of the doctor")
struct DiagnosisTests {
    private typealias Change = (inout Swarm) -> Void

    private let lost = PeerResult.Path(fault: .unreachable)

    @Test("a network that fills up is one fact, although its counts change")
    func changingCounts() {
        var swarm = Swarm()
        swarm.machine.known = ["a", "b"].map {
            Finding("", .addresses, "network \($0) is filling up: 1 of 6", fix: "")
        }
        let later = ["network a is filling up: 0 of 6"]
        var diagnosis = swarm.diagnosis
        diagnosis.remove(problems: later)
        #expect(diagnosis.findings.map(\.problem) == ["network b is filling up: 1 of 6"])
        #expect(
            Diagnosis(swarm.nodes, own: 0, vxlanPort: 4789, hasPlainNetwork: true, shared: later)
                .findings == diagnosis.findings
        )
    }

    /// A change has exactly one finding, which contains the text.
    private func finds(_ text: String, _ change: Change) {
        var swarm = Swarm()
        change(&swarm)
        #expect(swarm.lines.count == 1 && swarm.lines[0].contains(text), "\(text): \(swarm.lines)")
    }

    /// A change has no finding; the text is in the reason for a check that was skipped.
    private func skips(_ text: String?, _ change: Change) {
        var swarm = Swarm()
        change(&swarm)
        let reasons = swarm.diagnosis.skipped.map(\.why).joined()
        #expect(
            swarm.lines == [] && (text.map { reasons.contains($0) } ?? reasons.isEmpty),
            "\(text ?? ""): \(reasons)"
        )
    }

    /// The same as `finds`, but only if both nodes are ready, and a second probe fails too.
    private func probes(_ text: String, _ change: Change) {
        finds(text, change)
        var broken = Swarm()
        change(&broken)
        #expect(broken.diagnosis.needsConfirmation)
        skips("starting") {
            $0 = broken; $0.nodes[1].examination?.standing?.obstacle = "starting"
        }
        skips("older Waggle") {
            $0 = broken; $0.nodes[1].examination?.standing = nil
        }
        finds("no longer has") {
            $0 = broken;
            $0.machine.known = [Problem(.lostAddress, "it no longer has 192.0.2.1").finding]
        }
        var full = broken
        let problem = Problem(.fullNetwork, "network shop has 3 free addresses")
        (full.machine.known, full.machine.lacksAddress) = (
            [problem.finding], problem.kind == .lostAddress
        )
        #expect(full.lines.count == broken.lines.count + 1, "a full network skips no probe")
        for second in [Swarm(), broken] {
            var swarm = broken
            for place in 0..<3 { swarm.nodes[place].confirm(by: second.nodes[place]) }
            #expect(swarm.lines == second.lines)
        }
    }

    @Test("faults of one machine")
    func machine() {
        skips(nil) { _ in }
        skips("slow to answer") { $0.machine.isEngineBusy = true }
        skips("cannot be read") { $0.machine.unreadServices = ["web"] }
        finds("n1: too old. install another") {
            $0.machine.engineProblem = "too old; install another"
        }
        // RHEL 9 has what Waggle needs, whatever its version says.
        skips(nil) { $0.machine.kernel = "5.14.0-503.el9.x86_64" }
        finds("ip does not run") { $0.machine.hasIPRoute = false }
        skips("slow to answer") { $0.machine.slowTools = ["nft"] }
        finds("nft does not run") { $0.machine.nftables = nil }
        finds("95 % full") { $0.machine.disks = [.init("/a", used: 95, limit: 100)] }
        finds("0 free inodes") {
            $0.machine.disks = [.init("/a", used: 1, limit: 100)];
            $0.machine.disks[0].freeInodes = 0
        }
        finds("sysctl -w a.max=200") { $0.machine.tables = [.init("a.max", used: 95, limit: 100)] }
        finds("it runs Waggle 9") { $0.machine.version = "9" }
        finds("60 s behind") { $0.nodes[1].clockOffset = -60 }
        for check in [Finding.Check.firewall, .subnets, .swarm, .certificate, .quorum, .gossip] {
            finds("n1: cause. advice") {
                $0.machine.known = [Finding("", check, "cause", fix: "advice")]
            }
        }
    }

    @Test("upstream DNS servers")
    func upstreams() {
        finds("53 does not answer") { $0.ask() }
        finds("answers REFUSED") { $0.ask(codes: 5, 5) }
        finds("answers SERVFAIL") { $0.ask(codes: 2, 5) }
        finds("dns.domains") { $0.ask(upstreamOf: "corp") }
        skips(nil) { $0.ask(codes: 5, 3) }
        skips("the domain itself") { $0.ask(upstreamOf: "corp", codes: 5) }
    }

    @Test("closed ports")
    func ports() {
        probes("n1: port 7946/tcp gets no packets from n0. open it in firewalls") {
            $0[0, 1].gossipPort = .silent
        }
        probes("n1: port 7946/tcp") { $0[0, 1].gossipPort = .refused }
        probes("n1: port 7946/udp gets no packets from n2") { $0[1, 2].isHeardByGossip = false }
        probes("n0: port 2400/tcp gets no packets from n1") { $0[1, 0].managerPort = .refused }
        for path in [lost, nil] {
            probes("n1: port 4789/udp") {
                ($0[1, 0].isHeardOnDataPort, $0[1, 0].vxlan) = (false, path)
            }
        }
        probes("n1: port 4788/udp") {
            ($0[1, 0].isHeardOnWireGuardPort, $0[1, 0].wireGuard) = (false, lost)
        }
        probes("n1: port 80/tcp") { $0[0, 1].publishedPort = .silent }
        probes("n1: the firewall drops the forwarded") {
            ($0[1, 0].forwardedPort, $0[1, 2].forwardedPort) = (.silent, .refused)
        }
        finds("7946/tcp") {
            $0[0, 1].gossipPort = .silent;
            $0.machine.known = [Problem(.gossip, "no other member answers").finding]
        }
    }

    @Test("ports that may be closed")
    func closedOnPurpose() {
        skips(nil) { $0[1, 0].isHeardOnWireGuardPort = false }
        skips(nil) {
            $0.hasPlainNetwork = false; ($0[1, 0].isHeardOnDataPort, $0[1, 0].vxlan) = (false, nil)
        }
        skips(nil) { $0[0, 1].managerPort = .refused }
        skips("their tasks") {
            $0[0, 1].publishedPort = .silent; $0.nodes[1].examination?.standing?.publishedPort = nil
        }
    }

    @Test("a published port that the node's own rules can close is a note")
    func filteredPort() {
        var swarm = Swarm()
        swarm[0, 1].publishedPort = .silent
        swarm.machine.portFilters = ["DOCKER-USER"]
        #expect(swarm.lines == [] && swarm.diagnosis.needsConfirmation)
        #expect(swarm.diagnosis.notes.map(\.text).joined().contains("80/tcp is closed to n0"))
        swarm.machine.portFilters = nil
        skips("cannot be read") { $0 = swarm }
    }

    @Test(
        "only the administrator's rules count as filters of published ports",
        arguments: [
            ("-A DOCKER-USER -j ufw-deny\n-A ufw-deny -j DROP", false, ["DOCKER-USER"]),
            ("-A FORWARD -p tcp -j DROP", false, ["FORWARD"]),
            ("-A PREROUTING -p tcp --dport 80 -j DROP", false, ["PREROUTING"]),
            (":INPUT DROP [0:0]", true, ["INPUT"]),
            (":INPUT DROP [0:0]\n:FORWARD DROP [0:0]", false, []),
            ("-A DOCKER-USER -j DROP", true, []),
            ("-A FORWARD -o waggle_gwbridge -j ACCEPT\n-A FORWARD -j DROP", false, []),
            ("-A FORWARD -j DOCKER\n-A DOCKER -j DROP\n-A FORWARD -i b -o b -j DROP", false, []),
            ("-A PREROUTING -d 172.17.0.2/32 ! -i docker0 -j DROP", false, []),
        ]
    )
    func portFilters(rules: String, isV6: Bool, expected: [String]) {
        #expect(PortFilters.all(inSaved: "*filter\n\(rules)\nCOMMIT\n", isV6: isV6) == expected)
    }

    @Test(
        "the fix for forwarding follows the administrator's rules, and accepts only replies",
        arguments: [
            ("policy drop;", "nft add rule inet a f oifname waggle_gwbridge ct state established"),
            ("\ncounter packets 1 bytes 60 drop # handle 7", "rule inet a f handle 7 iifname"),
            ("\nct state new drop # handle 7", "that drops them from the chain inet a f"),
        ]
    )
    func forwardingFix(rules: String, fix: String) {
        let ruleset = "table inet a {\n\tchain f {\ntype filter hook forward priority 0; \(rules)"
        finds(fix) { swarm in
            for other in [0, 2] { swarm[1, other].forwardedPort = .silent }
            swarm.machine.chains = FirewallChain.all(inRuleset: ruleset, isV6: false)
            swarm.machine.portFilters = PortFilters.all(inRuleset: ruleset, isV6: false)
        }
    }

    @Test("broken paths")
    func paths() {
        probes("on n0: ip link set dev eth0 mtu 1300; on n1: ip link set dev eth1 mtu 1300") {
            $0[0, 1].vxlan = .init(fault: .tooLarge, mtu: 1300)
        }
        probes("on n1: ethtool -K eth1") { $0[0, 1].vxlan = .init(fault: .noTCP) }
        probes("although datagrams reach") {
            $0[0, 1].vxlan = lost; $0[0, 1].vxlan?.isLasting = true
        }
        probes("n1: it cannot connect to n2") {
            ($0[1, 2].gossipPort, $0[1, 2].vxlan) = (.silent, lost); $0[2, 1] = $0[1, 2]
        }
        skips("passes nothing yet") { $0[0, 1].wireGuard = lost }
        skips("unencrypted ingress") { $0[0, 1].vxlan = nil }
    }

    @Test(
        "a node that does not answer is no reason to change a firewall, unless its own probe says so"
    )
    func absent() {
        finds("n1: it does not answer") { $0.lose(.silent) }
        finds("systemctl start waggle") { $0.lose(.refused) }
        finds("Waggle hangs") { $0.lose(.open, isDown: false) }
        finds("not connected to the leader") { $0.lose(.open, gossip: GossipNote()) }
        skips("not answered in time") { $0.lose(.open, gossip: GossipNote(), isDown: false) }
        finds("docker node demote id1 && docker node rm --force id1") {
            $0.lose(.silent); $0.nodes[1].managerEndpoint = SocketEndpoint("192.0.2.1:2377")
        }
        finds("n0: port 2400/tcp gets no packets from n1") { swarm in
            let note = GossipNote(closedManagers: swarm.nodes.compactMap(\.managerEndpoint))
            swarm.lose(.open, gossip: GossipNote(note.bytes[...]))
        }
    }

    @Test("the quorum is lost only without a majority", arguments: [(2, 1), (3, 0)])
    func quorum(managers: Int, findings: Int) {
        var diagnosis = Diagnosis(alone: Swarm().nodes[0], why: "no leader")
        diagnosis.addLostQuorum(missing: ["n1"], of: managers)
        #expect(
            diagnosis.findings.count { $0.check == .quorum } == findings
                && diagnosis.skipped.count == 1
        )
    }

    @Test("the fix has a rule for each chain that can drop the packets, and for no other")
    func firewalls() {
        func table(_ name: String, _ chain: String, _ rule: String) -> String {
            "table \(name) {\n\tchain \(chain) {\n\t\ttype filter hook input priority filter; \(rule)\n\t}\n\n\tchain deny {\n\t\treject\n\t}\n}\n"
        }
        let ruleset = [
            table("inet a", "in", "policy drop;"), table("ip b", "c", "\njump deny"),
            table("inet open", "in", ""), table("ip filter", "INPUT", "policy drop;"),
            table("ip6 d", "in", "drop"), table("ip $(x)", "in", "drop"),
            table("ip waggle", "in", "drop"),
        ]
        finds(
            "n0. ufw allow 7946/tcp && nft insert rule inet a in tcp dport 7946 accept && nft insert rule ip b c tcp dport 7946 accept && iptables -I INPUT -p tcp --dport 7946 -j ACCEPT, and"
        ) { swarm in
            swarm[0, 1].gossipPort = .silent
            swarm.machine.firewall = .ufw
            swarm.machine.chains =
                FirewallChain.all(inRuleset: ruleset.joined(), isV6: false)
                + FirewallChain.all(
                    inListing: "-P OUTPUT DROP\n-A INPUT -j mine\n-A mine -j REJECT",
                    of: "iptables",
                    hasUFW: true
                )
        }
        finds("on n1: iptables -I OUTPUT -p tcp") { swarm in
            swarm[1, 0].gossipPort = .silent
            swarm.machine.chains = FirewallChain.all(
                inListing: "-P OUTPUT DROP",
                of: "iptables",
                hasUFW: false
            )
        }
        finds("firewall-cmd --permanent --add-port=7946/tcp") {
            $0[0, 1].gossipPort = .silent; $0.machine.firewall = .firewalld
        }
    }

    @Test(
        "a route into the gateway bridge's subnet is a clash, and the bridge's own routes are none"
    )
    func gateway() {
        var tables = OverlayTables()
        tables.gateway = CIDR("172.18.0.0/16").flatMap { GatewayBridge(subnet: $0, mtu: 1500) }
        let routes = ["172.18.0.0/16", "172.18.0.1/32", "172.18.255.255/32", "172.18.5.0/24"]
            .compactMap { CIDR($0) }
        #expect(tables.clashes(with: routes.dropLast()) == [])
        #expect(
            tables.clashes(with: routes).first?.reason.cause.contains("route to 172.18.5.0/24")
                == true
        )
    }
}
