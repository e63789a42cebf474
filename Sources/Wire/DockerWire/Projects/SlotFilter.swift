import SwarmCore

/// The filters of `docker ps`, for the slots that no engine knows.
struct SlotFilter {
    private let filters: Filters
    private let includesStopped: Bool
    private let names: NamePatterns

    init(_ filters: Filters, includesStopped: Bool) {
        self.filters = filters
        self.includesStopped = includesStopped
        names = NamePatterns(filters.values("name"))
    }

    func admits(_ entry: SlotDescription) -> Bool {
        let slot = entry.slot
        guard includesStopped || [.running, .paused, .restarting].contains(slot.condition),
            filters.admits(labels: entry.labels),
            filters.admits("status", { $0 == slot.condition.rawValue }),
            filters.admits("id", { slot.id.hasPrefix($0) }),
            filters.values("name").isEmpty || names.matches(slot.name),
            filters.admits("health", { $0 == slot.health ?? "none" }),
            filters.admits("exited", { slot.condition == .exited && $0 == "\(entry.exitCode)" }),
            filters.admits("ancestor", { ImageName($0).key == ImageName(entry.image).key }),
            filters.admits(
                "volume",
                { text in slot.mounts.contains { $0.source == text || $0.target == text } }
            )
        else { return false }
        // Slots have no place in the engine's order.
        return (filters.values("before") + filters.values("since")).isEmpty
    }
}
