import Base
import Node
import Raft
import SwarmCore

@testable import Simulation

/// What the operator of a simulated swarm remembers.
struct SwarmOperations {
    struct Backup {
        let member: Member
        let log: SwarmLogCopy
    }

    var count: NodeLifecycle.CommandID = 0
    var backups: [Backup] = []
    /// By machine: the last command that lets it enter a swarm, and the last `leave` that succeeded.
    var entered: [Int: NodeLifecycle.CommandID] = [:]
    var left: [Int: NodeLifecycle.CommandID] = [:]
    /// The machines that were told to join once.
    var invited: Set<Int> = []
    /// The root before each one whose rotation waited for the nodes.
    var formerRoots: [[UInt8]: [UInt8]] = [:]
}

/// What an operator does to a swarm, whether or not it fits the moment.
enum SwarmOperation: String, CaseIterable {
    case create, join, leave, forcedLeave, joinAndLeave, lock, unlock, tokens, root, backup
    /// All managers but one are destroyed or down, and that one continues alone.
    case recover
    /// All managers are destroyed, and the swarm is restored on any machine.
    case restore
}

/// The operator: commands at random, and the procedures of the manual that bring the swarm back.
extension SwarmWorld {
    func command(_ command: NodeCommand, on place: Int) {
        guard let daemon = machines[place].daemon else { return }
        operations.count += 1
        let id = operations.count
        daemon.commands[id] = command
        switch command {
        case .create, .join, .restore: operations.entered[place] = id
        case .leave(let isForced):
            if isForced { daemon.isForced = true }
            if plan.defect == .joinAfterLeave, case .joining = daemon.phase {
                return checkReply(to: id, nil, place)
            }
        default: break
        }
        feed(.command(id, command), to: place)
    }

    func checkReply(to id: NodeLifecycle.CommandID, _ fault: NodeFault?, _ place: Int) {
        guard let command = machines[place].daemon?.commands.removeValue(forKey: id) else {
            return fail("\(machines[place].name) replies twice")
        }
        let name = String("\(command)".prefix { $0 != "(" })
        note("\(machines[place].name): \(name): \(fault?.description ?? "done")")
        figures["\(name) \(fault == nil ? "done" : "refused")", default: 0] += 1
        if case .join = command, fault == nil, machines[place].role == .manager, conditions != nil,
            view(of: place).map({ $0.members.isVoter($0.log.raftID) }) != true
        {
            fail("\(machines[place].name) has joined, and is no manager yet")
        }
        if case .leave = command, fault == nil { operations.left[place] = id }
    }

    /// Checks that a node that has left stays out, until it is told to enter a swarm.
    func lookAtDepartures() {
        for (place, machine) in machines.enumerated() where machine.folder.member != nil {
            if operations.left[place] ?? 0 > operations.entered[place] ?? 0 {
                fail("\(machine.name) has left its swarm, and is a member all the same")
            }
        }
    }

    // MARK: At random

    /// Does something, and something else later; often so soon that they overlap.
    func operate() {
        if checks.isQuiet { return }
        let pause = generator.within(0...(generator.isLucky(percent: 30) ? 100 : 8_000))
        later(pause) { $0.operate() }
        guard let operation = generator.pick(SwarmOperation.allCases) else { return }
        // Disasters are rarer.
        if operation == .recover || operation == .restore, generator.isLucky(percent: 50) { return }
        let place = Int(generator.below(UInt32(plan.nodes)))
        note("the operator: \(operation.rawValue), \(machines[place].name)")
        perform(operation, on: place)
        if generator.isLucky(percent: 20) {
            later(generator.within(0...150)) { $0.strike(.crash, place, for: 1_000) }
        }
    }

    func perform(_ operation: SwarmOperation, on place: Int) {
        switch operation {
        case .create: command(.create(NewSwarm()), on: place)
        case .join: join(place, asManager: generator.isLucky(percent: 50))
        case .leave, .forcedLeave: command(.leave(isForced: operation == .forcedLeave), on: place)
        case .joinAndLeave:
            let place = machines.firstIndex { $0.folder.member == nil } ?? place
            join(place, asManager: generator.isLucky(percent: 50))
            later(generator.within(0...30)) { $0.command(.leave(isForced: true), on: place) }
        case .unlock:
            command(
                .unlock(generator.isLucky(percent: 50) ? [0] : machines[place].folder.lock ?? [0]),
                on: place
            )
        case .lock, .tokens, .root: replaceKeys(operation)
        case .backup: if let manager = generator.pick(current) { backUp(manager) }
        case .recover:
            guard let survivor = generator.pick(current)?.place else { return }
            for other in current.compactMap(\.place) where other != survivor {
                if generator.isLucky(percent: 50) {
                    destroy(other)
                } else {
                    strike(.crash, other, for: 20_000)
                }
            }
            command(.recover(NewSwarm()), on: survivor)
        case .restore:
            for other in current.compactMap(\.place) { destroy(other) }
            later(100) { $0.restoreBackup(on: place) }
        }
    }

    private func join(_ place: Int, asManager: Bool) {
        guard let authority = state.cluster?.value.rootCA else { return }
        var join = JoinSwarm()
        join.token = asManager ? authority.managerToken : authority.workerToken
        join.remoteAddresses = [
            generator.pick(current.filter(\.isUp))?.place.map(Self.address) ?? "manager:2377"
        ]
        command(.join(join), on: place)
    }

    private func replaceKeys(_ operation: SwarmOperation) {
        guard let cluster = state.cluster?.value else { return }
        var keys = ClusterKeys(version: cluster.meta.version)
        var (spec, authority) = (cluster.spec, cluster.rootCA)
        if operation == .lock {
            var key = EncryptionKey()
            key.key = Array("key-\(generator.next())".utf8)
            spec.locksManagers = generator.isLucky(percent: 70)
            (keys.spec, keys.unlockKeys) = (spec, spec.locksManagers ? [key] : [])
        } else if operation == .root, authority.rotation == nil {
            var rotation = RootCA.Rotation()
            rotation.certificate = Array("root-\(generator.next())".utf8)
            rotation.crossSigned = rotation.certificate + [32] + authority.certificate
            if plan.defect != .unconfirmedRoot {
                rotation.publicKey = rotation.certificate
            }
            operations.formerRoots[rotation.certificate] = authority.certificate
            authority.rotation = rotation
        } else {
            replaceTokens(&authority)
        }
        keys.rootCA = authority
        submit([.setKeys(keys)])
    }

    func backUp(_ manager: SwarmManager) {
        guard let place = manager.place, let member = machines[place].daemon?.phase.activeMember,
            member.isManager, view(of: place)?.hasState(on: member.id) == true,
            manager.store.state.node(member.id)?.spec.desiredRole == .manager,
            let log = copyOfLog(manager),
            log.disk.last.index.raw >= manager.store.state.applied.raw,
            operations.backups.count < 256
        else { return }
        operations.backups.append(SwarmOperations.Backup(member: member, log: log))
        figures["backups", default: 0] += 1
    }

    /// The new machine takes the place of the one that made the backup.
    private func restoreBackup(on place: Int) {
        guard let backup = operations.backups.last else { return }
        for other in machines.indices
        where other == place || machines[other].node == backup.member.id {
            destroy(other)
        }
        later(100) {
            $0.command(
                .restore(backup: [UInt8($0.operations.backups.count - 1)], NewSwarm()),
                on: place
            )
        }
    }

    /// Replaces a machine by an empty one at the same address.
    private func destroy(_ place: Int) {
        note("\(machines[place].name) is destroyed")
        killDaemon(place)
        clearFolder(place)
        machines[place].engine.crash()
        startDaemon(place)
    }

    // MARK: By the manual

    /// Does what the manual says for each node that is not in the swarm, and again later.
    func tend() {
        let isBusy = plan.hasOperators && checks.isBegun
        later(isBusy ? generator.within(1_000...(checks.isQuiet ? 3_000 : 15_000)) : 100) {
            $0.tend()
        }
        for place in machines.indices { tend(place) }
        guard isBusy, machines.allSatisfy({ $0.daemon?.commands.isEmpty ?? true }) else { return }
        if leadingPlace == nil { return replaceManagers() }
        let present = Set(machines.compactMap(\.node))
        let managers = state.allNodes.count {
            $0.spec.desiredRole == .manager && present.contains($0.id)
        }
        if let lost = state.allNodes.first(where: { !present.contains($0.id) }) {
            let removal = Command.removeNode(
                lost.id,
                isForced: true,
                blacklistUntil: Timestamp(nanoseconds: .max)
            )
            submit([lost.spec.desiredRole == .manager ? lost.update(role: .worker) : removal])
        }
        let workers = state.allNodes.filter {
            $0.spec.desiredRole == .worker && present.contains($0.id)
        }
        if managers < plan.managers, let worker = generator.pick(workers) {
            submit([worker.update(role: .manager)])
        }
    }

    private func tend(_ place: Int) {
        let machine = machines[place]
        guard let daemon = machine.daemon, daemon.commands.isEmpty else { return }
        switch daemon.phase {
        case .inactive:
            guard state.cluster != nil, plan.managers == 1 || leadingPlace != nil else { return }
            let isFirst = operations.invited.insert(place).inserted || !checks.isBegun
            join(place, asManager: isFirst && plan.managers > 1 && place < plan.managers)
        case .locked: command(.unlock(machine.folder.lock ?? []), on: place)
        case .worker(let member), .manager(let member, _):
            if daemon.orders?.removal != nil { return command(.leave(isForced: true), on: place) }
            guard plan.hasOperators, checks.isBegun, let leader = leadingPlace, leader != place
            else { return }
            if isLost(member, place, to: managers[leader]) {
                return command(.leave(isForced: true), on: place)
            }
            if daemon.orders?.trouble != nil {
                command(.reconnect(Self.address(of: leader)), on: place)
            }
        default: break
        }
    }

    /// Whether a node cannot come back by itself: it is of another swarm, has joined or got its root after
    /// the backup, or leads what is left of the old managers.
    private func isLost(_ member: Member, _ place: Int, to leader: SwarmManager) -> Bool {
        let isRival =
            managers[place].leader != nil
            && managers[place].member?.identity.consensus != logs.current
        let roots = sequence(first: state.cluster?.value.rootCA.certificate ?? []) {
            self.operations.formerRoots[$0]
        }
        return isRival || state.node(member.id) == nil
            || !roots.contains(member.identity.issuer)
                && leader.identity?.accepts(member.identity) == false
    }

    /// Recovers or restores the swarm, but only if the operator has destroyed its quorum.
    private func replaceManagers() {
        guard let log = logs.current else { return }
        let holders = current.filter { $0.member?.disk.last != .zero }
        let lacksQuorum = holders.contains { manager in
            let voters = manager.member?.raft.membership.voters ?? []
            return 2
                * voters.count { logs.destroyed.contains(LogIdentity(raftID: $0, consensus: log)) }
                >= max(1, voters.count)
        }
        let newest = holders.max { $0.store.state.applied < $1.store.state.applied }
        if lacksQuorum, let place = newest?.place,
            view(of: place)?.hasState(on: machines[place].node ?? .none) != false
        {
            command(.recover(NewSwarm()), on: place)
        } else if lacksQuorum || holders.isEmpty {
            perform(.restore, on: Int(generator.below(UInt32(plan.nodes))))
        }
    }
}

extension SwarmCore.Node {
    /// The command of `docker node promote` or `demote`.
    func update(role: NodeRole) -> Command {
        var spec = spec
        spec.desiredRole = role
        return .updateNode(id, meta.version, spec)
    }
}
