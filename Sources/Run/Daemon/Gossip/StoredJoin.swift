import Base
import Configuration
import FoundationEssentials
import Gossip
import HTTPAPI
import JSONWire
import LinuxSystem

/// What `waggle join` has asked for, which lasts until `waggle leave`: the file `gossip.join`.
struct StoredJoin: Hashable, Sendable {
    /// The addresses of the commands, the newest first.
    var seeds: [SeedAddress] = []
    /// The address that `join` has opened; nil if the configured one is used.
    var opened: JoinedAddress?

    init() {}

    /// Returns nil if the node was not told to join.
    init?(_ files: GossipFiles) throws(StartupError) {
        do {
            var reader = try ObjectReader(
                try JSONValue(file: try TextFile.bytes(path: files.joinPath, bytesMax: 65_536))
            )
            seeds = try reader.list("seeds", as: GossipRoute.addressWanted) {
                SeedAddress($0, defaultPort: GossipRoute.port)
            }
            let subnet = try reader.parsed("subnet", as: "a subnet") { CIDR($0) }
            opened = try reader.parsed("address", as: "an IP address") { IPAddress($0) }
                .map { JoinedAddress($0, subnet: subnet) }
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
        document["address"] = opened.map { .string("\($0.address)") }
        document["subnet"] = opened?.subnet.map { .string("\($0)") }
        try DurableFile.replace(files.joinPath, with: document.bytes + [0x0a])
    }

    static func remove(from files: GossipFiles) throws {
        guard files.hasJoined else { return }
        try FileManager.default.removeItem(atPath: files.joinPath)
        // This also makes the removal durable.
        try files.keep(members: [])
    }

    /// The configured settings, with the seeds and the address of the commands.
    func applied(to configured: Configuration.Gossip) -> Configuration.Gossip {
        var settings = configured
        settings.join += seeds.filter { !configured.join.contains($0) }
        if let opened, !configured.isExplicit {
            settings.bind = SocketEndpoint(address: opened.address, port: GossipRoute.port)
        }
        return settings
    }

    /// The same join for the machine's addresses as they are now; nil if gossip has to wait.
    func current(for configured: Configuration.Gossip) -> StoredJoin? {
        // Addresses that cannot be listed now are not lost.
        guard let opened, !configured.isExplicit, let own = try? NetworkInterfaces.addresses()
        else { return self }
        guard
            let current = opened.current(
                among: own.map { (JoinedAddress($0.address, subnet: $0.subnet), $0.isLasting) }
            )
        else { return nil }
        var join = self
        join.opened = current
        // The first node of a cluster has joined its own address.
        let (old, new) = (Self.seed(at: opened.address), Self.seed(at: current.address))
        join.seeds = seeds.map { $0 == old ? new : $0 }
        return join
    }

    /// Why gossip waits.
    var lostAddress: Complaint {
        Complaint(
            "gossip waits for \(opened.map { "\($0.address)" } ?? "the address") of 'waggle join', which this machine does not have, so other nodes lack its names",
            fix:
                "bring that address back, or run 'waggle join' with a member's address to open another one"
        )
    }

    private static func seed(at address: IPAddress) -> SeedAddress {
        .address(SocketEndpoint(address: address, port: GossipRoute.port))
    }
}
