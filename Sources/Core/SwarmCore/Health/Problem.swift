package import Base

/// One entry of a node's list, which `waggle status`, `docker info`, the metrics, the doctor and the page show.
///
/// Code decides by the kind, the port and the task. The words are only for people.
package struct Problem: Hashable, Sendable {
    /// In the order of the list; the names are stored.
    package enum Kind: String, CaseIterable, Sendable {
        case lostAddress, resolverRules, sandbox, noUpstreams, gossip, silentGossip, configuration,
            zone
        /// With one of these three, the node runs no tasks.
        case noEngine, noNetworking, noDisk
        case disk, subnets, kernel, firewall, port, path, membership, session, certificate, step,
            quorum, gate
        /// These follow from the swarm's state.
        case unmovedNode, lostBuild, volume, fullNetwork, encryption
        /// The checks of each minute find these.
        case upstreams, tools, tables, engine, loss
        /// These are problems of a service, and not of the node.
        case listener, failedName
        /// Also the problems of another version of Waggle.
        case other

        package var stopsTasks: Bool { [.noEngine, .noNetworking, .noDisk].contains(self) }
    }

    /// The problem of a manager that knows no leader.
    package static let noQuorum = Problem(.quorum, "the swarm has lost its quorum")

    /// Kept as a name, so that a new kind needs no new rules; empty before rules 8.
    package var kindName: String
    package var complaint: Complaint
    /// The published port that it concerns, or 0.
    ///
    /// Without a port or a task it concerns all services on the node.
    package var port: UInt32
    package var task: TaskID?
    /// Set if managers have to list it at that service, and not at the node.
    package var service: ServiceID?
    /// The name that fails.
    package var name = ""

    /// `fix` follows any that the cause has.
    package init(
        _ kind: Kind,
        _ cause: Complaint,
        fix: String = "",
        port: UInt16 = 0,
        task: TaskID? = nil
    ) {
        (kindName, complaint) = (kind.rawValue, Complaint(cause, fix: fix))
        (self.port, self.task) = (UInt32(port), task)
    }

    package var kind: Kind { Kind(rawValue: kindName) ?? .other }

    /// For people.
    package var text: String { complaint.description }
}
