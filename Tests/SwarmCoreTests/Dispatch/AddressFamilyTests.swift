import Base
import SwarmCore
import Testing

@Suite("Nodes with addresses of two families")
struct AddressFamilyTests {
    @Test(
        "a node names those of the other family, until they are down",
        arguments: [
            ("192.0.2.1", "fd00::2", NodePeer.Presence.up, true),
            ("fd00::1", "192.0.2.2", .unknown, true),
            ("192.0.2.1", "fd00::2", .down, false), ("fd00::1", "fd00::2", .up, false),
        ]
    )
    func problem(own: String, other: String, presence: NodePeer.Presence, isListed: Bool) throws {
        var (peer, change, assignment) = (
            NodePeer(address: other), AssignmentChange(), Assignment()
        )
        (peer.name, peer.presence) = ("node2", presence)
        change.peers = [peer]
        assignment.apply(change)
        let problem = assignment.familyProblem(at: try #require(IPAddress(own)))
        #expect(
            problem.map { "\($0)".contains("cannot reach those on node2") }
                == (isListed ? true : nil)
        )
    }
}
