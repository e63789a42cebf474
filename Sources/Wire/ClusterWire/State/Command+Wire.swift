import Base
package import SwarmCore

extension Command {
    /// Encodes the command and its proposer's time as the content of a log entry.
    package func wireBytes(at time: Timestamp) -> [UInt8] { record(at: time).wireBytes }

    func record(at time: Timestamp) -> CommandRecord {
        var record = CommandRecord()
        record.time = time
        fill(&record)
        return record
    }

    private func fill(_ record: inout CommandRecord) {
        switch self {
        case .report(let id, let node, let status):
            record.begin(.report, id)
            record.node = node
            record.status = [status]
        case .setDesired(let id, let state):
            record.begin(.setDesired, id)
            record.state = state
        case .assign(let id, let node, let generic):
            record.begin(.assign, id)
            record.node = node
            record.generic = generic
        case .end(let id, let state, let owner, let why):
            record.begin(.end, id)
            record.state = state
            record.number = UInt64(owner.rawValue)
            record.text = why
        case .createTask(let task):
            record.begin(.createTask, task.id)
            record.service = task.service
            record.version = task.specVersion
            record.slot = task.slot
            record.node = task.node
            record.state = task.desired
            record.job = task.jobIteration
            record.cause = task.cause
            record.restarts = task.restarts
            record.original = task.original
            record.origin = task.origin
        case .attach(let id, let node, let config, let container):
            record.begin(.attach, id)
            record.node = node
            record.attachment = [config]
            record.text = container
        case .removeTask(let id): record.begin(.removeTask, id)
        case .repeatTask(let id): record.begin(.repeatTask, id)
        case .allocateTask(let id, let places):
            record.begin(.allocateTask, id)
            record.places = places
        default: fillServices(&record)
        }
    }

    private func fillServices(_ record: inout CommandRecord) {
        switch self {
        case .finishDeploy(let id, let restarts):
            record.begin(.finishDeploy, id)
            record.isForced = restarts
        case .setStopped(let id, let isStopped):
            record.begin(.setStopped, id)
            record.isForced = isStopped
        case .skipOrder(let id, let names):
            record.begin(.skipOrder, id)
            record.text = names.joined(separator: ",")
        case .setPreviousSpec(let id, let spec):
            record.begin(.setPreviousSpec, id)
            record.serviceSpec = [spec]
        case .createService(let id, let spec):
            record.begin(.createService, id)
            record.serviceSpec = [spec]
        case .updateService(let id, let version, let spec):
            record.begin(.updateService, id, version)
            record.serviceSpec = [spec]
        case .rollBackService(let id, let version): record.begin(.rollBackService, id, version)
        case .removeService(let id): record.begin(.removeService, id)
        case .setUpdateStatus(let id, let status):
            record.begin(.setUpdateStatus, id)
            record.updateStatus = status.map { [$0] } ?? []
        case .rebalance(let id, let isWanted):
            record.begin(.rebalance, id)
            record.number = isWanted ? 1 : 0
        case .revertUpdate(let id, let version, let why):
            record.begin(.revertUpdate, id, version)
            record.text = why
        case .setJobStatus(let id, let status):
            record.begin(.setJobStatus, id)
            record.jobStatus = [status]
        case .allocateService(let id, let version, let ports, let addresses):
            record.begin(.allocateService, id, version)
            record.ports = ports
            record.virtualIPs = addresses
        case .createNetwork(let id, let spec):
            record.begin(.createNetwork, id)
            record.networkSpec = [spec]
        case .removeNetwork(let id): record.begin(.removeNetwork, id)
        case .allocateNetwork(let id, let subnets):
            record.begin(.allocateNetwork, id)
            var network = Network(id: id, meta: Meta(), spec: NetworkSpec())
            network.subnets = subnets
            record.network = [network]
        default: fillOthers(&record)
        }
    }

    private func fillOthers(_ record: inout CommandRecord) {
        switch self {
        case .createSecret(let id, let spec):
            record.begin(.createSecret, id)
            record.secretSpec = [spec]
        case .updateSecret(let id, let version, let spec):
            record.begin(.updateSecret, id, version)
            record.secretSpec = [spec]
        case .removeSecret(let id): record.begin(.removeSecret, id)
        case .createConfig(let id, let spec):
            record.begin(.createConfig, id)
            record.configSpec = [spec]
        case .updateConfig(let id, let version, let spec):
            record.begin(.updateConfig, id, version)
            record.configSpec = [spec]
        case .removeConfig(let id): record.begin(.removeConfig, id)
        case .createCluster(let new): fill(&record, with: new)
        case .updateCluster(let id, let version, let spec):
            record.begin(.updateCluster, id, version)
            record.clusterSpec = [spec]
        case .setKeys(let keys): fill(&record, with: keys)
        case .explain(let reference, let reason):
            record.begin(.explain, reference)
            record.reason = reason.map { [$0] } ?? []
        case .changeHome(let change):
            record.kind = CommandRecord.Kind.changeHome.rawValue
            record.home = [change]
        case .changeVolumes(let change):
            record.kind = CommandRecord.Kind.changeVolumes.rawValue
            record.volumes = [change]
        case .offerBuild(let digest, let created):
            record.kind = CommandRecord.Kind.offerBuild.rawValue
            (record.text, record.until) = (digest, created)
        case .setCalendar(let step):
            record.kind = CommandRecord.Kind.setCalendar.rawValue
            record.calendar = [step]
        case .setLostBuilds(let digests):
            record.kind = CommandRecord.Kind.setLostBuilds.rawValue
            record.text = digests.joined(separator: " ")
        case .expectNodes(let nodes):
            record.kind = CommandRecord.Kind.expectNodes.rawValue
            record.formerNodes = nodes
        case .resumeService(let id, let tasks, let ports):
            record.begin(.resumeService, id)
            (record.formerTasks, record.ports) = (tasks, ports)
        case .raiseRules(let rules):
            record.kind = CommandRecord.Kind.raiseRules.rawValue
            record.number = UInt64(rules.raw)
        default: fillNodes(&record)
        }
    }

    private func fillNodes(_ record: inout CommandRecord) {
        switch self {
        case .createNode(let id, let spec, let certificate, let role):
            record.begin(.createNode, id)
            record.nodeSpec = [spec]
            record.certificate = [certificate]
            record.number = UInt64(role.rawValue)
        case .updateNode(let id, let version, let spec):
            record.begin(.updateNode, id, version)
            record.nodeSpec = [spec]
        case .removeNode(let id, let isForced, let until):
            record.begin(.removeNode, id)
            record.isForced = isForced
            record.until = until
        case .describeNode(let id, let description):
            record.begin(.describeNode, id)
            record.description = [description]
        case .setNodeStatus(let id, let status):
            record.begin(.setNodeStatus, id)
            record.nodeStatus = [status]
        case .setNodeRole(let id, let role):
            record.begin(.setNodeRole, id)
            record.number = UInt64(role.rawValue)
        case .setCertificate(let id, let certificate):
            record.begin(.setCertificate, id)
            record.certificate = [certificate]
        case .setManager(let id, let manager):
            record.begin(.setManager, id)
            record.manager = [manager]
        case .setConsensus(let identity):
            record.kind = CommandRecord.Kind.setConsensus.rawValue
            record.consensus = [identity]
        case .attachNode(let id, let places):
            record.begin(.attachNode, id)
            record.places = places
        default: preconditionFailure("\(self) has no form")
        }
    }

    private func fill(_ record: inout CommandRecord, with new: NewCluster) {
        record.begin(.createCluster, new.id)
        var cluster = Cluster(
            id: new.id,
            meta: Meta(),
            spec: new.spec,
            addressPools: new.addressPools,
            subnetBits: new.subnetBits,
            vxlanPort: new.vxlanPort
        )
        cluster.rootCA = new.rootCA
        cluster.keys = new.keys
        cluster.keyClock = new.keyClock
        cluster.unlockKeys = new.unlockKeys
        cluster.isFIPS = new.isFIPS
        cluster.consensus = new.consensus
        record.cluster = [cluster]
        if new.predefined != PredefinedNetworks() { record.predefined = [new.predefined] }
    }

    private func fill(_ record: inout CommandRecord, with keys: ClusterKeys) {
        record.kind = CommandRecord.Kind.setKeys.rawValue
        record.version = keys.version
        var value = KeysRecord()
        value.spec = keys.spec
        value.rootCA = keys.rootCA
        value.hasKeys = keys.keys != nil
        value.keys = keys.keys ?? []
        value.keyClock = keys.keyClock
        value.hasUnlockKeys = keys.unlockKeys != nil
        value.unlockKeys = keys.unlockKeys ?? []
        value.hasBlacklist = keys.blacklist != nil
        value.blacklist = keys.blacklist ?? []
        record.keys = [value]
    }
}

extension CommandRecord {
    mutating func begin<Object>(_ kind: Kind, _ id: ObjectID<Object>, _ version: Version? = nil) {
        self.kind = kind.rawValue
        self.id = id.cast()
        self.version = version
    }

    mutating func begin(_ kind: Kind, _ reference: ObjectReference) {
        switch reference {
        case .cluster(let id): begin(kind, id)
        case .node(let id): begin(kind, id)
        case .service(let id): begin(kind, id)
        case .task(let id): begin(kind, id)
        case .network(let id): begin(kind, id)
        case .secret(let id): begin(kind, id)
        case .config(let id): begin(kind, id)
        }
        number = reference.kindNumber
    }
}

extension ObjectReference {
    var kindNumber: UInt64 {
        switch self {
        case .cluster: 1
        case .node: 2
        case .service: 3
        case .task: 4
        case .network: 5
        case .secret: 6
        case .config: 7
        }
    }

    init?(kindNumber: UInt64, _ id: NodeID) {
        switch kindNumber {
        case 1: self = .cluster(id.cast())
        case 2: self = .node(id)
        case 3: self = .service(id.cast())
        case 4: self = .task(id.cast())
        case 5: self = .network(id.cast())
        case 6: self = .secret(id.cast())
        case 7: self = .config(id.cast())
        default: return nil
        }
    }
}
