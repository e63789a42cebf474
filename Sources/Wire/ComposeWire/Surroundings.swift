package import SwarmCore
package import JSONWire

/// All that a project's stack depends on beside the project: the command, the machine and the swarm.
package struct Surroundings: Sendable {
    /// The options of the command, and the defaults that Compose would add.
    package struct Options: Sendable {
        /// Whether deployed services lose their registry logins.
        package var dropsLogins = false
        /// It overrides each `pull_policy`.
        package var pull: String?
        package var takesOver = false
        /// Whether services may go on with this node's data, although their own is elsewhere.
        package var acceptsDifference = false
        /// Whether the stack has to be valid without a build.
        package var isPlan = false
        /// Whether the client's config.json has `proxies`, which Compose passes on to containers.
        package var hasProxies = false
        /// The engine's address for published ports that name none; nil for all addresses.
        package var portAddress: String?
        /// The services to write, by their names in the project; nil for all.
        package var selected: Set<String>?
        /// Whether a service is built although its Dockerfile seems to be missing.
        package var buildsAll = false
        /// The paths of the Compose files.
        package var files: [String] = []
        /// The private directory for the files of `Stack.contents`.
        package var scratch = "."
    }

    /// What is at a path.
    package enum Path: Hashable, Sendable {
        case missing
        /// A regular file that this user can read.
        case file(bytes: Int, user: Int, group: Int, mode: Int)
        /// Anything else, and what this user may not look at.
        case other
    }

    /// The id of this node.
    package let node: String
    /// The project's directory.
    package let folder: String
    package var options = Options()
    package var engine = (hasSELinux: false, logDriver: "json-file", architecture: "x86_64")
    /// Whether a bind mount without `create_host_path` has it; Compose 2 omits false, and later ones true.
    package var createsPathsByDefault = true
    package var paths: [String: Path] = [:]
    /// Nil if they were not read.
    package var variables: [String: String]?
    /// The names of the images that registries have, and by their digests what those say without a login.
    package var registries = (pullable: Set<String>(), access: [String: RegistryAccess]())

    // As Docker's API describes them.
    package var images: [String: JSONValue] = [:]
    package var volumes: [String: JSONValue] = [:]
    package var networks: [JSONValue] = []
    package var containers: [JSONValue] = []
    package var services: [DeployedService] = []
    /// By the ids of the swarm's nodes.
    package var hostnames: [String: String] = [:]
    /// The hostnames of the nodes with each volume's data; read only if a service mounts Docker's socket.
    package var homes: [String: Set<String>] = [:]

    /// An empty machine in an empty swarm.
    package init(node: String, folder: String) { (self.node, self.folder) = (node, folder) }

    /// Whether a project's service or one of Compose's containers mounts Docker's socket.
    package var hasSocketMount: Bool {
        services.contains { $0.socketNode != nil } || containers.contains(where: \.mountsSocket)
    }

    /// The constraint that keeps a service on this node.
    var here: JSONValue { .string("node.id==\(node)") }
}
