package import Base
package import Raft
package import SwarmCore

/// A node's membership in a swarm, as it is stored.
package struct Member: Hashable, Sendable {
    package var identity: NodeIdentity
    /// The role in the node's certificate.
    package var role: NodeRole
    /// Where other nodes reach this one, such as `10.0.0.1:2377`.
    package var address: String
    /// Where a manager listens; nil to follow the configuration.
    package var listen: SocketEndpoint?
    /// Where other nodes send the containers' traffic; nil for `address`.
    package var dataPath: IPAddress?
    /// Whether the operator chose the address; otherwise it follows the machine's.
    package var isAddressChosen = true
    /// Those of `addresses` that the machine has had; a router translates the others.
    package var localAddresses: [IPAddress] = []
    /// The managers that the node joined; empty for the one that created the swarm.
    package var managers: [String] = []

    package init(identity: NodeIdentity, role: NodeRole, address: String) {
        self.identity = identity
        self.role = role
        self.address = address
    }

    package var id: NodeID { identity.node }
    package var isManager: Bool { role == .manager }
    /// Whether the private key is missing, because it needs the swarm's unlock key.
    package var isLocked: Bool { identity.key.isEmpty }
    /// The address without its port.
    package var host: IPAddress? { SocketEndpoint(address)?.address }
    /// This node's end of the tunnels between containers.
    package var tunnel: IPAddress? { dataPath ?? host }
    /// The addresses at which other machines reach this node.
    package var addresses: [IPAddress] {
        [host, dataPath == host ? nil : dataPath].compactMap { $0 }.filter { !$0.isLoopback }
    }
}

/// The log that managers continue, and one manager's place in it.
package struct LogIdentity: Hashable, Sendable {
    package var raftID: RaftID
    package var consensus: ClusterIdentity

    package init(raftID: RaftID, consensus: ClusterIdentity) {
        self.raftID = raftID
        self.consensus = consensus
    }
}

/// What managers want of a node, and what it needs to know for that.
package struct NodeOrders: Sendable {
    /// Nil until the node's tasks are known.
    package var assignment: Assignment?
    /// Nil until the swarm is known.
    package var swarm: Welcome?
    /// Whether managers may have replaced the node's tasks, since it reaches none of them.
    package var isIsolated = false
    /// Why the node is no longer a member.
    package var removal: Complaint?
    /// Why the node has no session with a manager.
    package var trouble: Complaint?

    package init() {}
}
