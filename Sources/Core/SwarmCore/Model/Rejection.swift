/// Why a command was rejected: one class, and every violation with the field it concerns.
package struct Rejection: Error, Hashable, Sendable {
    /// The error classes of SwarmKit; HTTP statuses and gRPC codes follow from them.
    package enum Class: UInt8, Hashable, Sendable {
        case invalidArgument = 1
        case notFound
        case alreadyExists
        case failedPrecondition
        case permissionDenied
        case unimplemented
        /// The object was written since the caller read it; `current` is its version now.
        case outOfSequence
        /// A proposal that the state has overtaken. The planner makes a new one; users never see
        /// this.
        case stale
    }

    package struct Violation: Hashable, Sendable {
        /// Such as `spec.task.container.image`; empty if the violation concerns no field.
        package let field: String
        package let message: String

        package init(field: String, message: String) {
            self.field = field
            self.message = message
        }
    }

    package let kind: Class
    package let violations: [Violation]
    package let current: Version?

    package init(_ kind: Class, _ message: String, field: String = "", current: Version? = nil) {
        self.kind = kind
        violations = [Violation(field: field, message: message)]
        self.current = current
    }

    package init(_ kind: Class, _ violations: [Violation], current: Version? = nil) {
        self.kind = kind
        self.violations = violations
        self.current = current
    }

    /// All messages on one line.
    package var message: String { violations.map(\.message).joined(separator: "; ") }

    static func missing(_ kind: String, _ id: some CustomStringConvertible) -> Rejection {
        Rejection(.notFound, "\(kind) \(id) not found")
    }

    static func stale(_ message: String) -> Rejection { Rejection(.stale, message) }

    static func outOfSequence(_ current: Version) -> Rejection {
        Rejection(.outOfSequence, "update out of sequence", current: current)
    }
}

/// The reason why a replica stops: skipping a command that it cannot apply would make its state
/// diverge.
package enum Halt: Error, Hashable, Sendable {
    /// The cluster uses rules that this build does not know.
    case rules(RulesVersion, newest: RulesVersion)
    /// A command of a newer build, or invalid bytes.
    case unknownCommand(kind: UInt64)
    case unknownField(Int)
    case malformedCommand
}

extension Halt: CustomStringConvertible {
    package var description: String {
        switch self {
        case .rules(let version, let newest):
            "the swarm uses rules version \(version.raw), and this node supports up to \(newest.raw)"
        case .unknownCommand(let kind): "a command of kind \(kind), which this build does not know"
        case .unknownField(let field):
            "a command with the field \(field), which this build does not know"
        case .malformedCommand: "a command that this build cannot read"
        }
    }
}

/// Collects the violations of a spec.
struct Violations {
    private(set) var found: [(Rejection.Class, Rejection.Violation)] = []

    mutating func add(
        _ field: String,
        _ message: String,
        _ kind: Rejection.Class = .invalidArgument
    ) {
        found.append((kind, Rejection.Violation(field: field, message: message)))
    }

    /// Throws if there are violations, with the class of the first one.
    func check() throws(Rejection) {
        guard let first = found.first else { return }
        throw Rejection(first.0, found.map(\.1))
    }
}
