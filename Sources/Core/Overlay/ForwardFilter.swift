/// The iptables chains that decide about forwarded packets, which belong to other programs.
///
/// dockerd and ufw drop the forwarded packets that they do not know, and no rule in another table
/// can undo that. So the gateway bridge has rules here: in the chain that dockerd leaves to
/// administrators, or else in `FORWARD`. They also keep tasks apart from the containers on
/// dockerd's bridges, as dockerd does among its own.
package struct ForwardFilter: Hashable, Sendable {
    /// A chain of the table `filter`.
    package enum Chain: String, CaseIterable, Sendable {
        case dockerUser = "DOCKER-USER"
        case forward = "FORWARD"
    }

    /// dockerd's chains that close its internal networks, before and since its rules of 28 changed.
    private static let internalChains = ["DOCKER-ISOLATION-STAGE-1", "DOCKER-INTERNAL"]
    /// dockerd's chains that drop packets to its other bridges, in the order to ask them.
    private static let bridgeChains = ["DOCKER-ISOLATION-STAGE-2", "DOCKER"]

    /// Each chain's rules as `iptables -S` prints them, without `-A` and the chain's name.
    package var rules: [Chain: [String]] = [:]
    /// Those of dockerd's chains that exist.
    private let dockerChains: [String]
    private let dropsByDefault: Bool

    /// Reads what `iptables -S` prints of the table `filter`.
    package init(listing: String) {
        let lines = listing.split(separator: "\n")
        for chain in Chain.allCases {
            let prefix = "-A \(chain.rawValue) "
            rules[chain] = lines.filter { $0.hasPrefix(prefix) }
                .map { String($0.dropFirst(prefix.utf8.count)) }
        }
        dockerChains = (Self.internalChains + Self.bridgeChains).filter {
            lines.contains("-N \($0)")
        }
        dropsByDefault = lines.contains("-P FORWARD DROP")
    }

    /// The rules that were added for the gateway bridge.
    package var present: [ForwardRule] {
        let known = Self.texts(asking: Self.internalChains + Self.bridgeChains)
        return Chain.allCases.flatMap { chain in
            (rules[chain] ?? []).filter(known.contains).map { ForwardRule(chain: chain, text: $0) }
        }
    }

    /// What leads to exactly the rules that a node with or without a gateway bridge needs.
    func actions(hasGateway: Bool) -> [OverlayAction] {
        let present = present
        let removals = present.map { OverlayAction.removeForwardRule($0) }
        guard hasGateway, let chain else { return removals }
        let wanted = Self.texts(asking: dockerChains).map { ForwardRule(chain: chain, text: $0) }
        if present == wanted { return [] }
        // After what the administrator drops, and before the first rule that takes all packets.
        let others = (rules[chain] ?? []).filter { text in !present.contains { $0.text == text } }
        let first = (others.firstIndex { $0.hasPrefix("-j ") } ?? others.count) + 1
        return removals + wanted.enumerated().map { .addForwardRule($1, at: first + $0) }
    }

    /// Where the rules belong; nil if nothing drops the bridge's packets.
    private var chain: Chain? {
        let forward = rules[.forward] ?? []
        if forward.contains("-j \(Chain.dockerUser.rawValue)") { return .dockerUser }
        let dropsRest = forward.contains { $0.hasPrefix("-j REJECT") || $0 == "-j DROP" }
        return dropsByDefault || dropsRest ? .forward : nil
    }

    /// The rules' words, in the order in which `iptables` prints them.
    private static func texts(asking chains: [String]) -> [String] {
        let (from, to) = ("-i \(GatewayBridge.name)", "-o \(GatewayBridge.name)")
        // Replies and connections to published ports are not for dockerd's chains to judge.
        let known = "\(from) -m conntrack --ctstate RELATED,ESTABLISHED,DNAT -j ACCEPT"
        let jumps = chains.flatMap { chain in
            (internalChains.contains(chain) ? [from, to] : [from]).map { "\($0) -j \(chain)" }
        }
        return (jumps.isEmpty ? [] : [known] + jumps) + ["\(from) -j ACCEPT", "\(to) -j ACCEPT"]
    }
}

/// An iptables rule for packets of the gateway bridge.
package struct ForwardRule: Hashable, Sendable {
    package let chain: ForwardFilter.Chain
    /// The words after the chain's name.
    package let text: String
}

/// What a running firewalld knows of the gateway bridge, whose packets it rejects outside of a zone.
package struct FirewallZones: Hashable, Sendable {
    package var hasGateway: Bool
    /// The zone of dockerd's bridges, or else one that accepts everything too.
    let zone: String

    /// Reads what `nft` prints of firewalld's table.
    package init(listing: String) {
        let words = listing.split { " \t\n,".contains($0) }
        hasGateway = words.contains("\"\(GatewayBridge.name)\"")
        zone = words.contains("filter_IN_docker") ? "docker" : "trusted"
    }
}
