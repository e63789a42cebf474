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
    /// Nil if the node has not answered.
    package var examination: Examination?
    /// Nil unless gossip hears it.
    package var gossip: GossipNote?
    /// How far its clock is ahead of the manager's, in seconds.
    package var clockOffset: Int64 = 0

    package init(id: NodeID, name: String, address: String) {
        self.id = id
        self.name = name
        self.address = address
    }

    var machine: MachineState { examination?.machine ?? MachineState() }

    /// Why a failed probe from it or to it would prove nothing; nil if it is up, ready and at its address.
    var obstacle: String? {
        guard let examination else { return "it has not answered" }
        if machine.known.contains(where: { $0.check == .addresses }) {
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
        gossip = second.gossip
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

/// What a node tells others by gossip, which works while it cannot reach port 2377.
package struct GossipNote: Hashable, Sendable {
    /// Gossip has room for some hundred bytes about a member.
    private static let bytesMax = 200

    /// The managers whose port fails its probes while their gossip port answers.
    package var closedManagers: [SocketEndpoint]

    package init(closedManagers: [SocketEndpoint] = []) { self.closedManagers = closedManagers }

    /// Reads a length and the addresses, separated by spaces; ignores what follows.
    package init(_ bytes: ArraySlice<UInt8>) {
        let text = String(decoding: bytes.dropFirst().prefix(Int(bytes.first ?? 0)), as: UTF8.self)
        closedManagers = text.split(separator: " ").compactMap { SocketEndpoint($0) }
    }

    /// Empty for an empty note.
    package var bytes: [UInt8] {
        var text: [UInt8] = []
        for word in closedManagers.map({ "\($0) ".utf8 })
        where text.count + word.count <= Self.bytesMax { text += word }
        return text.isEmpty ? [] : [UInt8(text.count)] + text
    }
}
