import Foundation
import Harness
import Synchronization
import Testing

/// A namespace with all nodes of one cluster.
///
/// Each node has its own loopback address and the default port.
final class ClusterSpace: Sendable {
    let space: Namespace
    private let ends = Mutex<[@Sendable () async -> Void]>([])

    fileprivate init(_ space: Namespace) {
        self.space = space
    }

    /// Starts a serf agent at 127.0.0.`host`.
    func serf(_ name: String, _ host: Int, _ flags: String...) async throws -> SerfAgent {
        let agent = try SerfAgent(name, at: "127.0.0.\(host)", in: space, flags: flags)
        atEnd { await agent.discard() }
        try await agent.up()
        return agent
    }

    /// Starts a memberlist node at 127.0.0.`host`.
    func peer(_ name: String, _ host: Int, _ flags: String...) async throws -> MemberlistPeer {
        try await peer(name, at: "127.0.0.\(host):7946", flags)
    }

    func peer(_ name: String, at address: String, _ flags: [String]) async throws -> MemberlistPeer
    {
        let peer = try MemberlistPeer(name, at: address, in: space, flags: flags)
        atEnd { await peer.discard() }
        try await peer.up()
        return peer
    }

    /// Blocks datagrams between two nodes, and all streams to either; streams always come from
    /// loopback's first address.
    func cut(_ one: String, _ other: String) async throws {
        var rules = "table inet cut { chain input { type filter hook input priority 0;\n"
        for (from, to) in [(one, other), (other, one)] {
            rules += "ip saddr \(from) ip daddr \(to) udp dport 7946 drop\n"
            rules += "ip daddr \(to) tcp dport 7946 drop\n"
        }
        try await Harness.require(
            "ip netns exec \(space.name) nft -f -",
            input: rules + "}\n}\n"
        )
    }

    /// Removes all blocks.
    func heal() async throws {
        try await Harness.require("ip netns exec \(space.name) nft delete table inet cut")
    }

    func atEnd(_ end: @escaping @Sendable () async -> Void) {
        ends.withLock { $0.append(end) }
    }

    fileprivate func discard() async {
        for end in ends.withLock({ $0 }).reversed() { await end() }
    }
}

/// Runs `body` with a cluster in its own namespace and always stops all of it.
func withClusterSpace<Result: Sendable>(
    _ body: (ClusterSpace) async throws -> Result
) async throws -> Result {
    try await withNamespace { space in
        let cluster = ClusterSpace(space)
        do {
            let result = try await body(cluster)
            await cluster.discard()
            return result
        } catch {
            await cluster.discard()
            throw error
        }
    }
}

extension Requirement {
    /// serf, for clusters with real agents.
    static let serf: ConditionTrait = tools("serf")

    /// The memberlist node, which is built from source.
    static let memberlist: ConditionTrait = .enabled(
        "not installed: a Go compiler and memberlist's sources"
    ) {
        guard Tool.has("go") else { return false }
        if case .success = await MemberlistPeer.program.value { return true }
        return false
    }
}
