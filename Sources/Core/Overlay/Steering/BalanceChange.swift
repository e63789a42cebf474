package import Base

/// The elements of a packet filter's maps that change together.
package struct BalanceChange: Hashable, Sendable {
    package internal(set) var services = MapChange<IPv4Address>()
    package internal(set) var ports = MapChange<NodePort>()

    /// Changes nothing.
    package init() {}

    package init(from old: Balance, to new: Balance) {
        services = MapChange(from: old.services, to: new.services)
        ports = MapChange(from: old.ports, to: new.ports)
    }

    package var isEmpty: Bool { services.isEmpty && ports.isEmpty }

    /// The numbers of backends for which the filter needs a rule.
    package var counts: [Int] {
        services.addedChoices.map(\.count) + ports.addedChoices.map(\.count)
    }
}

/// The changed elements for services of one kind: virtual addresses or published ports.
///
/// The removals come first: a changed element is removed and added.
package struct MapChange<Service: Hashable & Sendable>: Hashable, Sendable {
    package struct Backend: Hashable, Sendable {
        package let service: Service
        package let number: Int
        package let address: IPv4Address
    }

    package struct Choice: Hashable, Sendable {
        package let service: Service
        /// 0 refuses all connections.
        package let count: Int
    }

    package private(set) var removedChoices: [Choice] = []
    package private(set) var removedBackends: [Backend] = []
    package private(set) var addedBackends: [Backend] = []
    package private(set) var addedChoices: [Choice] = []

    init() {}

    package init(from old: [Service: [IPv4Address]] = [:], to new: [Service: [IPv4Address]]) {
        var keptCount = 0
        // Mostly both have the same services in the same order, which spares looking them up.
        var others = old.makeIterator()
        // Unordered: the kernel takes all elements of a change together.
        for (service, backends) in new {
            let next = others.next()
            let former = next?.key == service ? next?.value : old[service]
            if former != nil { keptCount += 1 }
            if former != backends { change(service, from: former, to: backends) }
        }
        if keptCount == old.count { return }
        // Unordered: as above.
        for (service, backends) in old where new[service] == nil {
            change(service, from: backends, to: nil)
        }
    }

    var isEmpty: Bool {
        removedChoices.isEmpty && removedBackends.isEmpty && addedBackends.isEmpty
            && addedChoices.isEmpty
    }

    /// The backends that a service no longer has.
    var left: Set<IPv4Address> {
        if removedBackends.isEmpty { return [] }
        func place(_ row: Backend) -> Backend {
            Backend(service: row.service, number: 0, address: row.address)
        }
        let moved = Set(addedBackends.map(place))
        return Set(removedBackends.filter { !moved.contains(place($0)) }.map(\.address))
    }

    /// The services that are new.
    var appeared: [Service] {
        let known = Set(removedChoices.map(\.service))
        return addedChoices.map(\.service).filter { !known.contains($0) }
    }

    /// Adds the change of other services.
    mutating func append(_ other: MapChange) {
        if isEmpty { return self = other }
        removedChoices += other.removedChoices
        removedBackends += other.removedBackends
        addedBackends += other.addedBackends
        addedChoices += other.addedChoices
    }

    private mutating func change(
        _ service: Service,
        from old: [IPv4Address]?,
        to new: [IPv4Address]?
    ) {
        if old?.count != new?.count {
            if let old { removedChoices.append(Choice(service: service, count: old.count)) }
            if let new { addedChoices.append(Choice(service: service, count: new.count)) }
        }
        let old = old ?? []
        let new = new ?? []
        for number in 0..<max(old.count, new.count) {
            let former = number < old.count ? old[number] : nil
            let next = number < new.count ? new[number] : nil
            if former == next { continue }
            if let former {
                let row = Backend(service: service, number: number, address: former)
                removedBackends.append(row)
            }
            if let next {
                addedBackends.append(Backend(service: service, number: number, address: next))
            }
        }
    }
}
