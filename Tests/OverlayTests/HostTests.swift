import Base
import Overlay
import Seeds
import Testing

@Suite("Overlay: the machine's firewalls and settings")
struct HostTests {
    /// Printed by iptables 1.8.9 beside dockerd 20.10.24, with one rule added by hand.
    private static let docker = """
        -P FORWARD DROP
        -N DOCKER
        -N DOCKER-ISOLATION-STAGE-1
        -N DOCKER-ISOLATION-STAGE-2
        -N DOCKER-USER
        -A FORWARD -j DOCKER-USER
        -A DOCKER-ISOLATION-STAGE-2 -o docker0 -j DROP
        -A DOCKER-USER -s 192.0.2.7/32 -j DROP
        -A DOCKER-USER -j RETURN
        """
    private static let member = OverlayTables(
        gateway: CIDR("172.18.0.0/16").flatMap { GatewayBridge(subnet: $0) }
    )

    /// Carries out a plan in the view, and describes what it does to the machine.
    private static func changes(
        _ view: inout KernelView,
        _ tables: OverlayTables = member
    ) -> [String] {
        let operations = OverlayPlan(from: view, to: tables).steps.flatMap(\.operations)
        for operation in operations { view.apply(operation) }
        #expect(OverlayPlan(from: view, to: tables).steps == [])
        return operations.compactMap { operation in
            switch operation.action {
            case .addForwardRule(let rule, let place):
                "\(rule.chain.rawValue) \(place) \(rule.text)"
            case .removeForwardRule(let rule): "\(rule.chain.rawValue) without \(rule.text)"
            case .setFirewallZone(let zone): "zone \(zone ?? "none")"
            case .loadRules(.forwarding(let limit)): "limit \(limit.interfaces) \(limit.bridges)"
            case .removeRules(.forwarding): "no limit"
            case .set(let setting) where !setting.name.contains("waggle"):
                "\(setting.name)=\(setting.value)"
            default: nil
            }
        }
    }

    private static let jumps = ["-i", "-o"].map {
        "\($0) waggle_gwbridge -m conntrack --ctstate NEW -j DOCKER-USER"
    }

    @Test("an upgrade moves the rules behind Docker's chain, and accepts at every moment")
    func upgrade() {
        let earlier = [
            "-i waggle_gwbridge -m conntrack --ctstate RELATED,ESTABLISHED,DNAT -j ACCEPT",
            "-i waggle_gwbridge -j DOCKER-ISOLATION-STAGE-1",
            "-o waggle_gwbridge -j DOCKER-ISOLATION-STAGE-1",
            "-i waggle_gwbridge -j DOCKER-ISOLATION-STAGE-2", "-i waggle_gwbridge -j DOCKER",
            "-i waggle_gwbridge -j ACCEPT", "-o waggle_gwbridge -j ACCEPT",
        ]
        let listing = Self.docker + earlier.map { "\n-A DOCKER-USER \($0)" }.joined()
        var view = KernelView(forwardFilter: ForwardFilter(listing: listing))
        let added: [String] = [
            "DOCKER-ISOLATION-STAGE-1 1 -i waggle_gwbridge -m conntrack ! --ctstate RELATED,ESTABLISHED,DNAT -j DOCKER-ISOLATION-STAGE-2",
            "FORWARD 2 \(Self.jumps[0])", "FORWARD 3 \(Self.jumps[1])",
            "FORWARD 4 -i waggle_gwbridge -j ACCEPT", "FORWARD 5 -o waggle_gwbridge -j ACCEPT",
        ]
        let removed: [String] = earlier.reversed().map { "DOCKER-USER without \($0)" }
        #expect(Self.changes(&view) == added + removed)
    }

    @Test("whatever other programs do to FORWARD, no step accepts before the administrator's rules")
    func order() throws {
        let (accept, admin) = ("-o waggle_gwbridge -j ACCEPT", "-s 192.0.2.9/32 -j DROP")
        let docker = ["-j DOCKER-USER", "-j DOCKER-ISOLATION-STAGE-1", "-o docker0 -j DOCKER"]
        for seed: UInt64 in Seeds.of(1...200, atLeast: 30) {
            var dice = SeededGenerator(seed: seed)
            var view = KernelView(forwardFilter: ForwardFilter(listing: Self.docker))
            for _ in 0..<20 {
                var rules = try #require(view.forwardFilter?.rules[.forward])
                switch dice.below(6) {
                case 0: rules = []
                case 1: rules = docker + rules.filter { !docker.contains($0) }
                case 2: rules.removeAll { $0 == docker[0] }
                case 3: rules.append("-j ufw-before-forward")
                default: rules.insert(admin, at: Int(dice.below(UInt32(rules.count + 1))))
                }
                view.forwardFilter?.rules[.forward] = rules
                for operation in OverlayPlan(from: view, to: Self.member).steps.flatMap(
                    \.operations
                ) {
                    view.apply(operation)
                    rules = try #require(view.forwardFilter?.rules[.forward])
                    let first = rules.firstIndex(of: accept)
                    #expect(first.map { rules[..<$0].contains(Self.jumps[1]) } != false, "\(seed)")
                }
                #expect(OverlayPlan(from: view, to: Self.member).steps == [], "\(seed)")
                guard let theirs = rules.firstIndex(of: docker[2]) else { continue }
                let ours = try #require(rules.firstIndex(of: accept))
                let before = [theirs, ours].map { place in
                    rules[..<place].filter { !$0.contains("waggle") && !$0.contains("DOCKER") }
                }
                #expect(before[0] == before[1], "\(seed): \(rules)")
            }
        }
    }

    @Test(
        "a rate limit sees each connection once, and a limit of log lines does not count as one",
        arguments: [("-m recent --set", 2), ("-m limit --limit 3/min -j LOG", 4)]
    )
    func limits(rule: String, count: Int) {
        let listing = Self.docker + "\n-N mine\n-A DOCKER-USER -j mine\n-A mine \(rule)"
        var view = KernelView(forwardFilter: ForwardFilter(listing: listing))
        #expect(Self.changes(&view).count { $0.hasPrefix("FORWARD") } == count)
    }

    @Test(
        "a rule for Docker's gateway bridge is a problem until Waggle's has the same",
        arguments: [
            ("-i eth0 -o docker_gwbridge -j DROP", "-i eth0 -o waggle_gwbridge -j DROP"),
            ("! -i docker+ -j DROP", "! -i waggle+ -j DROP"),
            ("-d 172.30.0.2/32 -j DROP", "-d 172.18.0.0/16 -j DROP"),
        ]
    )
    func otherBridge(rule: String, twin: String) {
        func problems(_ rules: [String]) -> [String] {
            let listing = Self.docker + rules.map { "\n-A DOCKER-USER \($0)" }.joined()
            let filter = ForwardFilter(listing: listing, dockerSubnet: CIDR("172.30.0.0/16"))
            return OverlayPlan(from: KernelView(forwardFilter: filter), to: Self.member).problems
                .map { "\($0)" }
        }
        #expect(problems([rule]).first?.contains("\"DOCKER-USER \(rule)\" only matches") == true)
        #expect(problems([rule, twin, "-d 172.16.0.0/12 -j DROP", "-o docker0 -j DROP"]) == [])
    }

    @Test(
        "without Docker's chain, rules go into FORWARD if that drops packets",
        arguments: [
            ("-P FORWARD DROP\n-A FORWARD -j ufw-before-forward", true),
            ("-P FORWARD ACCEPT\n-A FORWARD -j REJECT --reject-with icmp-host-prohibited", true),
            ("-P FORWARD ACCEPT", false),
        ]
    )
    func forward(listing: String, isDropping: Bool) {
        var view = KernelView(forwardFilter: ForwardFilter(listing: listing))
        let rules = [
            "FORWARD 1 -i waggle_gwbridge -j ACCEPT", "FORWARD 2 -o waggle_gwbridge -j ACCEPT",
        ]
        #expect(Self.changes(&view) == (isDropping ? rules : []))
    }

    @Test("the administrator's chain holds before dockerd has started")
    func lateDocker() {
        var view = KernelView(
            forwardFilter: ForwardFilter(listing: "-P FORWARD ACCEPT\n-N DOCKER-USER")
        )
        #expect(Self.changes(&view).contains("FORWARD 2 \(Self.jumps[1])"))
    }

    @Test(
        "firewalld gets the gateway bridge in Docker's zone, or else the trusted one",
        arguments: [
            ("chain filter_IN_docker {", "docker"), ("chain filter_IN_public {", "trusted"),
        ]
    )
    func firewalld(listing: String, zone: String) {
        var view = KernelView()
        view.zones = FirewallZones(listing: listing)
        #expect(Self.changes(&view) == ["zone \(zone)"])
        #expect(Self.changes(&view, OverlayTables()) == ["zone none"])
        #expect(
            FirewallZones(listing: "iifname \"waggle_gwbridge\" goto filter_IN_work").hasGateway
        )
    }

    @Test("forwarding is limited before it is enabled, and only where no other program has it")
    func forwarding() {
        var view = KernelView()
        view.host.uplinks = [
            .init(name: "eth0", index: 2, isBridge: false, forwarding: .off),
            .init(name: "wg0", index: 3, isBridge: false, forwarding: .on),
            .init(name: "br0", index: 4, isBridge: true, forwarding: .off),
        ]
        #expect(
            Self.changes(&view) == [
                "limit [2, 4] [4]", "ipv4/conf/eth0/forwarding=2", "ipv4/conf/br0/forwarding=2",
            ]
        )
        var left = view
        #expect(
            Self.changes(&left, OverlayTables()) == [
                "ipv4/conf/eth0/forwarding=0", "ipv4/conf/br0/forwarding=0", "no limit",
            ]
        )
        var router = Self.member
        router.limitsForwarding = false
        #expect(Self.changes(&view, router) == ["ipv4/ip_forward=1", "no limit"])
        #expect(Self.changes(&view) == [])
    }

    @Test("the neighbour table's limits are raised, and never lowered")
    func neighbours() {
        var view = KernelView()
        for (limit, value) in zip(HostSettings.neighbourLimits, [128, 512, 262_144]) {
            view.host.neighbours[limit.name] = value
        }
        #expect(
            Self.changes(&view) == [
                "ipv4/neigh/default/gc_thresh1=8192", "ipv4/neigh/default/gc_thresh2=49152",
            ]
        )
    }

    @Test("the gateway bridge keeps its subnet unless another network has it")
    func formerSubnet() throws {
        let former = try #require(CIDR("172.25.0.0/16"))
        #expect(AddressPools.gatewaySubnet(besides: [], former: former) == former)
        #expect(
            AddressPools.gatewaySubnet(besides: [former], former: former) == CIDR("172.18.0.0/16")
        )
    }

    @Test("ufw's rules are repeated up to the last that closes, and only while it has one")
    func ufw() throws {
        func loaded(
            _ rules: [String],
            from old: KernelView = KernelView()
        ) -> (KernelView, UFWRules?) {
            var view = old
            view.forwardFilter = ForwardFilter(
                listing: rules.map { "-A ufw-user-input \($0)" }.joined(separator: "\n")
            )
            for step in OverlayPlan(from: view, to: Self.member).steps {
                for operation in step.operations { view.apply(operation) }
            }
            guard case .loaded(.ufw(let table))? = view.rules[.ufw] else { return (view, nil) }
            return (view, table)
        }
        let allow =
            #"-s 10.0.0.0/8 -p tcp -m multiport --dports 80,443 -m comment --comment "\'dapp_WWW%20Full\'" -j ACCEPT"#
        let (view, table) = loaded([
            allow, "-p esp -j DROP", "-p udp -m udp --dport 99 -j ufw-user-logging-input",
            "-d 192.0.2.1/32 -i eth+ -p tcp -m multiport --dports 80,90:95 -j REJECT --reject-with tcp-reset",
            allow,
        ])
        let rules = try #require(table).rules
        #expect(
            rules.map(\.verdict) == [.allow, .reject]
                && rules.map(\.ports) == [[80...80, 443...443], [80...80, 90...95]]
        )
        #expect(
            rules[0].source == CIDR("10.0.0.0/8") && rules[1].destination == CIDR("192.0.2.1/32")
                && rules[1].interface == "eth+"
        )
        #expect(loaded([allow], from: view).1 == nil)
    }
}
