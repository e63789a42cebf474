import Base
import Node
import Raft
import SwarmCore

@testable import Simulation

/// Models of the steps of `NodeLifecycle`.
///
/// A step takes effect at once at some moment, and ends later; a daemon may be killed before both.
extension SwarmWorld {
    func begin(_ step: NodeStep, _ id: NodeLifecycle.StepID, _ place: Int) {
        guard let daemon = machines[place].daemon else { return }
        switch step {
        case .startNode(let member): startNode(id, as: member.identity, daemon, place)
        case .startRemoval: startNode(id, as: nil, daemon, place)
        case .stopNode:
            if let link = daemon.link.take() { closeNodeSide(link) }
            daemon.orders = nil
            daemon.generation += 1
            end(id, .success(.done), place)
        case .join where machines[place].disk.isFull: end(id, .failure(Self.noSpace), place)
        case .join(let join):
            call(.join(join.token, request: newRequest(place)), join.remoteAddresses, id, place)
        case .enlist(let member, let managers): call(.enlist(member.identity), managers, id, place)
        case .apply(let commands):
            guard let manager = manager(on: place), manager.isUp else {
                return end(id, .success(.done), place)
            }
            ask(commands, .step(id), manager)
        default:
            var duration = generator.within(1...30)
            if case .startManager = step { duration += machines[place].disk.readMilliseconds }
            later(duration, on: place) { world, daemon in
                world.end(
                    id,
                    Result { () throws(NodeFault) in try world.perform(step, daemon, place) },
                    place
                )
            }
        }
    }

    func end(
        _ id: NodeLifecycle.StepID,
        _ result: Result<NodeStep.Outcome, NodeFault>,
        _ place: Int
    ) {
        later(generator.within(0...5), on: place) { world, _ in
            world.feed(
                .ended(id, result, hasLog: world.manager(on: place)?.member != nil),
                to: place
            )
        }
    }

    private func startNode(
        _ id: NodeLifecycle.StepID,
        as identity: NodeIdentity?,
        _ daemon: SwarmDaemon,
        _ place: Int
    ) {
        let orders = identity == nil ? NodeOrders() : machines[place].folder.orders
        (daemon.orders, daemon.identity, daemon.root) = (orders, identity, [])
        daemon.generation += 1
        daemon.engine.handle(
            .ended(id, .success(.orders(orders)), hasLog: manager(on: place)?.member != nil),
            at: now
        )
        tellAge(daemon, place)
        post(.work(.connected), to: place)
    }

    private func perform(
        _ step: NodeStep,
        _ daemon: SwarmDaemon,
        _ place: Int
    ) throws(NodeFault) -> NodeStep.Outcome {
        let (machine, manager) = (machines[place], manager(on: place))
        if machine.disk.isFull, step.isWriting { throw Self.noSpace }
        switch step {
        case .read:
            guard var member = machine.folder.member else {
                clearFolder(place)
                return .stored(nil)
            }
            if member.isManager, let lock = machine.folder.lock, lock != daemon.unlockKey {
                member.identity = member.identity.with(key: [])
            }
            return .stored(member)
        case .prepare: return try prepareSwarm(on: place)
        case .store(let member): machine.folder.member = member
        case .restore(let bytes, _):
            let backup = operations.backups[Int(bytes[0])]
            var member = backup.member
            member.address = Self.address(of: place)
            machine.folder = SwarmMachine.Folder(member: member)
            continueAlone(backup.log, on: place)
        case .unlock(let key):
            guard key == machine.folder.lock else { throw NodeFault(.wrongKey, "invalid key") }
            daemon.unlockKey = key
        case .checkRecovery(let member, _):
            let hasState =
                view(of: place)?.hasState(on: member.id) ?? (manager?.member?.disk.last != .zero)
            guard hasState else { throw NodeFault(.unavailable, "no state") }
            return .member(member)
        case .recover(let member):
            guard let log = manager.flatMap(copyOfLog) else { throw NodeFault(.failed, "no log") }
            machine.folder.member = member
            continueAlone(log, on: place)
        case .clear:
            if machine.role == .manager, manager?.member != nil, !daemon.isForced {
                fail("\(machine.name) deletes a manager's log without --force")
            }
            clearFolder(place)
        case .startManager(let member, let start): startManager(member, start, on: place)
        case .stopManager: stopManager(on: place, isKilled: false)
        case .removeLog:
            manager?.member = nil
            (machine.folder.lock, daemon.unlockKey) = (nil, nil)
        case .lockFiles:
            guard let cluster = manager.flatMap(confirmedState)?.cluster?.value else {
                throw NodeFault(.unavailable, "no leader")
            }
            (machine.folder.lock, daemon.unlockKey) = (cluster.unlockKey, cluster.unlockKey)
            return .locked(unlockKey: cluster.unlockKey)
        case .releaseContainers: break
        case .startNode, .startRemoval, .stopNode, .join, .enlist, .apply:
            fail("\(step) is begun elsewhere")
        }
        return .done
    }

    /// Removes all that a machine has stored.
    func clearFolder(_ place: Int) {
        if let log = manager(on: place)?.member.take() { logs.destroyed.insert(log.identity) }
        machines[place].folder = SwarmMachine.Folder()
        machines[place].daemon?.unlockKey = nil
        machines[place].daemon?.isForced = false
    }

    // MARK: New swarms

    /// A swarm with an ingress network and the network `front`.
    func newSwarm() -> (cluster: NewCluster, networks: [Command]) {
        var cluster = NewCluster(id: ids.next())
        cluster.rootCA.certificate = Array("root-\(generator.next())".utf8)
        replaceTokens(&cluster.rootCA)
        (cluster.keys, cluster.keyClock) = firstKeys()
        var ingress = NetworkSpec(name: "ingress")
        ingress.isIngress = true
        let front = NetworkID("front") ?? .none
        return (
            cluster,
            [
                .createNetwork(ids.next(), ingress),
                .createNetwork(front, NetworkSpec(name: "front")),
            ]
        )
    }

    func replaceTokens(_ authority: inout RootCA) {
        authority.workerToken = "worker-\(generator.next())"
        authority.managerToken = "manager-\(generator.next())"
    }

    private func prepareSwarm(on place: Int) throws(NodeFault) -> NodeStep.Outcome {
        var (cluster, networks) = newSwarm()
        let log = LogIdentity(
            raftID: RaftID(1),
            consensus: ClusterIdentity(high: generator.next(), low: 0, epoch: 1)
        )
        cluster.consensus = log.consensus
        let node: NodeID = ids.next()
        var issued = Certificate()
        issued.role = .manager
        issued.commonName = "\(node)"
        issued.certificate = SwarmCertificate.issue(
            .manager,
            for: newRequest(place),
            by: cluster.rootCA,
            at: time(of: machines[place])
        )
        var spec = NodeSpec()
        spec.desiredRole = .manager
        spec.membership = .accepted
        let identity = NodeIdentity(
            cluster: cluster.id,
            node: node,
            root: cluster.rootCA.certificate,
            certificate: issued.certificate,
            key: [1]
        )
        logs.histories[log.consensus] = SwarmHistory(origin: log.consensus, newest: firstState)
        // Later ones are an operator's mistakes.
        if logs.current == nil { logs.current = log.consensus }
        let own: [Command] = [
            .createCluster(cluster), .createNode(node, spec, issued, .manager),
            .setManager(node, status(of: log.raftID, on: place)),
        ]
        return .prepared(
            Member(identity: identity, role: .manager, address: Self.address(of: place)),
            log,
            own + networks
        )
    }

    // MARK: Copies of a log

    /// What `ClusterCopy` reads of a manager's journal.
    func copyOfLog(_ manager: SwarmManager) -> SwarmLogCopy? {
        guard let member = manager.member, let history = logs.histories[member.identity.consensus]
        else { return nil }
        let stored = member.disk.hardState.commit.raw
        return SwarmLogCopy(
            identity: member.identity,
            origin: history.origin,
            disk: member.disk,
            snapshot: history.states[member.disk.snapshot.position.index],
            acknowledged: history.acknowledged.filter { $0.version.raw <= stored }
        )
    }

    /// Gives a machine a log with itself as the only member; the operator's swarm is this one now.
    private func continueAlone(_ copy: SwarmLogCopy, on place: Int) {
        var identity = copy.identity
        identity.consensus = ClusterIdentity(
            high: copy.origin.high,
            low: 0,
            epoch: UInt32(logs.histories.count + 1)
        )
        let member = SwarmMember(identity, from: copy.disk.snapshot)
        member.disk.snapshot.membership = RaftMembership(voters: [identity.raftID])
        member.disk.entries = copy.disk.entries.filter {
            $0.index > copy.disk.snapshot.position.index
        }.map { entry in
            if case .membership = entry.content {
                LogEntry(position: entry.position, content: .empty)
            } else {
                entry
            }
        }
        member.disk.hardState = HardState(
            term: Term(copy.disk.hardState.term.raw + 1_000),
            commit: member.disk.last.index
        )
        manager(on: place)?.member = member
        var history = SwarmHistory(origin: copy.origin, newest: copy.snapshot ?? firstState)
        history.states[copy.disk.snapshot.position.index] = copy.snapshot
        history.acknowledged = copy.acknowledged
        logs.histories[identity.consensus] = history
        if copy.origin == self.history?.origin { logs.current = identity.consensus }
    }
}

/// A manager's log in a backup, or on its way through a recovery.
struct SwarmLogCopy {
    let identity: LogIdentity
    let origin: ClusterIdentity
    let disk: RaftHost.Disk
    let snapshot: ClusterState?
    /// What users were told to be done, as far as this log knows that it is committed.
    let acknowledged: [SwarmHistory.Write]
}
