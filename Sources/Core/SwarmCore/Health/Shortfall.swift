/// A lasting difference between what was asked of a swarm and what runs.
package struct Shortfall: Hashable, Sendable {
    /// The metrics show the names, so they are stable.
    package enum Kind: String, Hashable, Sendable {
        /// Tasks end again and again.
        case crashing
        /// Nodes cannot prepare the tasks, as without their image.
        case rejected
        /// A task has failed or a server has exited, and its restart policy allows no other.
        case stopped
        /// A task fails its health check, and goes on running.
        case unhealthy
        /// No node or address fits.
        case unplaced
        /// Tasks wait for their volumes.
        case data
        /// Tasks wait for a service that does not start.
        case order
        case node
        case update
        case job
        case unknown
        case paused
        /// A task has a privilege or a device that its node no longer allows.
        case permission
        /// Nothing listens where a published port leads.
        case port
        /// A task keeps asking for a service on another network.
        case name
    }

    /// What falls short, by its name.
    package enum Subject: Hashable, Sendable {
        case service(String)
        case node(String)
    }

    /// How long a difference lasts before it counts.
    static let patience = Duration.seconds(60)

    package let subject: Subject
    package let kind: Kind
    /// A sentence that names the subject.
    package let cause: String
    /// What to do, with the command.
    package let fix: String

    /// Nil for a node.
    package var service: String? {
        if case .service(let name) = subject { name } else { nil }
    }

    /// For people.
    package var text: String { "\(cause); \(fix)" }
}

extension ClusterState {
    /// Compares what was asked with what runs, at the swarm's time.
    package func shortfalls(at time: Timestamp) -> [Shortfall] {
        var shortfalls = Shortfalls(state: self, time: time)
        let services = allServices.filter { !$0.isPendingDelete }.sorted { $0.name < $1.name }
        let reports = reportsOfServices
        return downNodes(at: time)
            + services.flatMap { shortfalls.all(of: $0, reports: reports[$0.id] ?? []) }
    }

    /// A drained node may be switched off.
    private func downNodes(at time: Timestamp) -> [Shortfall] {
        allNodes.filter {
            $0.status.state == .down && $0.spec.availability != .drain
                && $0.stateSince.advanced(by: Shortfall.patience) <= time
        }
        .map { node in
            Shortfall(
                subject: .node(node.callName),
                kind: .node,
                cause: "node \(node.callName) is down",
                fix: "start it, or if it is gone for good, run 'docker node rm \(node.id)'"
            )
        }
    }
}
