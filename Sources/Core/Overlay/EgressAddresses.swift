import Base

/// Chooses the containers' addresses on the gateway bridge.
///
/// A container keeps the address that its port in the kernel shows, so a daemon that starts again
/// needs no other memory.
struct EgressAddresses {
    private let gateway: GatewayBridge
    private var kept: [OverlayID: IPv4Address] = [:]
    private var taken: Set<IPv4Address>
    private var next: UInt32
    private let last: UInt32

    init(_ gateway: GatewayBridge, _ containers: [AttachedContainer], _ view: KernelView) {
        self.gateway = gateway
        let size = UInt32(1) << UInt32(32 - gateway.address.prefixBits)
        next = gateway.address.address.value + 1
        // The first address of the block names it, the last one reaches all interfaces.
        last = gateway.address.address.value - 1 + size - 2
        taken = Set(containers.compactMap(\.egress)).union([gateway.address.address])
        for name in view.node.keys.sorted() {
            guard let mark = view.node[name]?.legMark, OverlayLayout.isPort(name, in: .node),
                mark.address.subnet == gateway.address.subnet,
                taken.insert(mark.address.address).inserted
            else { continue }
            kept[mark.container] = mark.address.address
        }
    }

    /// The container's address; nil if none is free.
    mutating func take(for container: AttachedContainer) -> InterfaceIP? {
        if let address = container.egress ?? kept[container.id] { return interface(address) }
        while next <= last {
            let address = IPv4Address(next)
            next += 1
            if taken.insert(address).inserted { return interface(address) }
        }
        return nil
    }

    private func interface(_ address: IPv4Address) -> InterfaceIP? {
        InterfaceIP(address, prefixBits: gateway.address.prefixBits)
    }
}
