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

extension [Remark] {
    /// With one note in place of those that each of several services has alike.
    func merged(forAll count: Int) -> [Remark] {
        let common = map { own in
            own.kind == .note && own.subject.hasPrefix("service ")
                ? Remark(kind: .note, subject: "all services", key: own.key, text: own.text) : own
        }
        let counts = Dictionary(common.map { ($0, 1) }, uniquingKeysWith: +)
        var seen: Set<Remark> = []
        return zip(self, common).map { count > 1 && counts[$1] == count ? $1 : $0 }
            .filter { seen.insert($0).inserted }
    }
}
