/// All homes, with their indexes.
package struct HomeTable: Equatable, Sendable {
    private var byService: SortedMap<String, SortedMap<UInt64, Shared<Home>>> = SortedMap()
    /// Volume, slot and service.
    private var byVolume: SortedSet<Pair<String, Pair<UInt64, String>>> = SortedSet()
    /// The volumes and nodes on which no task may start, with the home that says so.
    private var bars: SortedSet<Pair<String, Pair<NodeID, ServiceSlot>>> = SortedSet()
    /// The homes that are being moved.
    private(set) var moves: SortedMap<ServiceSlot, Home.Move> = SortedMap()
    package private(set) var count = 0

    /// In the order of their keys.
    package var all: [Home] { byService.flatMap { $0.value.map(\.value.value) } }

    package subscript(key: ServiceSlot) -> Home? { byService[key.service]?[key.slot]?.value }

    /// By their slots.
    package func of(_ service: String) -> SortedMap<UInt64, Shared<Home>> {
        byService[service] ?? SortedMap()
    }

    /// The homes that have one of these volumes; `slot`: nil for any.
    func sharing(_ sources: [String], slot: UInt64? = nil) -> [Home] {
        sources.flatMap { volume in
            byVolume.keys(from: Pair(volume, Pair(slot ?? 0, ""))) {
                $0.first == volume && $0.second.first == slot ?? $0.second.first
            }
        }
        .compactMap { self[ServiceSlot(service: $0.second.second, slot: $0.second.first)] }
    }

    /// The nodes on which one of these volumes is outdated or being moved.
    func bars(of sources: [String]) -> [(node: NodeID, home: ServiceSlot)] {
        sources.flatMap { volume in
            bars.keys(from: Pair(volume, Pair(.none, ServiceSlot(service: "", slot: 0)))) {
                $0.first == volume
            }
        }
        .map { ($0.second.first, $0.second.second) }
    }

    /// Returns the home that was there.
    @discardableResult
    mutating func write(_ new: Shared<Home>?, for key: ServiceSlot) -> Shared<Home>? {
        var slots = byService.removeValue(for: key.service) ?? SortedMap()
        let old = slots[key.slot]
        slots[key.slot] = new
        if !slots.isEmpty { byService[key.service] = slots }
        if let old { index(old.value, as: nil) }
        if let new { index(new.value, as: Nothing()) }
        moves[key] = new?.value.move
        return old
    }

    private mutating func index(_ home: Home, as entry: Nothing?) {
        count += entry == nil ? -1 : 1
        for volume in home.place.volumes {
            byVolume[Pair(volume, Pair(home.key.slot, home.key.service))] = entry
            guard let move = home.move else { continue }
            for node in [home.place.node, move.target] {
                bars[Pair(volume, Pair(node, home.key))] = entry
            }
        }
        for other in home.others where other.kind != .earlier {
            for volume in other.volumes { bars[Pair(volume, Pair(other.node, home.key))] = entry }
        }
    }
}
