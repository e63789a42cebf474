package import Base

/// Chooses subnets that the machine has no route to.
package enum AddressPools {
    /// Private blocks in the order of preference (RFC 1918).
    private static let blocks = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16"]
        .compactMap { CIDR($0) }
    /// Enough subnets for a swarm; with fewer in the first block, the next ones are added.
    private static let subnetsWanted = 256
    /// Blocks beyond this number are left out, the smallest ones first.
    private static let poolsMax = 64

    /// Shorter prefixes are halves of the default route, which VPN clients prefer to replacing it.
    private static let routeBitsMin = 8

    /// The pools for the subnets of a new swarm's networks.
    ///
    /// Normally 10.0.0.0/8. `routes`: the destinations of the machine's routes without the default
    /// route. `subnetBits`: the length of a network's prefix. Empty if all private addresses are
    /// routed.
    package static func pools(besides routes: [CIDR], subnetBits: Int = 24) -> [CIDR] {
        let routes = specific(routes)
        var pools: [CIDR] = []
        var subnets = 0
        for block in blocks where subnets < subnetsWanted && block.prefixBits <= subnetBits {
            let rest = parts(of: block, besides: routes, bitsMax: subnetBits)
                .sorted { ($0.prefixBits, $0.network) < ($1.prefixBits, $1.network) }
                .prefix(poolsMax - pools.count)
            pools += rest.sorted()
            subnets += rest.reduce(0) { $0 + 1 << (subnetBits - $1.prefixBits) }
        }
        return pools
    }

    /// The same without the /16 of each private address, unless nothing else is left.
    ///
    /// A cloud's other subnets are in that block, and are reached by the default route. The free parts
    /// of `extra` come last.
    package static func pools(
        besides routes: [CIDR],
        near addresses: [IPAddress],
        adding extra: CIDR? = nil,
        subnetBits: Int
    ) -> [CIDR] {
        let blocks = addresses.filter { !$0.isV6 }.compactMap { CIDR(around: $0, prefixBits: 16) }
        let apart = pools(besides: routes + blocks, subnetBits: subnetBits)
        if apart.isEmpty { return pools(besides: routes, subnetBits: subnetBits) }
        guard let extra, extra.prefixBits <= subnetBits else { return apart }
        let free = parts(of: extra, besides: specific(routes) + blocks + apart, bitsMax: subnetBits)
        return apart + free.prefix(poolsMax - apart.count)
    }

    /// A subnet for the gateway bridge; nil if all are taken.
    ///
    /// `taken`: the machine's routes, the engine's networks, and the pools of the swarm's networks. The candidates are
    /// those of Docker's own bridges, without the one of `docker0`; before them comes
    /// `former`, the subnet that the node had.
    package static func gatewaySubnet(besides taken: [CIDR], former: CIDR? = nil) -> CIDR? {
        let taken = specific(taken)
        let large = (18...31).map { IPv4Address(172, $0, 0, 0) }
            .compactMap { CIDR(around: .v4($0), prefixBits: 16) }
        let small = stride(from: UInt8(0), through: 240, by: 16)
            .compactMap { CIDR(around: .v4(IPv4Address(192, 168, $0, 0)), prefixBits: 20) }
        return ([former].compactMap { $0 } + large + small).first { candidate in
            !taken.contains { $0.overlaps(candidate) }
        }
    }

    /// The routes that lead into one of the pools, the widest first.
    package static func routes(_ all: [CIDR], into pools: [CIDR]) -> [CIDR] {
        Set(specific(all).filter { pools.contains(where: $0.overlaps) })
            .sorted { ($0.prefixBits, $0.network) < ($1.prefixBits, $1.network) }
    }

    /// The routes that are not part of a default route.
    static func specific(_ routes: [CIDR]) -> [CIDR] {
        routes.filter { $0.prefixBits >= routeBitsMin }
    }

    /// The largest blocks of at most `bitsMax` bits that no route leads to.
    private static func parts(of block: CIDR, besides routes: [CIDR], bitsMax: Int) -> [CIDR] {
        let touching = routes.filter { $0.overlaps(block) }
        if touching.isEmpty { return [block] }
        if block.prefixBits >= bitsMax || touching.contains(where: { $0.contains(block) }) {
            return []
        }
        guard case .v4(let first) = block.network else { return [] }
        let half = UInt32(1) << UInt32(31 - block.prefixBits)
        return [first.value, first.value + half].flatMap { start -> [CIDR] in
            let part = CIDR(around: .v4(IPv4Address(start)), prefixBits: block.prefixBits + 1)
            return part.map { parts(of: $0, besides: touching, bitsMax: bitsMax) } ?? []
        }
    }
}

extension CIDR {
    func overlaps(_ other: CIDR) -> Bool { contains(other) || other.contains(self) }
}
