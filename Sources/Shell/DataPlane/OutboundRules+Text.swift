import Overlay

extension OutboundRules {
    /// Containers leave under the node's IPv6 address, and only answers come in.
    ///
    /// The kernel limits its own errors for a missing route, so that connections would wait for seconds.
    var chains: String {
        let bridge = "\"\(GatewayBridge.name)\""
        func quoted(_ names: [String]) -> [String] {
            names.filter { !$0.contains("\"") }.map { "\"\($0)\"" }
        }
        let others =
            quoted(forced).map { "iifname \($0) accept" }
            + quoted(bridges).map { "iifname \($0) oifname \($0) accept" }
        return """
            chain refuse {
                meta l4proto tcp reject with tcp reset
                meta l4proto udp reject
            }
            chain nowhere {
                type filter hook prerouting priority 0;
                iifname \(bridge) meta pkttype host ct state new fib daddr type != local fib daddr oif missing jump refuse
            }
            chain outgoing {
                type nat hook postrouting priority 100;
                ip6 saddr \(prefix) oifname != \(bridge) masquerade
            }
            chain leaving {
                ip6 saddr != \(prefix) drop
                ct state invalid drop
                oifname "podman*" drop
                oifname "cni-podman*" drop
                accept
            }
            chain through {
                type filter hook forward priority 0;
                meta nfproto ipv4 accept
                ct state established,related accept
                oifname \(bridge) drop
                ct status dnat accept
                iifname \(bridge) goto leaving
                \(isLimited ? (others + ["drop"]).joined(separator: "\n") : "")
            }
            """
    }
}
