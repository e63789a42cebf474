import Base

/// The administrator's iptables rules for containers: a chain, and all chains that it calls.
struct UserRules: Hashable, Sendable {
    private static let dockerBridge = "docker_gwbridge"
    /// Matches and targets whose result depends on the packets that they have seen.
    private static let counting: Set<Substring> = [
        "recent", "limit", "hashlimit", "statistic", "quota", "SET", "NFQUEUE",
    ]

    /// Each rule's words, after the name of its chain.
    private var rules: [[Substring]] = []
    private let dockerSubnet: CIDR?

    /// Nil if there is no chain `first`; `chains` has the rules of each chain.
    init?(from first: String, in chains: [String: [String]], dockerSubnet: CIDR?) {
        guard chains[first] != nil else { return nil }
        self.dockerSubnet = dockerSubnet
        var (waiting, seen): ([String], Set<String>) = ([first], [first])
        while let chain = waiting.popLast() {
            for rule in chains[chain] ?? [] {
                rules.append([chain[...]] + rule.split(separator: " "))
                let target = String(Self.target(of: rule))
                if seen.insert(target).inserted { waiting.append(target) }
            }
        }
    }

    /// The word after `-j` or `-g`; empty for a rule that only counts.
    static func target(of rule: String) -> Substring {
        rule.split(separator: " ").drop { $0 != "-j" && $0 != "-g" }.dropFirst().first ?? ""
    }

    /// Whether a packet could get another verdict if it passed the rules twice.
    var countsPackets: Bool {
        rules.contains { $0.contains(where: Self.counting.contains) && !$0.contains("LOG") }
    }

    /// Names a rule for Docker's gateway bridge that has no counterpart for Waggle's.
    func problem(of gateway: GatewayBridge) -> Complaint? {
        let (docker, own) = (
            Bridge(name: Self.dockerBridge, subnet: dockerSubnet),
            Bridge(name: GatewayBridge.name, subnet: gateway.address.subnet)
        )
        let repeated = Set(rules.compactMap { Self.shape(of: $0, for: own, not: docker) })
        let missing = rules.filter { rule in
            Self.shape(of: rule, for: docker, not: own).map { !repeated.contains($0) } ?? false
        }
        guard let first = missing.first else { return nil }
        let more = missing.count > 1 ? " and \(missing.count - 1) more" : ""
        return Complaint(
            "the rule \"\(first.joined(separator: " ").prefix(200))\"\(more) only matches Docker's gateway bridge, so ports may be open",
            fix: "add the same for \(own.name) (\(gateway.address.subnet)), or delete it"
        )
    }

    private struct Bridge {
        let name: String
        let subnet: CIDR?

        func matches(_ option: Substring, _ value: Substring) -> Bool {
            switch option {
            case "-i", "-o": value.hasSuffix("+") ? name.hasPrefix(value.dropLast()) : name == value
            case "-s", "-d": CIDR(value).flatMap { subnet?.overlaps($0) } ?? false
            default: false
            }
        }
    }

    /// The rule without the words that match one bridge and not the other; nil if it has none.
    private static func shape(
        of rule: [Substring],
        for bridge: Bridge,
        not other: Bridge
    ) -> [Substring]? {
        let shape = zip([""] + rule, rule).map { option, value in
            bridge.matches(option, value) && !other.matches(option, value) ? "" : value
        }
        return shape == rule ? nil : shape
    }
}
