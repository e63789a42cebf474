package import Base

/// The IPAM state of a cluster: addresses, subnets, VXLAN ids and ports in use, with their owners.
///
/// Everything but search positions and cooldowns follows from the objects in the store, so an
/// audit can rebuild and compare it. A copy is free: an allocator marks its proposals in its own
/// copy.
package struct IPAMState: Equatable, Sendable {
    /// Seconds before a released address is reused: longer than DNS answers are cached and than
    /// neighbour caches keep an entry (RFC 4861 and ARP: half a minute).
    package static let cooldownSeconds: Int64 = 60
    /// The cooldown when a block has no other free address: longer than Waggle's own answers are
    /// cached.
    package static let scarceCooldownSeconds: Int64 = 10
    /// VXLAN numbers to allocate from.
    package static let numbers: ClosedRange<UInt32> = 4096...0xff_ffff
    /// Ports to allocate from if the user names none.
    package static let dynamicPorts: ClosedRange<UInt32> = 30_000...32_767

    /// The pool of projects' networks: programs trust 172.16.0.0/12, and dockerd leaves this part free.
    package static let projectPool = CIDR(around: .v4(IPv4Address(172, 16, 128, 0)), prefixBits: 17)

    struct PortKey: Hashable, Comparable, Sendable {
        let transport: PortConfig.Transport
        let port: UInt32

        static func < (left: PortKey, right: PortKey) -> Bool {
            left.transport == right.transport
                ? left.port < right.port : left.transport < right.transport
        }
    }

    package internal(set) var pools: SortedPools = SortedPools()
    var blocks: SortedMap<CIDR, NetworkID> = SortedMap()
    var numbers: SortedMap<UInt32, NetworkID> = SortedMap()
    var ports: SortedMap<PortKey, ServiceID> = SortedMap()
    /// The last allocations, where the next searches start.
    var lastBlock: CIDR?
    var lastNumber: UInt32 = 4095
    var lastPorts: [UInt32] = [29_999, 29_999, 29_999]

    // MARK: Blocks

    /// Returns the network that has a block overlapping this one.
    func owner(overlapping block: CIDR) -> NetworkID? {
        if let (last, owner) = blocks.last(before: block), last.contains(block) { return owner }
        for (next, owner) in blocks.from(block) {
            return block.contains(next) || next.contains(block) ? owner : nil
        }
        return nil
    }

    /// Returns the next free block of the cluster's pools after the last allocated one,
    /// round-robin.
    ///
    /// A project's network gets the lowest one of `projectPool`, which other networks use last. It
    /// overlaps one of `routed` only if all free blocks do.
    func nextBlock(
        of pools: [CIDR],
        isOfProject: Bool = false,
        bits: Int,
        besides routed: [CIDR]
    ) -> CIDR? {
        var draft = self
        for block in routed {
            // The map holds no block inside another.
            while let taken = draft.takenBlock(overlapping: block), !taken.contains(block) {
                draft.blocks[taken] = nil
            }
            if draft.takenBlock(overlapping: block) == nil { draft.blocks[block] = NetworkID.none }
        }
        let ofProjects = pools.filter { Self.projectPool?.contains($0) == true }
        for state in [draft, self] {
            let lowest = ofProjects.compactMap { state.free(in: $0, bits: bits, after: nil) }.first
            let next = state.nextBlock(of: pools.filter { !ofProjects.contains($0) }, bits: bits)
            if let block = isOfProject ? lowest ?? next : next ?? lowest { return block }
        }
        return nil
    }

    private func nextBlock(of pools: [CIDR], bits: Int) -> CIDR? {
        let start = pools.firstIndex { pool in lastBlock.map { pool.contains($0) } ?? false }
        for turn in 0...pools.count {
            guard !pools.isEmpty else { return nil }
            let place = ((start ?? 0) + turn) % pools.count
            let isFirst = turn == 0 && start != nil
            if let block = free(in: pools[place], bits: bits, after: isFirst ? lastBlock : nil) {
                return block
            }
        }
        return nil
    }

    private func free(in pool: CIDR, bits: Int, after last: CIDR?) -> CIDR? {
        guard bits >= pool.prefixBits else { return nil }
        var candidate =
            last.map { $0.successor(bits: bits) } ?? CIDR(around: pool.network, prefixBits: bits)
        while let block = candidate, pool.contains(block) {
            // Skips the overlapping block as a whole.
            guard let taken = takenBlock(overlapping: block) else { return block }
            candidate =
                taken.prefixBits <= bits ? taken.successor(bits: bits) : block.successor(bits: bits)
        }
        return nil
    }

    private func takenBlock(overlapping block: CIDR) -> CIDR? {
        if let (last, _) = blocks.last(before: block), last.contains(block) { return last }
        for (next, _) in blocks.from(block) {
            return block.contains(next) || next.contains(block) ? next : nil
        }
        return nil
    }

    // MARK: Numbers and ports

    /// Returns the next free VXLAN number after the last allocated one.
    func nextNumber() -> UInt32? {
        var number = lastNumber
        for _ in 0...numbers.count {
            number =
                number >= Self.numbers.upperBound
                ? Self.numbers.lowerBound : max(number + 1, Self.numbers.lowerBound)
            if numbers[number] == nil { return number }
        }
        return nil
    }

    func nextPort(_ transport: PortConfig.Transport) -> UInt32? {
        var port = lastPorts[Int(transport.rawValue)]
        for _ in Self.dynamicPorts {
            port = port >= Self.dynamicPorts.upperBound ? Self.dynamicPorts.lowerBound : port + 1
            if ports[PortKey(transport: transport, port: port)] == nil { return port }
        }
        return nil
    }

    // MARK: Allocation and release

    /// `reserved`: addresses in the subnets that are never allocated.
    mutating func take(
        _ subnets: [Subnet],
        for network: NetworkID,
        reserved: [IPAddress],
        pools clusterPools: [CIDR]
    ) {
        for subnet in subnets {
            blocks[subnet.block] = network
            numbers[subnet.number] = network
            if clusterPools.contains(where: { $0.contains(subnet.block) }) {
                lastBlock = subnet.block
            }
            lastNumber = Self.numbers.contains(subnet.number) ? subnet.number : lastNumber
        }
        pools.map[network] = NetworkPools(subnets, reserved: reserved)
    }

    mutating func release(_ subnets: [Subnet], of network: NetworkID) {
        for subnet in subnets {
            blocks.removeValue(for: subnet.block)
            numbers.removeValue(for: subnet.number)
        }
        pools.map.removeValue(for: network)
    }

    mutating func take(_ address: IPAddress, in network: NetworkID) -> Bool {
        pools.map.modify(network) { $0.take(address) } ?? false
    }

    /// Releases an address.
    ///
    /// The addresses of a removed network were released with it.
    mutating func release(_ address: IPAddress, in network: NetworkID, at time: Timestamp) {
        _ = pools.map.modify(network) {
            $0.release(address, at: time, cooldown: Self.cooldownSeconds)
        }
    }

    mutating func take(_ endpointPorts: [PortConfig], for service: ServiceID) {
        for port in endpointPorts where port.mode == .ingress {
            ports[PortKey(transport: port.transport, port: port.published)] = service
            if Self.dynamicPorts.contains(port.published) {
                lastPorts[Int(port.transport.rawValue)] = port.published
            }
        }
    }

    mutating func release(_ endpointPorts: [PortConfig], of service: ServiceID) {
        for port in endpointPorts where port.mode == .ingress {
            let key = PortKey(transport: port.transport, port: port.published)
            if ports[key] == service { ports.removeValue(for: key) }
        }
    }
}

/// The pools by network.
package struct SortedPools: Equatable, Sendable {
    var map: SortedMap<NetworkID, NetworkPools> = SortedMap()

    package subscript(network: NetworkID) -> NetworkPools? { map[network] }
}

extension CIDR {
    /// The first block of that length after this one; nil after the last.
    func successor(bits: Int) -> CIDR? {
        switch network {
        case .v4(let base):
            let (next, overflow) = base.value.addingReportingOverflow(
                prefixBits == 0 ? 0 : 1 << UInt32(32 - prefixBits)
            )
            return overflow || prefixBits == 0
                ? nil : CIDR(around: .v4(IPv4Address(next)), prefixBits: bits)
        case .v6(let base):
            guard prefixBits > 0 else { return nil }
            let isLow = prefixBits > 64
            let (low, carry) = base.low.addingReportingOverflow(
                isLow ? 1 << UInt64(128 - prefixBits) : 0
            )
            let (high, overflow) = base.high.addingReportingOverflow(
                isLow ? (carry ? 1 : 0) : 1 << UInt64(64 - prefixBits)
            )
            return overflow
                ? nil : CIDR(around: .v6(IPv6Address(high: high, low: low)), prefixBits: bits)
        }
    }
}
