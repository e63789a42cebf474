package import Base
package import SwarmCore

/// What the manager that runs `waggle doctor` has learned about one node.
package struct ExaminedNode: Sendable {
    package let id: NodeID
    package let name: String
    package let address: String
    /// Nil for a worker.
    package var managerEndpoint: SocketEndpoint?
    /// Whether the leader has marked it as down.
    package var isDown = false
    /// Whether it is a drained worker, which may be switched off.
    package var isSpare = false
    /// Nil if the node has not answered.
    package var examination: Examination?
    /// The problems that it has last told its managers.
    package var listed: [Problem] = []
    /// Nil unless gossip hears it.
    package var gossip: GossipNote?
    /// How far its clock is ahead of the manager's, in seconds.
    package var clockOffset: Int64 = 0
    /// The volumes and folders whose home it is.
    package var volumes: [String] = []
    /// Whether it has failed to answer twice; nil after one attempt.
    private(set) var staysSilent: Bool?

    package init(id: NodeID, name: String, address: String) {
        self.id = id
        self.name = name
        self.address = address
    }

    var machine: MachineState { examination?.machine ?? MachineState() }

    /// Why a failed probe from it or to it would prove nothing; nil if it is up, ready and at its address.
    var obstacle: String? {
        guard let examination else { return "it has not answered" }
        if machine.lacksAddress ?? machine.known.contains(where: { $0.check == .addresses }) {
            return "it does not have its address"
        }
        guard let standing = examination.standing else { return "it runs an older Waggle" }
        return standing.obstacle
    }

    /// The command that removes it from the swarm; names need not be unique.
    var removal: String {
        (managerEndpoint == nil ? "" : "docker node demote \(id) && ")
            + "docker node rm --force \(id)"
    }

    /// Keeps only the failures that a second examination has had too.
    package mutating func confirm(by second: ExaminedNode) {
        (gossip, isDown) = (second.gossip, second.isDown)
        if examination == nil { staysSilent = second.examination == nil }
        guard var first = examination, obstacle == nil else { return }
        first.standing?.obstacle = second.obstacle
        if first.standing != second.examination?.standing {
            first.standing?.publishedPort = nil
            first.standing?.isManagerListening = false
        }
        for number in first.peers.keys.sorted() {
            first.peers[number]?.confirm(by: second.examination?.peers[number] ?? PeerResult())
        }
        examination = first
    }
}
