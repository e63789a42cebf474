package import JSONWire
package import SwarmCore

/// What a node does for its tasks outside of the container engine, in the order of a task's life.
///
/// Every function may be called again for a task for which it succeeded, also by the next run of the
/// daemon, and must then complete or leave what is there. An error is retried.
package protocol TaskHost: Sendable {
    /// The devices and security options that tasks may have.
    var access: HostAccess { get }
    /// The ids of the machine's processes; nil if they are not known.
    var processes: Set<Int32>? { get }
    /// The agent fills it before it lets a task be announced.
    var exposedPorts: ExposedPorts { get }

    /// The engine has answered; `Work` learns of that afterwards.
    func connected(_ engine: EngineClient) async throws
    /// Gets the engine's list of the containers that are not this node's tasks, with each survey.
    func review(_ containers: [JSONValue], _ engine: EngineClient) async
    /// The health of a container that is not a task may have changed.
    func followHealth(of container: String, _ engine: EngineClient) async
    /// A container that is not a task was created, or has changed.
    func followProjects(_ engine: EngineClient) async

    /// Passes on what has become of a standalone container.
    func settled(_ id: TaskID, _ report: StandaloneReport)
    /// Tells the operator of something that does not make a task fail.
    func warn(_ text: String)

    /// Whether the task uses the machine's own network, and not a namespace.
    func isOnHost(_ task: SwarmTask) -> Bool
    /// The task's networks that the engine provides.
    func engineNetworks(_ task: SwarmTask) -> [Network]
    /// The engine's name for a spec's local build; throws `TaskNotReady` until the node has it.
    func findBuild(_ spec: ContainerSpec, _ engine: EngineClient) async throws -> String
    /// The same for an image that is pulled, and copied as one of these builds if that fails.
    func findImage(
        _ spec: ContainerSpec,
        orCopyOf builds: [ImageBuild],
        _ engine: EngineClient,
        pull: () async throws -> Void
    ) async throws -> String
    /// Runs `pull`, and remembers an image that it brings.
    func recordPull(
        of image: String,
        _ engine: EngineClient,
        pull: () async throws -> Void
    ) async throws

    /// Throws `TaskNotReady` while the task must not start, as on another volume than expected.
    func checkStart(_ task: SwarmTask, _ engine: EngineClient) async throws
    /// Writes the task's secrets and configs to where the engine finds them, and returns their mounts.
    func place(_ task: SwarmTask) async throws -> [Mount]
    /// The last start of a container before this task got it; nil until that is noted.
    func lastStart(before task: SwarmTask) async throws -> String?
    /// Notes that time, so that it outlasts a crash.
    func note(lastStart: String, before task: SwarmTask) async throws
    /// Changes the body that creates the task's container, for the gate and for Docker's socket.
    func adjust(
        _ body: JSONValue,
        _ task: SwarmTask,
        _ engine: EngineClient
    ) async throws -> JSONValue
    /// Completes the files of a container with a gate, just before its start.
    func prepare(_ task: SwarmTask, _ container: String, _ engine: EngineClient) async throws
    /// Connects the namespace of a process, and returns the ports of this node alone that lead to it.
    func wire(_ task: SwarmTask, _ pid: Int32) async throws -> [PortConfig]
    /// Opens the resolver in the namespace; the task has not started yet.
    func serve(_ task: SwarmTask, _ pid: Int32) async throws
    /// Opens the gate, and returns whether the process was waiting there; `isClosed`: it has to be.
    func release(
        _ task: SwarmTask,
        _ pid: Int32,
        _ isClosed: Bool,
        _ engine: EngineClient
    ) async throws -> Bool
    /// Gives the task's names to its networks; the task runs and is healthy.
    func announce(_ task: SwarmTask) async throws
    /// Whether a container's first process has exited.
    func hasEnded(_ pid: Int32) -> Bool
    /// Takes the names back; the task still runs, if it has not ended by itself.
    func drain(_ task: TaskID) async throws
    /// Removes the interfaces and closes the resolver; the task has ended.
    func unwire(_ task: TaskID) async throws
    /// Deletes what the secrets and configs of an ended container hold.
    func empty(_ task: TaskID) async throws
    /// Removes the task's files after its container was removed.
    func clear(_ task: TaskID) async throws
}

/// The node cannot do this for any task now; the task waits and shows the reason.
package struct TaskNotReady: Error, CustomStringConvertible {
    package let description: String

    /// Takes the reason.
    package init(_ description: String) { self.description = description }
}

/// The task can never run on this node.
package struct TaskRefusal: Error, CustomStringConvertible {
    package let description: String

    /// Takes the reason.
    package init(description: String) { self.description = description }
}
