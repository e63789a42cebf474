/// Divides the process's descriptors, so that no use of them starves another.
struct DescriptorShares: Hashable, Sendable {
    /// Sockets of sandboxes and watches of processes.
    let sandboxCount: Int
    /// The highest descriptor number for a DNS client's connection or a socket to an upstream.
    ///
    /// The kernel assigns the lowest free number. A higher one therefore means that all below are
    /// in use, and the socket is closed again.
    let clientMax: Int32
    /// Concurrent connections of commands, reserved so that sandboxes can always be removed.
    let commandCount: Int
    /// Concurrent probes of endpoints' checks, which borrow from the share of sandboxes.
    var probeCount: Int { max(1, min(Self.probesMax, sandboxCount / 2)) }

    init(limit: Int32) {
        let commands = max(min(Self.commandsMin, limit / 8), min(Self.commandsMax, limit / 16))
        let clients = min(Self.clientsMax, limit / 4)
        sandboxCount = Int(max(0, limit - commands - clients - Self.othersCount))
        clientMax = limit - commands
        // A request that is passed on has a second connection, to the container engine.
        commandCount = Int(max(2, min(commands - Self.othersCount, 256), commands / 2))
    }

    /// Descriptors reserved for the local API, metrics and helper programs, unless the limit is tiny.
    private static let commandsMin: Int32 = 320
    /// The same under a high limit: `docker stats` and Compose keep a connection per container.
    private static let commandsMax: Int32 = 8192
    /// Descriptors reserved for DNS connections and upstreams.
    private static let clientsMax: Int32 = 1024
    /// Bounds the memory of probes that hang.
    private static let probesMax = 16_384
    /// Files, listeners and event loops that a daemon has open without a sandbox.
    private static let othersCount: Int32 = 30
}
