import Base
import SwarmCore

/// Invariants of a cluster, checked by counting the applied changes again.
///
/// The checks share no code with the cluster: they count the holders of addresses, the
/// reservations and the placements from the changes alone. Each object is checked when it
/// changes. What can hold only after a while is checked when the cluster has come to rest. The
/// first violation is kept.
package struct ClusterChecks: Sendable {
    package enum Invariant: String, Sendable, CaseIterable {
        /// Observed and desired states of tasks never go back, and no removed task returns.
        case statesRise
        /// A task's node never changes.
        case nodeSetOnce
        /// No address, VXLAN id or port of the mesh has two holders.
        case holdersUnique
        case nothingLeaks
        /// Services have the tasks that they want, or report why not.
        case wantedTasksRun
        /// Reservations do not exceed a node's resources.
        case reservationsFit
        /// The node was ready, accepted tasks and met the task's constraints, as far as the
        /// leader could know.
        case placementAllowed
        /// No node gets a task while another one that could take it has two fewer.
        case spreadEven
        /// A new leader of a cluster at rest finds nothing to do.
        case levelTriggered
        /// A failed rollback is not rolled back.
        case rollbackOnce
        case removalsComplete
        /// The tasks on the nodes match the state.
        case nodesAgree
        case comesToRest
        /// A scheduled job runs once when it is due, and not while its last run goes on.
        case scheduleKept
        /// No new task is placed before the service that it waits for is up.
        case orderKept
        /// A task with a limited port goes only to a node that obeys the limit.
        case limitsObeyed
        /// Once all nodes are upgraded, the swarm has the newest rules.
        case versionsCurrent
    }

    package struct Violation: Sendable {
        package let invariant: Invariant
        package let text: String
        /// Ids and names of the objects concerned.
        package let subjects: [String]
    }

    package private(set) var violation: Violation?
    package private(set) var checked: [Invariant: Int] = [:]
    /// Whether services spread evenly over the nodes.
    var isSpread = true

    var count = ClusterCount()
    private var known: Set<TaskID> = []
    private var rolledBack: Set<ServiceID> = []
    /// Tasks that the leader's last proposal placed on nodes.
    private var placed: [(service: ServiceID, node: NodeID, task: TaskID)] = []
    private var basis = ClusterState()

    mutating func fail(_ invariant: Invariant, _ text: String, _ subjects: [String]) {
        if violation == nil {
            violation = Violation(invariant: invariant, text: text, subjects: subjects)
        }
    }

    mutating func count(_ invariant: Invariant) { checked[invariant, default: 0] += 1 }

    mutating func expect(
        _ invariant: Invariant,
        _ holds: Bool,
        _ text: @autoclosure () -> String,
        _ subjects: @autoclosure () -> [String] = []
    ) {
        count(invariant)
        if !holds { fail(invariant, text(), subjects()) }
    }

    // MARK: Each change

    mutating func note(
        _ changes: ArraySlice<Change>,
        by command: Command,
        _ origin: ClusterLog.Origin
    ) {
        if case .setJobStatus(let job, let status) = command, case .leader(let state) = origin {
            checkRun(of: job, status, state)
        }
        for change in changes where violation == nil {
            switch change.content {
            case .task(let step): note(step.old?.value, step.new?.value, origin)
            case .service(let step):
                if let new = step.new?.value { noteRollback(step.old?.value, new, by: command) }
                hold(step.old?.value.holdings ?? [], step.new?.value.holdings ?? [])
            case .network(let step):
                hold(step.old?.value.holdings ?? [], step.new?.value.holdings ?? [])
            case .node(let step):
                if let new = step.new?.value { count.note(new) }
                hold(step.old?.value.holdings ?? [], step.new?.value.holdings ?? [])
            case .cluster, .secret, .config, .home, .volume: break
            }
        }
    }

    private mutating func hold(_ old: [ClusterCount.Holding], _ new: [ClusterCount.Holding]) {
        if old == new { return }
        count(.holdersUnique)
        if let clash = count.hold(old, new) { fail(.holdersUnique, clash.text, clash.subjects) }
    }

    private mutating func note(
        _ old: SwarmTask?,
        _ new: SwarmTask?,
        _ origin: ClusterLog.Origin
    ) {
        let id = (new ?? old)?.id.description ?? ""
        if let new, let old {
            expect(
                .statesRise,
                new.observed >= old.observed && new.desired >= old.desired,
                "task \(id) went from \(old.observed.name)/\(old.desired.name) back to "
                    + "\(new.observed.name)/\(new.desired.name)",
                [id]
            )
            expect(
                .nodeSetOnce,
                old.node == nil || old.node == new.node,
                "task \(id) went from one node to another",
                [id]
            )
        } else if let new {
            expect(.statesRise, known.insert(new.id).inserted, "task \(id) came back", [id])
        }
        hold(old?.holdings ?? [], new?.holdings ?? [])
        let excess = count.note(old, new)
        if let new, let node = new.node, old.map({ !$0.isOnNode }) ?? true, new.isOnNode {
            expect(
                .reservationsFit,
                !excess,
                "\(node) has less than is reserved there with task \(id)",
                [id, node.description]
            )
            if case .leader(let state) = origin { place(new, on: node, knowing: state) }
        }
    }

    private mutating func place(_ task: SwarmTask, on id: NodeID, knowing state: ClusterState) {
        basis = state
        if let service = task.service { placed.append((service, id, task.id)) }
        let subjects = [task.id.description, id.description]
        guard let node = state.node(id) else {
            return fail(.placementAllowed, "task \(task.id) went to \(id), which is gone", subjects)
        }
        let flaw = PlacementJudge.flaw(of: node, for: task.template.value.spec)
        expect(
            .placementAllowed,
            flaw == nil,
            "task \(task.id) went to \(id), which \(flaw ?? "")",
            subjects
        )
        checkHome(of: task, on: id, state)
        checkLabels(of: task, on: node, state)
        if let crowd = count.crowd(task, on: id) { fail(.placementAllowed, crowd, subjects) }
    }

    /// Checks that a failed rollback is not rolled back.
    private mutating func noteRollback(_ old: Service?, _ new: Service, by command: Command) {
        switch command {
        case .updateService, .createService: rolledBack.remove(new.id)
        case .rollBackService: rolledBack.insert(new.id)
        default:
            guard new.updateStatus?.state == .rollbackStarted,
                old?.updateStatus?.state != .rollbackStarted
            else { return }
            expect(
                .rollbackOnce,
                rolledBack.insert(new.id).inserted,
                "service \(new.id) is rolled back after a rollback",
                [new.id.description]
            )
        }
    }

    // MARK: Each proposal

    /// A node that got a task has at most one more than any other node that could have taken it.
    mutating func checkFill(_ state: ClusterState) {
        defer { placed = [] }
        guard isSpread, violation == nil else { return }
        var services: [ServiceID] = []
        for (service, _, _) in placed where services.last != service { services.append(service) }
        for id in services {
            // If the task's spec has changed since then, the old one decided the placement.
            guard let service = state.service(id), let counts = evenCounts(of: service, state),
                basis.service(id)?.spec.task == service.spec.task
            else { continue }
            count(.spreadEven)
            let receivers = placed.filter { $0.service == id }
            let most = receivers.map { counts[$0.node] ?? 0 }.max() ?? 0
            for node in state.allNodes where (counts[node.id] ?? 0) + 1 < most {
                guard let known = basis.node(node.id),
                    PlacementJudge.flaw(of: known, for: service.spec.task) == nil,
                    PlacementJudge.flaw(of: node, for: service.spec.task) == nil,
                    known.level >= .labels || service.spec.annotations.portLimits.isEmpty,
                    couldHold(service, known, state)
                else { continue }
                fail(
                    .spreadEven,
                    "of service \(id) a node with \(most - 1) tasks got another, while "
                        + "\(node.id) has \(counts[node.id] ?? 0)",
                    [id.description]
                )
                return
            }
        }
    }

    /// Whether the node had room as the leader saw it: with its tasks at that time and those of
    /// this proposal.
    private func couldHold(_ service: Service, _ node: Node, _ state: ClusterState) -> Bool {
        let before = basis.tasks(on: node.id)
        let known = Set(before.filter(\.isOnNode).map(\.id))
        let new = state.tasks(on: node.id).filter { task in
            !known.contains(task.id) && placed.contains { $0.task == task.id }
        }
        return ClusterCount.Load(node, before + new).hasRoom(for: service)
    }

    /// The number of tasks on each node; nil if anything else influences the placement.
    private func evenCounts(of service: Service, _ state: ClusterState) -> [NodeID: Int]? {
        guard case .replicated = service.spec.mode,
            service.spec.task.placement?.spreadOver.isEmpty ?? true,
            LocalMounts(service.spec).kept.isEmpty
        else { return nil }
        var counts: [NodeID: Int] = [:]
        let successors = placed.compactMap { state.task($0.task) }.filter {
            $0.service == service.id && $0.cause == .updated
        }
        for task in state.tasks(of: service.id) {
            // Stopping tasks may count or not, and the scheduler avoids nodes on which tasks
            // failed often.
            if task.desired != .running || !task.isLive { return nil }
            // A start-first update spreads its new tasks; those that they replace do not count.
            if successors.contains(where: { $0.slot == task.slot && $0.id != task.id }) { continue }
            if let node = task.node { counts[node, default: 0] += 1 }
        }
        return counts
    }
}
