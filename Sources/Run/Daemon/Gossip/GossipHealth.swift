package import SwarmCore
package import Base
package import Gossip

/// Whether other members answer, and the likely cause if they do not.
package struct GossipHealth: Sendable {
    /// A node tries a seed again after 75 s at most.
    private static let otherKeysMilliseconds: UInt64 = 80_000
    private static let otherKeysMax = 64
    /// The address announced to other nodes.
    package private(set) var endpoint: SocketEndpoint
    private let isOfSwarm: Bool
    private var present: Set<NodeName> = []
    private var hasLostMembers = false
    private var isIsolated = false
    /// Seeds that do not answer, and whether their host names were resolved.
    private var silent: [SeedAddress: Bool] = [:]
    /// Names of members that announce the same address as this node.
    private var mirrors: [NodeName: String] = [:]
    /// When the nodes at these addresses last had other keys.
    private(set) var otherKeys: [IPAddress: Moment] = [:]

    /// `isOfSwarm`: whether the swarm decides about the address, instead of the configuration.
    package init(endpoint: SocketEndpoint, isOfSwarm: Bool = false) {
        self.endpoint = endpoint
        self.isOfSwarm = isOfSwarm
    }

    /// Sets the address at which other nodes reach this node.
    package mutating func move(to endpoint: SocketEndpoint) { self.endpoint = endpoint }

    /// Records an event of another member or of a seed.
    ///
    /// `address` and `name` are the member's. `isEarlierRun` means that the member is this node
    /// before its last start.
    package mutating func note(
        _ event: MembershipEvent,
        at address: SocketEndpoint? = nil,
        name: String = "",
        isEarlierRun: Bool = false
    ) {
        switch event {
        case .joined(let node):
            present.insert(node)
            if let address { otherKeys[address.address] = nil }
            mirrors[node] = address == endpoint && !isEarlierRun ? name : nil
        case .died(let node):
            present.remove(node)
            if !isEarlierRun { hasLostMembers = true }
        case .left(let node): present.remove(node)
        case .reaped(let node):
            present.remove(node)
            mirrors[node] = nil
        case .joinFailed(let seed, let isResolved, _): silent[seed] = isResolved
        case .joinSucceeded(let seed): silent[seed] = nil
        case .isolated: isIsolated = true
        case .reconnected: isIsolated = false
        default: break
        }
    }

    /// Records a stream that this node's keys cannot read; returns whether that is news.
    ///
    /// `isCalled`: this node has opened it.
    mutating func noteOtherKeys(at address: IPAddress, isCalled: Bool, _ now: Moment) -> Bool {
        otherKeys = otherKeys.filter { now.milliseconds(since: $1) < Self.otherKeysMilliseconds }
        let old = otherKeys[address]
        guard old != nil || isCalled || otherKeys.count < Self.otherKeysMax else { return false }
        otherKeys[address] = now
        return old == nil
    }

    /// Begins again after a change of the keys.
    mutating func forgetStrangers() { otherKeys = [:] }

    /// The problem with nodes that have other keys; a swarm's managers hand out the right ones by themselves.
    func strangers(at now: Moment) -> [Complaint] {
        let recent = otherKeys.filter { now.milliseconds(since: $1) < Self.otherKeysMilliseconds }
        if recent.isEmpty || isOfSwarm { return [] }
        let list = recent.keys.sorted().prefix(3).map { "\($0)" }.joined(separator: ", ")
        return [
            Complaint(
                "gossip: \(list) most likely \(recent.count == 1 ? "has" : "have") another key than this node, so they share no names",
                fix:
                    "compare 'waggle keys ls'; on the node with the wrong key, run 'waggle leave', "
                    + "and the command that 'waggle join-token' prints on the other"
            )
        ]
    }

    /// A problem if no other member answers although some are expected; otherwise nil.
    ///
    /// `innerInterface` returns the container interface that has an address, if any.
    package func problem(innerInterface: (IPAddress) -> String?) -> Problem? {
        let isAlone = present.isEmpty && (hasLostMembers || !silent.isEmpty)
        guard isAlone || isIsolated else { return nil }
        return Problem(.silentGossip, "gossip: no other member answers", fix: cause(innerInterface))
    }

    private func cause(_ innerInterface: (IPAddress) -> String?) -> String {
        let remedy =
            isOfSwarm
            ? "leave the swarm and join it with an --advertise-addr that they can reach"
            : "set gossip.advertise (--gossip-advertise) to an address that they can reach"
        if let other = mirrors.values.min() {
            return
                "\(other) and this node both advertise \(endpoint); on both, \(remedy)"
        }
        if let interface = innerInterface(endpoint.address) {
            return
                "this node advertises \(endpoint), which belongs to \(interface) and is for containers of this "
                + "machine alone; \(remedy)"
        }
        let unknown = silent.filter { !$0.value }.map { "\($0.key)" }.sorted()
        if !unknown.isEmpty, unknown.count == silent.count {
            let other =
                endpoint.address.isV6
                ? "" : "; if it has IPv6 addresses alone, set gossip.bind to [::]:7946"
            return "\(unknown.joined(separator: ", ")) cannot be resolved; check that this machine "
                + "knows the name" + other
        }
        let seeds = silent.keys.map { "\($0)" }.sorted().prefix(3).joined(separator: ", ")
        let there = seeds.isEmpty ? "" : "check that a node runs at \(seeds); "
        return there + "TCP and UDP have to pass both ways, with the same keys, and others have to "
            + "reach this node at \(endpoint), which "
            + (isOfSwarm ? "--advertise-addr sets when it joins" : "gossip.advertise changes")
    }
}
