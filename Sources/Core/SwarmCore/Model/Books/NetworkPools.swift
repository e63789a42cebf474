import Base

/// The subnets of one network with their allocated addresses.
package struct NetworkPools: Equatable, Sendable {
    package internal(set) var pools: [AddressPool]
    private let hasV4: Bool
    private let hasV6: Bool

    init(_ subnets: [Subnet], reserved: [IPAddress]) {
        pools = subnets.map { AddressPool($0, reserved: reserved) }
        hasV4 = subnets.contains { !$0.block.network.isV6 }
        hasV6 = subnets.contains { $0.block.network.isV6 }
    }

    /// Why no address can be allocated.
    enum Shortage: Hashable, Sendable {
        /// `until`: when the next cooldown ends.
        case exhausted(used: Int, cooling: Int, of: Int, until: Timestamp?)
        case refused(String)
    }

    /// Picks one address for each address family of the network, from the first subnet with a free
    /// one; all or none.
    ///
    /// `wished`: addresses that the service's spec requests. Each replaces the picked address of
    /// its family. So does a `former` address, if nobody else has it or had it lately. `claimed` ones
    /// are picked last.
    mutating func pick(
        wished: [String] = [],
        former: (addresses: [InterfaceAddress], releasedAt: Timestamp)? = nil,
        besides claimed: [IPAddress: Int] = [:],
        at time: Timestamp
    ) -> Result<[InterfaceAddress], PoolShortage> {
        var picked: [InterfaceAddress] = []
        for text in wished {
            switch take(wished: text) {
            case .success(let address): picked.append(address)
            case .failure(let shortage):
                untake(picked)
                return .failure(shortage)
            }
        }
        for isV6 in [false, true] where isV6 ? hasV6 : hasV4 {
            if picked.contains(where: { $0.address.isV6 == isV6 }) { continue }
            if let former, let own = former.addresses.first(where: { $0.address.isV6 == isV6 }),
                let place = place(offering: own.address),
                pools[place].takeBack(own.address, releasedAt: former.releasedAt, at: time)
            {
                picked.append(interface(own.address, at: place))
                continue
            }
            if !claimed.isEmpty, let other = pickOne(isV6: isV6, besides: claimed, at: time) {
                picked.append(other)
                continue
            }
            switch pickOne(isV6: isV6, at: time) {
            case .success(let address): picked.append(address)
            case .failure(let shortage):
                untake(picked)
                return .failure(shortage)
            }
        }
        return .success(picked)
    }

    private mutating func take(wished text: String) -> Result<InterfaceAddress, PoolShortage> {
        let bare = text.split(separator: "/").first ?? ""
        guard let address = IPAddress(bare), let place = place(offering: address) else {
            return .failure(
                PoolShortage(.refused("address \(text) does not belong to this network"))
            )
        }
        guard pools[place].take(address) else {
            return .failure(PoolShortage(.refused("address \(text) is taken")))
        }
        return .success(interface(address, at: place))
    }

    mutating func untake(_ addresses: [InterfaceAddress]) {
        for address in addresses {
            if let place = place(holding: address.address) { pools[place].untake(address.address) }
        }
    }

    func isFree(_ address: InterfaceAddress) -> Bool {
        place(offering: address.address).map { place in
            !pools[place].isTaken(address.address)
                && pools[place].subnet.block.prefixBits == Int(address.prefixBits)
        } ?? false
    }

    mutating func take(_ address: IPAddress) -> Bool {
        guard let place = place(holding: address) else { return false }
        return pools[place].take(address)
    }

    mutating func release(_ address: IPAddress, at time: Timestamp, cooldown: Int64) -> Bool {
        guard let place = place(holding: address) else { return false }
        return pools[place].release(address, at: time, cooldown: cooldown)
    }

    private mutating func pickOne(
        isV6: Bool,
        besides claimed: [IPAddress: Int],
        at time: Timestamp
    ) -> InterfaceAddress? {
        for place in pools.indices where pools[place].subnet.block.network.isV6 == isV6 {
            if case .free(let address) = pools[place].takeNext(besides: claimed, at: time) {
                return interface(address, at: place)
            }
        }
        return nil
    }

    private mutating func pickOne(
        isV6: Bool,
        at time: Timestamp
    ) -> Result<InterfaceAddress, PoolShortage> {
        var used = 0
        var cooling = 0
        var capacity = 0
        var first: (earliest: Timestamp, place: Int)?
        for place in pools.indices where pools[place].subnet.block.network.isV6 == isV6 {
            switch pools[place].takeNext(at: time) {
            case .free(let address): return .success(interface(address, at: place))
            case .cooling:
                let earliest = pools[place].cooling.first?.earliest ?? .distantFuture
                if earliest < first?.earliest ?? .distantFuture { first = (earliest, place) }
            case .exhausted: break
            }
            used += pools[place].used
            cooling += pools[place].cooling.count
            capacity += pools[place].capacity
        }
        if let place = first?.place, let address = pools[place].takeFirstCooled(at: time) {
            return .success(interface(address, at: place))
        }
        return .failure(
            PoolShortage(
                .exhausted(used: used, cooling: cooling, of: capacity, until: first?.earliest)
            )
        )
    }

    private func interface(_ address: IPAddress, at place: Int) -> InterfaceAddress {
        InterfaceAddress(address, prefixBits: pools[place].subnet.block.prefixBits)
    }

    // These return indexes, because passing a pool would copy it.

    private func place(offering address: IPAddress) -> Int? {
        for place in pools.indices where pools[place].offers(address) { return place }
        return nil
    }

    private func place(holding address: IPAddress) -> Int? {
        for place in pools.indices where pools[place].subnet.block.contains(address) {
            return place
        }
        return nil
    }
}

/// A shortage as an error, which becomes a reason.
struct PoolShortage: Error, Hashable, Sendable {
    let what: NetworkPools.Shortage

    init(_ what: NetworkPools.Shortage) { self.what = what }

    /// When the shortage ends by itself.
    var until: Timestamp? {
        if case .exhausted(_, _, _, let until) = what { until } else { nil }
    }

    /// Explains the shortage on the object that waits.
    func reason(in network: String, at time: Timestamp) -> Reason {
        switch what {
        case .exhausted(let used, let cooling, let capacity, _):
            Reason(
                .noFreeAddress,
                "no free address in network \(network) (\(used) of \(capacity) used"
                    + (cooling > 0 ? ", \(cooling) not yet free again)" : ")"),
                since: time
            )
        case .refused(let text):
            Reason(.noFreeAddress, "network \(network): \(text)", since: time)
        }
    }
}

extension IPAddress {
    var isV6: Bool {
        if case .v6 = self { true } else { false }
    }
}
