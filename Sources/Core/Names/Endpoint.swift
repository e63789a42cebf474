package import Base

/// One attachment of a container or task to a network: the source of its names there.
///
/// Rarely used fields are stored separately, so that a plain endpoint takes 80 bytes.
package struct Endpoint: Sendable {
    package var id: String
    package var network: DomainName
    /// The canonical instance name, the target of PTR and SRV records (`web.1.abc`).
    package var name: DomainName
    package var addedAt: Moment = .zero
    package var ipv4: IPv4Address?
    package var origin: Origin = .command
    /// Whether it is being stopped or unhealthy, or a command drained it.
    package var drained = false
    /// Whether it is not healthy yet: it has its own names, but not those of its service.
    package var isStarting = false
    /// Whether its node does not answer.
    package internal(set) var isSuspected = false
    /// Whether it was added with an address that an interface of its sandbox or process had.
    package var isContainer = false
    /// Whether it was added by hand to a network of a swarm, whose services keep their names.
    package var yieldsToServices = false
    /// The origin of a remote endpoint; nil for an endpoint of this node.
    package var gossip: RemoteOrigin?
    private var more: More?

    private struct Details: Hashable, Sendable {
        var ipv6: IPv6Address?
        var service: ServiceMembership?
        var aliases: [DomainName] = []
        var taskAliases: [DomainName] = []
        var containerID: String?
        var ports: [ServicePort] = []
        var tie: Tie = .static
        var check: Rare<EndpointCheck>?
        var health: Rare<CheckResult>?
        var target: DomainName?
    }

    /// A large value that takes only a reference's room in the many endpoints without one.
    private enum Rare<Value: Hashable & Sendable>: Hashable, Sendable {
        indirect case stored(Value)

        var value: Value {
            switch self {
            case .stored(let value): value
            }
        }
    }

    /// On the heap, so that reading one field does not copy all of them.
    private final class More: Sendable {
        let details: Details

        init(_ details: Details) {
            self.details = details
        }
    }

    package init(id: String, network: DomainName, name: DomainName) {
        self.id = id
        self.network = network
        self.name = name
    }

    package var ipv6: IPv6Address? {
        get { more?.details.ipv6 }
        set { if newValue != ipv6 { change { $0.ipv6 = newValue } } }
    }

    package var service: ServiceMembership? {
        get { more?.details.service }
        set { if newValue != service { change { $0.service = newValue } } }
    }

    /// Names of the whole service, or of this endpoint when it has no service.
    package var aliases: [DomainName] {
        get { more?.details.aliases ?? [] }
        set { if newValue != aliases { change { $0.aliases = newValue } } }
    }

    /// Further names of this endpoint alone.
    package var taskAliases: [DomainName] {
        get { more?.details.taskAliases ?? [] }
        set { if newValue != taskAliases { change { $0.taskAliases = newValue } } }
    }

    /// Lower-case hex, 12 to 64 digits; the first 12 are one of its names.
    package var containerID: String? {
        get { more?.details.containerID }
        set { if newValue != containerID { change { $0.containerID = newValue } } }
    }

    package var ports: [ServicePort] {
        get { more?.details.ports ?? [] }
        set { if newValue != ports { change { $0.ports = newValue } } }
    }

    package var tie: Tie {
        get { more?.details.tie ?? .static }
        set { if newValue != tie { change { $0.tie = newValue } } }
    }

    /// How this node probes it; nil for the endpoints of other nodes.
    package var check: EndpointCheck? {
        get { more?.details.check?.value }
        set { if newValue != check { change { $0.check = newValue.map(Rare.stored) } } }
    }

    /// The last result of its check; nil before the first one.
    package var health: CheckResult? {
        get { more?.details.health?.value }
        set { if newValue != health { change { $0.health = newValue.map(Rare.stored) } } }
    }

    /// The name that its names are aliases of; such an endpoint has no address, service or check.
    package var target: DomainName? {
        get { more?.details.target }
        set { if newValue != target { change { $0.target = newValue } } }
    }

    /// Whether it has no more than a name and an IPv4 address.
    var isPlain: Bool { more == nil }

    /// Whether it has an address or a target.
    package var leadsSomewhere: Bool { ipv4 != nil || ipv6 != nil || target != nil }

    private mutating func change(_ edit: (inout Details) -> Void) {
        var details = more?.details ?? Details()
        edit(&details)
        more = details == Details() ? nil : More(details)
    }

    /// Uses the memory of another task of its service for what both have in common.
    mutating func share(with other: Endpoint) {
        if network == other.network { network = other.network }
        if more?.details == other.more?.details {
            more = other.more
        } else if service == other.service {
            change { $0.service = other.service }
        }
    }

    /// Whether both have the same names, addresses and ports, whatever their owners and conditions.
    func hasSameRecords(as other: Endpoint) -> Bool {
        (network, name, ipv4, ipv6, service) == (
            other.network, other.name, other.ipv4, other.ipv6, other.service
        )
            && (aliases, taskAliases, containerID, ports, target) == (
                other.aliases, other.taskAliases, other.containerID, other.ports, other.target
            )
    }

    /// Its addresses, IPv4 first.
    package var addresses: [IPAddress] {
        var list: [IPAddress] = []
        if let ipv4 { list.append(.v4(ipv4)) }
        if let ipv6 { list.append(.v6(ipv6)) }
        return list
    }
}

extension Endpoint {
    /// Whether connections should go to an endpoint; the best conditions come first.
    package enum Condition: String, CaseIterable, Comparable, Sendable {
        case active
        case starting
        /// It still runs, but not for long.
        case drained
        /// Its node does not answer.
        case suspected
        /// Its check fails, or its container is unhealthy.
        case failing
        case drainedAndFailing = "drained,failing"

        package static func < (left: Self, right: Self) -> Bool {
            left != right && allCases.first { $0 == left || $0 == right } == left
        }
    }

    package var condition: Condition {
        if health?.isFailing == true { return drained ? .drainedAndFailing : .failing }
        return isSuspected ? .suspected : drained ? .drained : isStarting ? .starting : .active
    }
}

extension Endpoint: Hashable {
    package static func == (left: Endpoint, right: Endpoint) -> Bool {
        left.id == right.id && left.network == right.network && left.name == right.name
            && left.addedAt == right.addedAt && left.ipv4 == right.ipv4
            && left.origin == right.origin && left.drained == right.drained
            && left.isSuspected == right.isSuspected && left.isStarting == right.isStarting
            && left.isContainer == right.isContainer
            && left.yieldsToServices == right.yieldsToServices
            && left.gossip == right.gossip && left.more?.details == right.more?.details
    }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(id)
        hasher.combine(network)
        hasher.combine(name)
    }
}

/// The service of a task; without a VIP its name resolves to all task addresses (DNSRR).
package struct ServiceMembership: Hashable, Sendable {
    package var name: DomainName
    package var id: String?
    package var vip4: IPv4Address?
    package var vip6: IPv6Address?

    package init(
        name: DomainName,
        id: String? = nil,
        vip4: IPv4Address? = nil,
        vip6: IPv6Address? = nil
    ) {
        self.name = name
        self.id = id
        self.vip4 = vip4
        self.vip6 = vip6
    }

    package var virtualAddresses: [IPAddress] {
        var list: [IPAddress] = []
        if let vip4 { list.append(.v4(vip4)) }
        if let vip6 { list.append(.v6(vip6)) }
        return list
    }
}

/// A port that a service offers, published as `_name._proto.SERVICE` SRV records.
package struct ServicePort: Hashable, Sendable, CustomStringConvertible {
    package enum Transport: String, Hashable, Sendable, CaseIterable {
        case tcp, udp, sctp
    }

    package let transport: Transport
    package let name: String
    package let port: UInt16

    package init(transport: Transport, name: String, port: UInt16) {
        self.transport = transport
        self.name = name
        self.port = port
    }

    /// As in `tcp:http:8080`.
    package var description: String { "\(transport.rawValue):\(name):\(port)" }
}

/// The object whose end removes the endpoint.
package enum Tie: Hashable, Sendable {
    case `static`
    case sandbox(String)
    /// The start time distinguishes the process from a later one with the same pid.
    case process(pid: Int32, startTime: UInt64)
    /// Expires at `until` unless it is renewed for another `seconds`.
    case timeToLive(seconds: UInt32, until: Moment)

    /// Compares without the time of the last renewal.
    func isSame(as other: Tie) -> Bool {
        guard case .timeToLive(let seconds, _) = self, case .timeToLive(let otherSeconds, _) = other
        else { return self == other }
        return seconds == otherSeconds
    }
}

/// The source of a sandbox, endpoint or network.
package enum Origin: String, Hashable, Sendable {
    /// The configuration file; removed together with the file's entry.
    case file
    /// A command; stored in the state directory until another command removes it.
    case command
    /// Another node; removed when that node deletes it, fails or leaves.
    case gossip = "ring"
}
