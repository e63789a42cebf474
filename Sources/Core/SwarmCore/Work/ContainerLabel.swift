/// The labels that a node gives to containers, and reads from them.
package enum ContainerLabel {
    package static let node = "com.docker.swarm.node.id"
    package static let service = "com.docker.swarm.service.id"
    package static let serviceName = "com.docker.swarm.service.name"
    package static let isTask = "com.docker.swarm.task"
    package static let task = "com.docker.swarm.task.id"
    package static let taskName = "com.docker.swarm.task.name"
    /// What was changed so that the container waits at the gate, in JSON; users never see it.
    package static let gate = "waggle.gate"
    /// The name of the image in its task's spec, if the engine knows it by a tag of Waggle's; users never see it.
    package static let imageName = "waggle.image.name"
    /// Users set it to `engine` to mount the engine's socket instead of Waggle's.
    package static let socket = "waggle.socket"
    /// The sources that the user wrote for mounts of the socket, by target, in JSON.
    package static let socketSources = "waggle.socket.sources"
    /// On a network that a node has created in its engine: the id of the swarm's network.
    package static let swarmNetwork = "waggle.swarm-network"
}
