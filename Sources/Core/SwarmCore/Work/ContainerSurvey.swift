/// All containers of the container engine at one moment.
///
/// dockerd drops events that a client reads too slowly, and leaves the stream open. So `Work`
/// compares what it knows with a survey from time to time. A survey may be older than the newest
/// event; a difference therefore only makes `Work` inspect the container.
package struct ContainerSurvey: Hashable, Sendable {
    /// What the engine's list shows of a container.
    package enum Condition: Hashable, Sendable {
        /// Created, or exited.
        case stopped
        case running
        case unhealthy
        case paused

        /// The condition of a container in this state.
        package init(_ state: ContainerSight.State) {
            switch state {
            case .created, .exited: self = .stopped
            case .running(_, .unhealthy): self = .unhealthy
            case .running(_, .paused): self = .paused
            case .running: self = .running
            }
        }
    }

    /// The containers of this node's tasks.
    package var own: [Work.ListedContainer] = []
    /// The condition of every container, by its id.
    package var conditions: [String: Condition] = [:]
    /// The ids of the machine's processes, which tell of a restart; nil if they are not known.
    package var processes: Set<Int32>?

    /// Creates a survey without containers.
    package init() {}

    /// Whether an event about a container may have been lost.
    func contradicts(_ known: TaskRun.Known) -> Bool {
        guard let sight = known.sight else { return false }
        // The list does not say reliably when a container has become healthy.
        if case .running(_, .starting) = sight.state { return true }
        if let pid = sight.pid, processes?.contains(pid) == false { return true }
        return conditions[sight.id] != Condition(sight.state)
    }
}
