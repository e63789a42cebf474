import Node
import Configuration
import NameServer
import SwarmCore
import Base
import Gossip
import GossipWire
import HTTPAPI
import Names

/// The gossip plane, as the control thread knows it.
struct GossipState: ~Copyable {
    var status = GossipLifecycle.Status()
    /// Nil without gossip.
    var service: GossipService?
    /// Those of the service at its last event.
    var problems: [Problem] = []
    var tables = TableSync(codec: .wire)
    var readers = Readers()
    /// Whether queries may still be waiting for the tables after the daemon's start.
    private var holdsQueries = false
    /// Table changes since free memory was last given back, and when to do that next.
    var burst: (changes: Int, endsAt: Moment?) = (0, nil)

    var plane: StatusReport.Plane { service != nil ? .serving : status.hasFailed ? .failed : .off }

    /// Lets queries wait until remembered members have sent their names; a client would believe a denial.
    ///
    /// `isMember`: of a swarm.
    mutating func holdQueries(
        of server: NameServer,
        _ configuration: Configuration,
        isMember: Bool,
        at start: Moment
    ) {
        let files = GossipFiles(directory: configuration.stateDirectory)
        let hasTables = configuration.gossip?.delegate == .networkdb
        let returns = files.hasJoined || configuration.gossip?.join.isEmpty == false
        guard isMember || hasTables && returns, !files.members().isEmpty else { return }
        holdsQueries = true
        // A client asks again after 5 s.
        server.hold(until: start.advanced(milliseconds: 4000))
    }

    /// Ends that once all tables have arrived.
    mutating func releaseQueries(of server: NameServer) {
        guard holdsQueries, tables.hasCaughtUp || status.isLockedOut else { return }
        holdsQueries = false
        server.hold(until: nil)
    }

    /// Who gets the outputs of `tables`; they are called on the control thread, in order.
    struct Readers {
        var heard: (Set<IPAddress>) -> Void = { _ in }
        var destinations: (Peers?, Backends?) -> Void = { _, _ in }
        var members: () -> Void = {}
        var replaceIdentity: () -> Void = {}
        /// The commands that wait for an audit.
        var audits: [(Int?) -> Void] = []
    }
}
