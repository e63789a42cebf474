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
    let gossip: GossipRun
    /// Whether the members replicate endpoints in NetworkDB tables.
    let hasTables: Bool

    private(set) var passing = StartProblems()
    private var wasJustHere = false

    init(_ gossip: GossipRun, _ configuration: Configuration) throws(StartupError) {
        self.gossip = gossip
        let delegate = gossip.isOfSwarm ? .networkdb : configuration.gossip?.delegate ?? .networkdb
        let files = GossipFiles(directory: configuration.stateDirectory)
        let seconds = max(1, Clock.unixTime().seconds - Self.epoch)
        var name = configuration.nodeName
        // As in Docker, a node gets a new name at each start, so it is never confused with its
        // previous run.
        if delegate == .networkdb { name += "-" + KernelRandom.bytes(6).hexadecimal() }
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
        settings.rules = (configuration.gossip?.profile ?? .lan).rules
        settings.limits.descriptorMax =
            DescriptorShares(limit: Host.descriptorsMax).clientMax

        hasTables = delegate == .networkdb
        do {
            switch delegate {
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
        settings.advertised = try advertised()
        settings.keys = KeyRing(gossip.keys)
    }

    /// For the engine that reads the tables; nil without tables.
    var run: TableSync.Run? {
        guard hasTables else { return nil }
        var run = TableSync.Run(
            own: settings.name,
            meta: settings.meta,
            isOfSwarm: gossip.isOfSwarm,
            expectsOthers: gossip.isReturning && !(gossip.seeds + gossip.earlierMembers).isEmpty
        )
        run.wasJustHere = wasJustHere && gossip.isReturning
        return run
    }

    private static func unusable(_ directory: String, _ error: any Error) -> StartupError {
        StartupError(
            "state directory \(directory): \(error); make it readable and writable, or specify "
                + "another with --state-dir"
        )
    }

    /// The address to announce; nil for the bound address.
    private mutating func advertised() throws(StartupError) -> SocketEndpoint? {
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
        let address = OwnAddress.find(isV4Only: !isV6, seeds: gossip.seeds) ?? loopback
        return SocketEndpoint(address: address, port: gossip.bind.port)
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

extension KeyRing {
    /// The keys with which such a run encrypts.
    init(_ keys: GossipRun.Keys) { self = keys == .closed ? KeyRing(.random()) : keys.ring }
}

extension SecretKey {
    static func random() -> SecretKey {
        guard let key = try? SecretKey(KernelRandom.bytes(32)) else {
            preconditionFailure("32 bytes are a key")
        }
        return key
    }
}
