package import Overlay
package import SwarmCore

/// A container outside of services that is on networks of the swarm, as its node stores it.
///
/// One that is created on such a network has the gate, so that it is connected before its program
/// starts. One that is connected later gets its interfaces just after each start.
package struct StandaloneContainer: Hashable, Sendable {
    /// One of its networks of the swarm.
    package struct Connection: Hashable, Sendable {
        /// The id of the task by which managers grant the address.
        package var task: TaskID
        /// The network's name, or what the user wrote until that is known.
        package var network: String
        /// Empty until it is known.
        package var networkID = ""
        /// The address that the user chose; empty for any.
        package var address = ""
        package var aliases: [String] = []

        package init(task: TaskID, network: String) {
            self.task = task
            self.network = network
        }

        /// Whether a user means this network by a name, an id or a short id.
        package func isNamed(_ text: String) -> Bool {
            text == network || (text.utf8.count >= 12 && networkID.hasPrefix(text))
        }
    }

    /// What the engine said when the container was last connected.
    ///
    /// A daemon that starts again adopts the container by this, without the engine.
    package struct Setup: Hashable, Sendable {
        package var name = ""
        package var hostname = ""
        /// The name servers that the user has set.
        package var servers: [String] = []
        /// The names of the sysctls that the user has set.
        package var sysctls: [String] = []
        /// The user's sysctls of single interfaces.
        package var interfaceSettings: [KernelSetting] = []
        /// Its ports, such as `80/tcp`.
        package var exposed: [String] = []
        /// The container's ports by the node's; empty if the engine publishes them.
        package var published: [NodePort: UInt16] = [:]
        package var engineNetworks = EngineNetworks.absent
        /// Whether dockerd has a resolver in the namespace, for the names of its own networks.
        package var hasEngineResolver = false
        /// The node's path of a resolv.conf that has to point to the resolver while it is connected.
        package var resolvConf: String?
        /// Nil unless Compose has created it; not stored, since it is read before each use.
        package var project: Project?
        /// Lines such as `NAME:ADDRESS`; not stored either.
        package var extraHosts: [String] = []

        package init() {}
    }

    /// The Compose project of a container.
    package struct Project: Hashable, Sendable {
        package let name: String
        /// The ids of its containers, also of those that are stopped.
        package var containers: Set<String> = []
        /// The names of those that share a network with this one, in ascending order.
        package var names: [String] = []

        /// A project without containers.
        package init(name: String) { self.name = name }
    }

    package var id: TaskID
    /// The id of the user's container.
    package var container: String
    /// Whether it was created on networks of the swarm, and has no network without this node.
    package var hasGate = false
    /// The `NetworkMode` that the user wrote.
    package var mode = ""
    /// The deployed project for which `docker compose run` has created it.
    package var oneOffProject = ""
    package var connections: [Connection] = []
    package var setup = Setup()

    package init(id: TaskID, container: String) {
        self.id = id
        self.container = container
    }

    /// Takes the names and ids of its networks from the addresses that managers have granted.
    package mutating func nameNetworks(by assignment: Assignment) {
        for (place, connection) in connections.enumerated() {
            guard let id = assignment.attachment(of: connection)?.network,
                let network = assignment.networks[id]
            else { continue }
            (connections[place].network, connections[place].networkID) = (network.name, "\(id)")
        }
    }

    /// The container for `Work`.
    package var task: StandaloneTask {
        var task = StandaloneTask(id: id, container: container)
        task.hasGate = hasGate
        task.requests = connections.map {
            AttachmentRequest(
                task: $0.task,
                container: container,
                network: $0.network,
                address: $0.address,
                project: oneOffProject
            )
        }
        return task
    }
}

extension Assignment {
    /// The address that managers have granted for a connection; nil while there is none.
    package func attachment(of connection: StandaloneContainer.Connection) -> TaskAttachment? {
        tasks[connection.task]?.attachments.first
    }
}
