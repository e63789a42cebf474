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

    /// Whether the task uses the machine's own network, and not a namespace.
    package var isOnHost: @Sendable (SwarmTask) -> Bool
    /// Connects the namespace of a process to the task's networks and the gateway.
    ///
    /// Returns the ports of this node alone that lead to the task, with all numbers chosen.
    package var wire: @Sendable (SwarmTask, _ pid: Int32) async throws -> [PortConfig]
    /// Opens the resolver in the namespace; the task has not started yet.
    package var serve: @Sendable (SwarmTask, _ pid: Int32) async throws -> Void
    /// Writes the task's secrets, configs and the given files to where the engine finds them, and
    /// returns their mounts.
    package var place:
        @Sendable (SwarmTask, AgentNode, [ContainerFile], OwnerMap) async throws -> [Mount]
    /// Removes the task's secrets and configs after its container was removed.
    package var clear: @Sendable (TaskID) async throws -> Void
    /// Gives the task's names to its networks; the task runs and is healthy.
    package var announce: @Sendable (SwarmTask) async throws -> Void
    /// Takes the names back; the task still runs, if it has not ended by itself.
    package var drain: @Sendable (TaskID) async throws -> Void
    /// Removes the interfaces and closes the resolver; the task has ended.
    package var unwire: @Sendable (TaskID) async throws -> Void
    /// The task's networks that the engine provides.
    package var engineNetworks: @Sendable (SwarmTask) -> [Network] = { _ in [] }
    /// The devices that tasks may have.
    package var devices: @Sendable () -> [String] = { [] }
    /// Tells the operator of something that does not make a task fail.
    package var warn: @Sendable (String) -> Void = { _ in }
    /// Changes the body that creates the task's container, for mounts of Docker's socket.
    package var adjust: @Sendable (JSONValue, SwarmTask) -> JSONValue = { body, _ in body }
    /// Gives the task's own names to its networks, just before its container starts.
    package var introduce: @Sendable (SwarmTask) async throws -> Void = { _ in }
    /// The engine has answered; `Work` learns of that afterwards.
    package var connected: @Sendable (EngineClient) async throws -> Void = { _ in }
    /// Passes on what has become of a standalone container.
    package var settled: @Sendable (TaskID, StandaloneReport) -> Void = { _, _ in }

    package init(
        isOnHost: @escaping @Sendable (SwarmTask) -> Bool = { _ in false },
        wire: @escaping @Sendable (SwarmTask, _ pid: Int32) async throws -> [PortConfig],
        serve: @escaping @Sendable (SwarmTask, _ pid: Int32) async throws -> Void,
        place:
            @escaping @Sendable (SwarmTask, AgentNode, [ContainerFile], OwnerMap) async throws ->
            [Mount] =
            { _, _, _, _ in [] },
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
