import DequeModule
import Base
import Gossip

/// The steps of each command, and those that undo it.
extension GossipLifecycle {
    /// The members through which a node joins again after its address or id has changed.
    private static let formerMax = 8

    /// The answer to a command that needs gossip, while none runs.
    package static let isOff = Fault.unavailable(
        Complaint("gossip is off", fix: "see gossip in 'waggle status'")
    )

    mutating func decide(_ command: Command, _ facts: GossipFacts) throws(Fault) {
        switch command {
        case .begin:
            phase = .outside
            settle(facts)
        case .review:
            // A file that cannot be read now changes nothing in the gossip that runs.
            let isUnknown = facts.damagedJoin != nil || facts.damagedKeys != nil
            if phase == .outside, run == nil || !isUnknown { settle(facts) }
        case .reload:
            hasLeft = false
            if phase == .outside { settle(facts) }
        case .join(let request): try join(request, facts)
        case .undoJoin:
            guard phase == .outside, let before = beforeJoin.take() else {
                throw .conflict("the join has changed no keys")
            }
            add(.stop(isLeaving: false))
            settle(store(before, in: facts), from: nil)
        case .leave: try leave(facts)
        case .invite: try invite(facts)
        case .keys(let change): try changeKeys(change, facts)
        case .serfKeys(let request):
            guard var ring = run?.keys.ring, phase == .outside else { throw Self.isOff }
            turn?.answer = .serf(ring.execute(request))
            if ring != run?.keys.ring { try changeKeys(.replace(ring), facts) }
        case .enter(let swarm): try enter(swarm, facts)
        case .leaveSwarm:
            phase = .outside
            add(.stop(isLeaving: true), .forgetSwarm)
            settle(facts, from: nil)
        case .replaceIdentity: try replaceIdentity(facts)
        }
    }

    // MARK: Outside of a swarm

    mutating func settle(_ facts: GossipFacts) { settle(facts, from: run) }

    /// Adds the steps from the gossip `old` to the one that the facts ask for.
    mutating func settle(_ given: GossipFacts, from old: GossipRun?) {
        status = Status()
        guard let setup = given.setup else { return }
        var facts = given
        let lost = facts.followAddress()
        let findsAddress = setup.bind.address.isUnspecified && setup.advertise == nil
        isReviewed = facts.stored.join != nil || findsAddress
        if old == nil, let why = lost ?? facts.damagedKeys { return fail(why) }
        var new = wanted(facts, setup)
        if facts.damagedKeys != nil, let old { new.keys = old.keys }
        status.isLockedOut = new.keys == .closed && expectsOthers(facts, setup)
        // Sockets at a lost address work again as soon as it is back.
        status.problems = [lost, facts.damagedJoin, keyProblem(facts, setup)].compactMap(\.self)
        let hasMoved = facts.stored != given.stored || findsAddress && hasLostAdvertised(facts)
        if hasMoved, old != nil {
            add(.log(NodeLog(.info, "gossip: this machine has another address")))
            if new.keys != .closed, !hasLeft { new.earlierMembers = former(facts, besides: new) }
        }
        if let old, !hasMoved, old.bind == new.bind {
            if old.keys != new.keys { add(.rekey(new.keys)) }
            let sought = new.seeds + (old.keys == .closed ? new.earlierMembers : [])
            let added = sought.filter { !old.seeds.contains($0) }
            if !added.isEmpty { add(.seek(added)) }
            return
        }
        if old != nil { add(.stop(isLeaving: !hasMoved)) }
        add(.start(new))
        // If this fails, the next start finds the address by its subnet again.
        if facts.stored != given.stored { add(.storeJoin(facts.stored.join)) }
    }

    private func wanted(_ facts: GossipFacts, _ setup: GossipFacts.Setup) -> GossipRun {
        var run = GossipRun(bind: facts.bind(setup), advertise: setup.advertise, keys: facts.keys)
        if run.keys == .closed || hasLeft { return run }
        let seeds =
            setup.seeds + (facts.stored.join?.seeds ?? []).filter { !setup.seeds.contains($0) }
        run.seeds = seeds
        if !seeds.isEmpty {
            run.earlierMembers = facts.earlierMembers.map { .address($0) }.filter {
                !seeds.contains($0)
            }
        }
        return run
    }

    /// Whether other nodes were told of this one, or it of them; nobody can have named a free port.
    private func expectsOthers(_ facts: GossipFacts, _ setup: GossipFacts.Setup) -> Bool {
        let isConfigured = setup.isExplicit && setup.bind.port != 0 || !setup.seeds.isEmpty
        return !hasLeft && (facts.stored.join != nil || isConfigured)
    }

    private func keyProblem(_ facts: GossipFacts, _ setup: GossipFacts.Setup) -> Complaint? {
        if status.isLockedOut {
            return Complaint(
                "gossip: this node has no key, so it shares no names with other nodes",
                fix: Self.waysOut
            )
        }
        guard let keys = facts.stored.keys, !setup.keys.isEmpty, keys != setup.keys else {
            return nil
        }
        return Complaint(
            "gossip.keys is not used: commands changed the keys since, and the file gossip.keys of the state directory wins",
            fix: "move it away to use gossip.keys"
        )
    }

    /// Whether the machine has lost the address that gossip on all addresses advertises, and has another.
    private mutating func hasLostAdvertised(_ facts: GossipFacts) -> Bool {
        guard facts.addresses != nil, let address = facts.listener?.advertised.address else {
            return false
        }
        if facts.has(address) { advertised = address }
        return !facts.has(address) && advertised == address && facts.hasOuterAddress
    }

    private func former(_ facts: GossipFacts, besides run: GossipRun) -> [SeedAddress] {
        let present = facts.members.prefix(Self.formerMax).map { SeedAddress.address($0.address) }
        return run.earlierMembers
            + present.filter { !(run.seeds + run.earlierMembers).contains($0) }
    }

    private mutating func fail(_ why: Complaint) {
        status = Status()
        status.problems = [why]
        status.hasFailed = true
    }

    /// Adds the steps that store these files, and returns the facts after them.
    ///
    /// The join comes first and goes last, so that no crash leaves its keys without it.
    @discardableResult
    mutating func store(_ new: GossipFacts.Stored, in old: GossipFacts) -> GossipFacts {
        let isChanged = new.join != old.stored.join || old.damagedJoin != nil
        if isChanged, new.join != nil { add(.storeJoin(new.join)) }
        if new.keys != old.stored.keys { add(.storeKeys(new.keys)) }
        if isChanged, new.join == nil { add(.storeJoin(nil)) }
        var facts = old
        facts.stored = new
        facts.damagedJoin = nil
        if new.join == nil || old.stored.join == nil { facts.earlierMembers = [] }
        return facts
    }

    private mutating func replaceIdentity(_ facts: GossipFacts) throws(Fault) {
        guard var new = run else { throw Self.isOff }
        new.earlierMembers = former(facts, besides: new)
        new.isReturning = new.isOfSwarm
        add(
            .replaceID,
            .log(NodeLog(.warning, "gossip: another machine had this node's id; it has a new one")),
            .stop(isLeaving: true),
            .start(new)
        )
    }

    // MARK: In a swarm

    /// Takes the orders of a swarm whose gossip runs, which need no look; returns whether they are such.
    mutating func followInPlace(_ command: Command) -> Bool {
        guard case .enter(let swarm) = command, case .swarm = phase, let run,
            run.advertise == swarm.endpoint, let keys = try? swarm.keyRing()
        else { return false }
        phase = .swarm(swarm)
        if run.keys != .shared(keys) { add(.rekey(.shared(keys))) }
        let added = swarm.endpoints.filter { !run.seeds.contains($0) }
        if !added.isEmpty { add(.seek(added)) }
        add(.follow(swarm))
        return true
    }

    private mutating func enter(_ swarm: SwarmGossip, _ facts: GossipFacts) throws(Fault) {
        // Behind NAT, the advertised address is not this machine's.
        let isHere = swarm.address.isLoopback || facts.has(swarm.address)
        let all: IPAddress =
            swarm.address.isV6 ? .v6(IPv6Address(high: 0, low: 0)) : .v4(IPv4Address(0))
        var new = GossipRun(
            bind: SocketEndpoint(address: isHere ? swarm.address : all, port: swarm.port),
            advertise: swarm.endpoint,
            keys: .shared(try swarm.keyRing()),
            seeds: swarm.endpoints,
            isOfSwarm: true,
            isReturning: phase != .outside
        )
        if new.isReturning {
            new.earlierMembers = facts.earlierMembers.map { .address($0) }
                .filter { !swarm.endpoints.contains($0) }
        }
        // A node that has lost its address cannot say that it leaves; its next run replaces this one.
        add(.stop(isLeaving: run?.isOfSwarm != true), .follow(swarm), .start(new))
        phase = .swarm(swarm)
        status = Status()
        if let setup = facts.setup, !setup.seeds.isEmpty || !setup.keys.isEmpty {
            status.problems = [
                Complaint(
                    "gossip.join and gossip.keys are not used while this node is in a swarm",
                    fix: "remove them"
                )
            ]
        }
        guard facts.stored.join != nil else { return }
        add(.log(NodeLog(.warning, "gossip: the swarm replaces the cluster of 'waggle join'")))
        store(facts.stored.withoutJoin, in: facts)
    }

    // MARK: Failures

    /// Replaces the command's remaining steps by those that bring back what ran before it.
    mutating func recover(from fault: Fault, in step: Step) {
        guard let failed = turn else { return }
        turn?.steps = []
        guard case .start(let new) = step else {
            switch (failed.command, step) {
            // These commands store only what the next start can do without.
            case (.begin, .storeJoin), (.review, .storeJoin), (.enter, .storeJoin),
                (.enter, .storeKeys):
                return
            case (.join, .storeKeys) where !failed.hasFailed:
                turn?.hasFailed = true
                add(.storeJoin(failed.facts.stored.join))
            default: break
            }
            if !failed.hasFailed { turn?.answer = .refused(fault) }
            if run == nil { fail(fault.complaint) }
            return
        }
        let why = explain(fault, of: new, isExplicit: failed.facts.setup?.isExplicit == true)
        fail(new.isOfSwarm ? why : "gossip is off: \(why)")
        if failed.hasFailed { return }
        turn?.hasFailed = true
        switch (failed.command, fault) {
        // Gossip at the default address was not configured, so its failure stops no daemon.
        case (.begin, .unbound) where failed.facts.setup?.isExplicit != true: break
        case (.begin, .configuration): turn?.answer = .refused(fault)
        case (.begin, _): turn?.answer = .refused(.unavailable(why))
        case (.join, _):
            turn?.answer = .refused(.conflict(why))
            add(.storeKeys(failed.facts.stored.keys), .storeJoin(failed.facts.stored.join))
            settle(failed.facts)
        case (.enter, _):
            turn?.answer = .refused(.unavailable(why))
            phase = new.isReturning ? .starting : .outside
            guard !new.isReturning else { return }
            add(.forgetSwarm)
            settle(failed.facts)
        case (.replaceIdentity, _): isReviewed = true
        default: break
        }
    }

    private func explain(_ fault: Fault, of run: GossipRun, isExplicit: Bool) -> Complaint {
        guard case .unbound(let why, let isInUse) = fault else { return fault.complaint }
        if run.isOfSwarm {
            return Complaint(
                "gossip of the swarm: \(run.bind): \(why)",
                fix: isInUse
                    ? "stop the program that uses it" : "give the node an address of this machine"
            )
        }
        return Complaint(
            "\(isExplicit ? "gossip.bind: " : "")\(run.bind): \(why)",
            fix: isInUse
                ? "stop the program that uses it or choose another gossip.bind"
                : "choose an address of this machine, or gossip: null"
        )
    }
}
