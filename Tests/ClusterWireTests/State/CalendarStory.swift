import SwarmCore

/// What `fixtures/cluster/5` has added to a node's description.
enum CalendarStory {
    static var description: NodeDescription {
        var (description, entry) = (Full.description("beta"), ProblemList.Entry("in use"))
        (entry.port, entry.task) = (80, TaskID("task"))
        description.problems = ProblemList([entry])
        return description
    }
}
