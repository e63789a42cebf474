import NodeRuntime
import Base
import Configuration
import Gossip
import GossipNode
import GossipWire
import LinuxSystem
import Names
import Node

/// Settings of this node's gossip, derived from its configuration and state directory.
struct GossipPlan {
    /// 2020-01-01T00:00:00Z.
    ///
    /// Incarnations start at the seconds since then, so a node that lost its files still exceeds
    /// its old incarnation.
    private static let epoch: Int64 = 1_577_836_800

    var settings: GossipSettings
    let join: [SeedAddress]
    /// Whether the members replicate endpoints in NetworkDB tables.
    let hasTables: Bool
    let isOfSwarm: Bool
    /// Whether the node was in this swarm before the daemon's start.
    private(set) var isReturning = false
    /// Where the members were before the daemon's start; they may be gone.
    var earlierMembers: [SeedAddress] = []
    /// One sentence each.
    var warnings: [Complaint] = []
    private(set) var passing = StartProblems()
    private var wasJustHere = false

    /// `keys`: a swarm's; nil for the configured ones.
    ///
    /// Throws: `StartupError`.
    init(
        _ configuration: Configuration,
        _ gossip: Configuration.Gossip,
        keys: KeyRing? = nil
    ) throws(StartupError) {
        let files = GossipFiles(directory: configuration.stateDirectory)
        let seconds = max(1, Clock.unixTime().seconds - Self.epoch)
        var name = configuration.nodeName
        // As in Docker, a node gets a new name at each start, so it is never confused with its
        // previous run.
        if gossip.delegate == .networkdb { name += "-" + KernelRandom.bytes(6).hexadecimal() }
        guard name.utf8.count <= NodeName.bytesMax else {
            let limit = NodeName.bytesMax - (name.utf8.count - configuration.nodeName.utf8.count)
            throw StartupError(
                "node.name: found \(configuration.nodeName.utf8.count) bytes; expected at most "
                    + "\(limit) in a gossip cluster, or gossip: null",
                isConfiguration: true
            )
        }
        let incarnation: UInt32
        do throws(SystemError) {
            incarnation = try files.nextIncarnation(secondsSince2020: UInt32(clamping: seconds))
        } catch {
            throw Self.unusable(configuration.stateDirectory, error)
        }
        do throws(SystemError) {
            try files.keep(incarnation: incarnation)
        } catch {
            // A full disk must not stop DNS. Without the file, the clock still gives a higher
            // incarnation.
            passing.incarnation = (incarnation, "\(error)")
        }
        settings = GossipSettings(
            name: NodeName(name),
            bind: gossip.bind,
            incarnation: Incarnation(incarnation)
        )
        settings.rules = gossip.profile.rules
        settings.limits.descriptorMax =
            DescriptorShares(limit: Host.descriptorsMax).clientMax
        join = gossip.join
        isOfSwarm = keys != nil
        hasTables = gossip.delegate == .networkdb
        do {
            switch gossip.delegate {
            case .networkdb:
                let times = files.times()
                passing.lacksTimes = times == nil
                wasJustHere = files.areTimesFresh
                settings.speakTables(times: (times ?? .none).next)
                // The nanoseconds distinguish two starts if incarnations cannot be stored.
                let boot = UInt64(incarnation) << 32 | UInt64(Clock.unixTime().nanoseconds)
                let id = try files.id()
                var meta = NodeMeta(name: Array(configuration.nodeName.utf8), id: id, boot: boot)
                meta.capabilities = .all
                settings.meta = meta.bytes
            case .serf:
                settings.speakSerf()
            }
        } catch {
            throw Self.unusable(configuration.stateDirectory, error)
        }
        settings.advertised = try advertised(gossip)
        settings.keys = if let keys { keys } else { try self.keys(gossip, files) }
        if settings.keys.isEmpty, settings.advertised?.address.isPublic == true {
            warnings.append(
                Complaint(
                    "gossip: \(settings.advertised.map { "\($0)" } ?? "") is a public address and the gossip cluster has no key",
                    fix: "add gossip.keys"
                )
            )
        }
    }

    /// The gossip of a swarm.
    ///
    /// It is bound to the advertised address, or to all if that is not this machine's, as behind
    /// NAT.
    init(
        _ configuration: Configuration,
        _ swarm: SwarmGossip,
        isReturning: Bool
    ) throws(StartupError) {
        let own = SocketEndpoint(address: swarm.address, port: swarm.port)
        let addresses = (try? NetworkInterfaces.addresses()) ?? []
        let isHere = own.address.isLoopback || addresses.contains { $0.address == own.address }
        let everywhere: IPAddress =
            own.address.isV6 ? .v6(IPv6Address(high: 0, low: 0)) : .v4(IPv4Address(0, 0, 0, 0))
        let gossip = Configuration.Gossip(
            bind: isHere ? own : SocketEndpoint(address: everywhere, port: swarm.port),
            isExplicit: true,
            advertise: own,
            join: swarm.endpoints,
            profile: configuration.gossip?.profile ?? .lan,
            delegate: .networkdb,
            keys: []
        )
        try self.init(configuration, gossip, keys: try swarm.keyRing())
        self.isReturning = isReturning
        if isReturning {
            earlierMembers = GossipFiles(directory: configuration.stateDirectory).members()
                .map { .address($0) }.filter { !join.contains($0) }
        }
        if let own = configuration.gossip, !own.join.isEmpty || !own.keys.isEmpty {
            warnings.append(
                Complaint(
                    "gossip.join and gossip.keys are not used while this node is in a swarm",
                    fix: "remove them"
                )
            )
        }
    }

    /// For the engine that reads the tables; nil without tables.
    var run: TableSync.Run? {
        guard hasTables else { return nil }
        var run = TableSync.Run(
            own: settings.name,
            meta: settings.meta,
            isOfSwarm: isOfSwarm,
            expectsOthers: isReturning && !(join + earlierMembers).isEmpty
        )
        run.wasJustHere = wasJustHere && isReturning
        return run
    }

    /// Why gossip cannot run with the keys that commands have stored.
    static func unreadableKeys(_ files: GossipFiles, _ error: any Error) -> Complaint {
        Complaint(
            "gossip is off: \(files.keysPath): \(error)",
            fix: "restore it, or move it away to use gossip.keys; then restart the daemon"
        )
    }

    private static func unusable(_ directory: String, _ error: any Error) -> StartupError {
        StartupError(
            "state directory \(directory): \(error); make it readable and writable, or specify "
                + "another with --state-dir"
        )
    }

    /// The address to announce; nil for the bound address.
    private mutating func advertised(
        _ gossip: Configuration.Gossip
    ) throws(StartupError) -> SocketEndpoint? {
        if let advertise = gossip.advertise { return advertise }
        guard gossip.bind.address.isUnspecified else { return nil }
        guard gossip.bind.port > 0 else {
            throw StartupError(
                "gossip.bind: other nodes cannot find port 0 on all addresses; specify a port, or an "
                    + "address",
                isConfiguration: true
            )
        }
        settings.findsAddress = true
        let isV6 = gossip.bind.address.isV6
        let loopback: IPAddress =
            isV6 ? .v6(IPv6Address(high: 0, low: 1)) : .v4(IPv4Address(127, 0, 0, 1))
        // If no address is found yet, the first member reports it.
        let address = OwnAddress.find(isV4Only: !isV6, seeds: gossip.join) ?? loopback
        return SocketEndpoint(address: address, port: gossip.bind.port)
    }

    private mutating func keys(
        _ gossip: Configuration.Gossip,
        _ files: GossipFiles
    ) throws(StartupError) -> KeyRing {
        let configured: KeyRing
        do throws(KeyRingFault) {
            var keyring = KeyRing()
            for key in gossip.keys { try keyring.add(try SecretKey(key.bytes)) }
            configured = keyring
        } catch {
            throw StartupError(
                "gossip.keys: \(error); specify at most \(KeyRing.keysMax) keys, without duplicates",
                isConfiguration: true
            )
        }
        let kept: KeyRing?
        do {
            kept = try files.keys()
        } catch {
            throw StartupError("\(Self.unreadableKeys(files, error))")
        }
        guard let kept else { return configured }
        if !configured.isEmpty, configured != kept {
            warnings.append(
                Complaint(
                    "gossip.keys is not used: commands changed the keys since, and \(files.keysPath) wins",
                    fix: "move it away to use gossip.keys"
                )
            )
        }
        return kept
    }
}

extension Configuration.Gossip.Profile {
    fileprivate var rules: MembershipRules {
        switch self {
        case .lan: .lan
        case .wan: .wan
        case .local: .local
        }
    }
}

extension IPAddress {
    /// Whether the address is publicly routable (RFC 6890).
    fileprivate var isPublic: Bool {
        !Self.privateBlocks.contains { $0.contains(self) }
    }

    private static let privateBlocks = [
        "10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "169.254.0.0/16",
        "127.0.0.0/8", "192.0.2.0/24", "198.51.100.0/24", "203.0.113.0/24", "198.18.0.0/15",
        "fc00::/7", "fe80::/10", "::1/128", "2001:db8::/32",
    ].compactMap { CIDR($0) }
}
