package import Base
package import DockerWire
package import NodeStore
package import Tasks

/// What stays the same for a node while the daemon runs.
package struct NodeSettings: Sendable {
    package let folder: SwarmFolder
    package let facts: DockerNode.Machine
    package let tasks: TaskSettings
    /// The container engine's socket; nil if this node runs no tasks.
    package let engineSocket: String?
    package let engine: EngineLink
    /// Where managers listen, unless a command says it.
    package var listen: SocketEndpoint?
    /// The address that other nodes use; nil to choose one.
    package var advertise: SocketEndpoint?

    /// Reads the facts of this machine, which gets the name.
    package init(name: String, stateDirectory: String, engineSocket: String?, tasks: TaskSettings) {
        folder = SwarmFolder(stateDirectory: stateDirectory)
        facts = MachineFacts.read(name: name)
        engine = EngineLink(socketPath: engineSocket, machine: facts)
        (self.engineSocket, self.tasks) = (engineSocket, tasks)
    }
}
