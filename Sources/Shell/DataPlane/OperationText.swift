import Base
import LinuxSystem
import Overlay

extension OverlayAction {
    /// The action as a change by netlink; nil if it is carried out in another way.
    func change(_ settings: DataPlaneSettings) -> DeviceChange? {
        switch self {
        case .addBridge(let name, let hardware): return .addBridge(name, hardware: hardware.bytes)
        case .addLeg(let interface, let index, let hardware, let mtu, let port, let place):
            return .addPair(
                interface,
                index: index,
                hardware: hardware.bytes,
                mtu: mtu,
                peer: port,
                namespace: settings.path(of: place)
            )
        case .addTunnel(let name, let number, let end, let network):
            return .addTunnel(
                name,
                number: number,
                port: end.port,
                local: end.mtu == nil ? end.address.unspecified : end.address,
                mtu: end.payload,
                namespace: settings.path(of: .network(network))
            )
        case .addAddress(let own, let interface):
            return .addAddress(.v4(own.address), prefixBits: own.prefixBits, device: interface)
        case .addRoute(let destination, let router):
            return .addRoute(DeviceChange.Route(to: destination, by: router))
        case .addDefaultRoute(let interface):
            var route = DeviceChange.Route()
            route.device = interface
            return .addRoute(route)
        case .setAnswerRoute(let router, let interface):
            var route = DeviceChange.Route(by: router)
            (route.device, route.table) = (interface, Self.answers)
            return .addRoute(route)
        case .ipv6(.addAddress(let address, let bits, let interface)):
            return .addAddress(.v6(address), prefixBits: bits, device: interface)
        case .ipv6(.addDefaultRoute(let interface, let router)):
            return .addIPv6DefaultRoute(device: interface, by: router)
        case .addHostRoute(let address, let interface):
            var route = DeviceChange.Route(to: CIDR(around: .v4(address), prefixBits: 32))
            route.device = interface
            return .addRoute(route)
        case .setNeighbour(let address, let hardware, let interface):
            return .setNeighbour(address, hardware: hardware.bytes, device: interface)
        case .addStaticRow(let hardware, let port):
            return .addStaticRow(hardware: hardware.bytes, port: port)
        case .ipv6(.addHostRoute(let address, let interface)):
            return .addIPv6HostRoute(address, device: interface)
        case .ipv6(.addProxy(let address, let interface)):
            return .addProxy(address, device: interface)
        case .ipv6(.filterBridge(let name)): return .filterIPv6(bridge: name)
        case .addAnswerRule(let rule): return .addRule(rule.routing)
        case .raise(let interface): return .raise(interface, alias: nil)
        case .finish(let name, let mark): return .raise(name, alias: mark)
        case .join(let port, let bridge): return .join(port, bridge: bridge)
        case .isolate(let port): return .setPort(port, .isolated, isOn: true)
        case .reflect(let port): return .setPort(port, .hairpin, isOn: true)
        case .stopLearning(let port): return .setPort(port, .learning, isOn: false)
        case .remove(let name): return .remove(name)
        case .addNamespace, .removeNamespace, .set, .loadRules, .removeRules, .loadFilter,
            .addForwardRule, .removeForwardRule, .setFirewallZone, .addWireGuard,
            .setWireGuard, .wait, .ipv6(.addForwardRule), .ipv6(.removeForwardRule):
            return nil
        }
    }

    /// The number of the mesh's routing table for answers, and of the rule that leads there.
    static var answers: UInt32 { 100 }
}

extension AnswerRule {
    fileprivate var routing: DeviceChange.Rule {
        let answers = OverlayAction.answers
        var rule = DeviceChange.Rule(priority: answers, table: answers)
        switch self {
        case .notFrom(let interface): (rule.incoming, rule.isInverted) = (interface, true)
        case .exceptOwn(let address):
            rule = DeviceChange.Rule(priority: answers - 1, table: nil)
            (rule.source, rule.incoming) = (address, "lo")
        }
        return rule
    }
}

extension CIDR {
    /// The marks that are addresses of this subnet, with their bytes in the order of packets.
    var mark: (value: UInt32, mask: UInt32) {
        guard case .v4(let address) = network else { return (0, 0) }
        return (address.value.bigEndian, (UInt32.max << UInt32(32 - prefixBits)).bigEndian)
    }
}

extension DataPlaneSettings {
    /// The table's name for `nft`.
    ///
    /// The gateway bridge is the machine's; each daemon on it has tunnels of its own.
    func name(of table: NodeRules.Table) -> String {
        switch table {
        case .gateway: "ip waggle"
        case .tunnels: "ip \(tunnelsTable)"
        case .tunnels6: "ip6 \(tunnelsTable)"
        case .ports: "ip waggle_ports_\(scope)"
        case .forwarding: "ip waggle_forwarding"
        case .outbound: "inet waggle_outbound"
        case .ufw: "ip waggle_ufw"
        }
    }

    /// The input of `nft` that removes the table, if it is there.
    func removal(of table: NodeRules.Table) -> String {
        "table \(name(of: table))\ndelete table \(name(of: table))\n"
    }

    /// The input of `nft` that replaces the rules.
    ///
    /// Those for tunnels keep the nodes that they have, and get `nodes` in case they were lost.
    ///
    /// Sets have `typeof`: nft 1.1.3 stores a plain `type` in a way that crashes older ones on the same host.
    func text(of rules: NodeRules, nodes: [IPAddress]) -> String {
        let chains =
            switch rules {
            case .gateway(let gateway): Self.chains(gateway)
            case .tunnels(let tunnels): Self.chains(tunnels, nodes)
            case .ports(let ports): Self.chains(ports)
            case .forwarding(let limit): Self.chains(limit)
            case .outbound(let rules): rules.chains
            case .ufw(let rules): rules.chains
            }
        let table = "table \(name(of: rules.table))"
        // nft 0.9.8 crashes unless the set comes before the flush.
        let flush =
            "\(table) {\nset nodes { typeof \(rules.table == .tunnels6 ? "ip6" : "ip") saddr; }\n}\nflush \(table)\n"
        let start = rules.table.hasNodes ? flush : removal(of: rules.table)
        return "\(start)\(table) {\n\(chains)\n}\n"
    }

    /// Containers reach other hosts under the node's address, and other hosts reach only the
    /// published ports of containers.
    ///
    /// They reach no service on the node's loopback addresses: published ports are routed there.
    /// podman, unlike dockerd, has no chain that keeps them from the containers on its bridges.
    private static func chains(_ gateway: GatewayBridge) -> String {
        """
          chain outgoing {
            type nat hook postrouting priority 100;
            ip saddr \(gateway.address.subnet) oifname != "\(GatewayBridge.name)" masquerade
          }
          chain loopback {
            type filter hook prerouting priority -300;
            iifname != "lo" ip daddr 127.0.0.0/8 drop
          }
          chain incoming {
            type filter hook forward priority 0;
            oifname "\(GatewayBridge.name)" ct state established,related accept
            oifname "\(GatewayBridge.name)" ct status dnat accept
            oifname "\(GatewayBridge.name)" drop
            iifname "\(GatewayBridge.name)" ct state new jump leaving
          }
          chain leaving {
            ct status dnat accept
            oifname "podman*" drop
            oifname "cni-podman*" drop
          }
        """
    }

    /// Keeps a machine that forwards for containers from being a router for its neighbours.
    ///
    /// Replies and translated connections pass, so an engine that starts while this daemon is
    /// stopped works too.
    private static func chains(_ limit: ForwardingLimit) -> String {
        """
          chain strangers {
            type filter hook forward priority 0;
            ct state established,related accept
            ct status dnat accept
            \(limit.bridges.map { "iif \($0) oif \($0) accept" }.joined(separator: "\n"))
            iif { \(limit.interfaces.map { "\($0)" }.joined(separator: ", ")) } drop
          }
        """
    }

    /// Drops frames for our networks that come from other hosts than the swarm's nodes.
    ///
    /// A container's packet would reach another node with this node's address, so it is dropped
    /// here, also if it comes from a bridge with a node's address as its source. The number of a
    /// frame's network is the fifth to seventh byte after the UDP header.
    private static func chains(_ tunnels: TunnelGuard, _ nodes: [IPAddress]) -> String {
        let numbers = tunnels.numbers.map { "\($0)" }.joined(separator: ", ")
        let ip = tunnels.isV6 ? "ip6" : "ip"
        let nodes = nodes.filter { $0.isV6 == tunnels.isV6 }.map { "\($0)" }.joined(separator: ", ")
        return """
              set nodes {
                typeof \(ip) saddr
                \(nodes.isEmpty ? "" : "elements = { \(nodes) }")
              }
              chain strangers {
                counter drop
              }
              chain senders {
                \(ip) daddr @nodes \(ip) saddr != @nodes goto strangers
                meta iifkind "bridge" \(ip) saddr @nodes fib saddr . iif oif missing goto strangers
              }
              chain arriving {
                type filter hook prerouting priority -300;
                udp dport \(tunnels.port) goto senders
              }
              chain frames {
                \(ip) saddr != @nodes goto strangers
                \(tunnels.address.map { "\(ip) daddr != \($0) goto strangers" } ?? "")
              }
              chain incoming {
                type filter hook input priority -300;
                udp dport \(tunnels.port) @th,96,24 { \(numbers) } goto frames
              }
            """
    }

    /// Sends published ports to containers, from other hosts, containers and the node itself.
    ///
    /// The last two are hidden behind the gateway bridge, or the answers would not come back this
    /// way. For the same reason containers are not told of a shorter way to the mesh.
    private static func chains(_ ports: PublishedPorts) -> String {
        // Each address has its own map: older versions of nft refuse a key of three parts here.
        func map(_ name: String, at address: IPv4Address?) -> String {
            let rows = ports.targets.filter { $0.key.address == address }.sorted { $0.key < $1.key }
                .map { "\($0.transport.rawValue) . \($0.number) : \($1.address) . \($1.port)" }
            return """
                map \(name) {
                  type inet_proto . inet_service : ipv4_addr . inet_service
                  \(rows.isEmpty ? "" : "elements = { \(rows.joined(separator: ", ")) }")
                }

                """
        }
        let translation =
            "meta l4proto { tcp, udp, sctp } dnat ip addr . port to meta l4proto . th dport map"
        let bound = Set(ports.targets.keys.compactMap(\.address)).sorted()
        let addresses = ports.addresses.filter { if case .v4 = $0.network { true } else { false } }
            .map(\.description)
        let limits = ports.limits.sorted { $0.key < $1.key }.map { port, blocks in
            let others = blocks.filter { !$0.network.isV6 }.map { "ip daddr != \($0) " }.joined()
            return "meta l4proto \(port.transport.rawValue) th dport \(port.number) \(others)return"
        }
        return """
              set addresses {
                typeof ip saddr; flags interval; auto-merge
                \(addresses.isEmpty ? "" : "elements = { \(addresses.joined(separator: ", ")) }")
              }
              \(map("published", at: nil))
              \(bound.map { map("bound_\($0.value)", at: $0) }.joined())
              chain publish {
                \(bound.map { "ip daddr \($0) \(translation) @bound_\($0.value)\n" }.joined())
                \(limits.joined(separator: "\n"))
                ip daddr @addresses \(translation) @published
              }
              chain from_others {
                type nat hook prerouting priority -100;
                fib daddr type local jump publish
              }
              chain from_itself {
                type nat hook output priority -100;
                fib daddr type local jump publish
              }
              chain hide {
                type nat hook postrouting priority 100;
                oifname "\(GatewayBridge.name)" fib saddr type local masquerade
                oifname "\(GatewayBridge.name)" ip saddr \(ports.containers) masquerade
              }
              chain detours {
                type filter hook output priority 0;
                oifname "\(GatewayBridge.name)" icmp type redirect drop
              }
            """
    }
}
