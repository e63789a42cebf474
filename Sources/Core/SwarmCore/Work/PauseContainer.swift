/// A container that holds the network namespace of a task or a standalone container.
///
/// Earlier versions created one for each. They stay in use until their user is replaced. Each room
/// has its code for them in a file whose name begins with `Pause`.
package enum PauseContainer {
    /// The label of all of them.
    package static let label = "waggle.network-container"
    /// The label with the settings of a standalone container.
    package static let standaloneLabel = "waggle.plain-container"
    /// Their program, which only waits.
    package static let program = "/pause"
    private static let prefix = "waggle-net-"

    /// The name of a task's pause container.
    package static func name(of task: TaskID) -> String { "\(prefix)\(task)" }

    /// The task of a pause container with that name.
    package static func task(named name: String) -> TaskID? {
        let name = name.drop { $0 == "/" }
        return name.hasPrefix(prefix) ? TaskID(name.dropFirst(prefix.count)) : nil
    }

    /// The hostname of a task that has one, if its service sets none.
    package static func hostname(of task: TaskID) -> String { String("\(task)".prefix(12)) }
}

extension TaskRun {
    /// Removes the containers of a task that has not started, so that it gets one with a gate.
    mutating func stepWithoutPause() -> Work.Step? {
        guard let holder = pause.id, container.sight?.isRunning != true else { return nil }
        if let id = container.id { return .removeContainer(id) }
        return ties == Ties() ? .removePause(holder) : .unwire
    }

    /// Writes the hostname that a pause container has given to a task into its specification.
    func addPauseHostname(to task: inout SwarmTask) {
        guard pause != .none, var spec, spec.hostname.isEmpty else { return }
        var template = task.template.value
        spec.hostname = PauseContainer.hostname(of: id)
        template.spec.runtime = .container(spec)
        task.template = Shared(template)
    }
}

extension StandaloneRun {
    /// Why the container can never start again; nil if it can.
    var pauseProblem: String? {
        guard task.pause != nil, pause == .none, container.sight?.isRunning != true else {
            return nil
        }
        return "its pause container was removed; create the container again"
    }

    /// Starts the pause container before the user's; one that runs on keeps the old namespace.
    var stepToStartPause: Work.Step? {
        guard let id = task.pause, pause.sight?.isRunning != true,
            container.sight?.isRunning != true
        else { return nil }
        return .start(container: id)
    }

    /// Stops the pause container after the user's, or removes it with that one.
    var stepToEndPause: Work.Step? {
        guard let id = task.pause, let sight = pause.sight else { return nil }
        if isGone { return .removePause(id) }
        return sight.isRunning ? .stop(container: id, graceSeconds: 0) : nil
    }
}
