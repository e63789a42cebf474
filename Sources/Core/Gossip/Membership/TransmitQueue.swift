import Base

/// The queue of broadcasts, each sent a limited number of times.
///
/// Broadcasts sent least often come first, among these the longest, then the newest. A newer
/// broadcast about a subject replaces the older one. Offered broadcasts are charged only after
/// they were packed, because only the packer knows how many fit after compression. Source: Das,
/// Gupta, Motivala, "SWIM", 2002, §4.1.
package struct TransmitQueue<Subject: Hashable & Sendable, Message: Hashable & Sendable>: Sendable {
    /// Identifies a broadcast; never reused, even after the queue was empty.
    package struct ID: Hashable, Comparable, Sendable {
        fileprivate let value: UInt64

        package static func < (left: ID, right: ID) -> Bool { left.value < right.value }
    }

    /// An encoded broadcast; the queue does not interpret its bytes.
    package struct Item: Hashable, Sendable {
        package let id: ID
        /// The subject of the broadcast; nil if it replaces no other.
        package let subject: Subject?
        package let bytes: [UInt8]
        /// The decoded message, for drivers that need no bytes.
        package let message: Message?
        /// How often it has been sent.
        package fileprivate(set) var transmits = 0
    }

    /// An item's sort key, without the item: small, because a long queue moves many of them.
    private struct Place: Hashable, Sendable {
        /// Fewest transmissions first, then the longest.
        let rank: UInt64
        let id: UInt64
        let slot: Int

        init(_ item: Item, slot: Int) {
            rank = UInt64(item.transmits) << 32 | UInt64(UInt32.max - UInt32(item.bytes.count))
            id = item.id.value
            self.slot = slot
        }

        var byteCount: Int { Int(UInt32.max - UInt32(truncatingIfNeeded: rank)) }

        /// Whether it is sent before `other`; of equal rank, the newest is first.
        @inline(__always)
        func precedes(_ other: Place) -> Bool {
            rank != other.rank ? rank < other.rank : id > other.id
        }
    }

    /// In sending order.
    private var places: [Place] = []
    /// The items, each in a fixed slot while it waits.
    private var slots: [Item?] = []
    private var freeSlots: [Int] = []
    /// The slot of the one broadcast about each subject.
    private var bySubject: [Subject: Int] = [:]
    private var nextID: UInt64 = 0

    package init() {}

    package var count: Int { places.count }
    package var isEmpty: Bool { places.isEmpty }

    /// Adds a broadcast; returns the one about the same subject that it replaces.
    @discardableResult
    package mutating func enqueue(
        _ bytes: [UInt8],
        saying message: Message? = nil,
        about subject: Subject? = nil
    ) -> Item? {
        let replaced = subject.flatMap { withdraw(about: $0) }
        insert(
            Item(id: ID(value: nextID), subject: subject, bytes: bytes, message: message)
        )
        nextID += 1
        return replaced
    }

    /// Removes the broadcast about `subject`; returns it.
    package mutating func withdraw(about subject: Subject) -> Item? {
        guard let slot = bySubject[subject], let old = slots[slot] else { return nil }
        places.remove(at: index(of: Place(old, slot: slot)))
        return takeOut(slot)
    }

    /// Broadcasts that fit into `bytesMax` bytes, with `overhead` bytes added to each, in sending
    /// order.
    ///
    /// Skips a broadcast that does not fit, and takes shorter ones behind it.
    package func offer(bytesMax: Int, overhead: Int) -> [Item] {
        var left = bytesMax
        var offered: [Item] = []
        for place in places {
            if left <= overhead { break }
            guard place.byteCount + overhead <= left, let item = slots[place.slot] else {
                continue
            }
            left -= place.byteCount + overhead
            offered.append(item)
        }
        return offered
    }

    /// Counts one transmission for each of `sent`; returns those that reached the limit and were
    /// removed.
    ///
    /// Ignores broadcasts that were replaced meanwhile.
    package mutating func charge(_ sent: some Sequence<Item>, transmitsMax: Int) -> [Item] {
        var finished: [Item] = []
        for item in sent {
            let index = index(of: Place(item, slot: 0))
            guard index < places.count, places[index].id == item.id.value else { continue }
            let slot = places[index].slot
            places.remove(at: index)
            slots[slot]?.transmits = item.transmits + 1
            if item.transmits + 1 >= transmitsMax {
                if let item = takeOut(slot) { finished.append(item) }
            } else if let item = slots[slot] {
                let place = Place(item, slot: slot)
                places.insert(place, at: self.index(of: place))
            }
        }
        return finished
    }

    /// Drops the broadcasts sent most often until `countMax` are left; returns how many were
    /// dropped.
    package mutating func prune(countMax: Int) -> Int {
        let surplus = max(0, places.count - countMax)
        for place in places.suffix(surplus) { _ = takeOut(place.slot) }
        places.removeLast(surplus)
        return surplus
    }

    private mutating func insert(_ item: Item) {
        let slot = freeSlots.popLast() ?? slots.count
        if slot == slots.count { slots.append(item) } else { slots[slot] = item }
        let place = Place(item, slot: slot)
        places.insert(place, at: index(of: place))
        if let subject = item.subject { bySubject[subject] = slot }
    }

    /// Empties a slot whose place was removed.
    private mutating func takeOut(_ slot: Int) -> Item? {
        guard let item = slots[slot].take() else { return nil }
        freeSlots.append(slot)
        if let subject = item.subject { bySubject[subject] = nil }
        return item
    }

    /// The index of `place`, or the index where it belongs.
    private func index(of place: Place) -> Int {
        places.partitioningIndex { !$0.precedes(place) }
    }
}

/// Membership broadcasts: the newest message for each node.
package typealias BroadcastQueue = TransmitQueue<NodeName, GossipMessage>

/// The number of times a broadcast is sent.
package enum Transmits {
    /// In a cluster of `members`: `multiplier` for each digit of their number.
    ///
    /// That is `multiplier * ceil(log10(members + 1))`.
    package static func max(multiplier: Int, members: Int) -> Int {
        var digits = 0
        var left = members
        while left > 0 {
            left /= 10
            digits += 1
        }
        return multiplier * digits
    }
}
