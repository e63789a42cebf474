package import Base

/// ufw's user rules for the machine's own ports, which have to hold for published ports too.
///
/// ufw applies them in the chain `INPUT`, which a connection that is forwarded to a container never
/// meets. So the node repeats them in a table of its own, for the port and the address that the client
/// has asked for. The first rule that matches decides; ufw's default policy is not repeated, since
/// publishing a port is the decision to open it. IPv6 clients are relayed, and meet ufw's own rules.
package struct UFWRules: Hashable, Sendable {
    /// One rule of `ufw status`.
    package struct Rule: Hashable, Sendable {
        /// What happens to a new connection.
        package enum Verdict: Hashable, Sendable { case allow, deny, reject, limit }

        package private(set) var verdict = Verdict.allow
        /// Nil for all.
        package private(set) var transport: NodePort.Transport?
        /// With `+` at its end for all names that begin so.
        package private(set) var interface: String?
        package private(set) var source: CIDR?
        package private(set) var destination: CIDR?
        /// Empty for all.
        package private(set) var ports: [ClosedRange<UInt16>] = []
        package private(set) var sourcePorts: [ClosedRange<UInt16>] = []

        /// Reads the words of `iptables -S`; nil for a rule that only logs or counts, or that no published port can match.
        init?(_ text: String) {
            let words = text.split(separator: " ")
            var target: Substring?
            for (option, value) in zip(words, words.dropFirst()) {
                switch option {
                case "-p":
                    transport = NodePort.Transport(rawValue: String(value))
                    if transport == nil { return nil }
                case "-i": interface = String(value)
                case "-s": source = CIDR(value)
                case "-d": destination = CIDR(value)
                case "--dport", "--dports": ports = Self.ranges(value)
                case "--sport", "--sports": sourcePorts = Self.ranges(value)
                case "-j": target = value
                default: break
                }
            }
            switch target {
            case "ACCEPT", "ufw-user-limit-accept": verdict = .allow
            case "DROP": verdict = .deny
            case "REJECT": verdict = .reject
            case "ufw-user-limit": verdict = .limit
            default: return nil
            }
            // Such a name would not stay text in the table, and ufw refuses it.
            if interface?.contains(where: "\"\\*".contains) == true { return nil }
        }

        private static func ranges(_ list: Substring) -> [ClosedRange<UInt16>] {
            list.split(separator: ",").compactMap { part in
                let ends = part.split(separator: ":").compactMap { UInt16($0) }
                return ends.min().flatMap { low in ends.max().map { low...$0 } }
            }
        }
    }

    /// Up to the last one that closes something.
    package let rules: [Rule]
    /// The bridges of this machine's containers, which are no other machines.
    package let bridges: [String]

    /// Takes the rules of each chain; nil unless ufw is enabled and closes something.
    init?(chains: [String: [String]]) {
        let all = (chains["ufw-user-input"] ?? []).compactMap(Rule.init)
        guard let last = all.lastIndex(where: { $0.verdict != .allow }) else { return nil }
        rules = Array(all[...last])
        // Docker names the bridge of a network `br-` and twelve digits.
        // Unordered: the result is sorted.
        let docker = chains.values.joined().flatMap { $0.split(separator: " ") }.filter {
            $0.hasPrefix("br-") && $0.utf8.count == 15 && $0.dropFirst(3).allSatisfy(\.isHexDigit)
        }
        bridges =
            [GatewayBridge.name, "docker0", "docker_gwbridge", "podman+", "cni-podman+"]
            + Set(docker).sorted().map { String($0) }
    }
}
