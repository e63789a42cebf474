import Base
import ClusterWire
import Node
import Raft
import SwarmCore

@testable import Simulation

/// A manager of a simulated swarm: its state, and the engines that run while it is up.
final class SwarmManager {
    /// Where commands come from, and so where their result goes.
    enum Origin {
        case leader
        case dispatch(UInt64)
        case user
        /// A user's request, which creates this config.
        case request(ConfigID)
        /// A step or a round of chores of `NodeLifecycle`.
        case step(NodeLifecycle.StepID)
        case chore(UInt64)
        /// An engine of `SwarmTransfers`; the results are nil if they are not known.
        case transfer((CommandResults?) -> Void)
    }

    /// The machine that it runs on; nil for the only manager of a swarm, which is none of the nodes.
    let machine: SwarmMachine?
    let place: Int?
    var store = ClusterStore()
    var leader: Leader?
    var dispatch: Dispatch?
    /// Changes with each start and end.
    var boot = 0 { didSet { transfers = SwarmTransfers() } }
    var transfers = SwarmTransfers()
    /// The version that the engines know.
    var told = Version.zero
    /// The log of the only manager.
    var log = ModelLog()
    /// The place in the log of several managers.
    var member: SwarmMember?
    /// What it proves itself with; nil for the only manager, which all nodes accept.
    var identity: NodeIdentity?
    var time = SwarmTime()

    init(on machine: SwarmMachine?, at place: Int?) {
        self.machine = machine
        self.place = place
    }

    var isUp: Bool { dispatch != nil }
}

extension SwarmWorld {
    /// The calendar of a machine.
    func time(of machine: SwarmMachine?) -> Timestamp {
        let error = machine?.clockError ?? 0
        return Timestamp(nanoseconds: 1_700_000_000_000_000_000 + Int64(now.nanoseconds) + error)
    }

    /// The time that a manager gives to commands.
    func time(of manager: SwarmManager) -> Timestamp {
        let own =
            manager.leader?.clock.time(at: now)
            ?? manager.time.time(calendar: time(of: manager.machine), at: now)
        return plan.defect == .jumpingTime
            ? max(own, time(of: manager.machine)) : own.advanced(by: logs.timeShift)
    }

    /// Passes an input to a manager's sessions.
    func tell(_ input: Dispatch.Input, _ manager: SwarmManager) {
        manager.dispatch?.handle(input, at: now)
        work(manager)
    }

    func propose(
        _ commands: [Command],
        _ origin: SwarmManager.Origin,
        at time: Timestamp? = nil,
        by manager: SwarmManager
    ) {
        let time = time ?? self.time(of: manager)
        guard manager.machine != nil else {
            return propose(ModelLog.Entry(commands: commands, time: time, origin: origin))
        }
        guard let member = manager.member else { return }
        let entry = LogEntry.Content.command(CommandBatch(commands, at: time).wireBytes)
        switch origin {
        case .leader: member.propose(entry, for: .leader, at: now)
        case .dispatch, .user, .request, .step, .chore, .transfer: ask(commands, origin, manager)
        }
    }

    func propose(
        _ commands: [Command],
        by manager: SwarmManager,
        then: @escaping (CommandResults?) -> Void
    ) {
        propose(commands, .transfer(then), by: manager)
    }

    /// Applies an entry to a manager's state.
    func apply(
        _ commands: [Command],
        of request: RequestID? = nil,
        at stamp: Stamp,
        by manager: SwarmManager
    ) -> CommandResults? {
        let results: CommandResults
        do throws(Halt) {
            results = try manager.store.apply(commands, of: request, at: stamp)
        } catch {
            fail("the state halts: \(error)")
            return nil
        }
        let log = manager.member?.identity.consensus ?? ModelLog.identity
        guard let before = logs.histories[log]?.newest, stamp.version > before.applied else {
            return results
        }
        checkTime(stamp.time, after: before)
        logs.histories[log]?.newest = manager.store.state
        if plan.hasBuilds { checkBuilds(commands, from: before, to: manager.store.state) }
        checkRun(from: before, to: manager.store.state)
        if plan.hasOperators || plan.hasWrongClocks { return results }
        checkAllocations(commands, from: before, to: manager.store.state, at: stamp.time)
        if state.rulesVersion != before.rulesVersion { checkRules() }
        for case .setNodeStatus(let id, let status) in commands where status.state == .down {
            if before.node(id)?.status.state != .down { checkIsolation(of: id) }
        }
        return results
    }

    /// Tells a manager's engines what has changed.
    func report(_ manager: SwarmManager) {
        guard manager.isUp else { return }
        var changes: [Change]?
        if case .changes(let all, _) = manager.store.changes(after: manager.told),
            !generator.isLucky(percent: 2)
        {
            changes = all
        }
        let state = manager.store.state
        manager.told = state.applied
        manager.leader?.handle(.applied(stateForLeader(of: manager), changes), at: now)
        manager.machine?.daemon?.hasNews = true
        let isAlone =
            manager.member.map { $0.raft.membership.voters.elementsEqual([$0.id]) } ?? true
        let wasAlone = manager.time.isAlone
        manager.time.note(state, isAlone: isAlone, isLeading: manager.leader != nil, at: now)
        if isAlone, !wasAlone {
            manager.leader?.handle(.calendar(time(of: manager.machine)), at: now)
        }
        let isLeading = manager.leader != nil
        let leader = manager.member?.raft.leader
        tell(.applied(state, changes, isLeading: isLeading, leader: leader), manager)
        if plan.hasVolumes || plan.hasBuilds { reportToTransfers(manager) }
    }

    /// Does what a manager's engines ask for.
    func work(_ manager: SwarmManager) {
        while let output = manager.dispatch?.next() {
            switch output {
            case .send(let id, let message): send(down: .message(message), on: id)
            case .close(let id): closeManagerSide(id, "closed by the manager")
            case .sign(let id, let request, _, let role, _):
                if let refusal = manager.store.state.refusalToSign(at: time(of: manager.machine)) {
                    manager.dispatch?.handle(.signed(id, .failure(refusal)), at: now)
                    continue
                }
                figures["certificates", default: 0] += 1
                let authority = manager.store.state.cluster?.value.rootCA ?? RootCA()
                let text = SwarmCertificate.issue(
                    role,
                    for: request,
                    by: authority,
                    at: time(of: manager.machine)
                )
                manager.dispatch?.handle(.signed(id, .success(text)), at: now)
            case .compare(let id, let certificate): compare(certificate, on: id, manager)
            case .confirm(let id): confirm(id, manager)
            case .adopt(_, let status, _):
                manager.member?.streams.insert(status.raftID)
                manager.member?.routes[status.raftID] = place(of: status.address)
            case .propose(let number, let commands):
                propose(commands, .dispatch(number), by: manager)
            case .received(let node): manager.leader?.handle(.received(node), at: now)
            case .registered(let node, let address):
                promiseEarlyCalls(to: node, by: manager)
                manager.leader?.handle(.registered(node, address: address), at: now)
            case .lost(let node): manager.leader?.handle(.lost(node), at: now)
            case .left(let node): manager.leader?.handle(.left(node), at: now)
            case .answer(let id, let frame): nodeCalls.open[id]?.answer += frame.text
            case .endCall(let id, let failure): checkEnd(of: id, failure)
            case .requestCall(let id, let request):
                if let place = manager.place {
                    post(.session(.requestCall(id, request)), to: place)
                }
            }
        }
        if manager.leader?.needsKeyBytes == true {
            manager.leader?.handle(.keyBytes(keyBytes()), at: now)
        }
        while case .propose(let commands, let time)? = manager.leader?.next() {
            if manager.told == manager.store.state.applied {
                checkReleases(commands, in: manager.store.state)
            }
            propose(commands, .leader, at: time, by: manager)
        }
    }
}
