import Base
package import SwarmCore

extension Command {
    /// Decodes the content of a log entry: the command and its proposer's time.
    ///
    /// Throws: `Halt`: a replica that cannot decode a committed command must stop.
    package static func read(_ bytes: [UInt8]) throws(Halt) -> (command: Command, time: Timestamp) {
        let kind = try FieldReader.entryKind(of: bytes)
        // A newer build's command may have new fields, too, but its kind says more.
        guard CommandRecord.Kind(rawValue: kind) != nil else { throw .unknownCommand(kind: kind) }
        let record: CommandRecord
        do throws(WireFault) {
            record = try CommandRecord(stateBytes: bytes, in: bytes.indices)
        } catch { throw Halt(error) }
        return (try record.command(), record.time)
    }
}

extension FieldReader {
    static func entryKind(of bytes: [UInt8]) throws(Halt) -> UInt64 {
        do throws(WireFault) {
            return try kind(of: bytes)
        } catch { throw Halt(error) }
    }
}

extension Halt {
    init(_ fault: WireFault) {
        if case .field(let field, _) = fault {
            self = .unknownField(field)
        } else {
            self = .malformedCommand
        }
    }
}

extension CommandRecord {
    func command() throws(Halt) -> Command {
        guard let known = Kind(rawValue: kind) else { throw .unknownCommand(kind: kind) }
        guard let command = command(known) else { throw .malformedCommand }
        return command
    }

    /// Nil when a required field of the kind is missing.
    func command(_ kind: Kind) -> Command? {
        switch kind {
        case .raiseRules: return UInt32(exactly: number).map { .raiseRules(RulesVersion($0)) }
        case .changeHome: return home.last.map { .changeHome($0) }
        case .changeVolumes: return volumes.last.map { .changeVolumes($0) }
        case .offerBuild: return .offerBuild(text, created: until)
        case .setCalendar: return calendar.last.map { .setCalendar($0) }
        case .setLostBuilds: return .setLostBuilds(text.split(separator: " ").map { String($0) })
        case .expectNodes: return .expectNodes(formerNodes)
        case .setKeys: return setKeys
        case .setConsensus: return consensus.last.map { .setConsensus($0) }
        default: break
        }
        guard id != .none else { return nil }
        switch kind {
        case .report:
            guard let node, let status = status.last else { return nil }
            return .report(id.cast(), node, status)
        case .setDesired: return .setDesired(id.cast(), state)
        case .resumeService: return .resumeService(id.cast(), formerTasks, ports: ports)
        case .assign: return node.map { .assign(id.cast(), $0, generic) }
        case .end:
            guard let raw = UInt8(exactly: number), let owner = TaskOwner(rawValue: raw) else {
                return nil
            }
            return .end(id.cast(), state, owner, text)
        case .createTask: return createTask
        case .attach:
            guard let node, let config = attachment.last else { return nil }
            return .attach(id.cast(), node, config, container: text)
        case .removeTask: return .removeTask(id.cast())
        case .repeatTask: return .repeatTask(id.cast())
        case .allocateTask: return .allocateTask(id.cast(), places)
        case .explain:
            return ObjectReference(kindNumber: number, id).map { .explain($0, reason.last) }
        default: return serviceCommand(kind)
        }
    }

    private func serviceCommand(_ kind: Kind) -> Command? {
        switch kind {
        case .finishDeploy: return .finishDeploy(id.cast(), restarts: isForced)
        case .setStopped: return .setStopped(id.cast(), isForced)
        case .skipOrder: return .skipOrder(id.cast(), text.split(separator: ",").map { String($0) })
        case .setPreviousSpec: return serviceSpec.last.map { .setPreviousSpec(id.cast(), $0) }
        case .createService: return serviceSpec.last.map { .createService(id.cast(), $0) }
        case .updateService:
            guard let version, let spec = serviceSpec.last else { return nil }
            return .updateService(id.cast(), version, spec)
        case .rollBackService: return version.map { .rollBackService(id.cast(), $0) }
        case .removeService: return .removeService(id.cast())
        case .setUpdateStatus: return .setUpdateStatus(id.cast(), updateStatus.last)
        case .rebalance: return .rebalance(id.cast(), isWanted: number != 0)
        case .revertUpdate: return version.map { .revertUpdate(id.cast(), $0, text) }
        case .setJobStatus: return jobStatus.last.map { .setJobStatus(id.cast(), $0) }
        case .allocateService:
            return version.map {
                .allocateService(id.cast(), $0, ports: ports, virtualIPs: virtualIPs)
            }
        case .createNetwork: return networkSpec.last.map { .createNetwork(id.cast(), $0) }
        case .removeNetwork: return .removeNetwork(id.cast())
        case .allocateNetwork:
            return network.last?.subnets.map { .allocateNetwork(id.cast(), $0) }
        case .createSecret: return secretSpec.last.map { .createSecret(id.cast(), $0) }
        case .updateSecret:
            guard let version, let spec = secretSpec.last else { return nil }
            return .updateSecret(id.cast(), version, spec)
        case .removeSecret: return .removeSecret(id.cast())
        case .createConfig: return configSpec.last.map { .createConfig(id.cast(), $0) }
        case .updateConfig:
            guard let version, let spec = configSpec.last else { return nil }
            return .updateConfig(id.cast(), version, spec)
        case .removeConfig: return .removeConfig(id.cast())
        default: return nodeCommand(kind)
        }
    }

    private func nodeCommand(_ kind: Kind) -> Command? {
        switch kind {
        case .createCluster: return createCluster
        case .updateCluster:
            guard let version, let spec = clusterSpec.last else { return nil }
            return .updateCluster(id.cast(), version, spec)
        case .createNode:
            guard let spec = nodeSpec.last, let certificate = certificate.last, let role else {
                return nil
            }
            return .createNode(id, spec, certificate, role)
        case .updateNode:
            guard let version, let spec = nodeSpec.last else { return nil }
            return .updateNode(id, version, spec)
        case .removeNode: return .removeNode(id, isForced: isForced, blacklistUntil: until)
        case .describeNode: return description.last.map { .describeNode(id, $0) }
        case .setNodeStatus: return nodeStatus.last.map { .setNodeStatus(id, $0) }
        case .setNodeRole: return role.map { .setNodeRole(id, $0) }
        case .setCertificate: return certificate.last.map { .setCertificate(id, $0) }
        case .setManager: return manager.last.map { .setManager(id, $0) }
        case .attachNode: return .attachNode(id, places)
        default: return nil
        }
    }

    private var role: NodeRole? { UInt8(exactly: number).flatMap { NodeRole(rawValue: $0) } }

    private var createTask: Command? {
        guard let service, let version else { return nil }
        var task = NewTask(id: id.cast(), service: service, specVersion: version)
        task.slot = slot
        task.node = node
        task.desired = state
        task.jobIteration = job
        task.cause = cause
        task.restarts = restarts
        task.original = original
        task.origin = origin
        return .createTask(task)
    }

    private var createCluster: Command? {
        guard let cluster = cluster.last else { return nil }
        var new = NewCluster(id: id.cast())
        new.spec = cluster.spec
        new.rootCA = cluster.rootCA
        new.keys = cluster.keys
        new.keyClock = cluster.keyClock
        new.unlockKeys = cluster.unlockKeys
        new.isFIPS = cluster.isFIPS
        new.addressPools = cluster.addressPools
        new.subnetBits = cluster.subnetBits
        new.vxlanPort = cluster.vxlanPort
        new.consensus = cluster.consensus
        new.predefined = predefined.last ?? PredefinedNetworks()
        return .createCluster(new)
    }

    private var setKeys: Command? {
        guard let version, let value = keys.last else { return nil }
        var keys = ClusterKeys(version: version)
        keys.spec = value.spec
        keys.rootCA = value.rootCA
        keys.keys = value.hasKeys ? value.keys : nil
        keys.keyClock = value.keyClock
        keys.unlockKeys = value.hasUnlockKeys ? value.unlockKeys : nil
        keys.blacklist = value.hasBlacklist ? value.blacklist : nil
        return .setKeys(keys)
    }
}
