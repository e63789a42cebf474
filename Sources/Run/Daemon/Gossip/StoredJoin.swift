import Base
import Configuration
import FoundationEssentials
import HTTPAPI
import JSONWire
import LinuxSystem
import NodeRuntime

/// What `waggle join` has asked for, which lasts until `waggle leave`: the file `gossip.join`.
struct StoredJoin: Hashable, Sendable {
    /// The addresses of the commands, the newest first.
    var seeds: [SeedAddress] = []
    /// The address that `join` has opened; nil if the configured one is used.
    var address: IPAddress?

    init() {}

    /// Returns nil if the node was not told to join.
    init?(_ files: GossipFiles) throws(StartupError) {
        do {
            var reader = try ObjectReader(
                try JSONValue(parsing: try TextFile.bytes(path: files.joinPath, bytesMax: 65_536))
            )
            seeds = try reader.list("seeds", as: GossipRoute.addressWanted) {
                SeedAddress($0, defaultPort: GossipRoute.port)
            }
            address = try reader.parsed("address", as: "an IP address") { IPAddress($0) }
        } catch {
            if (error as? SystemError)?.isNoSuchFile == true { return nil }
            throw StartupError(
                "\(files.joinPath): \(error)",
                fix: "remove it, and run 'waggle join' again"
            )
        }
    }

    func write(to files: GossipFiles) throws(SystemError) {
        var document: JSONValue = ["seeds": .strings(seeds.map { "\($0)" })]
        document["address"] = address.map { .string("\($0)") }
        try DurableFile.replace(files.joinPath, with: document.bytes + [0x0a])
    }

    static func remove(from files: GossipFiles) throws {
        guard files.hasJoined else { return }
        try FileManager.default.removeItem(atPath: files.joinPath)
        // This also makes the removal durable.
        try files.keep(members: [])
    }

    /// The configured settings, with the seeds and the address of the commands.
    ///
    /// If the machine has lost that address, the one that reaches the members takes its place.
    func applied(
        to configured: Configuration.Gossip,
        members: [SocketEndpoint]
    ) -> Configuration.Gossip {
        var settings = configured
        settings.join += seeds.filter { !configured.join.contains($0) }
        guard let address, !configured.isExplicit else { return settings }
        let peers =
            seeds.compactMap { if case .address(let peer) = $0 { peer } else { nil } } + members
        let current =
            OwnAddress.isOwn(address) ? address : OwnAddress.source(toward: peers) ?? address
        settings.bind = SocketEndpoint(address: current, port: GossipRoute.port)
        return settings
    }
}
