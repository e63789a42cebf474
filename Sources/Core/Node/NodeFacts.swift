package import SwarmCore

/// What a node finds out about itself.
package struct NodeFacts: Sendable {
    /// The characters of a problem that managers store.
    private static let problemLengthMax = 500

    /// The machine's name and platform.
    package var machine: NodeDescription
    /// The whole description; nil until the container engine has answered.
    package var whole: NodeDescription?
    /// Why the node cannot run tasks.
    package var problem: String?
    /// The node's root certificate and the issuer of its own.
    package var tls: NodeDescription.TLS?
    /// Its whole list; nil until that is known.
    package var problems: ProblemList?
    /// Nil if they could not be read.
    package var addresses: MachineAddresses?

    package init(machine: NodeDescription) { self.machine = machine }

    /// What managers should know of the node; nil if their description stays.
    ///
    /// A node described without its CPUs and memory would lose the tasks that reserve some. With a
    /// problem, managers keep the resources that they knew.
    func description(isNew: Bool) -> NodeDescription? {
        guard var description = whole ?? (isNew || problem != nil ? machine : nil) else {
            return nil
        }
        description.problem = problem.map { String($0.prefix(Self.problemLengthMax)) }
        (description.tls, description.problems) = (tls, problems)
        return description
    }
}
