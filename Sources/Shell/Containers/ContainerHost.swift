package import LinuxSystem
package import Logging

/// This machine, as far as containers and their sandboxes need it.
package struct ContainerHost: ~Copyable {
    package var watch: ContainerWatch
    package var files: SandboxFiles
    package var store: SocketStore
    package var upstreams: HostUpstreams
    package var probes = EndpointProbes()

    /// `inherited`: sockets that the service manager kept from an earlier process.
    package init(
        files: consuming RewrittenFiles,
        inherited: [InheritedSocket],
        logger: Logger
    ) throws(SystemError) {
        self.init(try ContainerWatch(logger: logger), files, inherited, logger)
    }

    private init(
        _ watch: consuming ContainerWatch,
        _ files: consuming RewrittenFiles,
        _ inherited: [InheritedSocket],
        _ logger: Logger
    ) {
        self.watch = watch
        self.files = SandboxFiles(files, logger: logger)
        store = SocketStore(inherited, logger: logger)
        upstreams = HostUpstreams(logger: logger)
    }
}
