package import Base
package import SwarmCore

/// What the node that answers knows about itself.
package struct DockerNode: Sendable {
    /// The node's part in a swarm.
    package enum Membership: Hashable, Sendable {
        case inactive
        /// Joins, or starts as a member; the text says what it waits for.
        case pending(String)
        case worker
        case manager
        /// The keys are encrypted until an operator enters the unlock key.
        case locked
    }

    /// A manager as this node sees it.
    package struct Manager: Hashable, Sendable {
        package var id: NodeID
        /// Where it can be joined, such as `10.0.0.1:2377`.
        package var address: String
        package var isLeader: Bool
        package var isReachable: Bool

        package init(id: NodeID, address: String, isLeader: Bool, isReachable: Bool) {
            self.id = id
            self.address = address
            self.isLeader = isLeader
            self.isReachable = isReachable
        }
    }

    /// The machine and the programs on it.
    package struct Machine: Hashable, Sendable {
        package var name = ""
        /// The daemon's version.
        package var version = ""
        package var operatingSystem = ""
        package var kernel = ""
        /// As Docker names it, such as `amd64`.
        package var architecture = ""
        package var cpuCount = 0
        package var memoryBytes: Int64 = 0
        /// The version of the container engine; empty without one.
        package var engineVersion = ""
        /// The newest version of the API that the node serves.
        package var apiVersion = DockerVersion.newest
        /// Why the container engine cannot be used.
        package var engineProblem = ""
        /// Headers by which the engine tells clients of its features, such as `Builder-Version`.
        package var engineHeaders: [DockerReply.Header] = []

        package init() {}

        /// As a node's description has it.
        package var platform: Platform {
            var platform = Platform()
            platform.architecture = architecture
            platform.os = "linux"
            return platform
        }
    }

    package var membership = Membership.inactive
    /// Why this node hears no manager, or none takes it for one; empty if all is well.
    package var problem = ""
    /// Why this member cannot run tasks; empty if it can.
    package var taskProblem = ""
    /// The destinations of the machine's routes; only a new network needs them.
    package var routes: [CIDR] = []
    /// Whether new overlays are encrypted, and where WireGuard's port is closed; only a new network needs them.
    package var encryption: (isDefault: Bool, closedPort: Complaint?) = (false, nil)
    /// The node's other problems; only `docker info` needs it.
    package var problems: [String] = []
    package var id: NodeID?
    /// The address that other nodes use for this one, without a port.
    package var address = ""
    /// Includes this node if it is one.
    package var managers: [Manager] = []
    /// The swarm's root certificate and its issuer, as nodes report theirs.
    package var authority: NodeDescription.TLS?
    package var machine = Machine()
    package var containers = LocalContainers()
    /// The node's directories that have the engine's own socket, such as `/run`.
    package var socketDirectories: [String] = []
    /// The answer to the request's `ImageQuestion`; nil if the engine has no such image.
    package var image: ManagerImage?
    /// The file of a time zone such as `Europe/Berlin`; nil if the machine does not know it.
    package var zoneFile: @Sendable (String) -> [UInt8]? = { _ in nil }

    package init() {}

    /// Whether a leader is known that can write to the cluster's state.
    package var hasLeader: Bool { managers.contains { $0.isLeader } }
    var reachableCount: Int { managers.count { $0.isReachable } }

    /// Throws: `DockerFault` unless this node has the cluster's state.
    package func checkManager() throws(DockerFault) {
        switch membership {
        case .manager: return
        case .inactive: throw Self.noManager
        case .worker:
            throw DockerFault(
                503,
                "This node is not a swarm manager. Worker nodes can't be used to view or modify "
                    + "cluster state. Please run this command on a manager node or promote the "
                    + "current node to a manager."
            )
        case .pending(let reason):
            throw DockerFault(
                503,
                "This node is not a swarm manager. Manager is being prepared or has trouble "
                    + "connecting to the cluster: \(reason)"
            )
        case .locked: throw DockerFault(503, Self.lockedText)
        }
    }

    /// Throws: `DockerFault` unless this node can write to the cluster's state.
    func checkWriter() throws(DockerFault) {
        try checkManager()
        if !hasLeader { throw .noLeader }
    }

    static let noManager = DockerFault(
        503,
        "This node is not a swarm manager. Use \"docker swarm init\" or \"docker swarm join\" to "
            + "connect this node to swarm and try again."
    )
    static let lockedText =
        "Swarm is encrypted and needs to be unlocked before it can be used. "
        + "Please use \"docker swarm unlock\" to unlock it."
}
