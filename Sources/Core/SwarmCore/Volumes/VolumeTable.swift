/// Where the data of local volumes is, and which slots use it.
package struct VolumeTable: Equatable, Sendable {
    /// What concerns no single record.
    package struct Common: Hashable, Sendable {
        /// Set when the rules reach `keptData`, and by `waggle volume default`.
        package var isPinnedByDefault = false
        package var moves: [VolumeMove] = []
        /// The live nodes were asked for the volumes of all tasks that were created up to this time.
        package var surveyedAt = Timestamp.zero
        /// The nodes that did not answer then, or were away.
        package var silentNodes: [NodeID] = []
        /// Whether the state comes from a backup or a recovery, so that disks may know more.
        package var isRestored = false

        /// The values of a new swarm.
        package init() {}
    }

    /// The uses of one slot, by the names of their volumes.
    package typealias SlotUses = SortedMap<String, VolumeUse>

    private typealias Users = SortedSet<Pair<NodeID, UInt64>>

    package internal(set) var common = Common()
    private var records: SortedMap<String, SortedMap<NodeID, VolumeRecord>> = SortedMap()
    /// By service and slot.
    private var uses: SortedMap<String, SortedMap<UInt64, SlotUses>> = SortedMap()
    /// Nodes and slots, by volume and service.
    private var users: SortedMap<Pair<String, String>, Users> = SortedMap()
    private(set) var useCount = 0

    // MARK: Records

    /// In the order of names and nodes.
    package var allRecords: [VolumeRecord] { records.flatMap { $0.value.map(\.value) } }

    /// The records of one name on all nodes.
    package func records(of name: String) -> [VolumeRecord] { records[name]?.map(\.value) ?? [] }

    /// The record of a volume on a node.
    package internal(set) subscript(name: String, node: NodeID) -> VolumeRecord? {
        get { records[name]?[node] }
        set { records.change(name) { $0[node] = newValue } }
    }

    /// A generation above that of all known marks of a name.
    func nextGeneration(of name: String) -> UInt64 {
        (records(of: name).map(\.mark.generation).max() ?? 0) + 1
    }

    /// The move that copies a volume from or to a node.
    package func move(of name: String, on node: NodeID) -> VolumeMove? {
        common.moves.first { ($0.source == node || $0.target == node) && $0.names.contains(name) }
    }

    // MARK: Uses

    /// The names of the services that have uses, also removed ones.
    package var services: [String] { uses.map(\.key) }
    /// In the order of slots and names.
    package var allUses: [VolumeUse] { uses.flatMap { $0.value.flatMap { $0.value.map(\.value) } } }

    /// The uses of a service by its slots.
    package func slots(of service: String) -> SortedMap<UInt64, SlotUses> {
        uses[service] ?? SortedMap()
    }

    /// The uses of a slot, also of volumes that it no longer mounts.
    package func uses(of slot: ServiceSlot) -> [VolumeUse] {
        uses[slot.service]?[slot.slot]?.map(\.value) ?? []
    }

    /// Which data a slot means by a name; nil before its first placement.
    package func use(of name: String, by slot: ServiceSlot) -> VolumeUse? {
        uses[slot.service]?[slot.slot]?[name]
    }

    /// The services that use a name on any node.
    func services(using name: String) -> [String] {
        users.keys(from: Pair(name, "")) { $0.first == name }.map(\.second)
    }

    /// The uses of a name by all slots of one service.
    func uses(of name: String, by service: String) -> [VolumeUse] {
        (users[Pair(name, service)] ?? Users()).compactMap { place, _ in
            use(of: name, by: ServiceSlot(service: service, slot: place.second))
        }
    }

    /// The uses of one record; `limit`: at most so many of each service.
    func uses(of name: String, on node: NodeID, limit: Int = .max) -> [VolumeUse] {
        var found: [VolumeUse] = []
        for (key, slots) in users.from(Pair(name, "")) {
            guard key.first == name else { break }
            for (place, _) in slots.from(Pair(node, 0)).prefix(limit) {
                guard place.first == node else { break }
                let slot = ServiceSlot(service: key.second, slot: place.second)
                if let use = use(of: name, by: slot) { found.append(use) }
            }
        }
        return found
    }

    mutating func write(_ use: VolumeUse) { replace(use, with: use) }
    mutating func remove(_ use: VolumeUse) { replace(use, with: nil) }

    private mutating func replace(_ use: VolumeUse, with new: VolumeUse?) {
        var old: VolumeUse?
        uses.change(use.slot.service) { slots in
            slots.change(use.slot.slot) { all in
                old = all[use.name]
                all[use.name] = new
            }
        }
        if old?.node == new?.node { return }
        useCount += (new == nil ? 0 : 1) - (old == nil ? 0 : 1)
        users.change(Pair(use.name, use.slot.service)) { slots in
            if let old { slots.remove(Pair(old.node, use.slot.slot)) }
            if let new { slots.insert(Pair(new.node, use.slot.slot)) }
        }
    }
}

extension SortedMap {
    /// Changes an inner map, which is kept only while it has entries.
    fileprivate mutating func change<InnerKey, InnerValue>(
        _ key: Key,
        _ body: (inout Value) -> Void
    )
    where Value == SortedMap<InnerKey, InnerValue> {
        if !contains(key) { self[key] = Value() }
        let isEmpty = modify(key) { inner in
            body(&inner)
            return inner.isEmpty
        }
        if isEmpty == true { removeValue(for: key) }
    }
}

extension ClusterState {
    /// Adds a record of a snapshot.
    package mutating func restore(_ record: VolumeRecord) {
        volumes[record.name, record.node] = record
    }
    /// Adds a use of a snapshot.
    package mutating func restore(_ use: VolumeUse) { volumes.write(use) }
    /// Takes the rest of a snapshot's volumes.
    package mutating func restore(_ common: VolumeTable.Common) { volumes.common = common }

    /// The record of a volume on a node, or a new one.
    func record(of name: String, on node: NodeID) -> VolumeRecord {
        if let known = volumes[name, node] { return known }
        var record = VolumeRecord(name, on: node)
        record.hostname = hostname(of: node)
        return record
    }

    /// A node's name for users; its id if it was removed.
    package func hostname(of node: NodeID) -> String { nodes[node]?.value.callName ?? "\(node)" }

    mutating func write(_ record: VolumeRecord, _ stamp: Stamp) {
        if volumes[record.name, record.node] == record { return }
        volumes[record.name, record.node] = record
        announce(VolumeEvent(kind: .changed, name: record.name), stamp)
    }

    /// Forgets a record and its uses.
    mutating func erase(_ record: VolumeRecord, _ stamp: Stamp) {
        for use in volumes.uses(of: record.name, on: record.node) { volumes.remove(use) }
        volumes[record.name, record.node] = nil
        announce(VolumeEvent(kind: .changed, name: record.name), stamp)
    }

    mutating func announce(_ event: VolumeEvent, _ stamp: Stamp) {
        changes.append(Change(version: stamp.version, content: .volume(Shared(event))))
    }
}

extension ClusterState {
    /// The volumes and folders whose data tasks have on a node.
    package func homeVolumes(on node: NodeID) -> [String] {
        volumes.allRecords.filter { $0.node == node && $0.isOwned && !$0.isMissing }.map(\.name)
    }
}
