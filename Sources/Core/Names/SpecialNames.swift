import Base

/// Names that mean the asking host or this resolver, and names that never exist.
///
/// All other special-use names (`local`, `test`, `internal`, `home.arpa`, private reverse names)
/// are forwarded like ordinary names, since many networks have an upstream that knows them.
/// Source: RFC 6761 §6.3, §6.4, RFC 7686, RFC 9462 §6.4.
enum SpecialNames {
    /// The label before a service's name that selects its tasks.
    static let tasks = wellKnown("tasks")

    /// `tasks.SERVICE`; nil when it is too long for a name.
    static func tasks(of service: DomainName) -> DomainName? {
        try? DomainName(tasks, under: service)
    }

    /// Whether a name such as `tasks.org` is more likely a public domain than a service's tasks.
    static func isPublic(_ key: borrowing NameKey) -> Bool {
        publicDomains.contains(key.name(labels: key.labelCount - 1..<key.labelCount))
    }

    private static let publicDomains = ["com", "io", "net", "org"].map(wellKnown)

    enum Answer: Hashable, Sendable {
        case loopbackPointer
        case noData
        case nxDomain
    }

    /// Whether the name is `localhost` or below it.
    ///
    /// Checked before every other name.
    static func isLocalhost(_ key: borrowing NameKey) -> Bool {
        // This cheap test comes first because it runs for every question.
        guard key.byteCount >= 10, key.byte(key.byteCount - 10) == 9 else { return false }
        return key.labels(before: localhost.bytes) != nil
    }

    /// The fixed answer for a name without local records; nil for an ordinary name.
    static func answer(_ key: borrowing NameKey) -> Answer? {
        if let reading = ReverseName.read(key) {
            let isOurs = reading.block == loopback4 || reading.block == loopback6
            return isOurs && reading.isAddress ? .loopbackPointer : nil
        }
        if key.labels(before: resolverArpa.bytes) != nil {
            return key.labelCount <= 2 || key.labels(before: discovery.bytes) == 0
                ? .noData : .nxDomain
        }
        for zone in nowhere where key.labels(before: zone.bytes) != nil { return .nxDomain }
        return nil
    }

    private static let localhost = wellKnown("localhost")
    private static let resolverArpa = wellKnown("resolver.arpa")
    private static let discovery = wellKnown("_dns.resolver.arpa")
    private static let nowhere = ["invalid", "onion"].map(wellKnown)
    private static let loopback4 = block("127.0.0.1/32")
    private static let loopback6 = block("::1/128")

    private static func block(_ text: String) -> CIDR {
        guard let block = CIDR(text) else { preconditionFailure("\(text) is no address block") }
        return block
    }
}
