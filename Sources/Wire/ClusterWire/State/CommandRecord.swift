import Base
import Raft
package import SwarmCore

/// A command of the log as a message: its kind, its time and the fields that the kind needs.
///
/// The numbers of kinds are never reused. A replica stops when it reads an unknown kind or an
/// invalid field, since it cannot skip a command that other replicas applied.
package struct CommandRecord: WireMessage {
    enum Kind: UInt64, CaseIterable {
        case createCluster = 1
        case updateCluster
        case updateNode
        case removeNode
        case createService
        case updateService
        case rollBackService
        case removeService
        case createNetwork
        case removeNetwork
        case createSecret
        case updateSecret
        case removeSecret
        case createConfig
        case updateConfig
        case removeConfig
        case removeTask
        case setKeys
        case createNode
        case describeNode
        case setNodeStatus
        case setNodeRole
        case setCertificate
        case createTask
        case attach
        case assign
        case setDesired
        case report
        case end
        case setUpdateStatus
        case setJobStatus
        case explain
        case raiseRules
        case allocateNetwork
        case allocateService
        case allocateTask
        case attachNode
        case revertUpdate = 40
        case rebalance
        case setManager
        case setConsensus
        case changeHome
        case expectNodes
        case resumeService
        case changeVolumes
        case offerBuild
        case setLostBuilds
        case setPreviousSpec
        case setCalendar
        case finishDeploy
        case setStopped
        case skipOrder
        case repeatTask
    }

    var kind: UInt64 = 0
    var time = Timestamp.zero
    /// The object of the command; the kind determines its type.
    var id = NodeID.none
    var version: Version?
    var node: NodeID?
    var isForced = false
    var until = Timestamp.zero
    var state = TaskState.new
    /// An owner, a role, an object's kind or a rules version.
    var number: UInt64 = 0
    var text = ""
    var slot: UInt64 = 0
    var job: Version?
    var service: ServiceID?
    var cause = TaskCause.wanted
    var restarts: UInt32 = 0
    var original: TaskID?
    var origin: TaskID?
    // Lists of at most one element, since most commands have none of them.
    var status: [TaskStatus] = []
    var reason: [Reason] = []
    var places: [TaskAttachment] = []
    var generic: [GenericResource] = []
    var ports: [PortConfig] = []
    var virtualIPs: [Endpoint.VirtualIP] = []
    var serviceSpec: [ServiceSpec] = []
    var networkSpec: [NetworkSpec] = []
    var nodeSpec: [NodeSpec] = []
    var secretSpec: [SecretSpec] = []
    var configSpec: [ConfigSpec] = []
    var clusterSpec: [ClusterSpec] = []
    var cluster: [Cluster] = []
    var description: [NodeDescription] = []
    var nodeStatus: [Node.Status] = []
    var certificate: [Certificate] = []
    var attachment: [NetworkAttachmentConfig] = []
    var updateStatus: [UpdateStatus] = []
    var jobStatus: [JobStatus] = []
    /// A network with its allocated blocks.
    var network: [Network] = []
    var keys: [KeysRecord] = []
    var manager: [ManagerStatus] = []
    var consensus: [ClusterIdentity] = []
    var predefined: [PredefinedNetworks] = []
    var home: [HomeChange] = []
    var volumes: [VolumeChange] = []
    var formerNodes: [FormerNode] = []
    var formerTasks: [FormerTask] = []
    var calendar: [SwarmCalendar.Step] = []

    package static var empty: CommandRecord { CommandRecord() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.number(1, &kind)
        coder.time(2, &time)
        coder.id(3, &id)
        coder.version(4, &version)
        coder.id(5, &node)
        coder.flag(6, &isForced)
        coder.time(7, &until)
        coder.state(8, &state)
        coder.number(9, &number)
        coder.text(10, &text)
        coder.number(11, &slot)
        coder.version(12, &job)
        coder.id(13, &service)
        coder.messages(14, &status)
        coder.messages(15, &reason)
        coder.messages(16, &places)
        coder.messages(17, &generic)
        coder.messages(18, &ports)
        coder.messages(19, &virtualIPs)
        coder.messages(20, &serviceSpec)
        coder.messages(21, &networkSpec)
        coder.messages(22, &nodeSpec)
        coder.messages(23, &secretSpec)
        coder.messages(24, &configSpec)
        coder.messages(25, &clusterSpec)
        coder.messages(26, &cluster)
        coder.messages(27, &description)
        coder.messages(28, &nodeStatus)
        coder.messages(29, &certificate)
        coder.messages(30, &attachment)
        coder.messages(31, &updateStatus)
        coder.messages(32, &jobStatus)
        coder.messages(33, &network)
        coder.messages(34, &keys)
        coder.messages(35, &manager)
        coder.messages(36, &consensus)
        coder.messages(37, &predefined)
        coder.messages(38, &home)
        coder.kind(40, &cause)
        coder.number(41, &restarts)
        coder.messages(42, &formerNodes)
        coder.messages(43, &formerTasks)
        coder.messages(44, &volumes)
        coder.messages(45, &calendar)
        coder.id(46, &original)
        coder.id(47, &origin)
    }
}

/// A change of a cluster's keys; a flag for each list shows whether it changes.
struct KeysRecord: WireMessage {
    var spec: ClusterSpec?
    var rootCA: RootCA?
    var hasKeys = false
    var keys: [EncryptionKey] = []
    var keyClock: UInt64 = 0
    var hasUnlockKeys = false
    var unlockKeys: [EncryptionKey] = []
    var hasBlacklist = false
    var blacklist: [Cluster.Blacklisted] = []

    static var empty: KeysRecord { KeysRecord() }

    mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.message(1, &rootCA)
        coder.flag(2, &hasKeys)
        coder.messages(3, &keys)
        coder.number(4, &keyClock)
        coder.flag(5, &hasUnlockKeys)
        coder.messages(6, &unlockKeys)
        coder.flag(7, &hasBlacklist)
        coder.messages(8, &blacklist)
        coder.message(9, &spec)
    }
}

extension PredefinedNetworks: WireMessage {
    package static var empty: PredefinedNetworks { PredefinedNetworks() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.id(1, &host)
        coder.id(2, &bridge)
    }
}
