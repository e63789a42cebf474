import SwarmCore
import Base
import Gossip
import GossipWire
import HTTPAPI
import Names

/// The gossip plane, as the control thread knows it.
struct GossipState: ~Copyable {
    var plane = StatusReport.Plane.off
    /// Nil without gossip.
    var service: GossipService?
    /// One sentence each.
    var problems: [Problem] = []
    /// Set while gossip runs at an address that the machine has lost.
    var lostAddress: Problem?
    var tables = TableSync(codec: .wire)
    var readers = Readers()
    /// Table changes since free memory was last given back, and when to do that next.
    var burst: (changes: Int, endsAt: Moment?) = (0, nil)

    /// Who gets the outputs of `tables`; they are called on the control thread, in order.
    struct Readers {
        var heard: (Set<IPAddress>) -> Void = { _ in }
        var peers: (Peers) -> Void = { _ in }
        var backends: (Backends) -> Void = { _ in }
        var members: () -> Void = {}
        var replaceIdentity: () -> Void = {}
        /// The commands that wait for an audit.
        var audits: [(Int?) -> Void] = []
    }
}
