import Base
import Overlay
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

    @Test("in Docker's chain, rules follow those of the administrator, and replies pass first")
    func dockerUser() {
        var view = KernelView(forwardFilter: ForwardFilter(listing: Self.docker))
        #expect(
            Self.changes(&view) == [
                "DOCKER-USER 2 -i waggle_gwbridge -m conntrack --ctstate RELATED,ESTABLISHED,DNAT -j ACCEPT",
                "DOCKER-USER 3 -i waggle_gwbridge -j DOCKER-ISOLATION-STAGE-1",
                "DOCKER-USER 4 -o waggle_gwbridge -j DOCKER-ISOLATION-STAGE-1",
                "DOCKER-USER 5 -i waggle_gwbridge -j DOCKER-ISOLATION-STAGE-2",
                "DOCKER-USER 6 -i waggle_gwbridge -j DOCKER",
                "DOCKER-USER 7 -i waggle_gwbridge -j ACCEPT",
                "DOCKER-USER 8 -o waggle_gwbridge -j ACCEPT",
            ]
        )
    }

    @Test(
        "without Docker's chain, rules go into FORWARD if that drops packets",
        arguments: [
            ("-P FORWARD DROP\n-A FORWARD -j ufw-before-forward", true),
            ("-P FORWARD ACCEPT\n-A FORWARD -j REJECT --reject-with icmp-host-prohibited", true),
            ("-P FORWARD DROP\n-N DOCKER-USER", true), ("-P FORWARD ACCEPT", false),
        ]
    )
    func forward(listing: String, isDropping: Bool) {
        var view = KernelView(forwardFilter: ForwardFilter(listing: listing))
        let rules = [
            "FORWARD 1 -i waggle_gwbridge -j ACCEPT", "FORWARD 2 -o waggle_gwbridge -j ACCEPT",
        ]
        #expect(Self.changes(&view) == (isDropping ? rules : []))
    }

    @Test("rules move out of FORWARD when dockerd starts")
    func lateDocker() {
        let listing = Self.docker + "\n-A FORWARD -i waggle_gwbridge -j ACCEPT"
        var view = KernelView(forwardFilter: ForwardFilter(listing: listing))
        #expect(Self.changes(&view).first == "FORWARD without -i waggle_gwbridge -j ACCEPT")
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
}
