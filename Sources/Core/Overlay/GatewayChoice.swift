package import Base

/// Chooses the subnet of the gateway bridge.
package struct GatewayChoice: Hashable, Sendable {
    /// One of the engine's `default-address-pools`.
    package struct Pool: Hashable, Sendable {
        package let base: CIDR
        /// The length of the prefix of its subnets.
        package let bits: Int

        /// Returns nil for a pool that has no subnets for a bridge.
        package init?(base: CIDR, bits: Int) {
            guard !base.network.isV6, bits >= base.prefixBits, bits <= 29 else { return nil }
            (self.base, self.bits) = (base, bits)
        }

        /// The first or the last ones.
        fileprivate func subnets(fromEnd: Bool) -> [CIDR] {
            guard case .v4(let first) = base.network else { return [] }
            let count = UInt64(1) << UInt64(bits - base.prefixBits)
            return (0..<min(count, 4_096)).compactMap { place in
                let offset = (fromEnd ? count - 1 - place : place) << UInt64(32 - bits)
                let address = IPv4Address(first.value &+ UInt32(truncatingIfNeeded: offset))
                return CIDR(around: .v4(address), prefixBits: bits)
            }
        }
    }

    /// `overlay.gatewaySubnet`.
    package var configured: CIDR?
    /// The subnet that the node had.
    package var former: CIDR?
    /// Empty if the engine has its defaults.
    package var enginePools: [Pool] = []
    /// The subnets of the engine's networks.
    package var engineSubnets: [CIDR] = []
    /// The pools of the swarm's networks.
    package var swarmPools: [CIDR] = []

    package init() {}

    /// Nil if all are in use; `routes`: the machine's.
    package func subnet(besides routes: [CIDR]) -> CIDR? {
        let used = AddressPools.specific(routes + engineSubnets)
        func first(of candidates: [CIDR?], besides taken: [CIDR]) -> CIDR? {
            candidates.lazy.compactMap { $0 }.first { new in !taken.contains { $0.overlaps(new) } }
        }
        if configured != nil { return first(of: [configured], besides: used) }
        if enginePools.isEmpty {
            return AddressPools.gatewaySubnet(besides: used + swarmPools, former: former)
        }
        // The engine's pools may all be within the swarm's, whose networks begin at the start.
        return first(of: [former], besides: used)
            ?? first(
                of: enginePools.flatMap { $0.subnets(fromEnd: false) },
                besides: used + swarmPools
            )
            ?? first(of: enginePools.flatMap { $0.subnets(fromEnd: true) }, besides: used)
    }

    /// Why there is no subnet, and what to do.
    package var shortage: Complaint {
        if let configured {
            return
                Complaint(
                    "overlay.gatewaySubnet \(configured) overlaps a route or a network of the engine",
                    fix: "choose another"
                )
        }
        return enginePools.isEmpty
            ? "no private subnet is left: remove a route to 172.16.0.0/12, or set overlay.gatewaySubnet"
            : Complaint(
                "the engine's default-address-pools have no free subnet",
                fix: "add a pool, or set overlay.gatewaySubnet"
            )
    }

    /// What is wrong with the subnet that the bridge has, and what to do; nil if nothing is.
    package func objection(to subnet: CIDR) -> Complaint? {
        let has = "the gateway bridge has \(subnet)"
        if let configured {
            return configured == subnet
                ? nil
                : Complaint(
                    "\(has), and overlay.gatewaySubnet is \(configured)",
                    fix: "restart the machine"
                )
        }
        if enginePools.isEmpty || enginePools.contains(where: { $0.base.contains(subnet) }) {
            return nil
        }
        return Complaint(
            "\(has), outside the engine's default-address-pools",
            fix:
                "set overlay.gatewaySubnet to a free subnet and restart the machine, or to \(subnet) to keep it"
        )
    }
}
