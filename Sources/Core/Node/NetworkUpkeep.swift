package import Base
package import Names
package import Overlay
package import SwarmCore

/// Keeps the node's gossip and its networks in the kernel as its orders say.
///
/// Gossip, backends, updates and repairs each have one job at a time, so nothing delays a backend.
package struct NetworkUpkeep: Sendable {
    package enum Job: Hashable, Sendable {
        /// Take part in the swarm's gossip, or change its keys, seeds and networks.
        case gossip(SwarmGossip)
        /// Announce the node's endpoints as disabled, until false.
        case isolate(Bool)
        case leaveGossip
        /// Make the gateway bridge and adopt the running containers; tasks wait for that.
        case prepare
        case steer(NodeBackends)
        case update(NodePlan)
        /// Undo what other programs changed, in all namespaces or only in the node's.
        case repair(isWhole: Bool)
        /// Let a container start that waits for its networks.
        case admit(TaskID)
    }

    package enum Input: Sendable {
        /// What does not work after a job, or why it has failed.
        case ended(Job, Result<[OverlayProblem]?, NodeFault>)
        /// The containers of other nodes, for the networks whose tables have arrived, and the
        /// backends; nil is no change.
        case destinations([OverlayID: [OverlayPeer]]?, Backends?)
        /// The nodes whose entries in those tables are kept up to date.
        case heard(Set<IPAddress>)
        /// A container waits for the services of the networks with these ids; `admit` follows.
        case starting(TaskID, networks: [String])
        /// What does not work now, and the networks whose backends are not in effect.
        case problems([OverlayProblem], lagging: Set<OverlayID>)
        /// The kernel says that a program has changed the node's firewall.
        case hostChanged
        /// The configuration was reloaded.
        case reloaded
    }

    /// Times in milliseconds.
    private enum Rules {
        static let retry: UInt64 = 5_000
        static let repair: UInt64 = 60_000
        /// While something does not work, such as a port that another program has.
        static let repairProblem: UInt64 = 10_000
        /// Between two repairs on the kernel's word; a firewall loads in many steps.
        static let hostPause: UInt64 = 200
    }

    /// Jobs that run one after another.
    private struct Lane {
        var isBusy = false
        /// When to look for the next job.
        var due = Moment.distantFuture
        /// Why the last job failed.
        var fault: NodeFault?

        var nextWake: Moment { isBusy ? .distantFuture : due }

        /// Whether to look for a job now.
        mutating func takeTurn(at now: Moment) -> Bool {
            if now < nextWake { return false }
            due = .distantFuture
            return true
        }

        /// A failed job keeps its pause.
        mutating func wake() { if fault == nil { due = .zero } }
    }

    /// What gossip was told.
    private struct Told {
        var gossip: SwarmGossip?
        var isIsolated = false
        var hasLeft = false
    }

    /// The peers and backends on their way to the kernel.
    private struct Steered {
        var peers: [OverlayID: [OverlayPeer]] = [:]
        var silent = SilentNodes()
        var new: Backends?
        /// Those of the last job that began.
        var known: Backends?
        /// Those of the last job that ended.
        var ended: Backends?
        var lagging: Set<OverlayID> = []

        /// What the kernel has for certain.
        var applied: Backends? {
            lagging.sorted().reduce(into: ended) { $0?["\($1)"] = NetworkBackends(basis: .unknown) }
        }
    }

    private let member: Member?
    private let runsTasks: Bool
    private var lanes = (gossip: Lane(), steer: Lane(), update: Lane(), repair: Lane())
    private var told = Told()
    private var isReady = false
    /// The MTU of the interface for tunnels at the last look; nil before the first one.
    private var tunnelMTU: Int??
    private var backends = Steered()
    /// Tasks that wait for this node's confirmation, and since when.
    private var leaving: [(task: LeavingTask, since: Moment)] = []
    private var starting = StartingContainers()
    private var repairs = (
        whole: Moment.zero, isWholeDue: false, isHostDue: false, notBefore: Moment.zero
    )
    private var problems: [OverlayProblem] = []
    /// The problems that tasks show; nil until the first ones are compared with their statuses.
    private var shown: SortedMap<TaskID, String>?
    private var hasNewProblems = false
    /// Whether the node cannot run tasks, so that repairs come sooner.
    var isBlocked = false

    init(_ member: Member?, runsTasks: Bool) {
        self.member = member
        self.runsTasks = runsTasks
    }

    /// Whether the first attempt to prepare the networks is over.
    var isSettled: Bool { !runsTasks || isReady || lanes.update.fault != nil }

    var nextWake: Moment {
        min(
            lanes.gossip.nextWake,
            lanes.steer.nextWake,
            lanes.update.nextWake,
            lanes.repair.nextWake,
            starting.nextWake
        )
    }

    mutating func noteOrders() {
        lanes.gossip.wake()
        lanes.steer.wake()
        lanes.update.wake()
    }

    mutating func note(hasLeader: Bool, at now: Moment) {
        if backends.silent.note(hasLeader: hasLeader, at: now), isReady { lanes.steer.wake() }
    }

    /// The container engine has started, and has written its firewall anew.
    mutating func noteEngine() {
        guard isReady else { return }
        repairs.isWholeDue = true
        lanes.repair.wake()
    }

    /// `mtu`: that of the interface with the address for tunnels; nil while none has it.
    mutating func noteTunnel(mtu: Int?) {
        defer { tunnelMTU = .some(mtu) }
        guard let old = tunnelMTU, mtu != nil, mtu != old else { return }
        repairs.isWholeDue = true
        if isReady { lanes.repair.wake() }
    }

    // MARK: Jobs

    mutating func jobs(_ orders: NodeOrders, at now: Moment) -> [Job] {
        var jobs = admissions(at: now)
        if lanes.gossip.takeTurn(at: now), let job = gossipJob(orders) {
            lanes.gossip.isBusy = true
            jobs.append(job)
        }
        if lanes.steer.takeTurn(at: now), isReady, let assignment = orders.assignment,
            let new = backends.new
        {
            var job = NodeBackends(assignment, new, after: backends.known ?? [:])
            (job.peers, backends.known) = (backends.peers, new)
            job.spared = backends.silent.spared(in: assignment, at: now)
            job.trusted = backends.silent.trusted(beside: job.spared)
            lanes.steer = Lane(isBusy: true, due: backends.silent.nextReview)
            jobs.append(.steer(job))
        }
        if lanes.update.takeTurn(at: now), runsTasks, let assignment = orders.assignment {
            lanes.update.isBusy = true
            jobs.append(isReady ? .update(NodePlan(assignment)) : .prepare)
        }
        if lanes.repair.takeTurn(at: now), let job = repairJob(at: now) {
            lanes.repair.isBusy = true
            jobs.append(job)
        }
        return jobs
    }

    /// The jobs for containers that may start now.
    mutating func admissions(at now: Moment) -> [Job] {
        starting.takeReady(newest: backends.new ?? [:], applied: backends.applied ?? [:], at: now)
            .map { .admit($0) }
    }

    private func gossipJob(_ orders: NodeOrders) -> Job? {
        if orders.removal != nil { return told.hasLeft ? nil : .leaveGossip }
        if let wanted = member.flatMap({ SwarmGossip($0, orders) }), wanted != told.gossip {
            return .gossip(wanted)
        }
        return orders.isIsolated == told.isIsolated ? nil : .isolate(orders.isIsolated)
    }

    private mutating func repairJob(at now: Moment) -> Job? {
        let period = problems.isEmpty && !isBlocked ? Rules.repair : Rules.repairProblem
        if repairs.isWholeDue || repairs.whole.advanced(milliseconds: period) <= now {
            (repairs.whole, repairs.isWholeDue, repairs.isHostDue) = (now, false, false)
            return .repair(isWhole: true)
        }
        if repairs.isHostDue, repairs.notBefore <= now {
            repairs.isHostDue = false
            return .repair(isWhole: false)
        }
        // The period may become shorter meanwhile.
        lanes.repair.due = repairs.isHostDue ? repairs.notBefore : now.advanced(milliseconds: 1_000)
        return nil
    }

    // MARK: Inputs

    mutating func handle(_ input: Input, at now: Moment) -> [NodeLog] {
        switch input {
        case .ended(let job, .success(let found)): return succeed(job, at: now) + note(found)
        case .ended(let job, .failure(let fault)): return fail(job, fault, at: now)
        case .problems(let found, let lagging):
            backends.lagging = lagging
            // A failure before that is the failure of `prepare`.
            if isReady { return note(found) }
        case .destinations(let peers, let new):
            (backends.peers, backends.new) = (peers ?? backends.peers, new ?? backends.new)
            lanes.steer.wake()
        case .heard(let nodes):
            backends.silent.note(heard: nodes)
            lanes.steer.wake()
        case .starting(let task, let networks): starting.add(task, on: networks, at: now)
        case .reloaded: lanes.update.wake()
        case .hostChanged:
            repairs.isHostDue = true
            if isReady { lanes.repair.wake() }
        }
        return []
    }

    private mutating func succeed(_ job: Job, at now: Moment) -> [NodeLog] {
        let free = Lane(due: now)
        switch job {
        case .gossip(let gossip): (told.gossip, lanes.gossip) = (gossip, free)
        case .isolate(let isIsolated): (told.isIsolated, lanes.gossip) = (isIsolated, free)
        case .leaveGossip: (told.hasLeft, lanes.gossip) = (true, free)
        case .prepare:
            let hadFailed = lanes.update.fault != nil
            (isReady, repairs.whole, lanes.update, lanes.repair) = (true, now, free, free)
            lanes.steer = free
            if hadFailed { return [NodeLog(.info, "container networking is set up")] }
        case .steer:
            (lanes.steer.isBusy, backends.ended, hasNewProblems) = (false, backends.known, true)
        case .update: (lanes.update.isBusy, lanes.update.fault) = (false, nil)
        case .repair:
            repairs.notBefore = now.advanced(milliseconds: Rules.hostPause)
            lanes.repair = free
        case .admit: break
        }
        return []
    }

    private mutating func fail(_ job: Job, _ fault: NodeFault, at now: Moment) -> [NodeLog] {
        let failed = Lane(due: now.advanced(milliseconds: Rules.retry), fault: fault)
        switch job {
        case .gossip, .isolate, .leaveGossip:
            defer { lanes.gossip = failed }
            let text = "cannot start gossip with the swarm's other nodes; trying again"
            return lanes.gossip.fault == nil ? [NodeLog(.warning, text, why: "\(fault)")] : []
        case .prepare:
            defer { lanes.update = failed }
            let text = "cannot set up container networking; trying again"
            return lanes.update.fault == fault ? [] : [NodeLog(.error, text, why: "\(fault)")]
        // The next change must not wait.
        case .steer: lanes.steer = Lane(due: min(lanes.steer.due, failed.due))
        case .update: lanes.update = Lane(due: min(lanes.update.due, failed.due))
        case .repair: lanes.repair = Lane(due: failed.due)
        case .admit: return []
        }
        return note([OverlayProblem(.gateway, "\(fault)")])
    }

    // MARK: Drains

    mutating func note(_ task: LeavingTask, at now: Moment) { leaving.append((task, now)) }

    /// The leaving tasks to which the kernel has stopped sending new connections.
    mutating func confirmations(at now: Moment) -> [TaskID] {
        var confirmed: [TaskID] = []
        leaving.removeAll { [runsTasks, applied = backends.applied] task, since in
            let isAvoided = task.attachments.allSatisfy { attachment in
                guard let applied else { return !runsTasks }
                return attachment.addresses.compactMap { InterfaceIP($0) }.allSatisfy {
                    applied["\(attachment.network)"]?.leads(to: $0.address) != true
                }
            }
            if isAvoided { confirmed.append(task.task) }
            return isAvoided
                || since.advanced(milliseconds: Work.Rules.confirmationMilliseconds) <= now
        }
        return confirmed
    }

    // MARK: Problems

    /// What is tried again; the node's facts have the causes that keep it from running tasks.
    func retries(_ assignment: Assignment) -> [RetriedStep] {
        let gossip = lanes.gossip.fault.map {
            RetriedStep(subject: "gossip", problem: Problem(.gossip, "\($0)"))
        }
        return [gossip].compactMap { $0 }
            + problems.filter { !isBlocked || ![.node, .gateway].contains($0.subject) }.map {
                let problem = Problem(.firewall, assignment.describe($0))
                return RetriedStep(subject: "\($0.subject)", problem: problem)
            }
    }

    /// `found`: nil if nothing was changed, so that the known problems stay.
    private mutating func note(_ found: [OverlayProblem]?) -> [NodeLog] {
        guard let found else { return [] }
        defer { problems = found }
        hasNewProblems = true
        return found.filter { !problems.contains($0) }
            .map { NodeLog(.warning, "a container network is incomplete: \($0)") }
    }

    /// The tasks whose published ports have stopped or begun to answer on this node, with the text
    /// that they show.
    mutating func notes(_ assignment: Assignment?) -> [(TaskID, String)] {
        guard hasNewProblems, let assignment else { return [] }
        hasNewProblems = false
        if problems.isEmpty, shown?.isEmpty == true { return [] }
        var notes: [(TaskID, String)] = []
        var now: SortedMap<TaskID, String> = SortedMap()
        for (id, task) in assignment.tasks where task.isLive {
            let ports = assignment.meshPorts(of: task)
            let problem = problems.first { problem in
                if case .port(let port) = problem.subject { ports[port] != nil } else { false }
            }
            let text = problem.map { "\($0)" } ?? ""
            let stored = task.observed == .running ? task.status.error : ""
            if text != (shown.map { $0[id] ?? "" } ?? stored) { notes.append((id, text)) }
            if !text.isEmpty { now[id] = text }
        }
        shown = now
        return notes
    }
}
