import Base
package import Node
package import SwarmCore

/// An error as the API reports it: an HTTP status and a message for the user.
package struct DockerFault: Error, Hashable, Sendable {
    package let status: Int
    package let message: String

    package init(_ status: Int, _ message: String) {
        self.status = status
        self.message = message
    }

    /// The status and text that Docker gives for a refused command.
    package init(_ rejection: Rejection) {
        let status =
            switch rejection.kind {
            case .invalidArgument, .failedPrecondition: 400
            case .notFound: 404
            case .alreadyExists: 409
            case .permissionDenied: 403
            case .unimplemented: 501
            case .outOfSequence, .stale: 500
            }
        self.init(status, rejection.message)
    }

    /// The status and text for a command that the node has refused.
    package init(_ fault: NodeFault) {
        let status =
            switch fault.kind {
            case .invalid: 400
            case .wrongKey: 401
            case .conflict: 409
            case .failed: 500
            case .unavailable: 503
            }
        self.init(status, fault.description)
    }

    /// An object of that kind does not exist.
    static func missing(_ kind: String, _ name: String) -> DockerFault {
        DockerFault(404, "\(kind) \(name) not found")
    }

    /// The route does not exist, or not with this method.
    static let noPage = DockerFault(404, "page not found")

    /// Too few managers are connected to write to the cluster's state.
    package static let noLeader = DockerFault(
        500,
        "The swarm does not have a leader. It's possible that too few managers are online. "
            + "Make sure more than half of the managers are online."
    )
}
