import Base

/// The SRV targets of a swarm's task: host names that pass to the next task of its slot.
///
/// Clients such as etcd store these names, so they depend only on the names of the service and the
/// network, and on the slot. Their form must never change.
///
///     _80._tcp.web           1.web
///     _80._tcp.web.shop      1.web.shop
///     _80._tcp.store         web-1.store                 an alias, which services may share
///     _80._tcp.shop_web      shop-web-HASH-1.NETWORK     no host name
struct SlotNames {
    private static let taskIDBytes = 25
    /// A label has room for this much of a name beside a hash and a node's id.
    private static let stemBytesMax = 28

    private let service: DomainName
    private let network: DomainName
    /// The slot's number, or the node's id for a global service.
    private let slot: String

    /// Returns nil unless the endpoint is a swarm's task with ports.
    ///
    /// All versions name that `SERVICE.SLOT.TASK`, and give it the id `TASK.NETWORK`.
    init?(_ endpoint: Endpoint) {
        guard !endpoint.ports.isEmpty, let service = endpoint.service?.name,
            endpoint.name.bytes.starts(with: service.bytes)
        else { return nil }
        let rest = endpoint.name.bytes.dropFirst(service.bytes.count)
        let slot = rest.dropFirst().prefix(Int(rest.first ?? 0))
        let task = rest.dropFirst(slot.count + 2)
        guard task.count == Self.taskIDBytes,
            endpoint.id.utf8.starts(with: task + [UInt8(ascii: ".")])
        else { return nil }
        (self.service, network) = (service, endpoint.network)
        self.slot = String(decoding: slot, as: UTF8.self)
    }

    /// The target for a query that names the service or one of its aliases.
    func target(for name: DomainName, isUnderNetwork: Bool) -> DomainName? {
        let label = name == service ? slot : "\(Self.label(for: service))-\(slot)"
        let below = isUnderNetwork ? "\(label).\(name).\(network)" : "\(label).\(name)"
        if NameRule.isHostName(below) { return try? DomainName(below) }
        return try? DomainName("\(Self.label(for: service))-\(slot).\(Self.label(for: network))")
    }

    /// The names that the network's table needs, so that the targets for `offered` resolve.
    func names(for offered: [DomainName]) -> [DomainName] {
        offered.flatMap { name in
            let (short, long) = (
                target(for: name, isUnderNetwork: false), target(for: name, isUnderNetwork: true)
            )
            return [short, long?.relative(to: network) == short ? nil : long].compactMap { $0 }
        }
    }

    /// Whether a name may be among `names`; it spares deriving them for each task of a service.
    func mayHave(_ name: DomainName) -> Bool {
        name.bytes.dropFirst().prefix(Int(name.bytes.first ?? 0)).suffix(slot.utf8.count)
            .elementsEqual(slot.utf8)
    }

    /// One label of a host name; the hash keeps `shop_web` apart from `shop-web`.
    private static func label(for name: DomainName) -> String {
        let text = "\(name)"
        let bytes = text.utf8.prefix(stemBytesMax).map { byte in
            (48...57).contains(byte) || (97...122).contains(byte) ? byte : UInt8(ascii: "-")
        }
        // Java wants a letter at the start of a host's last label.
        let stem =
            ((97...122).contains(bytes.first ?? 0) ? "" : "x")
            + String(decoding: bytes, as: UTF8.self)
        if stem == text, NameRule.isHostName(stem) { return stem }
        // FNV-1a.
        let hash = text.utf8.reduce(UInt32(0x811c_9dc5)) { ($0 ^ UInt32($1)) &* 0x0100_0193 }
        return "\(stem)-\(String(hash >> 8, radix: 16))"
    }
}
