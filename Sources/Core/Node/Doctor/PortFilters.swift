/// Finds the administrator's firewall chains that can close a published port.
///
/// The doctor uses them to tell a port that is closed on purpose from one that the network blocks.
/// IPv4 clients are forwarded to containers. IPv6 clients are relayed, so they pass `input` instead.
package enum PortFilters {
    /// The names of such chains in the output of `nft list ruleset`.
    package static func all(inRuleset text: String, isV6: Bool) -> [String] {
        FirewallChain.dropping(inRuleset: text, isV6: isV6)
            .filter { [.prerouting, isV6 ? .input : .forward].contains($0.hook) }
            .map(\.name)
    }

    /// The names of such chains in the output of `iptables-save`.
    package static func all(inSaved text: String, isV6: Bool) -> [String] {
        let chains: [Substring] = ["PREROUTING"] + (isV6 ? ["INPUT"] : ["FORWARD", "DOCKER-USER"])
        return text.split(separator: "\nCOMMIT").flatMap { text in
            let table = administratorsRules(in: text)
            return chains.filter { FirewallChain.canDrop($0, in: table) }.map { String($0) }
        }
    }

    /// Leaves out dockerd's rules, and those that come after Waggle has accepted a packet.
    private static func administratorsRules(in text: Substring) -> FirewallChain.Table {
        var table = FirewallChain.Table()
        var isAccepted = false
        for rule in text.split(separator: "\n").map(FirewallChain.words) where rule.count > 2 {
            if rule[0] == ":INPUT" { table["INPUT"] = [rule] }
            if rule == ["-A", "FORWARD", "-o", "waggle_gwbridge", "-j", "ACCEPT"] {
                isAccepted = true
            }
            guard rule[0] == "-A", !isDockers(rule), !(isAccepted && rule[1] == "FORWARD") else {
                continue
            }
            table[rule[1], default: []].append(rule)
        }
        return table
    }

    /// dockerd calls its own chains, isolates a bridge's containers, and guards their addresses.
    private static func isDockers(_ rule: [Substring]) -> Bool {
        if rule.last?.hasPrefix("DOCKER") == true { return true }
        guard rule.count > 5 else { return false }
        let isWithinBridge = rule[2] == "-i" && rule[4] == "-o" && rule[3] == rule[5]
        return isWithinBridge || rule[1...2] == ["PREROUTING", "-d"] && rule[4...5] == ["!", "-i"]
    }
}
