/// The routes of Docker's API that Waggle tells apart, and how each one is served.
package enum DockerRoute: Hashable, Sendable {
    case ping, version, info, events
    /// A route below `/services`, `/nodes` and the like.
    case swarm(Objects)
    /// `docker network connect` and `docker network disconnect`.
    case connect(network: String, isConnecting: Bool)
    case createNetwork
    case listContainers, createContainer, pruneContainers
    /// The container's name or id, as the client wrote it.
    case container(String, ContainerAction)
    case exec(String, ExecAction)
    case image(ImageAction)
    case commit, diskUsage, listVolumes, createVolume, inspectVolume, pruneVolumes
    case removeVolume(String)
    /// A step of `waggle import`, below `importPrefix`.
    case importing(String)
    /// Any other route of the container engine.
    case other

    /// The first segment of a path that `DockerAPI` answers.
    package enum Objects: String, Sendable {
        case configs, networks, nodes, secrets, services, swarm, tasks
    }

    /// The method, and the segment after the container's name.
    package enum ContainerAction: String, Sendable {
        case inspect = "GET json"
        case logs = "GET logs"
        case top = "GET top"
        case stats = "GET stats"
        case copyOut = "GET archive"
        case copyIn = "PUT archive"
        case exec = "POST exec"
        case attach = "POST attach"
        case attachByWebSocket = "GET attach/ws"
        case start = "POST start"
        case restart = "POST restart"
        case stop = "POST stop"
        case kill = "POST kill"
        case rename = "POST rename"
        case remove = "DELETE "
        case other
    }

    /// The method, and the segment after the exec's id.
    package enum ExecAction: String, Sendable {
        case start = "POST start"
        case resize = "POST resize"
        case inspect = "GET json"
    }

    /// The method and the last segment; the name of an image may have slashes.
    package enum ImageAction: String, Sendable {
        case pull = "POST create"
        case push = "POST push"
        case inspect = "GET json"
        case save = "GET get"
        case prune = "POST prune"
        case other
    }

    /// How the bytes after a request's head are read.
    package enum BodyMode: Sendable {
        case collected, streamed, raw
    }

    /// Who has the first word on a request.
    package enum Responder: Sendable {
        /// `DockerAPI`, with the state that this node has; these routes have to be quick.
        case node
        /// `DockerAPI`, with the newest state.
        case swarm
        /// The container engine of this node, or of a task's node.
        case anyEngine
        case localEngine
    }

    /// The only routes below `/waggle` that `DockerAPI` answers.
    package static let importPrefix = ["waggle", "v1", "import"]

    /// `path` may begin with a version; HEAD counts as GET.
    package init(method: String, path: [String]) {
        let path = DockerVersion(in: path) == nil ? path : Array(path.dropFirst())
        let method = method == "HEAD" ? "GET" : method
        let name = path.dropFirst().first ?? ""
        let rest = path.dropFirst(2).joined(separator: "/")
        switch (method, path.first ?? "", name, rest) {
        case (_, "_ping", "", ""): self = .ping
        case (_, "version", "", ""): self = .version
        case (_, "info", "", ""): self = .info
        case (_, "events", "", ""): self = .events
        case _ where path.starts(with: Self.importPrefix):
            self = .importing(path.dropFirst(Self.importPrefix.count).joined(separator: "/"))
        case ("POST", "commit", "", ""): self = .commit
        case ("GET", "system", "df", ""): self = .diskUsage
        case ("POST", "volumes", "prune", ""): self = .pruneVolumes
        case ("GET", "volumes", _, ""): self = name == "" ? .listVolumes : .inspectVolume
        case ("POST", "volumes", "create", ""): self = .createVolume
        case ("DELETE", "volumes", _, ""): self = .removeVolume(name)
        case ("POST", "networks", "create", ""): self = .createNetwork
        case ("POST", "networks", _, "connect"): self = .connect(network: name, isConnecting: true)
        case ("POST", "networks", _, "disconnect"):
            self = .connect(network: name, isConnecting: false)
        case ("GET", "containers", "json", ""): self = .listContainers
        case ("POST", "containers", "create", ""): self = .createContainer
        case ("POST", "containers", "prune", ""): self = .pruneContainers
        case (_, "containers", _, _) where name != "":
            self = .container(name, ContainerAction(rawValue: "\(method) \(rest)") ?? .other)
        case (_, "exec", _, _):
            self = ExecAction(rawValue: "\(method) \(rest)").map { .exec(name, $0) } ?? .other
        case (_, "images", _, _):
            self = .image(ImageAction(rawValue: "\(method) \(path.last ?? "")") ?? .other)
        case (_, let first, _, _): self = Objects(rawValue: first).map { .swarm($0) } ?? .other
        }
    }

    /// Whether every client of the socket may use it; clients ask these routes first.
    package var isOpen: Bool { self == .ping || self == .version }

    /// Who answers; `DockerAPI` may leave a request to the engine.
    package var responder: Responder {
        switch self {
        case .ping, .version, .info, .events: .node
        case .swarm, .connect, .createNetwork, .importing: .swarm
        case .container(_, let action)
        where [.inspect, .logs, .top, .stats, .copyOut, .copyIn, .exec].contains(action): .anyEngine
        case .exec(let id, _) where id.allSatisfy(\.isHexDigit): .anyEngine
        default: .localEngine
        }
    }

    /// `hasUpgrade`: whether the request has the header `Upgrade`.
    package func bodyMode(hasUpgrade: Bool) -> BodyMode {
        switch self {
        // The engine takes over these connections also without an upgrade.
        case .container(_, .attach), .container(_, .attachByWebSocket), .exec(_, .start): .raw
        // An image is sent faster if its chunks are not parsed and written again.
        case .image(.save): .raw
        case .container(_, .copyIn), .container(_, .copyOut): .streamed
        case .exec, .image, .commit, .diskUsage, .pruneVolumes, .removeVolume, .other:
            hasUpgrade ? .raw : .streamed
        case .ping, .version, .info, .events, .swarm, .connect, .createNetwork, .container,
            .listContainers, .createContainer, .pruneContainers, .importing, .listVolumes,
            .createVolume, .inspectVolume:
            .collected
        }
    }
}
