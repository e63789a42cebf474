package import JSONWire
package import SwarmCore

/// What the daemon does for tasks outside of the container engine.
///
/// Every function may be called again for a task for which it succeeded, also by the next run of the
/// daemon, and must then complete or leave what is there. An error is retried.
package struct AgentHooks: Sendable {
    /// The node cannot do this for any task now; the task waits and shows the reason.
    package struct NotReady: Error, CustomStringConvertible {
        package let description: String

        package init(_ description: String) { self.description = description }
    }

    /// The task can never run on this node.
    package struct Refusal: Error, CustomStringConvertible {
        package let description: String

        package init(description: String) { self.description = description }
    }

    /// What concerns no single task.
    package struct Machine: Sendable {
        /// The devices that tasks may have.
        package var devices: @Sendable () -> [String] = { [] }
        /// The ids of its processes; nil if they are not known.
        package var processes: @Sendable () -> Set<Int32>? = { nil }
        /// Gets the engine's list of the containers that are not this node's tasks, with each survey.
        package var review: @Sendable ([JSONValue], EngineClient) async -> Void = { _, _ in }
        /// The agent fills it before it lets a task be announced.
        package var exposedPorts = ExposedPorts()
        /// The engine's name for a spec's local build; throws `NotReady` until the node has it.
        package var findBuild: @Sendable (ContainerSpec, EngineClient) async throws -> String = {
            spec,
            _ in spec.image
        }
        /// Throws `NotReady` while the task must not start, as on another volume than expected.
        package var checkStart: @Sendable (SwarmTask, EngineClient) async throws -> Void = {
            _,
            _ in
        }
        /// Tells the operator of something that does not make a task fail.
        package var warn: @Sendable (String) -> Void = { _ in }
    }

    /// Whether the task uses the machine's own network, and not a namespace.
    package var isOnHost: @Sendable (SwarmTask) -> Bool
    /// Connects the namespace of a process to the task's networks and the gateway.
    ///
    /// Returns the ports of this node alone that lead to the task, with all numbers chosen.
    package var wire: @Sendable (SwarmTask, _ pid: Int32) async throws -> [PortConfig]
    /// Opens the resolver in the namespace; the task has not started yet.
    package var serve: @Sendable (SwarmTask, _ pid: Int32) async throws -> Void
    /// Opens the gate, and returns whether the process was still waiting there.
    ///
    /// `isClosed`: whether it has to be.
    package var release:
        @Sendable (SwarmTask, _ pid: Int32, _ isClosed: Bool, EngineClient) async throws -> Bool = {
            _,
            _,
            isClosed,
            _ in isClosed
        }
    /// Writes the task's secrets and configs to where the engine finds them, and returns their mounts.
    package var place: @Sendable (SwarmTask, AgentNode) async throws -> [Mount]
    /// Removes the task's files after its container was removed.
    package var clear: @Sendable (TaskID) async throws -> Void
    /// Gives the task's names to its networks; the task runs and is healthy.
    package var announce: @Sendable (SwarmTask) async throws -> Void
    /// Takes the names back; the task still runs, if it has not ended by itself.
    package var drain: @Sendable (TaskID) async throws -> Void
    /// Removes the interfaces and closes the resolver; the task has ended.
    package var unwire: @Sendable (TaskID) async throws -> Void
    /// The task's networks that the engine provides.
    package var engineNetworks: @Sendable (SwarmTask) -> [Network] = { _ in [] }
    package var machine = Machine()
    /// Changes the body that creates the task's container, for the gate and for Docker's socket.
    package var adjust: @Sendable (JSONValue, SwarmTask, EngineClient) async throws -> JSONValue = {
        body,
        _,
        _ in body
    }
    /// Completes the files of a container with a gate, just before its start.
    package var prepare: @Sendable (SwarmTask, _ container: String) async throws -> Void = { _, _ in
    }
    /// The engine has answered; `Work` learns of that afterwards.
    package var connected: @Sendable (EngineClient) async throws -> Void = { _ in }
    /// Passes on what has become of a standalone container.
    package var settled: @Sendable (TaskID, StandaloneReport) -> Void = { _, _ in }

    package init(
        isOnHost: @escaping @Sendable (SwarmTask) -> Bool = { _ in false },
        wire: @escaping @Sendable (SwarmTask, _ pid: Int32) async throws -> [PortConfig],
        serve: @escaping @Sendable (SwarmTask, _ pid: Int32) async throws -> Void,
        place: @escaping @Sendable (SwarmTask, AgentNode) async throws -> [Mount] = { _, _ in [] },
        clear: @escaping @Sendable (TaskID) async throws -> Void = { _ in },
        announce: @escaping @Sendable (SwarmTask) async throws -> Void,
        drain: @escaping @Sendable (TaskID) async throws -> Void,
        unwire: @escaping @Sendable (TaskID) async throws -> Void
    ) {
        self.isOnHost = isOnHost
        self.wire = wire
        self.serve = serve
        self.place = place
        self.clear = clear
        self.announce = announce
        self.drain = drain
        self.unwire = unwire
    }
}
