/// Results of one simulated cluster: its nodes and services, its figures and its checks.
package struct ClusterReport: Sendable {
    /// A node at the end of the run.
    package struct Node: Sendable {
        package let name: String
        package let state: String
        package let availability: String
        package let tasks: Int
        package let reservedNanoCPUs: Int64
        package let reservedMemoryBytes: Int64
    }

    package struct Service: Sendable {
        package let name: String
        /// `replicated`, `global` or a job.
        package let mode: String
        package let wanted: Int
        package let running: Int
        /// `running`, `waiting` if tasks are missing, or the state of its update.
        package let state: String
        /// The fewest and the most of its tasks on any node that accepts tasks.
        package let perNode: ClosedRange<Int>
    }

    package let plan: ClusterPlan
    package let nodes: [Node]
    package let services: [Service]
    package let figures: ClusterFigures
    package let checked: [(name: String, count: Int, violations: Int)]
    package let violation: ClusterChecks.Violation?
    package let transcript: [String]
    package let timelines: [ClusterTimeline]

    package init(_ world: ClusterWorld, timelines: [ClusterTimeline] = []) {
        plan = world.plan
        nodes = world.nodeSummaries
        services = world.serviceSummaries
        figures = world.figures
        violation = world.violation
        transcript = world.violation == nil ? [] : world.transcript()
        self.timelines = timelines
        let broken = world.violation?.invariant
        checked = ClusterChecks.Invariant.allCases.map {
            ($0.rawValue, world.checks.checked[$0] ?? 0, $0 == broken ? 1 : 0)
        }
    }
}
