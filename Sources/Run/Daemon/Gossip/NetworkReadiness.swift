import Base
import Node
import Overlay

/// The wait of a new container for its networks.
///
/// The first container of a network on this node would otherwise start before the names and virtual
/// IPs of other nodes have arrived, and a program that connects only once would fail.
struct NetworkReadiness: Sendable {
    /// The longest wait, for a node whose gossip is blocked.
    private static let limit = Duration.seconds(2)
    private static let step = Duration.milliseconds(5)

    let gossip: GossipControl
    /// The newest backends, and those that the kernel has.
    let backends = Watched<Backends?>(nil)
    let applied = Watched<[OverlayID: [IPv4Address: [IPv4Address]]]>([:])

    /// Returns once a container on these networks can reach the services that exist now.
    func wait(for networks: [OverlayID]) async throws {
        let end = ContinuousClock.now + Self.limit
        try await poll(until: end) { try await gossip.hasNames(of: networks.map { "\($0)" }) }
        guard let wanted = backends.value else { return }
        try await poll(until: end) {
            let (applied, newest) = (applied.value, backends.value)
            return networks.allSatisfy { network in
                // Backends may change all the time, so it is enough that each address has some.
                (wanted["\(network)"]?.services ?? [:]).keys.allSatisfy { address in
                    guard let tasks = newest?["\(network)"]?.services[address] else { return true }
                    return applied[network]?[address].map { tasks.isEmpty || !$0.isEmpty } ?? false
                }
            }
        }
    }

    private func poll(
        until end: ContinuousClock.Instant,
        _ isMet: () async throws -> Bool
    ) async throws {
        while try await !isMet(), ContinuousClock.now < end {
            // Both conditions nearly always hold at once, so they have no notification.
            try await Task.sleep(for: Self.step)
        }
    }
}
