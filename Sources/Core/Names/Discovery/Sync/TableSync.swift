package import Base
import DequeModule
package import Gossip

/// The way between gossip's tables and this node's names, peers and backends.
///
///     own endpoints, containers' addresses ──> NetworkDB ──> other nodes
///                                                  │ news
///              registry (names) <── TableSync <────┘
///                                    ├──> peers: where each container's address is
///                                    └──> backends: where each virtual address leads
///
/// Each network goes its own way. When the node attaches to one, or has lost news, it asks for a
/// listing and ignores the network's news until that arrives. So it needs no audit to be right; the
/// audit of each minute only finds and counts mistakes.
///
/// The kernel outlives the daemon. After a start, it keeps the peers and backends of a network until
/// a member has answered for that network. Without members, it follows this node's own tasks at once,
/// and forgets the others after `Rules.patience`.
///
/// This is an engine, except that the driver lends it the registry for each call.
package struct TableSync: ~Copyable {
    let rules: Rules
    let codec: RecordCodec
    /// Nil without gossip tables.
    var run: Run?
    package internal(set) var swarm = SwarmTables()
    var tables: [NetworkID: Table] = [:]
    var members = MemberWatch()
    /// News for the next turns.
    var backlog: ArraySlice<TableNews> = []
    /// The number of the last listing that was asked for.
    var listings: UInt64 = 0
    var audit: (number: UInt64, comparison: TableAudit)?
    var nextAudit: Moment?
    private var nextSave: Moment?
    var faults = Faults()
    var shown = Shown()
    var turn = Turn()
    private var outputs = Deque<Output>()

    package init(_ rules: Rules = Rules(), codec: RecordCodec) {
        self.rules = rules
        self.codec = codec
    }

    /// The endpoints of nodes that have failed.
    package var lostNames: LostNames {
        get { faults.lostNames }
        set { faults.lostNames = newValue }
    }

    /// Whether the members' tables of all networks have arrived.
    package var hasCaughtUp: Bool {
        // Unordered: all have to.
        run != nil && tables.values.allSatisfy { $0.progress == .complete }
    }

    /// Problems with announcements.
    package var problems: [Complaint] {
        var all: [Complaint] = faults.unspeakable.sorted().map {
            "network \($0): its name has a '/', so it is not announced to other nodes"
        }
        all += faults.refused.sorted()
        all += faults.contested.sorted { $0.id < $1.id }.map {
            Complaint(
                "endpoint \($0.id) of network \($0.network): another node has one of that id",
                fix: "change one of the ids"
            )
        }
        if faults.nextIdentity != nil {
            all.append(
                Complaint(
                    "gossip: another machine has this node's id",
                    fix: "replace node.id in the state directory"
                )
            )
        }
        return all
    }

    // MARK: Engine

    /// Processes one input that happened at `now`.
    package mutating func handle(_ input: Input, _ registry: inout Registry, at now: Moment) {
        switch input {
        case .began(let new): begin(new, registry, at: now)
        case .ended: end(&registry, at: now)
        case .lockedOut(let isLockedOut):
            // With its key, the node needs a moment to find the others.
            if faults.isLockedOut, !isLockedOut {
                run?.expectsOthers = true
                shown.patientUntil = now.advanced(milliseconds: rules.patience)
            }
            faults.isLockedOut = isLockedOut
        case .applied(let effect): follow(effect, registry)
        case .swarm(let new):
            turn.hasOwnPeers = !shown.holds.isEmpty && new.peers != swarm.peers
            follow(new, registry)
        case .balance(let kept):
            (shown.backends, shown.kept, shown.outdated) = (nil, kept, [])
            if !kept.isEmpty { shown.patientUntil = now.advanced(milliseconds: rules.patience) }
            shown.backends = backends(after: [:], of: registry)
            put(.heard(shown.heard))
            put(.destinations(shown.peers, shown.backends))
        case .members(let news, let isLost): take(news, isLost: isLost, &registry, at: now)
        case .news(let news, let isLost):
            if isLost { readAllAgain() }
            backlog += news
            takeBacklog(&registry, at: now)
        case .audit: beginAudit(isComplete: true, at: now)
        }
        endTurn(&registry, at: now)
    }

    /// Runs the work that is due by `now`.
    package mutating func wake(_ registry: inout Registry, at now: Moment) {
        guard let due = nextWake, due <= now else { return }
        takeBacklog(&registry, at: now)
        turn.effect.merge(registry.degrade(members.returning.takeDue(at: now)))
        if let end = shown.patientUntil, end <= now { losePatience() }
        if let due = nextAudit, due <= now { beginAudit(isComplete: false, at: now) }
        if let due = nextSave, due <= now { save(at: now) }
        if let due = faults.nextIdentity, due <= now {
            faults.nextIdentity = now.advanced(milliseconds: rules.retry)
            put(.replaceIdentity)
        }
        endTurn(&registry, at: now)
    }

    /// When to call `wake`; nil if nothing is pending.
    package var nextWake: Moment? {
        if !backlog.isEmpty { return .zero }
        return [
            members.returning.nextWake, shown.patientUntil, shown.disabledAt, nextAudit, nextSave,
            faults.nextIdentity, shown.holds.compactMapValues(\.until).values.min(),
        ]
        .compactMap { $0 }.min()
    }

    /// Removes and returns the oldest pending output.
    package mutating func next() -> Output? { outputs.popFirst() }

    mutating func put(_ output: Output) { outputs.append(output) }

    private mutating func endTurn(_ registry: inout Registry, at now: Moment) {
        reviewHolds(&registry, at: now)
        reviewIsolation(registry, at: now)
        announceCopies(registry)
        if !turn.inputs.isEmpty { put(.tables(turn.inputs)) }
        // A container that learns a name can use the address at once.
        showDestinations(of: registry)
        // Unordered: the result is a set.
        let missing = Set(tables.values.lazy.filter { $0.progress != .complete }.compactMap(\.name))
        let owed = !missing.isEmpty && hasLiveMembers ? missing : []
        turn.effect.merge(registry.note(missing: owed, isBrief: awaitsMembers))
        if turn.effect.isVisible { put(.names(turn.effect)) }
        turn = Turn()
    }

    /// Whether gossip has other members, may still find them, or fails to reach nodes that a leader calls ready.
    private var hasLiveMembers: Bool {
        awaitsMembers || faults.isLockedOut
            || !swarm.isIsolated && swarm.trustedNodes.contains { $0 != swarm.tunnel }
    }

    private var awaitsMembers: Bool {
        members.hasCompany || run?.expectsOthers == true && shown.patientUntil != nil
    }

    // MARK: Runs

    private mutating func begin(_ new: Run, _ registry: borrowing Registry, at now: Moment) {
        run = new
        shown.startingUntil = now.advanced(milliseconds: rules.leaderPatience)
        nextAudit = now.advanced(milliseconds: rules.auditPeriod)
        if new.expectsOthers { shown.patientUntil = now.advanced(milliseconds: rules.patience) }
        save(at: now)
        announceAll(of: registry)
    }

    private mutating func save(at now: Moment) {
        nextSave = now.advanced(milliseconds: rules.savePeriod)
        put(.save)
    }

    /// The names of other nodes leave the answers; the kernel keeps its peers for the next run.
    private mutating func end(_ registry: inout Registry, at now: Moment) {
        cancelAudit()
        trustAll(&registry)
        for network in registry.networks.keys.sorted() {
            turn.effect.merge(registry.settle(network, [], at: now).effect)
        }
        turn.peers.formUnion(tables.keys)
        turn.hasAllBackends = true
        nextSave = nil
        (run, tables, backlog, nextAudit, faults) = (nil, [:], [], nil, Faults())
    }

    // MARK: Members

    private mutating func take(
        _ all: [MemberNews],
        isLost: Bool,
        _ registry: inout Registry,
        at now: Moment
    ) {
        guard let run else { return }
        let absent = members.absent
        // A recovery may be among the lost events. The tables hide the entries of dead nodes anyway.
        if isLost { trustAll(&registry) }
        var hasNewMember = isLost
        for news in all {
            guard case .joined(let node) = news.event, node != run.own else { continue }
            hasNewMember = true
            members.others.insert(node)
            faults.lostNames.forget(LostNames.node(of: node))
            if isTwin(news.meta, of: run), faults.nextIdentity == nil { faults.nextIdentity = now }
        }
        // NetworkDB asks again by itself on the node that joins, but not on the one that is joined.
        // Unordered: any one will do.
        if hasNewMember, tables.values.contains(where: { $0.progress != .complete }) {
            turn.inputs.append(.syncWhereAlone)
        }
        for news in all {
            if case .left(let node) = news.event { faults.lostNames.forget("\(node)") }
            followHolds(after: news.event, at: now)
            members.noteLeader(news)
        }
        var verdicts = all.compactMap { members.judge($0) }
        for case .died(let node) in all.map(\.event) {
            // An earlier run may be given up after the next one has joined.
            let present = (members.others.subtracting(members.absent).sorted() + [run.own]).map(
                LostNames.node
            )
            if !present.contains(LostNames.node(of: node)) {
                faults.lostNames.noteFailure(of: node, at: now)
            }
        }
        if run.isOfSwarm { verdicts = members.returning.follow(verdicts, at: now) }
        turn.effect.merge(registry.degrade(verdicts))
        if members.absent == absent { return }
        turn.peers.formUnion(tables.keys)
        if !shown.kept.isEmpty { turn.hasAllBackends = true }
    }

    /// Whether a member is a clone of this machine: no earlier run of this node has started later.
    private func isTwin(_ meta: [UInt8], of run: Run) -> Bool {
        guard let own = codec.identity(run.meta), let other = codec.identity(meta) else {
            return false
        }
        return other.id == own.id && other.boot > own.boot
    }

    private mutating func trustAll(_ registry: inout Registry) {
        members = MemberWatch()
        let degraded = registry.discovery.degradedOwners.sorted()
        turn.effect.merge(registry.degrade(degraded.map { ($0, false) }))
    }
}
