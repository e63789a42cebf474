import Base

/// The services that `waggle project restart` is stopping through this manager.
///
/// In the state they look like any stopped service, and `docker compose logs -f` ends when all containers have exited.
package struct ProjectRestarts: Sendable {
    /// The command repeats its request far more often, so a restart that was interrupted is forgotten.
    private static let lifetime = Duration.seconds(5)

    private var ends: [ServiceID: Timestamp] = [:]

    /// None is under way.
    package init() {}

    /// Call it before the commands of `control` are applied.
    package mutating func note(_ control: ProjectControl, at time: Timestamp) {
        // The order does not matter to a filter.
        ends = ends.filter { time < $0.value }
        for id in control.restarting { ends[id] = time.advanced(by: Self.lifetime) }
    }

    /// The slot as `docker inspect` shows it.
    package func applied(to slot: ProjectSlot, at time: Timestamp) -> ProjectSlot {
        var slot = slot
        if slot.condition == .exited, let end = ends[slot.service.id], time < end {
            slot.condition = .restarting
        }
        return slot
    }
}
