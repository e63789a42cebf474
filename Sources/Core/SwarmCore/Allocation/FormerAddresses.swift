import Base

/// The addresses that slots and services had, so that they get them back.
///
/// Programs remember addresses: a member of a Redis Cluster its own, and nginx that of its upstream.
/// So the leader keeps a claim on an address from its release until its owner is back:
///
/// - A slot claims the addresses of its last task, while none of its live tasks has any, and if that
///   task is known to have ended. A new leader finds these claims in the state.
/// - The name of a removed service claims its virtual IPs. Only the leader that saw the removal knows.
///
/// A claim reserves nothing. `Allocator` gives a claimed address to another owner if no other is
/// free, and the claim then waits out that owner's cooldown like anyone else.
struct FormerAddresses: Sendable {
    /// What one owner has released.
    struct Claim: Sendable {
        let places: [TaskAttachment]
        let releasedAt: Timestamp

        func addresses(in network: NetworkID) -> [InterfaceAddress] {
            places.first { $0.network == network }?.addresses ?? []
        }
    }

    /// A numbered slot, or the node of a global service.
    private struct Slot: Hashable, Sendable {
        let service: ServiceID
        let number: UInt64
        let node: NodeID?

        init?(of task: borrowing SwarmTask) {
            guard let service = task.service else { return nil }
            self.service = service
            number = task.slot
            node = task.slot == 0 ? task.node : nil
        }

        /// Oldest first.
        func tasks(in state: ClusterState) -> [SwarmTask] {
            let all =
                node.map { state.sharedTasks(on: $0).filter { $0.value.service == service } }?
                .map(\.value) ?? state.tasks(of: service, slot: number)
            return all.sorted { $0.isBefore($1, byNode: false) }
        }
    }

    private static let servicesMax = 1_000

    /// The tasks without addresses whose slots have a claim.
    private(set) var heirs: SortedSet<TaskID> = SortedSet()
    /// How many claims each address has.
    private(set) var claimed: [NetworkID: [IPAddress: Int]] = [:]
    private var slots: [Slot: Claim] = [:]
    private var services: SortedMap<String, Claim> = SortedMap()

    /// Finds the claims of slots; those of services come from `earlier`, since no state has them.
    init(_ state: ClusterState, after earlier: FormerAddresses? = nil) {
        if let earlier {
            services = earlier.services
            for (_, claim) in services { count(claim, by: 1) }
        }
        var seen: Set<Slot> = []
        for (_, task) in state.tasks where !task.value.isLive && !task.value.attachments.isEmpty {
            guard let slot = Slot(of: task.value), seen.insert(slot).inserted else { continue }
            review(slot, in: state)
        }
    }

    func claim(of task: borrowing SwarmTask) -> Claim? { Slot(of: task).flatMap { slots[$0] } }
    func claim(ofService name: String) -> Claim? { services[name] }

    /// `state`: the one after all `changes`.
    mutating func note(_ changes: [Change], in state: ClusterState, at time: Timestamp) {
        for change in changes {
            switch change.content {
            case .task(let step): note(step, in: state)
            case .service(let step): note(step, at: time)
            default: break
            }
        }
    }

    private mutating func note(_ step: Change.Step<SwarmTask>, in state: ClusterState) {
        guard let task = step.new ?? step.old else { return }
        let hasEnded = step.old?.value.isLive == true && step.new?.value.isLive != true
        if slots.isEmpty && heirs.isEmpty && !hasEnded { return }
        guard let slot = Slot(of: task.value) else { return }
        if step.old?.value.observed == .new { heirs.remove(task.id) }
        if hasEnded, !task.value.attachments.isEmpty { return review(slot, in: state) }
        guard slots[slot] != nil else { return }
        if step.new == nil {
            // A short history may lose the last task before the next one has its addresses.
            if slot.tasks(in: state).isEmpty { set(nil, for: slot) }
        } else if task.value.observed == .new {
            heirs.insert(task.id)
        } else if task.value.isLive {
            review(slot, in: state)
        }
    }

    private mutating func review(_ slot: Slot, in state: ClusterState) {
        let tasks = slot.tasks(in: state)
        let holders = tasks.filter { !$0.attachments.isEmpty }
        // A successor is dropped unused if the node that was called down returns first.
        let last = holders.last { $0.hasStarted || $0.desired != .remove }
        // The container of an orphaned task may still run.
        guard let last, !holders.contains(where: \.isLive),
            last.observed != .orphaned, last.desired != .remove, let end = last.times.last?.time
        else { return set(nil, for: slot) }
        set(Claim(places: last.attachments, releasedAt: end), for: slot)
        for task in tasks where task.observed == .new { heirs.insert(task.id) }
    }

    private mutating func note(_ step: Change.Step<Service>, at time: Timestamp) {
        if let new = step.new {
            if !services.isEmpty, new.value.endpoint != nil { forget(service: new.value.name) }
            return
        }
        guard let old = step.old?.value, let addresses = old.endpoint?.virtualIPs,
            !addresses.isEmpty
        else { return }
        forget(service: old.name)
        let claim = Claim(
            places: addresses.map { TaskAttachment(network: $0.network, addresses: [$0.address]) },
            // The change has no time of its own, and no other owner comes and goes within a second.
            releasedAt: time.advanced(by: .seconds(1))
        )
        services[old.name] = claim
        count(claim, by: 1)
        if services.count > Self.servicesMax,
            let oldest = services.min(by: { $0.value.releasedAt < $1.value.releasedAt })
        {
            forget(service: oldest.key)
        }
    }

    private mutating func forget(service name: String) {
        if let claim = services.removeValue(for: name) { count(claim, by: -1) }
    }

    private mutating func set(_ claim: Claim?, for slot: Slot) {
        if let old = slots[slot] { count(old, by: -1) }
        slots[slot] = claim
        if let claim { count(claim, by: 1) }
    }

    private mutating func count(_ claim: Claim, by step: Int) {
        for place in claim.places {
            for address in place.addresses.map(\.address) {
                let count = (claimed[place.network]?[address] ?? 0) + step
                claimed[place.network, default: [:]][address] = count > 0 ? count : nil
            }
            if claimed[place.network]?.isEmpty == true { claimed[place.network] = nil }
        }
    }
}
