package import Base

/// A sandbox as `waggle sandbox add`, `POST sandboxes` and the configuration file describe it.
package struct SandboxRequest: Hashable, Sendable {
    /// Where the sandbox's resolver listens.
    package enum Place: Hashable, Sendable {
        /// 127.0.0.11:53 in the namespace at this absolute path.
        case netns(String)
        /// 127.0.0.11:53 in the namespace of this process.
        case pid(Int)
        /// An address in the daemon's own namespace.
        case listen(SocketEndpoint)
    }

    /// The highest pid of a 64-bit kernel (`PID_MAX_LIMIT`).
    package static let pidMax = 4_194_304

    package var name: String
    package var place: Place
    /// In order of priority; never empty and without duplicates.
    package var networks: [String]
    /// Empty to use the daemon's upstreams.
    package var upstreams: [UpstreamChoice]
    /// Clients allowed at a `listen` address, in addition to loopback and the networks' subnets.
    package var allow: [CIDR]
    /// Whether queries for names that are not local fail instead of being forwarded.
    package var isInternal: Bool
    /// Whether port 53 is redirected to a high port instead of being bound.
    package var redirect: Bool
    /// The container's files to rewrite.
    package var files = Sandbox.ContainerFiles()
    /// Only a swarm's tasks have this.
    package var owner: Sandbox.Owner?

    package init(name: String, place: Place, networks: [String]) {
        self.name = name
        self.place = place
        self.networks = networks
        upstreams = []
        allow = []
        isInternal = false
        redirect = false
    }
}
