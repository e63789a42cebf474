/// Why a standalone container cannot run on the swarm's networks.
package struct StandaloneProblem: Hashable, Sendable {
    /// Decides the HTTP status of the answer to a start.
    package enum Cause: Hashable, Sendable {
        /// The managers have refused one of its networks.
        case network(NetworkRefusal)
        /// Its program cannot be started.
        case program
        case other
    }

    package let cause: Cause
    package let message: String

    package init(_ cause: Cause, _ message: String) {
        self.cause = cause
        self.message = message
    }

    /// The problem that managers state in the status of a rejected attachment.
    init(refusal message: String) {
        self.init(NetworkRefusal(message: message).map(Cause.network) ?? .other, message)
    }
}
