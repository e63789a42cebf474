/// A chain of another program that can drop packets.
///
/// A packet has to pass every chain of its hook, so a port opens only with a rule in each of them.
package struct FirewallChain: Hashable, Sendable, Codable {
    package enum Hook: String, Hashable, Sendable, Codable {
        case prerouting, input, forward, output
    }

    /// The rules of one table's chains, each as its words.
    typealias Table = [Substring: [[Substring]]]

    /// A chain of nftables with a hook; its name includes the family and the table.
    typealias BaseChain = (name: String, hook: Hook, rules: [[Substring]])

    private static let verdicts: Set<Substring> = ["drop", "reject", "DROP", "REJECT"]

    package let hook: Hook
    /// The beginning of a command that inserts a rule, such as `iptables -I INPUT`.
    let insertion: String
    /// Whether its policy drops all that no rule accepts.
    let dropsByDefault: Bool
    /// The handle of its first rule that drops every packet; nil from an older node too.
    var finalDrop: Int?

    var isOfNftables: Bool { insertion.hasPrefix("nft ") }

    /// The command that accepts packets to a port.
    func accepting(_ port: Int, _ transport: String) -> String {
        insertion
            + (isOfNftables
                ? " \(transport) dport \(port) accept"
                : " -p \(transport) --dport \(port) -j ACCEPT")
    }

    /// The commands that let containers connect to other hosts, if the chain drops that by default.
    ///
    /// Their rules follow the administrator's, which still hold, and open no published port.
    var acceptingContainers: [String] {
        guard hook == .forward, dropsByDefault || finalDrop != nil else { return [] }
        let command =
            finalDrop.map { "\(insertion) handle \($0)" }
            ?? "nft add" + insertion.dropFirst("nft insert".count)
        return [
            "\(command) iifname waggle_gwbridge accept",
            "\(command) oifname waggle_gwbridge ct state established,related accept",
        ]
    }

    /// Reads `nft --handle list ruleset`, except for the tables that have their own commands.
    package static func all(inRuleset text: String, isV6: Bool) -> [FirewallChain] {
        dropping(inRuleset: text, isV6: isV6).compactMap { name, hook, rules in
            guard !name.hasPrefix("inet firewalld "),
                hook != .forward || !rules.joined().contains("\"waggle_gwbridge\"")
            else { return nil }
            return FirewallChain(
                hook: hook,
                insertion: "nft insert rule \(name)",
                dropsByDefault: rules.contains { $0.first == "type" && $0.contains("drop") },
                finalDrop: rules.first(where: dropsAll)?.last.flatMap { Int($0) }
            )
        }
    }

    /// The chains that can drop packets, except for those of Waggle, dockerd and iptables.
    static func dropping(inRuleset text: String, isV6: Bool) -> [BaseChain] {
        ("\n" + text).split(separator: "\ntable ").flatMap { text -> [BaseChain] in
            let name = words(text.prefix { $0 != "{" })
            guard name.count == 2, ["inet", isV6 ? "ip6" : "ip"].contains(name[0]),
                isPlain(name[1]), !name[1].hasPrefix("waggle") || name[1] == "waggle_ufw",
                !name[1].hasPrefix("docker")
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
                    canDrop(chain, in: table)
                else { return nil }
                return ("\(name[0]) \(name[1]) \(chain)", hook, rules)
            }
        }
    }

    /// Whether a rule of nftables drops without a condition.
    private static func dropsAll(_ rule: [Substring]) -> Bool {
        let first = rule.first { !["counter", "packets", "bytes"].contains($0) && Int($0) == nil }
        return ["drop", "reject", "log"].contains(first) && rule.contains(where: verdicts.contains)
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

    static func canDrop(_ chain: Substring, in table: Table) -> Bool {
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

    static func words(_ line: Substring) -> [Substring] {
        line.split { " \t;,".contains($0) }
    }

    /// Whether a name is safe in a command line.
    package static func isPlain(_ name: Substring) -> Bool {
        name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "_-.".contains($0)) }
    }
}
