package import Base

/// One entry, as this node stores it.
package struct TableEntry: Hashable, Sendable {
    package let entry: EntryKey
    package let owner: NodeName
    package let time: LamportTime
    package let value: [UInt8]
    package let isDeleted: Bool
    /// When it is removed; set for deletions and for entries of failed nodes.
    package internal(set) var until: Moment?
    /// Whether it is hidden because its owner failed and may return.
    package internal(set) var isHidden = false
    package let path: NetworkDB.Path
    /// When this node received it.
    package let since: Moment

    package var isVisible: Bool { !isDeleted && !isHidden }

    /// The entry that an event leaves.
    package init(
        _ event: TableEvent,
        until: Moment? = nil,
        path: NetworkDB.Path,
        at now: Moment
    ) {
        entry = event.entry
        owner = event.owner
        time = event.time
        value = event.value
        isDeleted = event.kind == .delete
        self.until = until
        self.path = path
        since = now
    }

    /// Equal on every node for the same entry, whatever its remaining time.
    fileprivate var hash: UInt64 {
        // The key is no secret: only nodes with the cluster's key can choose entries.
        let hash = SipHash(key: 0x7761_6767_6c65, 0x7461_626c_6573)
        let table = hash.value(entry.table.bytes, 0..<entry.table.bytes.count, and: time.value)
        let named = hash.value(entry.key, 0..<entry.key.count, and: table)
        return hash.value(owner.bytes, 0..<owner.bytes.count, and: named)
    }
}

/// The entries of one network, by key and by owner, with checksums that are equal for equal
/// entries.
///
/// The checksums include hidden entries but no deletions, because nodes forget deletions at
/// different moments.
struct EntryTable: Sendable {
    /// The entries of one owner.
    private struct Shelf: Sendable {
        var slots: [Int] = []
        var live = 0
        var lastStored = Moment.zero

        /// Returns the slot's index on the shelf.
        mutating func add(_ slot: Int, for entry: borrowing TableEntry) -> Int {
            slots.append(slot)
            lastStored = entry.since
            if !entry.isDeleted { live += 1 }
            return slots.count - 1
        }
    }

    private struct Slot: Sendable {
        var entry: TableEntry
        let hash: UInt64
        /// Its index on its owner's shelf.
        var place: Int
    }

    private var slots: [Slot?] = []
    private var free: [Int] = []
    private var byKey: [EntryKey: Int] = [:]
    private var shelves: [NodeName: Shelf] = [:]
    /// Slots of entries that expire, and some that are outdated.
    private var counted: [Int] = []
    private(set) var root: UInt64 = 0
    private(set) var liveCount = 0

    /// The number of entries, including deletions.
    var count: Int { byKey.count }

    subscript(key: EntryKey) -> TableEntry? {
        byKey[key].flatMap { slots[$0]?.entry }
    }

    func count(of owner: NodeName) -> Int { shelves[owner]?.slots.count ?? 0 }

    /// The number of entries of `owner` that are not deleted.
    func liveCount(of owner: NodeName) -> Int { shelves[owner]?.live ?? 0 }

    /// Whether the limits allow one more entry of `owner`.
    func hasRoom(for owner: NodeName, _ rules: NetworkDB.Rules) -> Bool {
        liveCount(of: owner) < rules.ownerEntriesMax && count(of: owner) < rules.ownerKeptMax
    }

    /// When an entry of `owner` was last stored; zero if it has none.
    func lastStored(of owner: NodeName) -> Moment { shelves[owner]?.lastStored ?? .zero }

    func hasDeletions(of owner: NodeName) -> Bool {
        shelves[owner].map { $0.slots.count > $0.live } ?? false
    }

    mutating func store(_ entry: TableEntry) {
        remove(entry.entry)
        insert(entry)
    }

    /// Stores an entry if its key is new and the limits allow it; returns whether it did.
    mutating func storeIfNew(_ entry: TableEntry, entriesMax: Int, ownerEntriesMax: Int) -> Bool {
        guard count < entriesMax, count(of: entry.owner) < ownerEntriesMax,
            !byKey.keys.contains(entry.entry)
        else { return false }
        insert(entry)
        return true
    }

    private mutating func insert(_ entry: TableEntry) {
        let hash = entry.hash
        let index = free.popLast() ?? slots.count
        let slot = Slot(
            entry: entry,
            hash: hash,
            place: shelves[entry.owner, default: Shelf()].add(index, for: entry)
        )
        if index == slots.count { slots.append(slot) } else { slots[index] = slot }
        byKey[entry.entry] = index
        if !entry.isDeleted {
            liveCount += 1
            root &+= hash
        }
        if entry.until != nil { counted.append(index) }
    }

    @discardableResult
    mutating func remove(_ key: EntryKey) -> TableEntry? {
        guard let index = byKey.removeValue(forKey: key), let slot = slots[index].take() else {
            return nil
        }
        free.append(index)
        let owner = slot.entry.owner
        guard var shelf = shelves.removeValue(forKey: owner) else { return slot.entry }
        if !slot.entry.isDeleted {
            liveCount -= 1
            root &-= slot.hash
            shelf.live -= 1
        }
        let last = shelf.slots.removeLast()
        if last != index {
            shelf.slots[slot.place] = last
            slots[last]?.place = slot.place
        }
        if !shelf.slots.isEmpty { shelves[owner] = shelf }
        return slot.entry
    }

    /// Hides the entries of `owner` until a moment, or shows them again; returns their previous
    /// state.
    mutating func hide(_ owner: NodeName, until: Moment?) -> [TableEntry] {
        var changed: [TableEntry] = []
        for index in shelves[owner]?.slots ?? [] {
            guard let entry = slots[index]?.entry, !entry.isDeleted else { continue }
            changed.append(entry)
            slots[index]?.entry.isHidden = until != nil
            slots[index]?.entry.until = until
            if until != nil { counted.append(index) }
        }
        return changed
    }

    /// All entries of `owner`, in a deterministic order.
    func entries(of owner: NodeName) -> [TableEntry] {
        (shelves[owner]?.slots ?? []).compactMap { slots[$0]?.entry }
    }

    /// All entries, in a deterministic order.
    var all: some Sequence<TableEntry> { slots.lazy.compactMap { $0?.entry } }

    /// The owners of entries that are not deleted, ascending.
    var owners: [NodeName] { shelves.filter { $0.value.live > 0 }.keys.sorted() }

    /// Removes expired entries and returns them.
    mutating func reap(at now: Moment) -> [TableEntry] {
        if counted.isEmpty { return [] }
        var kept: [Int] = []
        var reaped: [TableEntry] = []
        var seen: Set<Int> = []
        for index in counted where seen.insert(index).inserted {
            guard let entry = slots[index]?.entry, let until = entry.until else { continue }
            if until <= now {
                reaped.append(entry)
                remove(entry.entry)
            } else {
                kept.append(index)
            }
        }
        counted = kept
        return reaped
    }

    var hasCounted: Bool { !counted.isEmpty }

    // MARK: Checksums

    /// The checksum of the entries of `owner` with times up to `latest`.
    func sum(of owner: NodeName, upTo latest: LamportTime = LamportTime(.max)) -> EntrySum {
        guard let shelf = shelves[owner] else { return EntrySum() }
        var sum = EntrySum()
        for index in shelf.slots {
            guard let slot = slots[index], !slot.entry.isDeleted, slot.entry.time <= latest else {
                continue
            }
            sum.count += 1
            sum.sum &+= slot.hash
            sum.latest = max(sum.latest, slot.entry.time)
        }
        return sum
    }

    /// The checksums of sixteen ranges of the entries of `owner`.
    func ranges(of owner: NodeName) -> [UInt64] {
        var sums = [UInt64](repeating: 0, count: TableDigest.Ranges.count)
        for index in shelves[owner]?.slots ?? [] {
            guard let slot = slots[index], !slot.entry.isDeleted else { continue }
            sums[Self.range(of: slot.entry.entry)] &+= slot.hash
        }
        return sums
    }

    /// The range of an entry, one of sixteen, by its key alone.
    static func range(of entry: EntryKey) -> Int {
        let hash = SipHash(key: 0x7261_6e67_65, 0x6b65_79)
        let table = hash.value(entry.table.bytes, 0..<entry.table.bytes.count, and: 0)
        return Int(hash.value(entry.key, 0..<entry.key.count, and: table) & 15)
    }
}
