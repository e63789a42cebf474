package import Base

/// A connection or a run of datagrams, whose backend the kernel has chosen at its first packet.
package struct Flow: Hashable, Sendable {
    let destination: IPv4Address
    let port: NodePort?
    /// The destination itself if no rule has translated it.
    package let backend: IPv4Address
    let isAnswered: Bool

    /// `port`: nil for a protocol without ports.
    package init(
        to destination: IPv4Address,
        _ port: NodePort?,
        backend: IPv4Address,
        isAnswered: Bool
    ) {
        (self.destination, self.port) = (destination, port)
        (self.backend, self.isAnswered) = (backend, isAnswered)
    }

    /// What it leaves in the set `traces` of its packet filter.
    package func traces(in balance: Balance) -> [IPv4Address] {
        let isStray = port?.transport != .tcp && balance.backends(of: self) == nil
        return (backend == destination ? [] : [backend])
            + (isStray ? [Sweep.trace(ofStray: destination)] : [])
    }
}

/// The changes after which flows of a namespace may lead to the wrong place.
///
/// A search among them takes as long as one among all flows of the machine. So each packet filter
/// notes in the set `traces` where its flows went, and is searched only if that has a trace.
package struct Sweep: Hashable, Sendable {
    /// The bits that are noted of other destinations, so that the set stays small.
    package static let strayMask = IPv4Address(0, 0, 15, 255)

    /// Backends that get no new connections.
    private var left: Set<IPv4Address> = []
    /// Addresses whose tasks have ended.
    package private(set) var ended: Set<IPv4Address>
    /// New virtual IPs, to which clients may have sent before.
    private var appeared: Set<IPv4Address>
    /// Whether to search without a trace.
    package private(set) var hasNewPorts: Bool

    /// After a change of the maps.
    package init(_ change: BalanceChange = BalanceChange(), ended: Set<IPv4Address> = []) {
        self.ended = ended
        left = change.services.left.union(change.ports.left)
        appeared = Set(change.services.appeared)
        hasNewPorts = change.ports.appeared.contains { $0.transport != .tcp }
    }

    var isEmpty: Bool { left.isEmpty && ended.isEmpty && appeared.isEmpty && !hasNewPorts }

    /// The elements of `traces` that call for a search.
    package var traces: Set<IPv4Address> {
        // Unordered: the result is a set.
        left.union(ended).union(appeared.map(Self.trace))
    }

    static func trace(ofStray address: IPv4Address) -> IPv4Address {
        IPv4Address(address.value & strayMask.value)
    }

    /// Adds a later one.
    package mutating func merge(_ other: Sweep) {
        if isEmpty { return self = other }
        left.formUnion(other.left)
        ended.formUnion(other.ended)
        appeared.formUnion(other.appeared)
        hasNewPorts = hasNewPorts || other.hasNewPorts
    }

    /// Whether to forget a flow, so that its next packet follows the maps as they are now.
    ///
    /// That ends a connection, so one that was answered stays until its task has ended.
    package func isOutdated(_ flow: Flow, in balance: Balance) -> Bool {
        let backends = balance.backends(of: flow)
        if backends?.contains(flow.backend) == true { return false }
        let isTranslated = flow.backend != flow.destination
        if isTranslated, ended.contains(flow.backend) { return true }
        let mayMove = !flow.isAnswered || flow.port?.transport ?? .udp == .udp
        return mayMove && (backends != nil || isTranslated && left.contains(flow.backend))
    }
}
