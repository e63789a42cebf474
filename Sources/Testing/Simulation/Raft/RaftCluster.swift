import Base
package import Raft

/// A Raft cluster in virtual time: production engines on a simulated network, with disks, clocks,
/// faults and clients.
///
/// The seed determines everything. Each subsystem has a random generator of its own, so that
/// fewer faults of one kind do not change those of another. The invariants are checked after
/// every event, and the first violation ends the run.
package final class RaftCluster {
    /// The settings of a run.
    package struct Plan: Hashable, Sendable {
        package var nodes = 3
        package var seed: UInt64 = 1
        /// Virtual seconds with faults.
        ///
        /// Then all faults end, and the cluster must come to rest.
        package var seconds: UInt64 = 30
        /// Faults that may happen.
        ///
        /// Each is on with a probability of one half, and one run in ten has none.
        package var faults = Set(RaftFaultKind.allCases)
        /// Whether all of them are on.
        package var isCertain = false
        /// Uses the everyday fault rates instead of rates drawn from the seed.
        package var isEveryday = false
        /// Lets the seed also choose the number of nodes and their rules.
        package var isWild = false
        /// Whether each manager's log is a real journal, on a disk in memory.
        package var isJournaled = false
        /// Starts the logs at index 0, with founders that are in no snapshot.
        ///
        /// Joining nodes never learn of them, which the checks must notice.
        package var hidesFounders = false
        package var clients = 5
        package var rules = RaftRules()

        package init() {}
    }

    enum Happening: UInt8 {
        case wake, deliver, arrive, written, applied, fault, heal, restart, client, timeout,
            piece, pieceWake, verified
        case reader, gambit, rest, probe, judge, churn
    }

    static let millisecond: UInt64 = 1_000_000
    static let second: UInt64 = 1_000_000_000
    /// Virtual seconds in which a healed cluster must agree.
    static let calmSeconds: UInt64 = 30

    let plan: Plan
    let rules: RaftRules
    /// Virtual seconds with faults.
    let seconds: UInt64
    let cluster: ClusterIdentity
    var hosts: [RaftHost] = []
    var now: UInt64 = 0
    var events = EventQueue(start: 0)
    var messages = Pool<RaftMessage>()
    var pieces = Pool<SnapshotMessage>()
    /// The nodes that each node cannot reach, as bits.
    var cuts: [UInt64] = []
    /// Rises with each cut.
    ///
    /// Only the end of the last one heals the links.
    var cutNumber: UInt32 = 0
    /// The faults that are on in this run.
    var active: Set<RaftFaultKind> = []
    var isCalm = false
    /// The current period in which only a majority works.
    var rest: RaftRest?
    var rests: UInt32 = 0
    var probes: UInt32 = 0
    /// The elections and messages up to the middle of the final period without faults.
    var calmMark: (elections: Int, messages: Int) = (0, 0)
    let weather: RaftWeather

    var network: SeededGenerator
    var disks: SeededGenerator
    var fortune: SeededGenerator
    var demand: SeededGenerator
    /// Random numbers for the disks below the journals.
    var sectors: SeededGenerator

    var check = RaftChecks()
    var clients: [RaftClient] = []
    var history = RaftHistory()
    /// The state in each snapshot, by index.
    var snapshots: [UInt64: KeyValueMachine] = [:]
    package internal(set) var figures = RaftFigures()
    /// When the last leader crashed, and whether other nodes were notified; nil while other nodes
    /// are down, too.
    var vacancy: (since: UInt64, isNoticed: Bool)?
    /// The last events, to help find the cause of a violation.
    var story = RaftStory()

    package init(_ plan: Plan) {
        self.plan = plan
        cluster = ClusterIdentity(high: 7, low: plan.seed, epoch: 1)
        var seeds = SeededGenerator(seed: plan.seed)
        network = SeededGenerator(seed: seeds.next())
        disks = SeededGenerator(seed: seeds.next())
        fortune = SeededGenerator(seed: seeds.next())
        demand = SeededGenerator(seed: seeds.next())
        sectors = SeededGenerator(seed: seeds.next())
        let drawn = RaftWeather(&fortune)
        weather = plan.isEveryday ? .everyday : drawn
        let shape = plan.isWild ? RaftShape(&fortune, plan) : RaftShape(plan)
        rules = shape.rules
        seconds = shape.seconds
        let mark =
            plan.hidesFounders
            ? SnapshotMark(position: .zero, membership: shape.membership)
            : .founding(shape.membership)
        snapshots[mark.position.index.raw] = KeyValueMachine()
        check.begin(with: mark)
        for id in shape.membership.members { addHost(id, mark: mark) }
        chooseFaults()
        if weather.readEvery > 0 { schedule(.reader, in: Self.second, node: 0) }
        for number in 0..<plan.clients {
            clients.append(RaftClient())
            schedule(.client, in: UInt64(number + 1) * 100 * Self.millisecond, node: UInt32(number))
        }
    }

    // MARK: - The run

    /// Runs to the end, or to the first violation.
    package func run() {
        let end = seconds * Self.second
        if !active.isEmpty { schedule(.fault, in: Self.second, node: 0) }
        if active.contains(.rest) { scheduleRest() }
        advance(to: end)
        becomeCalm()
        advance(to: end + Self.calmSeconds * Self.second / 2)
        calmMark = (figures.elections, figures.messages)
        advance(to: end + Self.calmSeconds * Self.second)
        if check.violation == nil { checkEnd() }
        if check.violation == nil { judgeHistory() }
        figures.virtualSeconds = now / Self.second
        figures.invariants = check.counts
    }

    package var violation: String? { check.violation }
    package var transcript: [String] { story.lines }

    private func advance(to end: UInt64) {
        while check.violation == nil, let event = events.next(until: end) {
            now = max(now, event.time)
            figures.events += 1
            figures.add(event)
            if let happening = Happening(rawValue: event.kind) { happen(happening, event) }
        }
        now = max(now, end)
    }

    private func happen(_ happening: Happening, _ event: Event) {
        let place = Int(event.node)
        switch happening {
        case .client: clientActs(place)
        case .timeout: clientGivesUp(place, event.payload)
        case .fault: strike()
        case .heal: heal(event)
        case .restart: if !hosts[place].isRemoved { restart(hosts[place]) }
        case .deliver: deliver(event, isHeld: false)
        case .arrive: deliver(event, isHeld: true)
        case .reader: readersAct()
        case .gambit: play(weather.gambits[Int(event.payload)], hosts[place])
        case .rest: if event.payload == 0 { beginRest() } else { endRest() }
        case .probe: probe()
        case .judge: judgeRest(event.payload)
        case .churn: if !isQuiet { churn() }
        case .piece: deliverPiece(event)
        case .wake, .pieceWake, .verified, .written, .applied:
            let host = hosts[place]
            let until = max(host.pausedUntil, happening == .written ? host.diskHungUntil : 0)
            if until > now, event.payload == host.incarnation || happening != .written {
                events.schedule(event.kind, at: until, node: event.node, payload: event.payload)
            } else {
                happen(happening, event, at: host)
            }
        }
    }

    private func happen(_ happening: Happening, _ event: Event, at host: RaftHost) {
        if happening == .pieceWake { return wakeTransfers(host) }
        if happening == .wake {
            guard host.isRunning, host.wakeAt <= now else { return }
            host.wakeAt = .max
            host.raft.wake(at: host.local(now))
            execute(host)
            return
        }
        guard host.isRunning, event.payload == host.incarnation else { return }
        switch happening {
        case .written: didWrite(host)
        case .applied: didApply(host)
        case .verified: didVerify(host)
        default: break
        }
    }

    func schedule(_ kind: Happening, in wait: UInt64, node: UInt32, payload: UInt32 = 0) {
        events.schedule(kind.rawValue, at: now + wait, node: node, payload: payload)
    }

    func place(of id: RaftID) -> Int { Int(id.raw) - 1 }

    func host(_ id: RaftID) -> RaftHost? {
        let place = place(of: id)
        return place < hosts.count ? hosts[place] : nil
    }

    func addHost(_ id: RaftID, mark: SnapshotMark) {
        let transfers = SnapshotTransfers(id: id, cluster: cluster, rules: rules)
        let raft = engine(id, boot: Raft.Boot(snapshot: mark))
        let host = RaftHost(id: id, mark: mark, raft: raft, transfers: transfers)
        host.machine = snapshots[mark.position.index.raw] ?? KeyValueMachine()
        if plan.isJournaled { makeJournal(host, mark) }
        hosts.append(host)
        cuts.append(0)
        execute(host)
    }

    private func engine(_ id: RaftID, boot: Raft.Boot, at moment: Moment = .zero) -> Raft {
        Raft(
            id: id,
            cluster: cluster,
            rules: rules,
            boot: boot,
            seed: plan.seed &* 1_000_003 &+ id.raw &* 101 &+ UInt64(boot.count),
            at: moment
        )
    }

    /// Restarts a node with the contents of its disk.
    func restart(_ host: RaftHost) {
        guard !host.isRunning else { return }
        host.boots += 1
        host.isRunning = true
        if host.journal == nil { rot(host) } else { readJournal(host) }
        if check.violation != nil { return }
        let disk = host.disk
        host.machine = snapshots[disk.snapshot.position.index.raw] ?? KeyValueMachine()
        host.applied = disk.snapshot.position.index
        host.handed = host.applied
        host.known = RaftHost.Known()
        host.wakeAt = .max
        let boot = Raft.Boot(
            hardState: disk.hardState,
            snapshot: disk.snapshot,
            base: disk.base,
            entries: disk.entries,
            count: host.boots + 1,
            start: UInt64(host.boots) + 1,
            isRepairing: disk.isRepairing
        )
        host.raft = engine(host.id, boot: boot, at: host.local(now))
        check.restarted(host)
        story.notify(now, "node \(host.id.raw) starts, log to \(disk.last.index.raw)")
        restartTransfers(host)
        execute(host)
    }

    // MARK: - Engine outputs

    /// Passes an input to an engine and executes its outputs.
    func notify(_ host: RaftHost, _ input: RaftInput) {
        guard host.isRunning else { return }
        host.raft.handle(input, at: host.local(now))
        execute(host)
    }

    /// Executes an engine's outputs until there are none left.
    func execute(_ host: RaftHost) {
        let commit = host.known.commit
        while let output = host.raft.next() {
            execute(output, host)
            if check.violation != nil { return }
        }
        check.look(at: host, in: self)
        if host.raft.role == .leader, host.known.commit > commit { occasion(.committed, host) }
        guard let wake = host.raft.nextWake else { return }
        let due = max(host.world(wake.moment), now)
        if due < host.wakeAt {
            host.wakeAt = due
            events.schedule(Happening.wake.rawValue, at: due, node: UInt32(place(of: host.id)))
        }
    }

    private func execute(_ output: RaftOutput, _ host: RaftHost) {
        switch output {
        case .role(let change): roleChanged(change, host)
        case .persist(let batch): write(batch, host)
        case .send(let message): send(message, host)
        case .apply(let entries): apply(entries, host)
        case .restore(let mark): restore(mark, host)
        case .snapshotWanted:
            host.sinceSnapshot = .max / 2
            takeSnapshot(host)
        case .read(let tag, let verdict): readAnswered(tag, verdict, host)
        case .proposal(let tag, let verdict): proposalAnswered(tag, verdict, host)
        case .outcome(let tag, let outcome): proposalEnded(tag, outcome, host)
        case .member(let peer, let news): check.reports(host, of: peer, news)
        case .repaired:
            host.disk.isRepairing = false
            host.disk.damaged = []
            journalRepaired(host)
            figures.repairs += 1
            story.notify(now, "node \(host.id.raw) has repaired its log")
        case .fault(let fault): check.fail(.driversObey, "node \(host.id.raw) broke: \(fault)")
        }
    }

    private func roleChanged(_ change: RoleChange, _ host: RaftHost) {
        story.notify(
            now,
            "node \(host.id.raw) is \(change.role) in term \(change.term.raw), leader \(change.leader?.raw ?? 0)"
        )
        let before = host.known.role
        host.known.role = change.role
        if change.role != .leader { notifyTransfers(host, .stop(nil)) }
        switch change.role {
        case .leader where before != .leader:
            figures.elections += 1
            check.elected(host, change.term)
            didElect()
            occasion(.elected, host)
        case .preCandidate: check.campaigns(host, at: now, rules)
        case .candidate:
            if before == .preCandidate { check.raises(host, change.term) }
            occasion(.campaigning, host)
        default: break
        }
    }
}
