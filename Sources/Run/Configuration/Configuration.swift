package import SwarmCore
package import Base
package import HTTPAPI
package import Names

/// A daemon's complete configuration, validated and with all defaults.
///
/// A value comes from a flag, else the environment, else the file, else its default; see
/// `load(file:flags:surroundings:readFile:)`. Nothing here reads the host's state.
package struct Configuration: Hashable, Sendable {
    /// This node's name; the hostname by default.
    package var nodeName: String
    /// Absolute path of the folder with persistent state.
    package var stateDirectory: String
    /// Absolute path of the folder for what does not outlive the machine's next start.
    package var runtimeDirectory: String
    package var api: API
    package var dns: DNS
    /// Nil if the file sets it to null.
    package var gossip: Gossip?
    /// Nil by default.
    package var cluster: Cluster?
    package var engine: Engine
    package var allowed = Allowed()
    package var overlay: Overlay
    package var metrics: Metrics
    package var log: Log
    /// Objects of the file: added at startup and on reload, removed when they are no longer in the
    /// file.
    package var sandboxes: [SandboxRequest]
    package var endpoints: [EndpointRequest]
    package var networks: [NetworkAttach]
    /// Sentences for the log about values that are valid but suspicious.
    package var warnings: [String]
}

extension Configuration {
    /// `dns.external`.
    package struct External: Hashable, Sendable {
        package var zone: DomainName
        /// Nil for port 53 of the advertised address.
        package var listen: SocketEndpoint?
        /// Whole UDP replies per second for a client network; 0 for any number.
        package var rateLimit: Int
    }

    /// The local API's socket.
    package struct API: Hashable, Sendable {
        /// Absolute path of the unix socket.
        package var socket: String
        /// The group that may use the socket; nil for the owner alone.
        package var group: String?
        /// Whether the group is configured, so that its absence causes a warning.
        package var isGroupExplicit: Bool
    }

    /// The resolver and its forwarder.
    package struct DNS: Hashable, Sendable {
        /// The DNS behaviour to follow.
        package enum Profile: String, CaseIterable, Sendable {
            /// Waggle's own behaviour.
            case waggle
            /// The behaviour of dockerd, including its bugs.
            case docker
        }

        /// In the order of use; nil for those of the host's resolv.conf.
        package var upstreams: [UpstreamChoice]?
        /// Domains with their own upstreams; the longest match wins.
        package var domains: [DomainRule]
        package var profile: Profile
        package var ttl: TTL
        /// Master files with records for every sandbox.
        package var zoneFiles: [ZoneFile]
        /// Concurrent forwarded queries: 1 to 65535.
        package var forwardLimit: Int
        /// Cached upstream replies: 0 (no cache) to 10,000,000.
        package var cacheEntries: Int
        /// Worker threads: 1 to 64.
        package var threads: Int
        /// Nil unless managers serve a zone for clients outside.
        package var external: External?
        /// Entries that have no effect; a start lists them, and `--check` fails.
        package var faults: [String] = []
    }

    /// A domain and the upstreams for it and its subdomains.
    package struct DomainRule: Hashable, Sendable {
        package var domain: DomainName
        /// Never empty.
        package var upstreams: [UpstreamChoice]
    }

    /// A master file.
    package struct ZoneFile: Hashable, Sendable {
        package var path: String
        /// Origin of the file's relative names and zone of its records; nil if the file specifies
        /// them.
        package var zone: DomainName?

        package init(path: String, zone: DomainName? = nil) {
            self.path = path
            self.zone = zone
        }
    }

    /// TTLs of answers about local names in seconds: 0 to 86400 each.
    package struct TTL: Hashable, Sendable {
        package var task: UInt32
        package var vip: UInt32
        package var negative: UInt32

        package init(task: UInt32, vip: UInt32, negative: UInt32) {
            self.task = task
            self.vip = vip
            self.negative = negative
        }
    }

    /// Settings of gossip.
    package struct Gossip: Hashable, Sendable {
        /// Timing for the distance between nodes, with memberlist's names.
        package enum Profile: String, CaseIterable, Sendable {
            case lan, wan, local
        }

        /// The protocol above memberlist, which decides what kind of cluster this is.
        package enum Delegate: String, CaseIterable, Sendable {
            case networkdb, serf
        }

        package var bind: SocketEndpoint
        /// Whether gossip is configured; if so, a port in use is an error.
        package var isExplicit: Bool
        /// The address announced to other nodes; nil to derive it from `bind`.
        package var advertise: SocketEndpoint?
        package var join: [SeedAddress]
        package var profile: Profile
        package var delegate: Delegate
        /// The first key encrypts, all keys decrypt.
        package var keys: [GossipKey]
        /// Whether gossip runs in clear text while there are no keys.
        package var isInsecure = false

        package init(
            bind: SocketEndpoint,
            isExplicit: Bool,
            advertise: SocketEndpoint?,
            join: [SeedAddress],
            profile: Profile,
            delegate: Delegate,
            keys: [GossipKey]
        ) {
            self.bind = bind
            self.isExplicit = isExplicit
            self.advertise = advertise
            self.join = join
            self.profile = profile
            self.delegate = delegate
            self.keys = keys
        }
    }

    /// A key of 16, 24 or 32 bytes (AES-128, -192, -256); its description hides the bytes.
    package struct GossipKey: Hashable, Sendable, CustomStringConvertible {
        package let bytes: [UInt8]

        package var description: String { "key of \(bytes.count) bytes" }
    }

    /// Settings of the managers.
    package struct Cluster: Hashable, Sendable {
        package var listen: SocketEndpoint
        /// The address announced to other nodes; nil to derive it from `listen`.
        package var advertise: SocketEndpoint?
        /// Whether the node creates a swarm at its start, unless it is in one.
        package var begins: Bool
    }

    /// The container engine that runs this node's tasks.
    package enum Engine: Hashable, Sendable {
        /// Docker's socket, or else podman's.
        case standard
        /// The absolute path of its socket.
        case socket(String)
        /// This node runs no tasks.
        case absent
    }

    /// What this node does for connections to services.
    package struct Overlay: Hashable, Sendable {
        /// Whether virtual addresses that were added by hand lead to their backends.
        package var balances: Bool
        /// The node's addresses at which published ports answer.
        package var publish: [CIDR]
        /// Whether a machine that is no router forwards only the packets of containers.
        package var limitsForwarding: Bool
        /// The subnet of the gateway bridge; nil if the daemon chooses.
        package var gatewaySubnet: CIDR?
        /// Whether containers have a way out by IPv6.
        package var outboundIPv6 = false
        /// Whether the networks that are created on this manager are encrypted by default.
        package var isEncrypted = true
        /// Whether the user has set `publish`.
        var isPublishChosen = false

        /// By default, ports also answer at an IPv6 address that the node advertises.
        package func published(beside advertised: IPAddress?) -> [CIDR] {
            guard !isPublishChosen, let advertised, advertised.isV6,
                let own = CIDR(around: advertised, prefixBits: 128)
            else { return publish }
            return publish + [own]
        }
    }

    /// Settings of the metrics server.
    package struct Metrics: Hashable, Sendable {
        /// Address of `/metrics` and `/healthz`; nil if the file sets it to null.
        package var listen: SocketEndpoint?
        /// Whether the address is configured; if so, a port in use is an error.
        package var isExplicit: Bool
        /// One in this many queries is counted by name: 0 (none) to 1,000,000.
        package var nameSample: Int
    }

    /// Settings of the log.
    package struct Log: Hashable, Sendable {
        package enum Level: String, CaseIterable, Sendable {
            case trace, debug, info, warning, error
        }

        package enum Format: String, CaseIterable, Sendable {
            case text, json
        }

        package var level: Level
        package var format: Format
        /// One in this many queries is logged: 0 (none) to 1,000,000,000.
        package var querySample: Int

        package init(level: Level, format: Format, querySample: Int = 0) {
            self.level = level
            self.format = format
            self.querySample = querySample
        }
    }
}

extension Configuration {
    /// What tasks may have, as in `engine.devices` and `engine.security`.
    package struct Allowed: Hashable, Sendable {
        package var devices: [String] = []
        package var security: [SecurityOption] = []
    }
}
