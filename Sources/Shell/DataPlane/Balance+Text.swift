import Base
import Overlay

extension Balance {
    /// The name of the chain that draws one of `count` backends.
    static func chain(_ count: Int) -> String { count == 0 ? "refuse" : "one_of_\(count)" }

    /// The input of `nft` that replaces the table.
    ///
    /// Numbers are drawn at random: a counter would be shared by all services with as many
    /// backends, and two that are called in turn would each get the same backend every time.
    func text(in table: String) -> String {
        let body =
            switch role {
            case .container(let leg): containerText + (leg.map { Self.text(of: $0) } ?? "")
            case .mesh(let mtu, _, _): meshText(mtu: mtu)
            }
        return "table ip \(table)\ndelete table ip \(table)\ntable ip \(table) {\n\(body)}\n"
    }

    private var containerText: String {
        let rows = MapChange(to: services).rows { "\($0)" }
        return """
            \(maps(key: "ip daddr", type: "ipv4_addr", rows))
            chain balance {
              type nat hook output priority -100;
              ip daddr vmap @choose
            }
            chain forwarded {
              type nat hook prerouting priority -100;
              ip daddr vmap @choose
            }

            """
    }

    /// Makes TCP segments fit through the tunnels, also of clients that never hear they were too long.
    ///
    /// UDP servers often answer from another address than they were asked at, so they see the mesh
    /// instead of the client.
    private func meshText(mtu: Int) -> String {
        let rows = MapChange(to: ports).rows { "\($0.transport.rawValue) . \($0.number)" }
        return """
            \(maps(key: "meta l4proto . th dport", type: "inet_proto . inet_service", rows))
            chain balance {
              type nat hook prerouting priority -100;
              iifname "\(RoutingMesh.entry)" meta l4proto . th dport vmap @choose
            }
            chain hide {
              type nat hook postrouting priority 100;
              oifname "\(RoutingMesh.exit)" meta l4proto != tcp masquerade fully-random
            }
            chain through {
              type filter hook forward priority 0;
              tcp flags syn tcp option maxseg size set \(mtu - 40)
              ct status dnat accept
              drop
            }

            """
    }

    /// How many services fit; the rules are loaded anew for more.
    ///
    /// The kernel looks at all of them after each change, which is faster with a limit.
    private var size: Int { max(1 << 10, 2 * max(services.count, ports.count)) }

    /// nft 1.0.2 takes no `numgen` in a key, so the number is kept in the first packet's priority.
    ///
    /// The kernel clears that when the packet leaves the namespace. The mark would choose a route.
    private func maps(
        key: String,
        type: String,
        _ rows: (backends: [String], choices: [String])
    ) -> String {
        let draws = (1...capacity).map { count in
            "chain \(Self.chain(count)) {"
                + " meta priority set numgen random mod \(count)"
                + " dnat ip to \(key) . meta priority map @backends; }\n"
        }
        return """
            chain refuse {
              counter
              meta l4proto tcp reject with tcp reset
              reject
            }
            map backends {
              type \(type) . classid : ipv4_addr
              \(Self.elements(rows.backends))
            }
            \(draws.joined())
            map choose {
              type \(type) : verdict
              size \(size)
              \(Self.elements(rows.choices))
            }
            """
    }

    /// Opens the published ports on the leg to the mesh, and leads answers back to the node that
    /// the question came through.
    ///
    /// The hardware address of a node's mesh ends with its IPv4 address. Its last two bytes keep
    /// apart connections of one client port through several nodes; `keepReplyPath` makes the last
    /// four the connection's mark, and writes the mark of its answers into their hardware address.
    private static func text(of leg: MeshLeg) -> String {
        let mark = leg.subnet.mark
        let ports = leg.ports.sorted { $0.key < $1.key }
        let open = ports.map { "\($0.key.transport.rawValue) . \($0.key.number)" }
        let redirects = ports.map { port, target in
            "iifname \"\(leg.interface)\" \(port.transport.rawValue) dport \(port.number)"
                + " redirect to :\(target)\n"
        }
        return """
            set open {
              type inet_proto . inet_service
              \(elements(open))
            }
            chain apart {
              type filter hook prerouting priority -300;
              iifname "\(leg.interface)" ct original zone set @ll,80,16
            }
            chain enter {
              type filter hook prerouting priority -150;
              iifname "\(leg.interface)" ct state new meta l4proto . th dport != @open drop
            }
            chain find {
              type nat hook prerouting priority -100;
              \(redirects.joined())
            }
            chain answer {
              type route hook output priority -150;
              ct direction reply ct mark & \(mark.mask) == \(mark.value) meta mark set ct mark
              ct direction original rt ip nexthop \(Balance.Role.anyMesh) reject with icmp type net-unreachable
            }

            """
    }

    private static func elements(_ all: [String]) -> String {
        all.isEmpty ? "" : "elements = { \(all.joined(separator: ", ")) }"
    }
}
