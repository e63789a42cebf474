package import Base

/// One container's view of the names: where its resolver listens and its networks.
package struct Sandbox: Hashable, Sendable {
    /// Where the resolver's sockets are opened.
    package enum Place: Hashable, Sendable {
        /// 127.0.0.11:53 in the network namespace mounted or linked at this path.
        case namespace(path: String)
        /// 127.0.0.11:53 in the namespace of a process; the start time detects a reused pid.
        case process(pid: Int32, startTime: UInt64, inode: UInt64)
        /// A plain address in the daemon's namespace.
        case address(SocketEndpoint)

        /// Whether two sandboxes cannot share their places; with port 0 each gets its own port.
        package func clashes(with other: Place) -> Bool {
            if case .address(let endpoint) = self, endpoint.port == 0 { return false }
            return self == other
        }

        /// The path of the network namespace; empty for a plain address.
        package var namespacePath: String {
            switch self {
            case .namespace(let path): path
            case .process(let pid, _, _): "/proc/\(pid)/ns/net"
            case .address: ""
            }
        }

        /// Whether it is an address that other machines or containers may reach.
        package var isExposed: Bool {
            if case .address(let endpoint) = self { !endpoint.address.isLoopback } else { false }
        }

        /// The process that the place ends with.
        package var processID: Int32? {
            switch self {
            case .process(let pid, _, _): return pid
            case .namespace(let path):
                // What is below `/proc/PID`, as `/proc/42/task/43/ns/net`, goes without an unmount.
                let parts = path.split(separator: "/")
                return parts.count > 2 && parts[0] == "proc" ? Int32(parts[1]) : nil
            case .address: return nil
            }
        }
    }

    package var name: String
    package var place: Place
    /// In priority order: the first network that has a name answers.
    package var networks: [DomainName]
    /// When empty, the default upstreams are used.
    package var upstreams: [UpstreamChoice] = []
    /// Clients that are allowed in addition to this machine and the networks' subnets; only for
    /// `.address`.
    package var allow: [CIDR] = []
    /// Never forwards.
    package var isInternal = false
    /// Listen on a high port and redirect port 53 to it.
    package var redirect = false
    package var files = ContainerFiles()
    package var origin: Origin = .command
    /// Nil unless the container is a task of a swarm.
    package var owner: Owner?

    /// Whether the host may reach servers that it does not; only an ordinary task is known to be like the host.
    package var hasOwnRoutes: Bool { !place.namespacePath.isEmpty && owner?.hasOwnRoutes != false }

    /// The service and the stack of a task, which decide on some of its answers.
    package struct Owner: Hashable, Sendable {
        /// The service's id.
        package var service: String
        /// Empty outside of stacks.
        package var stack: String
        /// The names of the containers of its Compose project, for which no other container answers.
        package var projectNames: [DomainName] = []
        package var hosts = ExtraHosts()
        /// Whether it may change its routes or its firewall.
        package var hasOwnRoutes = false
        /// Its own search domains.
        package var search: [DomainName] = []

        /// Before the name of a Compose project in `stack`, which no stack's name can begin with.
        package static let projectPrefix = "compose/"

        package init(service: String, stack: String) {
            self.service = service
            self.stack = stack
        }
    }

    /// Files of a container that are adapted to its sandbox; paths are absolute.
    package struct ContainerFiles: Hashable, Sendable {
        /// Set to use the sandbox's resolver.
        package var resolvConf: String?
        /// The container's own name is added to it.
        package var hosts: String?
        /// Contains only the container's own name.
        package var hostnameFile: String?
        /// The folder in which the other paths are resolved.
        package var root: String?
        package var hostname: String?
        package var addresses: [IPAddress] = []

        package init() {}

        /// The paths that are set.
        package var paths: [String] { [resolvConf, hosts, hostnameFile].compactMap { $0 } }
    }

    package init(name: String, place: Place, networks: [DomainName]) {
        self.name = name
        self.place = place
        self.networks = networks
    }
}
