/// What a user is told about one key of a project.
package struct Remark: Hashable, Sendable, CustomStringConvertible {
    /// What follows from it.
    package enum Kind: Sendable {
        /// The key differs from Compose, and the deploy goes on.
        case note
        /// The stack is right, but something on the machine or in the swarm is in its way.
        case obstacle
        /// No stack has the key's meaning.
        case refusal
    }

    package let kind: Kind
    /// Such as `service web`.
    package let subject: String
    /// Empty if it concerns the whole subject.
    package let key: String
    let text: String

    /// One line, unless it ends with lines for the user's file.
    package var description: String {
        [subject, key, text].filter { $0 != "" }.joined(separator: ": ")
    }
}
