package import Base
import LinuxSystem

/// What was wrong with gossip's files at its start; each entry ends with its cause.
package struct StartProblems: Sendable {
    /// The number that could not be stored, and why.
    package var incarnation: (number: UInt32, why: String)?
    var lacksTimes = false

    /// Begins without a problem.
    package init() {}

    /// Tries the write again, and reads what may have been written since.
    package mutating func review(_ files: GossipFiles) {
        if let incarnation, (try? files.keep(incarnation: incarnation.number)) != nil {
            self.incarnation = nil
        }
        if lacksTimes { lacksTimes = files.times() == nil }
    }

    /// What is still wrong.
    package var complaints: [Complaint] {
        let times =
            Complaint(
                "gossip.times in the state directory cannot be read",
                fix: "changes from this node are delayed until it has caught up"
            )
        return [
            incarnation.map { "gossip: cannot store the incarnation number: \($0.why)" },
            lacksTimes ? times : nil,
        ].compactMap(\.self)
    }
}
