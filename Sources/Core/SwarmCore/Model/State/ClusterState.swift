/// The replicated state of a cluster at one index of its log.
///
/// It is a value. A copy costs nothing and never changes; readers hold copies. The same commands
/// give the same state on every replica, and a rejected command leaves the state unchanged: each
/// function that applies a command makes all checks first, and then changes the state without a
/// way to fail.
///
///     command -> (rules of specs, references, versions, owners)
///             -> objects -> indexes and IPAM state -> changes
///
/// Objects are shared and immutable, so a task's update writes one object and the path to it.
/// Indexes hold ids in order. For each kind of object, the function that writes it updates all its
/// indexes.
package struct ClusterState: Equatable, Sendable {
    package internal(set) var rulesVersion = RulesVersion.first
    /// The index of the last applied entry.
    package internal(set) var applied = Version.zero
    package internal(set) var cluster: Shared<Cluster>?
    package internal(set) var ipamState = IPAMState()
    package internal(set) var requests = RecentRequests()
    package internal(set) var volumes = VolumeTable()
    package internal(set) var builds = BuildTable()
    /// Empty from rules 4 on.
    package internal(set) var homes = HomeTable()

    var nodes: ObjectTree<Node> = ObjectTree()
    var services: ObjectTree<Service> = ObjectTree()
    var tasks: ObjectTree<SwarmTask> = ObjectTree()
    var networks: ObjectTree<Network> = ObjectTree()
    var secrets: ObjectTree<Secret> = ObjectTree()
    var configs: ObjectTree<Config> = ObjectTree()

    // Names, case-folded.
    var serviceNames: SortedMap<String, ServiceID> = SortedMap()
    var networkNames: SortedMap<String, NetworkID> = SortedMap()
    var secretNames: SortedMap<String, SecretID> = SortedMap()
    var configNames: SortedMap<String, ConfigID> = SortedMap()
    var hostnames: SortedSet<Pair<String, NodeID>> = SortedSet()

    // Tasks by service, node and network.
    var serviceTasks: RadixTree<Service, ServiceTasks> = RadixTree()
    var nodeTasks: RadixTree<Node, NodeTasks> = RadixTree()
    /// Live tasks of a service that are attached to the network or wait for it; tasks without a
    /// service count under `none`.
    var networkTasks: SortedMap<Pair<NetworkID, ServiceID>, Int> = SortedMap()

    /// Services without a stack are in the one without a name.
    var stackServices: SortedMap<Pair<String, ServiceID>, Shared<Service>> = SortedMap()
    /// Those that were removed, and still have tasks.
    var leavingServices: SortedSet<ServiceID> = SortedSet()

    // Services by the objects they use.
    var networkServices: SortedSet<Pair<NetworkID, ServiceID>> = SortedSet()
    var secretServices: SortedSet<Pair<SecretID, ServiceID>> = SortedSet()
    var configServices: SortedSet<Pair<ConfigID, ServiceID>> = SortedSet()
    var publishedPorts: SortedMap<Pair<IPAMState.PortKey, ServiceID>, PortConfig.PublishMode> =
        SortedMap()
    /// The services that have a port on every node.
    var publishers: SortedMap<ServiceID, ServiceAddresses> = SortedMap()
    /// The local mounts of the services that have mounts, which each use of a volume asks for.
    var serviceMounts: SortedMap<ServiceID, LocalMounts> = SortedMap()
    /// The `volumeSources` of the services that have any.
    var serviceVolumes: SortedMap<ServiceID, [String]> = SortedMap()
    /// The services whose images nodes may have to copy.
    var serviceBuilds: SortedMap<ServiceID, ServiceBuilds> = SortedMap()
    var unallocatedServices: SortedSet<ServiceID> = SortedSet()
    var unallocatedNetworks: SortedSet<NetworkID> = SortedSet()
    /// Nodes whose load balancer addresses differ from those they need.
    var unattachedNodes: SortedSet<NodeID> = SortedSet()
    /// The ingress network of the routing mesh; at most one.
    package internal(set) var ingress: NetworkID?

    /// Changes of the current command.
    var changes: [Change] = []

    package init() {}
}

/// A pair, ordered by the first element and then by the second.
struct Pair<First: Comparable & Hashable & Sendable, Second: Comparable & Hashable & Sendable>:
    Comparable, Hashable, Sendable
{
    let first: First
    let second: Second

    init(_ first: First, _ second: Second) {
        self.first = first
        self.second = second
    }

    static func < (left: Pair, right: Pair) -> Bool {
        left.first == right.first ? left.second < right.second : left.first < right.first
    }
}

extension String {
    /// The name for comparisons, which ignore case.
    ///
    /// Valid names are ASCII, so only ASCII letters are folded.
    var folded: String {
        utf8.contains { (65...90).contains($0) }
            ? String(decoding: utf8.map { (65...90).contains($0) ? $0 + 32 : $0 }, as: UTF8.self)
            : self
    }
}
