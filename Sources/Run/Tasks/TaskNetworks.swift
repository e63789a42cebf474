package import Agent
package import DataPlane
package import Node
package import Overlay
package import SwarmCore

/// What only the kernel and the name server can do for a container; tests replace nothing else.
package protocol TaskNetworks: Sendable {
    /// It chooses free ports.
    var plane: DataPlane { get }
    /// The ids of the machine's processes; nil if they are not known.
    var processes: Set<Int32>? { get }

    /// Uses the name servers that the engine is configured with.
    func follow(_ settings: EngineSettings) async throws
    /// Throws `TaskNotReady` if no container can be connected.
    func waitUntilReady() async throws
    /// The ports of this node that lead to the container.
    func ports(of task: TaskID) -> [NodePort: UInt16]
    /// Gives a process its interfaces, and returns its host ports; `files` get its addresses.
    func connect(
        _ plan: TaskPlan,
        of task: TaskID,
        _ pid: Int32,
        files: NameFiles.Paths?
    ) async throws -> [PortConfig]
    /// Begins to remove the interfaces that an ended task still has with these addresses.
    func vacate(for plan: TaskPlan)
    /// Opens the resolver in its namespace.
    func serve(_ plan: TaskPlan, of task: TaskID, _ pid: Int32) async throws
    /// Gives the container its names; `exposed`: the ports of its image.
    func announce(
        _ plan: TaskPlan,
        of task: SwarmTask,
        isStarting: Bool,
        exposed: ExposedPorts
    ) async throws
    /// Opens its gate once it can reach its services; `files` get its addresses first.
    func open(
        _ plan: TaskPlan,
        of task: SwarmTask,
        _ pid: Int32,
        files: NameFiles.Paths?
    ) async throws
    /// Takes a standalone container out of the names that it shares, or puts it back.
    func mark(_ task: TaskID, isUnhealthy: Bool) async throws

    /// Whether it has that mark.
    func isUnhealthy(_ task: TaskID) async throws -> Bool

    /// Whether a container's first process has exited.
    func hasEnded(_ pid: Int32) -> Bool
    /// Takes it out of answers.
    func drain(_ task: TaskID) async throws
    /// Removes its resolver, names and interfaces.
    func disconnect(_ task: TaskID) async throws
}
