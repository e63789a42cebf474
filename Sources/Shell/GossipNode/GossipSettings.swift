package import Base
package import Gossip
package import GossipWire
import LinuxSystem

/// The settings of one node in one cluster.
package struct GossipSettings: Sendable {
    package let name: NodeName
    /// The address for datagrams and streams; port 0 selects one that is free for both.
    package let bind: SocketEndpoint
    /// The address that other nodes use to reach this node; nil: the bound one.
    package var advertised: PeerAddress?
    /// Whether no address is configured: the node advertises the address of its connection to the
    /// first member, and `advertised` until then.
    package var findsAddress = false
    /// Resolves a host name to IPv4 addresses only or to both kinds, without blocking the caller;
    /// calls back once, on any thread.
    package var onHostName:
        @Sendable (
            _ name: String, _ isV4Only: Bool, _ reply: @escaping @Sendable ([IPAddress]) -> Void
        ) -> Void = { HostNames.resolve($0, isV4Only: $1, $2) }
    package var meta: [UInt8] = []
    package var versions = VersionVector.networkDB
    /// The first incarnation of this process: higher than any of an earlier process with this
    /// name.
    package let incarnation: Incarnation
    package var rules = MembershipRules.lan
    package var label = PacketLabel.none
    /// If there are any, all messages are encrypted and have to be.
    package var keys = KeyRing()
    package var encryptionVersion = EncryptionVersion.bare
    /// Accepts messages that no key decrypts as plain ones: for a cluster that is about to get its
    /// first key.
    package var acceptsPlain = false
    /// Encrypts nothing although there are keys: for a cluster that still has members without
    /// keys.
    package var sendsPlain = false
    /// The shortest content that is compressed, in bytes; nil: none is.
    package var compressedFrom: Int? = DatagramFrame.compressedFromDefault
    package var delegate = DelegateChoice.none
    /// Executes a keyring operation for the delegate and reports its result.
    ///
    /// Called on the node's thread, which it must not block.
    ///
    /// The keys belong to the component that saves them.
    package var onKeyQuestion:
        @Sendable (SerfKeyRequest, @escaping @Sendable (SerfKeyOutcome) -> Void) -> Void = {
            _,
            answer in
            answer(.failed(.notSaved))
        }
    package var limits = GossipLimits()
    /// Makes this node a serf agent with these tags.
    ///
    /// Set `rules` first.
    package mutating func speakSerf(_ tags: SerfTags = SerfTags()) {
        delegate = .serf(Serf.Rules(rules))
        versions = .serf
        meta = tags.meta
    }

    /// Makes this node a NetworkDB node, with the tables of its networks.
    package mutating func speakTables(
        _ rules: NetworkDB.Rules = NetworkDB.Rules(),
        times: (networks: LamportTime, tables: LamportTime) = (LamportTime(0), LamportTime(0))
    ) {
        delegate = .tables(rules, times: times)
        versions = .agreeing
    }

    package init(name: NodeName, bind: SocketEndpoint, incarnation: Incarnation) {
        self.name = name
        self.bind = bind
        self.incarnation = incarnation
    }
}

/// Capacity limits of one node.
package struct GossipLimits: Hashable, Sendable {
    /// The most streams that peers opened.
    ///
    /// Beyond it, a new one replaces the oldest unread stream of the address that has the most.
    package var acceptedStreamsMax = 256
    /// The most streams that this node opened; further ones fail at once.
    package var openedStreamsMax = 64
    /// The most bytes held for all streams with unfinished messages.
    package var streamBytesMax = 64 << 20
    /// The limits of one stream.
    package var stream = StreamLimits()
    /// The most events that wait to be taken; beyond it, the oldest are dropped.
    package var eventsMax = 4096
    /// The same for user events.
    package var userEventsMax = 1024
    /// The most table changes that wait to be taken; beyond it, all are dropped and a snapshot is
    /// needed.
    package var tableNewsMax = 1 << 18
    /// The most waiting commands; further ones are refused.
    package var commandsMax = 1024
    /// The highest descriptor that a stream may use; higher ones are reserved for other purposes.
    package var descriptorMax = Int32.max

    package init() {}
}
