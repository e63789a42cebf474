package import Base

/// The iptables chains that decide about forwarded packets, which belong to other programs.
///
/// dockerd and ufw drop the forwarded packets that they do not know, and no rule in another table
/// can undo that. So the gateway bridge has rules in `FORWARD`, right behind those that accept
/// Docker's published ports. A packet then meets the same rules of the administrator for both:
///
///     rules inserted in FORWARD      hold
///     -j DOCKER-USER                 holds, with all chains that it calls
///     dockerd's rules
///     the gateway bridge's rules
///     rules appended to FORWARD      do not hold, such as ufw's own; `UFWRules` repeats its user's
package struct ForwardFilter: Hashable, Sendable {
    /// A chain of the table `filter`.
    package enum Chain: String, CaseIterable, Sendable {
        /// Only earlier versions had rules here.
        case dockerUser = "DOCKER-USER"
        case forward = "FORWARD"
        /// Where dockerd up to 28.1 keeps its bridges apart; later ones close each to all others.
        case isolation = "DOCKER-ISOLATION-STAGE-1"
    }

    private static let sides = ["-i", "-o"].map { "\($0) \(GatewayBridge.name)" }
    private static let userJump = "-j \(Chain.dockerUser.rawValue)"
    private static let accepts = sides.map { "\($0) -j ACCEPT" }
    /// dockerd's own jump is missing before its start and after a flush, and for a moment whenever
    /// it starts or creates a network.
    private static let userJumps = sides.map { "\($0) -m conntrack --ctstate NEW \(userJump)" }
    private static let dropChain = "DOCKER-ISOLATION-STAGE-2"
    /// Replies and connections to published ports may reach dockerd's bridges.
    private static let isolation =
        "\(sides[0]) -m conntrack ! --ctstate RELATED,ESTABLISHED,DNAT -j \(dropChain)"
    private static let earlierTexts =
        ["\(sides[0]) -m conntrack --ctstate RELATED,ESTABLISHED,DNAT -j ACCEPT"]
        + [Chain.isolation.rawValue, dropChain, "DOCKER-INTERNAL", "DOCKER"].flatMap { chain in
            sides.map { "\($0) -j \(chain)" }
        }
    private static let ownTexts = Set(accepts + userJumps + [isolation] + earlierTexts)

    /// Each chain's rules as `iptables -S` prints them, without `-A` and the chain's name.
    package var rules: [Chain: [String]] = [:]
    /// Nil without the chain `DOCKER-USER`.
    private let user: UserRules?
    private let hasIsolation: Bool
    private let dropsByDefault: Bool
    /// Nil unless ufw closes something.
    let ufw: UFWRules?

    /// Reads what `iptables -S` prints of the table `filter`.
    ///
    /// `dockerSubnet`: that of Docker's gateway bridge, if the machine has one.
    package init(listing: String, dockerSubnet: CIDR? = nil) {
        let lines = listing.split(separator: "\n")
        var all: [String: [String]] = [:]
        for line in lines {
            let words = line.split(separator: " ", maxSplits: 2).map { String($0) }
            guard words.count > 1, words[0] == "-A" || words[0] == "-N" else { continue }
            all[words[1], default: []] += words.dropFirst(2)
        }
        for chain in Chain.allCases { rules[chain] = all[chain.rawValue] ?? [] }
        all[Chain.dockerUser.rawValue]?.removeAll(where: Self.ownTexts.contains)
        user = UserRules(from: Chain.dockerUser.rawValue, in: all, dockerSubnet: dockerSubnet)
        hasIsolation = all[Chain.isolation.rawValue] != nil && all[Self.dropChain] != nil
        dropsByDefault = lines.contains("-P FORWARD DROP")
        ufw = UFWRules(chains: all)
    }

    /// The rules that were added to a chain for the gateway bridge.
    package func present(in chain: Chain) -> [ForwardRule] {
        (rules[chain] ?? []).filter(Self.ownTexts.contains)
            .map { ForwardRule(chain: chain, text: $0) }
    }

    /// Which of the administrator's rules cannot hold for the gateway bridge, and what to do.
    func problem(of gateway: GatewayBridge) -> Complaint? { user?.problem(of: gateway) }

    /// What leads to exactly the rules that a node with or without a gateway bridge needs.
    ///
    /// No state between two actions accepts a packet that the administrator drops.
    func actions(hasGateway: Bool) -> [OverlayAction] {
        guard hasGateway else { return Chain.allCases.flatMap(removals) }
        let wanted = hasIsolation ? [ForwardRule(chain: .isolation, text: Self.isolation)] : []
        let isolating =
            present(in: .isolation) == wanted
            ? [] : removals(in: .isolation) + wanted.map { .addForwardRule($0, at: 1) }
        return isolating + forwardActions + removals(in: .dockerUser)
    }

    /// The rules that accept go first.
    private func removals(in chain: Chain) -> [OverlayAction] {
        present(in: chain).reversed().map { .removeForwardRule($0) }
    }

    private var forwardActions: [OverlayAction] {
        let all = rules[.forward] ?? []
        let others = all.filter { !Self.ownTexts.contains($0) }
        let ownCount = all.count - others.count
        let current = all.lastIndex(where: Self.ownTexts.contains).map { $0 + 1 - ownCount }
        let place = Self.place(among: others, current: current)
        let wanted = texts(behind: others[..<place], of: others)
        if all == others[..<place] + wanted + others[place...] { return [] }
        // iptables removes the first rule with a text, so old rules can only stay if they come first.
        let staysMeanwhile = current ?? 0 <= place
        let first = place + 1 + (staysMeanwhile ? ownCount : 0)
        let additions = wanted.enumerated().map { offset, text in
            OverlayAction.addForwardRule(
                ForwardRule(chain: .forward, text: text),
                at: first + offset
            )
        }
        let removals = removals(in: .forward)
        return staysMeanwhile ? additions + removals : removals + additions
    }

    /// The number of other rules before those of the gateway bridge.
    private static func place(among others: [String], current: Int?) -> Int {
        let last =
            others.lastIndex { $0 != userJump && UserRules.target(of: $0).hasPrefix("DOCKER") }
            ?? others.firstIndex(of: userJump)
        guard let place = last.map({ $0 + 1 }) else {
            return current ?? others.firstIndex { $0.hasPrefix("-j ufw") || dropsAll($0) }
                ?? others.count
        }
        guard let current, current > place else { return place }
        // Moving up closes all ports for a moment, which rules that drop nothing here are not worth.
        let isHarmless = others[place..<current].allSatisfy { rule in
            let words = rule.split(separator: " ")
            return words.last == "ACCEPT"
                || words.count == 6 && words[0] == "-i" && words[2] == "-o" && words[1] == words[3]
        }
        return isHarmless ? current : place
    }

    private func texts(behind earlier: ArraySlice<String>, of others: [String]) -> [String] {
        guard let user else {
            return dropsByDefault || others.contains(where: Self.dropsAll) ? Self.accepts : []
        }
        // A rate limit would count each connection twice.
        let hasOneJump = user.countsPackets && earlier.contains(Self.userJump)
        return (hasOneJump ? [] : Self.userJumps) + Self.accepts
    }

    private static func dropsAll(_ rule: String) -> Bool {
        rule == "-j DROP" || rule.hasPrefix("-j REJECT")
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
