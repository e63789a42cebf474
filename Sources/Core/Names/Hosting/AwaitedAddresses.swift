package import Base

/// Endpoints whose containers have no address yet, and when to look for one.
///
/// podman makes the interfaces of a container with a user namespace after the hook that tells of it.
package struct AwaitedAddresses<Request: Sendable>: Sendable {
    /// The number of endpoints that can wait.
    package static var itemsMax: Int { 1024 }
    /// Time to wait for an address; containers usually start soon after their creation.
    private static var patienceMilliseconds: UInt64 { 60_000 }
    /// Between two looks while a container is new, and later: it may have no network at all.
    private static var pauseMilliseconds: UInt64 { 50 }
    private static var longPauseMilliseconds: UInt64 { 500 }
    private static var newMilliseconds: UInt64 { 5000 }

    private struct Item: Sendable {
        let request: Request
        let until: Moment
        /// Addresses at the last check; they appear one by one, so they count once two checks
        /// agree.
        var seen: [IPAddress] = []
    }

    /// The outcome of a look for one endpoint.
    package enum Outcome: Sendable {
        case found(Request, [IPAddress])
        case givenUp(Request)
    }

    private var items: [Item] = []
    /// nil when no endpoint waits.
    package private(set) var nextWake: Moment?

    package init() {}

    package var count: Int { items.count }

    package mutating func add(_ requests: [Request], at now: Moment) {
        let until = now.advanced(milliseconds: Self.patienceMilliseconds)
        items += requests.map { Item(request: $0, until: until) }
        nextWake = now
    }

    /// Forgets endpoints; returns whether there were any.
    package mutating func remove(where isRemoved: (Request) -> Bool) -> Bool {
        let count = items.count
        items.removeAll { isRemoved($0.request) }
        return items.count < count
    }

    /// Looks for the addresses of all that wait.
    ///
    /// `find`: the addresses that a container has now; nil when its sandbox or process is no longer known.
    package mutating func look(
        at now: Moment,
        find: (Request) -> [IPAddress]?
    ) -> [Outcome] {
        var left: [Item] = []
        var outcomes: [Outcome] = []
        for var item in items {
            guard let addresses = find(item.request) else { continue }
            if !addresses.isEmpty, addresses == item.seen {
                outcomes.append(.found(item.request, addresses))
            } else if item.until > now {
                item.seen = addresses
                left.append(item)
            } else {
                outcomes.append(.givenUp(item.request))
            }
        }
        items = left
        let old = Self.patienceMilliseconds - Self.newMilliseconds
        let isNew = left.contains { $0.until > now.advanced(milliseconds: old) }
        let pause = isNew ? Self.pauseMilliseconds : Self.longPauseMilliseconds
        nextWake = left.isEmpty ? nil : now.advanced(milliseconds: pause)
        return outcomes
    }
}

/// Selects a container's address on a network.
package enum ContainerAddress {
    /// Several addresses that the network's subnets do not distinguish.
    package struct Ambiguous: Error {
        package let candidates: [IPAddress]
    }

    /// The only address in the network's subnets, otherwise the only address at all; nil without
    /// any.
    ///
    /// Throws instead of guessing, because a wrong address is worse than none.
    package static func pick(
        _ candidates: [IPAddress],
        blocks: [CIDR]
    ) throws(Ambiguous) -> IPAddress? {
        let inside = candidates.filter { address in blocks.contains { $0.contains(address) } }
        if inside.count == 1 { return inside[0] }
        if candidates.count <= 1 { return candidates.first }
        throw Ambiguous(candidates: candidates)
    }
}

extension Endpoint {
    /// The endpoint of a container that has these addresses now; nil if it stays as it is.
    ///
    /// A lost address is replaced if the choice is clear. Without any address the endpoint is not answered.
    package func following(_ current: [IPAddress], blocks: [CIDR]) -> Endpoint? {
        if !addresses.isEmpty, addresses.allSatisfy(current.contains) { return nil }
        func choice(isV6: Bool) -> IPAddress? {
            let family = current.filter { $0.isV6 == isV6 }
            return family.first(where: addresses.contains)
                ?? (try? ContainerAddress.pick(family, blocks: blocks))
        }
        var moved = self
        moved.ipv4 = if case .v4(let address)? = choice(isV6: false) { address } else { nil }
        moved.ipv6 = if case .v6(let address)? = choice(isV6: true) { address } else { nil }
        return moved == self ? nil : moved
    }
}
