package import Base
package import Raft

/// A command of the cluster's log: requests of users, proposals of orchestrator, allocator,
/// scheduler and dispatcher, and reports of nodes.
///
/// A command carries everything that is not in the state: ids, choices, and the time in its stamp.
/// So applying it needs no clock and no random numbers. Large payloads are indirect, which keeps
/// the many small commands of a turn close in memory.
package enum Command: Hashable, Sendable {
    // Commands of users.
    indirect case createCluster(NewCluster)
    indirect case updateCluster(ClusterID, Version, ClusterSpec)
    indirect case updateNode(NodeID, Version, NodeSpec)
    case removeNode(NodeID, isForced: Bool, blacklistUntil: Timestamp)
    indirect case createService(ServiceID, ServiceSpec)
    indirect case updateService(ServiceID, Version, ServiceSpec)
    case rollBackService(ServiceID, Version)
    case removeService(ServiceID)
    /// The deploy that has written the service has sent all its changes; `restarts` replaces its tasks.
    case finishDeploy(ServiceID, restarts: Bool)
    /// A stopped service keeps its spec and its ended tasks, and gets no new ones.
    case setStopped(ServiceID, Bool)
    /// A user asks for a successor of a task that has ended, whatever its restart policy says.
    case repeatTask(TaskID)
    /// Until its next update, the service does not wait for the services with these names.
    case skipOrder(ServiceID, [String])
    /// Whether to spread the service's tasks over the nodes again. The leader clears the request
    /// when it is done.
    case rebalance(ServiceID, isWanted: Bool)
    /// Only under rules 2 and 3.
    indirect case changeHome(HomeChange)
    indirect case changeVolumes(VolumeChange)
    /// The manager has the build with this digest, which it has just given to a service.
    case offerBuild(String, created: Timestamp)
    /// The nodes of Docker's swarm, from which this one is imported.
    case expectNodes([FormerNode])
    /// What a service had in Docker's swarm; follows its creation in the same entry.
    case resumeService(ServiceID, [FormerTask], ports: [PortConfig])
    indirect case setPreviousSpec(ServiceID, ServiceSpec)
    indirect case createNetwork(NetworkID, NetworkSpec)
    case removeNetwork(NetworkID)
    indirect case createSecret(SecretID, SecretSpec)
    indirect case updateSecret(SecretID, Version, SecretSpec)
    case removeSecret(SecretID)
    indirect case createConfig(ConfigID, ConfigSpec)
    indirect case updateConfig(ConfigID, Version, ConfigSpec)
    case removeConfig(ConfigID)
    /// Sent by an administrator or the reaper. The orchestrator replaces the task if one is
    /// missing.
    case removeTask(TaskID)

    // Commands of managers.
    indirect case setKeys(ClusterKeys)
    indirect case createNode(NodeID, NodeSpec, Certificate, NodeRole)
    indirect case describeNode(NodeID, NodeDescription)
    indirect case setNodeStatus(NodeID, Node.Status)
    case setNodeRole(NodeID, NodeRole)
    indirect case setCertificate(NodeID, Certificate)
    /// Sent by each manager when it starts, since its address or its build may have changed.
    indirect case setManager(NodeID, ManagerStatus)
    /// The managers' log continues as that of another cluster or epoch, after a backup was restored
    /// or one manager was recovered alone. Removes the status of all managers; those that are left
    /// send theirs again.
    case setConsensus(ClusterIdentity)
    indirect case createTask(NewTask)
    /// A task without a service that holds an address for a container on its node.
    indirect case attach(TaskID, NodeID, NetworkAttachmentConfig, container: String)
    case assign(TaskID, NodeID, [GenericResource])
    case setDesired(TaskID, TaskState)
    indirect case report(TaskID, NodeID, TaskStatus)
    /// An end reported by a component other than the task's node: scheduler, dispatcher or
    /// enforcer.
    case end(TaskID, TaskState, TaskOwner, String)
    indirect case setUpdateStatus(ServiceID, UpdateStatus?)
    /// The update to the given spec version failed for the given reason. Restores the previous
    /// spec, after which the service has no previous one; pauses the update if it cannot be
    /// restored.
    case revertUpdate(ServiceID, Version, String)
    case setJobStatus(ServiceID, JobStatus)
    indirect case explain(ObjectReference, Reason?)
    case raiseRules(RulesVersion)
    case setCalendar(SwarmCalendar.Step)
    /// The digests of the builds in use that no reachable node has.
    case setLostBuilds([String])

    // Commands of the allocator.
    case allocateNetwork(NetworkID, [Subnet])
    /// The version is that of the spec that the allocation was made for. Another spec needs
    /// another allocation.
    case allocateService(ServiceID, Version, ports: [PortConfig], virtualIPs: [Endpoint.VirtualIP])
    case allocateTask(TaskID, [TaskAttachment])
    case attachNode(NodeID, [TaskAttachment])
}

/// The version of the rules by which commands are applied, and of the format of commands and
/// snapshots.
///
/// A command raises it once every manager knows the new rules; it never falls. A build that adds a
/// field, a value or a kind of command, or applies one differently, down to the messages that the
/// state keeps, gets the next version. It proposes and stores the new parts only once the cluster
/// goes by that version, because earlier builds halt at parts that they do not know.
package struct RulesVersion: Hashable, Comparable, Sendable {
    package let raw: UInt32

    package init(_ raw: UInt32) {
        self.raw = raw
    }

    package static let first = RulesVersion(1)
    /// Homes and their moves; a rollback keeps newer credentials.
    package static let homes = RulesVersion(2)
    /// Nodes and services that continue those of Docker's swarm.
    package static let imports = RulesVersion(3)
    /// Records of volumes instead of homes, and of local builds.
    package static let volumes = RulesVersion(4)
    /// The swarm's time never jumps, and has a calendar; nodes confirm a new root, and list problems.
    package static let calendar = RulesVersion(5)
    /// Each update of a job without a schedule starts a run.
    package static let reruns = RulesVersion(6)
    /// Records keep their pins and global writers, services their deploys, and nodes their absence.
    package static let pins = RulesVersion(7)
    /// A node's problem has a kind, a cause and a fix.
    package static let problems = RulesVersion(8)
    /// Managers know the rules of Compose projects, and when a deploy has sent all its changes.
    package static let projects = RulesVersion(9)
    /// Services can be stopped and remember failures, volumes have owners, and a project's one-off containers join its networks.
    package static let stops = RulesVersion(10)
    /// A take-over repeats no command that has ended, and such a command keeps no volume from moving.
    package static let oneShots = RulesVersion(11)
    /// Tasks keep their containers and stay with their data, and a rollback passes over broken versions.
    package static let keptData = RulesVersion(12)
    /// The newest version that this build knows.
    package static let newest = keptData

    package static func < (left: RulesVersion, right: RulesVersion) -> Bool { left.raw < right.raw }
}

package struct NewCluster: Hashable, Sendable {
    /// The pools that subnets come from by default.
    package static let defaultPools = [CIDR("10.0.0.0/8")].compactMap { $0 }

    package var id: ClusterID
    package var spec = ClusterSpec()
    package var rootCA = RootCA()
    package var keys: [EncryptionKey] = []
    package var keyClock: UInt64 = 0
    package var unlockKeys: [EncryptionKey] = []
    package var isFIPS = false
    package var addressPools = NewCluster.defaultPools
    package var subnetBits = 24
    package var vxlanPort: UInt32 = 4789
    package var consensus: ClusterIdentity?
    package var predefined = PredefinedNetworks()

    package init(id: ClusterID) {
        self.id = id
    }
}

/// The ids for the engines' own networks, which services may use on every node; nil for a network
/// that is not created.
package struct PredefinedNetworks: Hashable, Sendable {
    package var host: NetworkID?
    package var bridge: NetworkID?

    package init() {}
}

/// Changes to a cluster's keys and tokens, and to its spec if both change together; nil leaves a
/// value unchanged.
package struct ClusterKeys: Hashable, Sendable {
    package var version = Version.zero
    package var spec: ClusterSpec?
    package var rootCA: RootCA?
    package var keys: [EncryptionKey]?
    package var keyClock: UInt64 = 0
    package var unlockKeys: [EncryptionKey]?
    package var blacklist: [Cluster.Blacklisted]?

    package init(version: Version) {
        self.version = version
    }
}

/// A new task with the service's current spec.
package struct NewTask: Hashable, Sendable {
    package var id: TaskID
    package var service: ServiceID
    /// The spec version that the proposer read.
    ///
    /// With another one the command is stale.
    package var specVersion: Version
    /// 0 for tasks of global services, which have a node instead.
    package var slot: UInt64 = 0
    package var node: NodeID?
    package var desired = TaskState.running
    package var jobIteration: Version?
    package var cause = TaskCause.wanted
    package var restarts: UInt32 = 0
    /// An earlier task of the service, whose spec it gets instead.
    package var original: TaskID?
    /// See `SwarmTask.origin`.
    package var origin: TaskID?

    package init(id: TaskID, service: ServiceID, specVersion: Version) {
        self.id = id
        self.service = service
        self.specVersion = specVersion
    }
}
