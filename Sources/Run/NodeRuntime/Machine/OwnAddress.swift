package import Base
package import LinuxSystem

/// Derives the address to announce from the host's routes if none is configured.
package enum OwnAddress {
    /// Interfaces that container engines and hypervisors create; they have the same addresses on
    /// every host.
    private static let innerInterfaces = [
        "cali", "cilium", "cni", "docker", "flannel", "incusbr", "kube-", "lxcbr", "lxdbr",
        "nerdctl", "podman", "vboxnet", "veth", "virbr", "vmnet", "waggle", "weave",
    ]

    /// The lasting addresses at which other machines may reach this one.
    package static func outer(_ addresses: [InterfaceAddress], first: IPAddress?) -> [IPAddress] {
        let others = addresses.filter { own in
            own.isLasting && !own.address.isLinkLocal && own.address != first
                && !(innerInterfaces + ["br-"]).contains(where: own.interface.hasPrefix)
        }
        return ((first.map { [$0] } ?? []) + others.map(\.address).sorted()).filter {
            !$0.isLoopback
        }
    }

    /// Selects the source address toward the seeds, else the address of the default route's
    /// interface, else that of another network; nil without any.
    ///
    /// `sources` are the source addresses toward the seeds. Interfaces that are down are excluded,
    /// and so are those of containers, unless a seed or the default route uses them.
    package static func choose(
        isV4Only: Bool,
        sources: [IPAddress],
        addresses: [InterfaceAddress],
        routes: [DefaultRoute]
    ) -> IPAddress? {
        let usable = sources.filter { source in
            addresses.first { $0.address == source }?.isUp != false
        }
        if let source = usable.first(where: { !$0.isLoopback }) ?? usable.first { return source }
        // Addresses in 169.254.0.0/16 are self-assigned or the same on all hosts.
        let lasting = addresses.filter { $0.isLasting && !$0.address.isLinkLocal }
        let families = isV4Only ? [false] : [true, false]
        for isV6 in families {
            let there = (lasting + addresses).filter { $0.isUp && $0.address.isV6 == isV6 }
            for route in routes where route.isV4 != isV6 {
                if let way = there.first(where: { $0.interface == route.interface }) {
                    return way.address
                }
            }
        }
        for isV6 in families {
            let outer = lasting.first { candidate in
                candidate.isUp && candidate.address.isV6 == isV6 && !isInner(candidate.interface)
            }
            if let outer { return outer.address }
        }
        return nil
    }

    /// The same for the current state of this host.
    package static func find(isV4Only: Bool, seeds: [SeedAddress]) -> IPAddress? {
        let sources = seeds.compactMap { seed -> IPAddress? in
            guard case .address(let peer) = seed, !isV4Only || !peer.address.isV6 else {
                return nil
            }
            return Sockets.source(toward: peer)
        }
        return choose(
            isV4Only: isV4Only,
            sources: sources,
            addresses: (try? NetworkInterfaces.addresses()) ?? [],
            routes: NetworkInterfaces.defaultRoutes()
        )
    }

    /// Whether an interface of this machine has the address.
    package static func isOwn(_ address: IPAddress) -> Bool {
        (try? NetworkInterfaces.addresses())?.contains { $0.address == address } ?? false
    }

    /// The address from which this machine reaches the first of these peers that has a route; never loopback.
    package static func source(toward peers: [SocketEndpoint]) -> IPAddress? {
        peers.map(\.address).first(where: isOwn)
            ?? peers.lazy.compactMap { Sockets.source(toward: $0) }.first { !$0.isLoopback }.map {
                lasting(for: $0)
            }
    }

    /// The same within the family of the address that the node has had.
    static func find(like old: IPAddress?, toward managers: [SocketEndpoint]) -> IPAddress? {
        let isV6 = old?.isV6 == true
        let found = find(
            isV4Only: !isV6,
            seeds: managers.filter { $0.address.isV6 == isV6 }.map { .address($0) }
        )
        return found.flatMap { $0.isV6 == isV6 ? lasting(for: $0, preferring: old) : nil }
    }

    /// Replaces a temporary IPv6 address, which the kernel prefers as a source, by another of its subnet.
    static func lasting(for source: IPAddress, preferring old: IPAddress? = nil) -> IPAddress {
        guard source.isV6, let subnet = CIDR(around: source, prefixBits: 64),
            let all = try? NetworkInterfaces.addresses()
        else { return source }
        let lasting = all.filter { $0.isLasting && subnet.contains($0.address) }.map(\.address)
        return [old, source].compactMap(\.self).first(where: lasting.contains) ?? lasting.first
            ?? source
    }

    /// The container interface that has this address; nil for other interfaces.
    package static func innerInterface(of address: IPAddress) -> String? {
        let addresses = (try? NetworkInterfaces.addresses()) ?? []
        let interface = addresses.first { $0.address == address }?.interface
        return interface.flatMap { isInner($0) ? $0 : nil }
    }

    private static func isInner(_ interface: String) -> Bool {
        // Docker names the bridge of a network `br-` and twelve digits.
        let isBridge =
            interface.hasPrefix("br-") && interface.utf8.count == 15
            && interface.dropFirst(3).allSatisfy(\.isHexDigit)
        return isBridge || innerInterfaces.contains { interface.hasPrefix($0) }
    }
}
