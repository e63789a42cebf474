import Base
import Node
import Raft

@testable import SwarmCore

/// What the checks of a simulated swarm remember.
struct SwarmChecks {
    /// How often the swarm is looked at.
    static let lookMilliseconds: UInt64 = 50
    /// The time in which a returned node is heard again.
    static let silenceMilliseconds: UInt64 = 5_000
    /// The time in which the tasks of a lost node run elsewhere.
    static let takeoverMilliseconds: UInt64 = 20_000

    /// Whether the swarm and its services were created.
    var isBegun = false
    /// Whether there are no more faults.
    var isQuiet = false
    /// Since when a manager has led; nil while none does.
    var steadySince: Moment?
    /// The number of faults that have begun or ended.
    var faults = 0
    /// The addresses of each task that a node was given.
    var addresses: [TaskID: [IPAddress]] = [:]
    /// Since when an address is used by several tasks that reach each other.
    var clashes: [IPAddress: Moment] = [:]
    /// The slot or service that got each address last.
    var owners: [IPAddress: String] = [:]
    /// Members of the managers' log that work, if they are a majority, and since when they are these.
    var majority: (members: Set<RaftID>, since: Moment) = ([], .zero)
    var leaderTerm: Term?
    /// The clock of the newest keys.
    var keyClock: UInt64 = 0
    /// How often a leader was given bytes for keys.
    var keyCount = 0
}

extension SwarmWorld {
    /// The time in which a returned node stops what was replaced.
    ///
    /// With several managers it has to find the leader first, and may ask each of the others.
    private var returnMilliseconds: UInt64 { plan.managers == 1 ? 1_000 : 2_000 }

    /// The first service without all of its tasks; nil if each has them.
    var missing: String? {
        let running = machines.filter { $0.isReachable && $0.isDaemonUp }.map(\.engine.running)
        for service in state.allServices {
            guard case .replicated(let replicas) = service.spec.mode,
                service.name != ProjectEdits.restore
            else { continue }
            let count = state.tasks(of: service.id).count { task in
                task.observed == .running && task.desired == .running
                    && running.contains { $0.contains(task.id) }
            }
            if count >= replicas { continue }
            let wanted = state.tasks(of: service.id).filter { $0.desired == .running }.map { task in
                let machine = machines.first { $0.node == task.node }
                let runs = machine?.engine.running.contains(task.id) == true
                return
                    "\(task.observed.name) on \(machine?.name ?? "no machine") \(runs ? "with" : "without") a container \(task.problem)"
            }
            return "\(service.name) has \(count) of \(replicas) tasks: \(wanted)"
        }
        return nil
    }

    /// A container that runs and should not; nil if there is none.
    var surplus: String? {
        for machine in machines {
            for task in machine.engine.running.sorted() {
                let known = state.task(task)
                let wanted: TaskState = known?.service == SwarmExtras.job ? .complete : .running
                if known?.desired != wanted || known?.node != machine.node {
                    return "\(machine.name) still runs task \(task)"
                }
            }
        }
        return nil
    }

    /// A node that does not know the ports to answer; nil if all nodes do.
    var unpublished: String? {
        let ports = state.allServices.flatMap { $0.endpoint?.ports ?? [] }
        for machine in machines {
            guard let node = machine.node.flatMap({ state.node($0) }) else { continue }
            let known = machine.folder.orders.assignment ?? Assignment()
            let mesh = node.attachments.first { $0.network == state.ingress }
            if mesh == nil {
                return "\(machine.name) has no address among \(state.allNodes.count) nodes"
            }
            if known.mesh != mesh || known.networks[mesh?.network ?? .none] == nil {
                return "\(machine.name) does not know its place on the ingress network"
            }
            if Set(known.services.map(\.value).filter(\.hasIngressPort).flatMap(\.ports))
                != Set(ports)
            {
                return "\(machine.name) does not know the published ports"
            }
        }
        return nil
    }

    // MARK: Promises at all times

    /// The times of entries rise, whichever manager's calendar they come from.
    func checkTime(_ time: Timestamp, after state: ClusterState) {
        // Entries that are proposed at once may change places.
        if time.advanced(by: 1) < state.newestTime {
            fail("an entry is of an earlier time than those before it")
        }
    }

    /// What managers say to have in their log is in the state.
    func checkAcknowledged(_ reports: [TaskStatusReport]) {
        figures["reports", default: 0] += 1
        // A recovery may lose it.
        if plan.hasOperators { return }
        for report in reports {
            // A deleted task needs no status.
            guard let task = state.task(report.task) else { continue }
            if task.observed < report.status.state {
                fail("task \(task.id) is \(task.observed.name) after a report that it is later")
            }
        }
    }

    /// A node has drained its names before managers replace its tasks.
    func checkIsolation(of node: NodeID) {
        figures["down", default: 0] += 1
        guard let machine = machines.first(where: { $0.node == node }) else { return }
        if machine.isActive, !machine.isReachable, !machine.isIsolated {
            fail("\(machine.name) counts as down, and does not know that it is isolated")
        }
        if machine.disk.isHanging { return }
        // An earlier leader may have decided it before its log was cut off.
        guard machine.awaySince == nil, let steady = checks.steadySince else { return }
        let since = max(machine.backSince, steady)
        if since.advanced(milliseconds: SwarmChecks.silenceMilliseconds) <= now {
            fail("\(machine.name) counts as down, though nothing keeps it from its managers")
        }
    }

    /// Remembers what a node that is back has to stop.
    func noteReplaced(_ machine: SwarmMachine) {
        machine.replaced = []
        guard let id = machine.node else { return }
        let isRemoved = state.node(id) == nil
        if !isRemoved, state.node(id)?.status.state != .down { return }
        machine.replaced = machine.engine.running.filter { task in
            isRemoved || (state.task(task)?.desired ?? .remove) >= .shutdown
        }
    }

    /// Checks what may be wrong for a second at most.
    func look() {
        schedule(.look, at: now.advanced(milliseconds: SwarmChecks.lookMilliseconds))
        var users: [IPAddress: [(task: TaskID, since: Moment)]] = [:]
        if plan.managers > 1 { lookAtManagers() }
        lookAtDepartures()
        if plan.hasBuilds { lookAtBuilds() }
        // The rest cannot hold while the operator has two swarms or none, or with slow databases.
        if plan.hasOperators || plan.hasVolumes || plan.hasWrongClocks { return }
        lookAtKeys()
        for machine in machines {
            guard let steady = checks.steadySince, machine.awaySince == nil else { continue }
            // All nodes come at once when a manager begins to lead, and some have to wait.
            let since = max(machine.backSince, steady.advanced(milliseconds: 1_000))
            checkReturn(machine, since)
            for task in machine.engine.running {
                for address in checks.addresses[task] ?? [] {
                    users[address, default: []].append((task, since))
                }
            }
        }
        checks.clashes = checks.clashes.filter { (users[$0.key]?.count ?? 0) > 1 }
        for (address, tasks) in users where tasks.count > 1 {
            let since = max(checks.clashes[address] ?? now, tasks.map(\.since).max() ?? now)
            checks.clashes[address] = since
            if now.milliseconds(since: since) > returnMilliseconds {
                fail("tasks \(tasks.map(\.task).sorted()) all use \(address)")
            }
        }
    }

    private func checkReturn(_ machine: SwarmMachine, _ since: Moment) {
        guard !machine.replaced.isEmpty,
            now.milliseconds(since: since) > returnMilliseconds
        else { return }
        figures["returned", default: 0] += 1
        let left = machine.engine.running.intersection(machine.replaced)
        if !left.isEmpty {
            fail("\(machine.name) is back for a second and still runs \(left.sorted())")
        }
        machine.replaced = []
    }

    /// Checks that other nodes have taken over, unless something else has happened since.
    func checkTakeover(_ faults: Int) {
        // A new leader gives nodes that it has not heard yet twice the time.
        let time = 2 * SwarmChecks.takeoverMilliseconds
        guard !plan.hasOperators, !plan.hasVolumes, !plan.hasBuilds, !plan.hasWrongClocks,
            conditions == nil, faults == checks.faults,
            let steady = checks.steadySince,
            steady.advanced(milliseconds: time) <= now,
            // An update that has begun earlier stops tasks too.
            !state.allServices.contains(where: { $0.updateStatus?.state == .updating })
        else { return }
        figures["takeovers", default: 0] += 1
        if let missing { fail("20 s after a node was lost \(missing)") }
    }
}
