import Base
import DequeModule

/// The addresses of one block: which are taken, which comes next, and which are in cooldown.
///
/// Addresses are allocated round-robin, so that a released one is reused last. It also cools down
/// first, because DNS and neighbour caches elsewhere still lead to its last owner. If no other
/// address is free, the one released first is reused sooner: otherwise a service whose tasks fill
/// half of a block could not be updated. Network and broadcast addresses are never allocated; the
/// gateway and the network's auxiliary addresses are taken from the start.
///
/// An address is an offset in its block. Of a block larger than 2^64 only the first 2^64 addresses
/// are used.
package struct AddressPool: Equatable, Sendable {
    /// The result of a search.
    enum Finding: Hashable, Sendable {
        case free(IPAddress)
        /// All free addresses are in cooldown.
        case cooling
        case exhausted
    }

    struct Cooling: Hashable, Sendable {
        let offset: UInt64
        let until: Timestamp

        /// The earliest time to reuse the address if no other is free.
        var earliest: Timestamp {
            until.advanced(
                by: IPAMState.scarceCooldownSeconds - IPAMState.cooldownSeconds
            )
        }
    }

    package let subnet: Subnet
    private let lowest: UInt64
    private let highest: UInt64
    /// One bit for each taken address, 64 in a word; words without a bit are absent.
    private var words: SortedMap<UInt64, UInt64> = SortedMap()
    /// Where the next search starts.
    private(set) var cursor: UInt64
    /// Addresses in cooldown, in the order in which it ends, and by offset.
    private(set) var cooling: Deque<Cooling> = []
    private var coolingUntil: SortedMap<UInt64, Timestamp> = SortedMap()
    /// Taken addresses in the range, including the gateway and reserved ones that lie there.
    package private(set) var used = 0

    init(_ subnet: Subnet, reserved: [IPAddress]) {
        self.subnet = subnet
        (lowest, highest) = Self.bounds(subnet)
        cursor = lowest
        _ = take(subnet.gateway)
        for address in reserved { _ = take(address) }
        cursor = lowest
    }

    /// The number of addresses that can be allocated, clamped to `Int.max`.
    package var capacity: Int {
        highest < lowest
            ? 0 : Int(clamping: (highest - lowest).addingReportingOverflow(1).partialValue)
    }

    /// Returns the next address without taking it.
    func next(besides skipped: [IPAddress: Int] = [:], at time: Timestamp) -> Finding {
        // Very many tasks may wait for an address, so exhaustion must be detected without a
        // search.
        guard highest >= lowest, used < capacity else { return .exhausted }
        if let first = cooling.first, first.until > time, cooling.count >= capacity - used {
            return .cooling
        }
        if let found = search(from: cursor, through: highest, skipped, at: time) { return found }
        if cursor > lowest, let found = search(from: lowest, through: cursor - 1, skipped, at: time)
        {
            return found
        }
        return cooling.isEmpty ? .exhausted : .cooling
    }

    /// Takes the next address and returns it.
    mutating func takeNext(besides skipped: [IPAddress: Int] = [:], at time: Timestamp) -> Finding {
        let finding = next(besides: skipped, at: time)
        if case .free(let address) = finding { _ = take(address) }
        return finding
    }

    /// Takes an address for its former owner, who need not wait out the cooldown of its own release.
    mutating func takeBack(_ address: IPAddress, releasedAt: Timestamp, at time: Timestamp) -> Bool
    {
        guard let offset = offset(of: address) else { return false }
        let own = releasedAt.advanced(by: IPAMState.cooldownSeconds)
        return coolingUntil[offset] ?? time <= max(own, time) && take(address)
    }

    /// Takes the address that was released first if its shorter cooldown is over.
    ///
    /// Call it when all free addresses are in cooldown.
    mutating func takeFirstCooled(at time: Timestamp) -> IPAddress? {
        guard let first = cooling.first, first.earliest <= time else { return nil }
        let address = address(first.offset)
        return take(address) ? address : nil
    }

    func isTaken(_ address: IPAddress) -> Bool {
        guard let offset = offset(of: address) else { return false }
        return bit(offset)
    }

    /// Whether the pool can ever allocate the address: it is in the range and neither the
    /// network's nor the broadcast address.
    func offers(_ address: IPAddress) -> Bool {
        guard let offset = offset(of: address) else { return false }
        return offset >= lowest && offset <= highest
    }

    /// Returns false if the address is taken already or not in this block.
    mutating func take(_ address: IPAddress) -> Bool {
        guard let offset = offset(of: address), !bit(offset) else { return false }
        let bit = UInt64(1) << (offset % 64)
        if words.modify(offset / 64, { $0 |= bit }) == nil { words[offset / 64] = bit }
        if !cooling.isEmpty, coolingUntil.removeValue(for: offset) != nil {
            if cooling.first?.offset == offset {
                cooling.removeFirst()
            } else {
                cooling.removeAll { $0.offset == offset }
            }
        }
        if offset >= lowest, offset <= highest {
            used += 1
            cursor = offset == highest ? lowest : offset + 1
        }
        return true
    }

    /// Undoes a `take` that was never published, so without a cooldown.
    mutating func untake(_ address: IPAddress) {
        guard let offset = offset(of: address), bit(offset) else { return }
        let word = (words[offset / 64] ?? 0) & ~(1 << (offset % 64))
        words[offset / 64] = word == 0 ? nil : word
        if offset >= lowest, offset <= highest { used -= 1 }
    }

    /// Releases an address and starts its cooldown; returns false if it was not taken.
    ///
    /// Removes cooldowns that are over by `time`.
    mutating func release(_ address: IPAddress, at time: Timestamp, cooldown: Int64) -> Bool {
        guard let offset = offset(of: address), bit(offset) else { return false }
        while let first = cooling.first, first.until <= time {
            cooling.removeFirst()
            coolingUntil.removeValue(for: first.offset)
        }
        untake(address)
        cool(Cooling(offset: offset, until: time.advanced(by: cooldown)))
        return true
    }

    /// All taken addresses, in order.
    var taken: [IPAddress] {
        words.flatMap { word, bits in
            (0..<64).filter { bits >> UInt64($0) & 1 == 1 }.map { address(word * 64 + UInt64($0)) }
        }
    }

    /// Restores what a snapshot stores of a pool.
    ///
    /// The taken addresses follow from the objects.
    mutating func restore(cursor: UInt64, cooling: [Cooling]) {
        self.cursor = min(max(cursor, lowest), highest)
        for one in cooling where !bit(one.offset) { cool(one) }
    }

    private mutating func cool(_ one: Cooling) {
        cooling.append(one)
        coolingUntil[one.offset] = one.until
    }

    private func search(
        from start: UInt64,
        through end: UInt64,
        _ skipped: [IPAddress: Int],
        at time: Timestamp
    ) -> Finding? {
        var offset = start
        while offset <= end {
            let free = ~(words[offset / 64] ?? 0) >> (offset % 64)
            guard free != 0 else {
                let (next, overflow) = (offset | 63).addingReportingOverflow(1)
                if overflow { return nil }
                offset = next
                continue
            }
            let (found, overflow) = offset.addingReportingOverflow(
                UInt64(free.trailingZeroBitCount)
            )
            if overflow || found > end { return nil }
            if cooling.isEmpty || (coolingUntil[found] ?? time) <= time,
                skipped.isEmpty || skipped[address(found)] == nil
            {
                return .free(address(found))
            }
            if found == end { return nil }
            offset = found + 1
        }
        return nil
    }

    private func bit(_ offset: UInt64) -> Bool {
        (words[offset / 64] ?? 0) >> (offset % 64) & 1 == 1
    }

    private func offset(of address: IPAddress) -> UInt64? {
        switch (subnet.block.network, address) {
        case (.v4(let base), .v4(let address)):
            let offset = UInt64(address.value &- base.value)
            return address >= base && offset < 1 << UInt64(32 - subnet.block.prefixBits)
                ? offset : nil
        case (.v6(let base), .v6(let address)):
            guard address.high == base.high, subnet.block.contains(.v6(address)) else { return nil }
            return address.low &- base.low
        default: return nil
        }
    }

    private func address(_ offset: UInt64) -> IPAddress {
        switch subnet.block.network {
        case .v4(let base): .v4(IPv4Address(base.value &+ UInt32(truncatingIfNeeded: offset)))
        case .v6(let base): .v6(IPv6Address(high: base.high, low: base.low &+ offset))
        }
    }

    private static func bounds(_ subnet: Subnet) -> (UInt64, UInt64) {
        let block = subnet.block
        let range = subnet.range ?? block
        switch (block.network, range.network) {
        case (.v4(let base), .v4(let start)):
            let size = UInt64(1) << UInt64(32 - block.prefixBits)
            let first = UInt64(start.value &- base.value)
            let last = first + (UInt64(1) << UInt64(32 - range.prefixBits)) - 1
            // Blocks of one and two addresses have neither a network nor a broadcast address (RFC
            // 3021).
            return size <= 2 ? (first, last) : (max(first, 1), min(last, size - 2))
        case (.v6(let base), .v6(let start)):
            let first = start.low &- base.low
            let bits = range.prefixBits
            let size = bits <= 64 ? UInt64.max : (UInt64(1) << UInt64(128 - bits)) - 1
            let last = first.addingReportingOverflow(size)
            // The first address of a block is the subnet-router anycast address (RFC 4291 §2.6.1).
            return (
                max(first, block.prefixBits == 128 ? 0 : 1),
                last.overflow ? .max : last.partialValue
            )
        default: return (1, 0)
        }
    }
}
