/// A chain of another program that can drop packets.
///
/// A packet has to pass every chain of its hook, so a port opens only with a rule in each of them.
package struct FirewallChain: Hashable, Sendable, Codable {
    package enum Hook: String, Hashable, Sendable, Codable {
        case prerouting, input, forward, output
    }

    /// The rules of one table's chains, each as its words.
    private typealias Table = [Substring: [[Substring]]]

    private static let verdicts: Set<Substring> = ["drop", "reject", "DROP", "REJECT"]

    package let hook: Hook
    /// The beginning of a command that inserts a rule, such as `iptables -I INPUT`.
    let insertion: String
    /// Whether its policy drops all that no rule accepts.
    let dropsByDefault: Bool

    var isOfNftables: Bool { insertion.hasPrefix("nft ") }

    /// The command that accepts packets to a port.
    func accepting(_ port: Int, _ transport: String) -> String {
        insertion
            + (isOfNftables
                ? " \(transport) dport \(port) accept"
                : " -p \(transport) --dport \(port) -j ACCEPT")
    }

    /// Reads the output of `nft list ruleset`, except for the tables that have their own commands.
    package static func all(inRuleset text: String, isV6: Bool) -> [FirewallChain] {
        ("\n" + text).split(separator: "\ntable ").flatMap { text -> [FirewallChain] in
            let name = words(text.prefix { $0 != "{" })
            guard name.count == 2, ["inet", isV6 ? "ip6" : "ip"].contains(name[0]),
                isPlain(name[1]),
                !name[1].hasPrefix("waggle"), !name[1].hasPrefix("docker"), name[1] != "firewalld"
            else { return [] }
            let chains = text.split(separator: "\tchain ").dropFirst().map { chain in
                (chain.prefix { $0 != " " }, chain.split(separator: "\n").dropFirst().map(words))
            }
            let table = Table(chains) { first, _ in first }
            return chains.compactMap { chain, rules in
                guard let head = rules.first(where: { $0.first == "type" }), head.count > 3,
                    let hook = Hook(rawValue: String(head[3])), isPlain(chain),
                    // iptables cannot read its tables any more once nft has changed them.
                    name[0] == "inet" || chain != hook.rawValue.uppercased(),
                    hook != .forward || !rules.joined().contains("\"waggle_gwbridge\""),
                    canDrop(chain, in: table)
                else { return nil }
                return FirewallChain(
                    hook: hook,
                    insertion: "nft insert rule \(name[0]) \(name[1]) \(chain)",
                    dropsByDefault: head.contains("drop")
                )
            }
        }
    }

    /// Reads the output of `iptables -S`, except for what ufw manages.
    package static func all(
        inListing text: String,
        of program: String,
        hasUFW: Bool
    ) -> [FirewallChain] {
        var table = Table()
        for rule in text.split(separator: "\n").map(words) where rule.count > 2 {
            if hasUFW, rule[1].hasPrefix("ufw") || rule[0] == "-P" { continue }
            table[rule[1], default: []].append(rule)
        }
        return [Hook.input, .output].compactMap { hook in
            let chain = hook.rawValue.uppercased()[...]
            guard canDrop(chain, in: table) else { return nil }
            return FirewallChain(
                hook: hook,
                insertion: "\(program) -I \(chain)",
                dropsByDefault: table[chain]?.contains(["-P", chain, "DROP"]) == true
            )
        }
    }

    private static func canDrop(_ chain: Substring, in table: Table) -> Bool {
        var (rest, waiting) = (table, [chain])
        while let next = waiting.popLast() {
            for rule in rest.removeValue(forKey: next) ?? [] {
                if rule.contains(where: verdicts.contains) {
                    return true
                }
                waiting += zip(rule, rule.dropFirst()).filter {
                    ["jump", "goto", "-j", "-g"].contains($0.0)
                }.map(\.1)
            }
        }
        return false
    }

    private static func words(_ line: Substring) -> [Substring] {
        line.split { " \t;,".contains($0) }
    }

    /// Whether a name is safe in a command line.
    package static func isPlain(_ name: Substring) -> Bool {
        name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "_-.".contains($0)) }
    }
}
