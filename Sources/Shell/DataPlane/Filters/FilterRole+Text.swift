import Base
import LinuxSystem
import Overlay

extension FilterRole {
    /// The sets and chains for `nft`, without what differs between services.
    var text: String {
        switch self {
        case .router(let leg, let router, let node): Self.text(of: router, node: node, leg)
        case .task(let leg, _):
            containerText + Self.callersText(besides: leg) + (leg.map { Self.text(of: $0) } ?? "")
        case .container(let leg):
            containerText + (leg.map { Self.text(of: $0) } ?? "")
        case .mesh(let mtu, _, _): meshText(mtu: mtu)
        }
    }

    private var containerText: String {
        """
        \(maps(key: "ip daddr", type: "ipv4_addr"))
        chain balance {
          type nat hook output priority -100;
          meta priority set ip daddr map @choose goto spread
        }
        chain forwarded {
          type nat hook prerouting priority -100;
          meta priority set ip daddr map @choose goto spread
        }

        """
    }

    /// Shows a single replica under its virtual IP, which is what its name resolves to.
    ///
    /// UDP keeps the address, since a datagram back to the virtual IP could not be told from an answer.
    private static func callersText(besides leg: MeshLeg?) -> String {
        """

        map callers { type ipv4_addr : ipv4_addr; }
        chain known {
            type nat hook input priority 100;
            \(leg.map { "iifname \"\($0.interface)\" return" } ?? "")
            iifname != "lo" meta l4proto tcp snat to ip saddr map @callers
        }

        """
    }

    /// Translates between a task's one address and its router's two, and forwards for that task alone.
    ///
    /// As under Compose, the network's gateway is the node. A client from one of the task's own subnets
    /// appears as that gateway, or the answer would miss the router. An invalid packet is not
    /// translated, and the router itself would reset its connection.
    private static func text(of router: TaskRouter, node: IPv4Address, _ leg: MeshLeg?) -> String {
        let task = FilterTemplate.anyAddress
        let near = router.subnets.map {
            "oifname \"\(TaskRouter.inner)\" ip saddr \($0) snat to \(router.gateway)"
        }
        let rules = """
            chain translate {
                type nat hook prerouting priority -101;
                iifname "\(TaskRouter.outer)" dnat to \(task)
                iifname "\(TaskRouter.inner)" ip daddr \(router.gateway) dnat to \(node)
            }
            chain hide {
                type nat hook postrouting priority 100;
                oifname "\(TaskRouter.outer)" masquerade
                \(near.joined(separator: "\n"))
            }
            chain through {
                type filter hook forward priority 0; policy drop;
                ct state established,related accept
                oifname "\(TaskRouter.inner)" ct status dnat accept
                iifname "\(TaskRouter.inner)" oifname "\(TaskRouter.outer)" ct state new ip saddr \(task) accept
            }
            chain own {
                type filter hook input priority 0;
                ct state invalid drop
            }

            """
        guard let leg else { return rules }
        let mark = leg.subnet.mark
        return rules + text(of: leg) + """

            chain answer_through {
                type filter hook prerouting priority -150;
                ct direction reply ct mark & \(mark.mask) == \(mark.value) meta mark set ct mark
            }
            """
    }

    /// Makes TCP segments fit through the tunnels, also of clients that never hear they were too long.
    ///
    /// UDP servers often answer from another address than they were asked at, so they see the mesh
    /// instead of the client. A datagram for an unknown port is dropped, or its flow would stay
    /// untranslated as long as the client sends.
    private func meshText(mtu: Int) -> String {
        """
        \(maps(key: "meta l4proto . th dport", type: "inet_proto . inet_service"))
        chain balance {
          type nat hook prerouting priority -100;
          iifname "\(RoutingMesh.entry)" meta priority set meta l4proto . th dport map @choose goto spread
          iifname "\(RoutingMesh.entry)" meta l4proto udp drop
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

    /// `choose` has a service's count of backends, and `draw` a rule for each count.
    ///
    /// With verdicts in a map, the kernel would check all services after each change.
    ///
    /// Numbers are drawn at random: a counter would be shared by all services with as many
    /// backends, and two that are called in turn would each get the same backend every time.
    ///
    /// nft 1.0.2 takes no `numgen` in a key, so the number is kept in the first packet's priority.
    /// The kernel clears that when the packet leaves the namespace. The mark would choose a route.
    ///
    /// A packet whose backend is removed between the two lookups is dropped, and its client sends it
    /// again. Otherwise the whole connection would stay untranslated.
    private func maps(key: String, type: String) -> String {
        """
        chain refuse {
          counter
          meta l4proto tcp reject with tcp reset
          reject
        }
        map backends { type \(type) . classid : ipv4_addr; }
        map choose { type \(type) : classid; }
        chain draw {
        }
        chain spread {
          meta priority 0:0 goto refuse
          jump draw
          drop
        }
        chain translate {
          dnat ip to \(key) . meta priority map @backends
          drop
        }
        set traces { type ipv4_addr; flags dynamic; }
        chain note {
          type nat hook postrouting priority -150;
          ct status dnat add @traces { ip daddr } return
          meta l4proto != tcp add @traces { ip daddr & \(Sweep.strayMask) }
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
        return """
            set open { type inet_proto . inet_service; }
            chain ports {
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
              iifname "\(leg.interface)" goto ports
            }
            chain answer {
              type route hook output priority -150;
              ct direction reply ct mark & \(mark.mask) == \(mark.value) meta mark set ct mark
              ct direction original rt ip nexthop \(AnswerRoute.anyMesh) reject with icmp type net-unreachable
            }

            """
    }
}
