package import Base
package import Names
package import Node

/// What the doctor reads of a node beside its part in the swarm.
package protocol ExaminedHost: Sendable {
    /// The kernel, the tools, the firewall and these directories' disks; it may block.
    func readMachine(directories: [String], address: IPAddress?) -> MachineState
    /// `overlay.gatewaySubnet`.
    var gatewaySubnet: CIDR? { get }
    /// The servers to which the resolver forwards queries.
    func upstreams() async -> UpstreamRoutes
    /// The members that are alive, by their addresses; nil unless the swarm's gossip runs.
    func gossipMembers() async -> [IPAddress: GossipNote]?
}
