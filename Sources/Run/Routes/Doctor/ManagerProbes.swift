package import Base
package import ClusterPort
import LinuxSystem
package import Node
import SwarmCore
package import Waiting

/// A node's probes of the managers' port, which no manager can order while that port is closed.
package enum ManagerProbes {
    private static let period = Duration.milliseconds(500)

    /// Probes while the node's session or calls do not connect, and passes on each result.
    ///
    /// Runs until it is cancelled.
    package static func run(
        _ orders: Watched<NodeOrders>,
        _ calls: CallServer,
        announce: (_ closedManagers: [SocketEndpoint]) -> Void
    ) async {
        defer { announce([]) }
        // The rate of probes is fixed.
        while (try? await Task.sleep(for: period)) != nil {
            let now = orders.value
            let isNeeded = now.removal == nil && (now.trouble != nil || calls.isStalled)
            let managers =
                isNeeded ? now.swarm?.managers.compactMap { SocketEndpoint($0.address) } : nil
            announce(await closed(among: managers ?? []).map(\.endpoint))
        }
    }

    /// The managers whose port does not answer while their gossip port does.
    package static func closed(
        among managers: [SocketEndpoint]
    ) async -> [(endpoint: SocketEndpoint, isSilent: Bool)] {
        if managers.isEmpty { return [] }
        let gossip = managers.map { SocketEndpoint(address: $0.address, port: SwarmGossip.port) }
        let results = await PeerProbes.run((managers + gossip).map { .connect($0) })
        if results.isEmpty { return [] }
        return managers.indices.compactMap { place in
            guard results[place] != .answered, results[managers.count + place] == .answered else {
                return nil
            }
            return (managers[place], results[place] == .silent)
        }
    }
}
