package import Base

/// This node's end of the VXLAN tunnels to other nodes.
package struct TunnelEnd: Hashable, Sendable {
    /// The address that other nodes send to.
    package let address: IPAddress
    /// The UDP port, the same on all nodes.
    package let port: UInt16
    /// The MTU of the interface with the address; nil if a router translates the address.
    package let mtu: Int?
    /// The largest packet of a container that one packet of the node can carry, in bytes.
    package internal(set) var payload: Int

    /// The headers of Ethernet, VXLAN, UDP and IPv4, in bytes.
    package static let overhead = 50

    package init(address: IPAddress, port: UInt16, mtu: Int?) {
        self.address = address
        self.port = port
        self.mtu = mtu
        payload = (mtu ?? 1500) - Self.overhead - address.longerHeader
    }

    /// The UDP port of encrypted networks.
    package var wireGuardPort: UInt16 { port &- 1 }

    /// Why WireGuard's interface cannot have the 1280 bytes that IPv6 needs.
    package var obstacleToEncryption: Complaint? {
        let least = 1280 + Encryption.overhead + address.longerHeader
        guard address.isV6, let mtu, mtu < least else { return nil }
        return
            "raise the MTU of the interface with \(address) from \(mtu) to at least \(least), or use IPv4"
    }
}

/// An interface of a container on another node.
package struct OverlayPeer: Hashable, Sendable {
    package let address: IPv4Address
    package let hardware: HardwareAddress
    /// The other node's address for tunnels.
    package let node: IPAddress

    /// Returns nil for an address that no single interface can have.
    ///
    /// `hardware`: nil for the one that follows from the address.
    package init?(address: IPv4Address, hardware: HardwareAddress? = nil, node: IPAddress) {
        self.address = address
        self.hardware = hardware ?? HardwareAddress(of: address)
        self.node = node
        guard self.hardware.isUnicast, IPAddress.v4(address).isUnicast, node.isUnicast
        else { return nil }
    }
}

extension IPAddress {
    /// The bytes that its family adds to each header of IPv4.
    package var longerHeader: Int { isV6 ? 20 : 0 }

    fileprivate var isUnicast: Bool {
        switch self {
        case .v4(let address): (1..<224).contains(address.value >> 24)
        case .v6(let address): (1..<255).contains(address.high >> 56)
        }
    }
}

/// What a tunnel knows of containers on other nodes.
package struct TunnelRows: Hashable, Sendable {
    /// The node that has each hardware address, by the node's address for tunnels.
    package var nodes: [HardwareAddress: IPAddress] = [:]
    /// The answers to containers that ask for a hardware address.
    package var neighbours: [IPv4Address: HardwareAddress] = [:]

    package init() {}
}

/// The frames that the node takes from tunnels: none of hosts that are not in the swarm, and none of
/// containers, which reach other nodes under their node's address.
package struct TunnelGuard: Hashable, Sendable {
    /// The only address at which frames arrive; nil if a router translates it.
    package let address: IPAddress?
    package let isV6: Bool
    package let port: UInt16
    /// VXLAN numbers of this node's networks, in ascending order; others are not ours to judge.
    package let numbers: [UInt32]
}
