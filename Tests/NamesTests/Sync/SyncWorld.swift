import Base
import Gossip
import GossipWire
import Names

/// Machines in virtual time, each with the product's `Membership`, `NetworkDB`, `TableSync` and
/// `Registry`.
///
/// The network, the kernel and the queues between the two threads are models. All random numbers
/// come from the seed, so that a run can be repeated.
final class SyncWorld {
    static let names = (["ingress", "shop", "admin"] + (3..<300).map { "stack\($0)" }).map(
        SyncTask.name
    )
    static let ids = names.indices.map { NetworkID("net\($0)") }

    let seed: UInt64
    let machines: [SyncMachine]
    var generator: SeededGenerator
    private(set) var now = Moment(nanoseconds: 1_000_000_000_000)
    /// How many of 100 datagrams, and of 100 batches of table news, are lost.
    var loss: (datagrams: UInt32, news: UInt32) = (0, 0)
    /// How many of 100 streams with tables are lost.
    var streamLoss: UInt32 = 0
    /// How many more streams of any kind pass, joins included.
    var streamsLeft = Int.max
    /// The milliseconds until a push/pull is answered.
    var joinDelay = 1
    var networkCount = 3
    /// The results of audits.
    private(set) var audits: [Int?] = []
    /// What happened, the latest last.
    private(set) var transcript: [String] = []
    /// Called after each change of a machine's kernel or backends.
    var observe: (SyncMachine) -> Void = { _ in }
    /// Sorted, the earliest last.
    private var actions: [(at: Moment, action: () -> Void)] = []
    private var count = (runs: 0, tasks: 0)

    /// `clones`: how many of the machines have the id of the first one.
    init(seed: UInt64, machines count: Int, clones: Int = 0) {
        self.seed = seed
        generator = SeededGenerator(seed: seed)
        machines = (0..<count).map { SyncMachine($0, id: $0 <= clones ? 0 : UInt8($0)) }
    }

    func below(_ bound: Int) -> Int { Int(generator.below(UInt32(bound))) }

    func note(_ line: String) {
        transcript.append("\(now.milliseconds(since: .zero) - 1_000_000) ms: \(line)")
    }

    // MARK: Time

    func later(_ milliseconds: Int, _ action: @escaping () -> Void) {
        schedule(at: now.advanced(milliseconds: UInt64(milliseconds)), action)
    }

    private func schedule(at moment: Moment, _ action: @escaping () -> Void) {
        actions.insert(
            (moment, action),
            at: actions.firstIndex { $0.at <= moment } ?? actions.count
        )
    }

    func advance(milliseconds: Int) {
        let end = now.advanced(milliseconds: UInt64(milliseconds))
        while true {
            var next = actions.last?.at ?? .distantFuture
            for case let daemon? in machines.map(\.daemon) {
                next = min(next, daemon.sync.nextWake ?? next, daemon.gossip?.nextWake ?? next)
            }
            guard next <= end else { return now = end }
            now = max(now, next)
            while let due = actions.last, due.at <= now { actions.removeLast().action() }
            for machine in machines { wake(machine) }
        }
    }

    private func wake(_ machine: SyncMachine) {
        guard let daemon = machine.daemon else { return }
        daemon.sync.wake(&daemon.registry, at: now)
        runControl(of: machine)
        guard let gossip = daemon.gossip, gossip.nextWake <= now else { return }
        gossip.membership.wakeIfDue(at: now)
        gossip.tables.wakeIfDue(at: now)
        runGossip(of: machine)
    }

    // MARK: Daemons

    /// Starts a daemon, which begins to gossip and finds its containers in either order.
    ///
    /// `wasJustHere`: as the files of a short restart say.
    func start(_ machine: SyncMachine, wasJustHere: Bool = false) {
        guard machine.daemon == nil else { return }
        note("n\(machine.place) starts")
        let daemon = SyncDaemon()
        machine.daemon = daemon
        daemon.apply([.addEndpoints(machine.stored.map(\.endpoint))], at: now)
        later(below(50)) { [self] in
            guard machine.daemon === daemon else { return }
            daemon.swarm.names = Dictionary(
                uniqueKeysWithValues: zip(Self.names.prefix(networkCount), Self.ids)
            )
            daemon.swarm.tunnel = machine.address.address
            daemon.handle(.swarm(daemon.swarm), at: now)
            daemon.handle(.applied(daemon.registry.follow(swarm: [Self.names[0]])), at: now)
            startGossip(on: machine, wasJustHere: wasJustHere)
        }
        later(below(300)) { [self] in
            guard machine.daemon === daemon else { return }
            let kept = machine.isWarm ? machine.networks.map { Self.ids[$0] } : []
            daemon.handle(.balance(kept: Set(kept)), at: now)
            (daemon.hasAdopted, machine.isWarm) = (true, true)
            followTasks(of: machine)
        }
    }

    /// The first machine is the manager, whose address all know.
    private func startGossip(on machine: SyncMachine, wasJustHere: Bool = false) {
        count.runs += 1
        let gossip = SyncGossip(on: machine, run: count.runs, seed: generator.next(), at: now)
        let seeds = ([machines[0].address] + machine.earlierMembers).filter {
            $0 != machine.address
        }
        var run = TableSync.Run(
            own: gossip.own.node,
            meta: gossip.own.meta,
            isOfSwarm: true,
            expectsOthers: !machine.earlierMembers.isEmpty
        )
        run.wasJustHere = wasJustHere
        machine.daemon?.gossip = gossip
        gossip.membership.handle(.join(seeds.map { .address($0) }), at: now)
        runGossip(of: machine)
        machine.daemon?.handle(.began(run), at: now)
        runControl(of: machine)
    }

    /// Ends a daemon; its containers live on.
    func kill(_ machine: SyncMachine) {
        guard let daemon = machine.daemon.take() else { return }
        note("n\(machine.place) ends")
        rememberMembers(of: daemon, machine)
    }

    private func rememberMembers(of daemon: SyncDaemon, _ machine: SyncMachine) {
        guard let gossip = daemon.gossip else { return }
        let table = gossip.membership.table
        let others = table.names.filter { $0 != gossip.own.node && table[$0]?.state == .alive }
        let addresses = others.compactMap { table[$0]?.alive.peer }
        if !addresses.isEmpty { machine.earlierMembers = addresses }
    }

    /// Ends a daemon as SIGTERM does.
    func stop(_ machine: SyncMachine) {
        machine.daemon?.gossip?.tables.handle(.restart, at: now)
        runGossip(of: machine)
        advance(milliseconds: 250)
        kill(machine)
    }

    func cutPower(of machine: SyncMachine) {
        kill(machine)
        note("n\(machine.place) loses its power")
        (machine.tasks, machine.stored, machine.isWarm) = ([], [], false)
        (machine.peers, machine.backends) = ([:], [:])
    }

    // MARK: Tasks

    /// Starts a container; returns nil while the node cannot.
    @discardableResult
    func addTask(to machine: SyncMachine, network: Int, service: Int?) -> SyncTask? {
        guard machine.daemon?.hasAdopted == true else { return nil }
        count.tasks += 1
        let task = SyncTask(number: count.tasks, network: network, service: service)
        note("n\(machine.place) gets \(task.id) on net\(network)")
        machine.tasks.append(task)
        followTasks(of: machine)
        return task
    }

    func remove(_ task: SyncTask, from machine: SyncMachine) {
        note("n\(machine.place) loses \(task.id)")
        machine.tasks.removeAll { $0 == task }
        followTasks(of: machine)
    }

    /// Announces the addresses of the containers, and then their names.
    private func followTasks(of machine: SyncMachine) {
        guard let daemon = machine.daemon, daemon.hasAdopted else { return }
        daemon.swarm.peers = machine.ownPeers
        daemon.handle(.swarm(daemon.swarm), at: now)
        let gone = machine.stored.filter { !machine.tasks.contains($0) }
        let new = machine.tasks.filter { !machine.stored.contains($0) }
        daemon.apply(gone.map { .removeEndpoint($0.id) }, at: now)
        daemon.apply([.addEndpoints(new.map(\.endpoint))], at: now)
        machine.stored = machine.tasks
        runControl(of: machine)
    }

    // MARK: The control thread

    func runControl(of machine: SyncMachine) {
        guard let daemon = machine.daemon else { return }
        while let output = daemon.sync.next() {
            switch output {
            case .tables(let inputs): pass(inputs, to: machine)
            case .heard(let nodes):
                daemon.heard = Dictionary(
                    uniqueKeysWithValues: nodes.map { ($0, daemon.heard[$0] ?? now) }
                )
            case .destinations(let peers, let all):
                daemon.peers = peers ?? daemon.peers
                machine.peers.merge(peers ?? [:]) { $1 }
                if let all {
                    daemon.backends = all
                    machine.backends = machine.backends.filter { all[$0.key] != nil }
                    for (network, new) in all where new.basis != .unknown {
                        machine.backends[network] = new.services
                    }
                }
                observe(machine)
            case .audited(let differences): audits.append(differences)
            case .save: break
            case .replaceIdentity:
                note("n\(machine.place) takes a new id")
                machine.id = (0..<16).map { _ in UInt8(below(256)) }
                rememberMembers(of: daemon, machine)
                daemon.gossip = nil
                daemon.handle(.ended, at: now)
                later(500) { [self] in if machine.daemon === daemon { startGossip(on: machine) } }
            case .names, .warning: break
            }
        }
    }

    private func pass(_ inputs: [NetworkDB.Input], to machine: SyncMachine) {
        guard let gossip = machine.daemon?.gossip else { return }
        gossip.lastInput = max(gossip.lastInput, now.advanced(milliseconds: UInt64(below(5))))
        schedule(at: gossip.lastInput) { [self] in
            guard machine.daemon?.gossip === gossip else { return }
            for input in inputs { gossip.tables.handle(input, at: now) }
            runGossip(of: machine)
        }
    }

    /// Lets the control thread take what waits for it.
    func announceNews(of gossip: SyncGossip, _ machine: SyncMachine) {
        if gossip.isAnnounced { return }
        gossip.isAnnounced = true
        later(below(5)) { [self] in
            guard let daemon = machine.daemon, daemon.gossip === gossip else { return }
            let isLost = generator.below(100) < loss.news
            daemon.handle(.members(gossip.events, isLost: false), at: now)
            daemon.handle(.news(isLost ? [] : gossip.news, isLost: isLost), at: now)
            (gossip.events, gossip.news, gossip.isAnnounced) = ([], [], false)
            runControl(of: machine)
        }
    }
}

extension Alive {
    fileprivate var peer: PeerAddress? { address.address.map { PeerAddress($0, port: port) } }
}
