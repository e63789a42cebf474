package import Overlay

/// One fault that `waggle doctor` reports.
package struct Finding: Hashable, Sendable, Codable {
    /// What was checked; the names are stable.
    package enum Check: String, Hashable, Sendable, Codable {
        case engine, kernel, tools, firewall, forwarding, subnets, upstreams, disk, tables, swarm
        case quorum, node, version, clock, certificate, addresses, volumes, images
        case managerPort, gossip, vxlan, wireguard, mtu, checksums, mesh, service
    }

    package let node: String
    package let check: Check
    package let problem: String
    /// What to do, with the command.
    package let fix: String

    package init(_ node: String, _ check: Check, _ problem: String, fix: String) {
        self.node = node
        self.check = check
        self.problem = problem
        self.fix = fix
    }
}

/// Something that `waggle doctor` mentions, but that may be intended and is no fault.
package struct DoctorNote: Hashable, Sendable {
    package let node: String
    package let check: Finding.Check
    package let text: String
}

/// Something that `waggle doctor` could not check.
package struct SkippedCheck: Hashable, Sendable {
    package let node: String
    package let check: Finding.Check
    package let what: String
    package let why: String

    package init(_ node: String, _ check: Finding.Check, _ what: String, why: String) {
        self.node = node
        self.check = check
        self.what = what
        self.why = why
    }
}

// Nodes exchange the types below as JSON. A new field has to be optional, for older nodes.

/// Another node that a node has to probe.
package struct ExaminedPeer: Hashable, Sendable, Codable {
    /// Its place among all nodes of the examination.
    package var number: Int
    /// The address of gossip and sessions.
    package var address: String
    package var dataPathAddress = ""
    package var meshAddress = ""
    /// Such as `10.0.0.1:2377`; nil for a worker.
    package var managerAddress: String?
    /// Whether it has an encrypted network.
    package var encrypts = false
    /// A TCP port of the routing mesh that has to answer at its address.
    package var publishedPort: UInt16?

    package init(number: Int, address: String) {
        self.number = number
        self.address = address
    }
}

/// What a node's probes of another one have found; nil stands for a probe that was not possible.
package struct PeerResult: Hashable, Sendable, Codable {
    package enum Port: String, Hashable, Sendable, Codable {
        case open, refused, silent
    }

    package struct Path: Hashable, Sendable, Codable {
        package var fault: PathFault?
        /// The largest MTU between the nodes that works, if large packets are dropped.
        package var mtu: Int?
        /// Whether the node's own probes have failed for several seconds too.
        package var isLasting: Bool?

        package init(fault: PathFault?, mtu: Int? = nil) {
            self.fault = fault
            self.mtu = mtu
        }
    }

    package var gossipPort: Port?
    package var managerPort: Port?
    /// Its gossip port as a container of this node reaches it.
    package var forwardedPort: Port?
    package var publishedPort: Port?
    package var vxlan: Path?
    package var wireGuard: Path?
    /// Whether its datagrams have arrived at this node's gossip port.
    package var isHeardByGossip: Bool?
    /// The same at the ports of VXLAN and WireGuard.
    package var isHeardOnDataPort: Bool?
    package var isHeardOnWireGuardPort: Bool?

    package init() {}

    /// Keeps only the failures that a second probe has had too.
    mutating func confirm(by other: PeerResult) {
        for key in [\Self.gossipPort, \.managerPort, \.forwardedPort, \.publishedPort]
        where self[keyPath: key] != .open {
            self[keyPath: key] = self[keyPath: key] == nil ? nil : other[keyPath: key]
        }
        for key in [\Self.isHeardByGossip, \.isHeardOnDataPort, \.isHeardOnWireGuardPort]
        where self[keyPath: key] == false {
            self[keyPath: key] = other[keyPath: key]
        }
        for key in [\Self.vxlan, \.wireGuard] {
            guard let fault = self[keyPath: key]?.fault else { continue }
            let second = other[keyPath: key]
            self[keyPath: key] = (second?.fault ?? fault) == fault ? second : nil
        }
    }
}

/// What one node has found out about itself and others.
package struct Examination: Hashable, Sendable, Codable {
    package var machine = MachineState()
    /// By the numbers of the other nodes.
    package var peers: [Int: PeerResult] = [:]
    /// Nil from an older node.
    package var standing: ProbeStanding?

    package init() {}
}

/// Whether the probes from and to a node say anything about the network.
package struct ProbeStanding: Hashable, Sendable, Codable {
    /// Why they do not.
    package var obstacle: String?
    /// Whether its manager listens at the address that others probe.
    package var isManagerListening = false
    /// The published port that others have probed, if it has answered the node itself.
    package var publishedPort: UInt16?

    package init() {}
}
