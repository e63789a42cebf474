/// The labels that a node gives to containers, and reads from them.
package enum ContainerLabel {
    package static let node = "com.docker.swarm.node.id"
    package static let service = "com.docker.swarm.service.id"
    package static let serviceName = "com.docker.swarm.service.name"
    package static let isTask = "com.docker.swarm.task"
    package static let task = "com.docker.swarm.task.id"
    package static let taskName = "com.docker.swarm.task.name"
    /// Only on pause containers, which hold a network namespace; users never see them.
    package static let network = "waggle.network-container"
    /// Only on the pause containers of standalone containers.
    package static let standalone = "waggle.plain-container"
    /// Users set it to `engine` to mount the engine's socket instead of Waggle's.
    package static let socket = "waggle.socket"
    /// The sources that the user wrote for mounts of the socket, by target, in JSON.
    package static let socketSources = "waggle.socket.sources"
    /// On a network that a node has created in its engine: the id of the swarm's network.
    package static let swarmNetwork = "waggle.swarm-network"
}
