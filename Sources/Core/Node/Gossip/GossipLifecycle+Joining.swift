import Base
import Gossip

/// `waggle join`, `leave`, `join-token` and `keys`, whose effects outlast the daemon.
extension GossipLifecycle {
    static let waysOut =
        "make one with 'head -c 32 /dev/urandom | base64' and give it to 'waggle keys add' on every node; "
        + "to let anyone read and plant names instead, run 'waggle join --insecure ADDRESS' or set gossip.insecure"

    mutating func join(_ request: JoinRequest, _ old: GossipFacts) throws(Fault) {
        let seeds = request.seeds.map(\.seed)
        beforeJoin = nil
        guard phase == .outside else {
            if request.token != nil || request.isInsecure { throw Self.ofSwarm }
            guard let own = run?.advertise else { throw Self.isOff }
            turn?.answer = .seeking(request.seeds.filter { $0.peers != [own] }.map(\.seed))
            return
        }
        guard let setup = old.setup else { throw Self.isOff }
        if let why = old.damagedKeys { throw .conflict(why) }
        var join = old.stored.join ?? StoredJoin()
        join.seeds = Array(
            (seeds + join.seeds.filter { !seeds.contains($0) }).prefix(Membership.seedsMax)
        )
        if let address = try addressToOpen(for: request, old, setup) ?? join.opened?.address {
            let own = old.addresses?.first { $0.0.address == address }?.0
            join.opened =
                own ?? join.opened.flatMap { $0.address == address ? $0 : nil }
                ?? JoinedAddress(address, subnet: nil)
        }
        var facts = old
        facts.stored.join = join
        let others = request.seeds.filter { !$0.peers.allSatisfy { facts.isOwn($0, setup) } }
        if let keys = try keys(for: request, isFirst: others.isEmpty, old, setup) {
            facts.stored.join?.isInsecure = keys.isEmpty
            facts.stored.join?.ownsKeys = !keys.isEmpty
            if !keys.isEmpty { facts.stored.keys = keys }
            beforeJoin = old.stored
        }
        hasLeft = false
        turn?.answer = .seeking(others.map(\.seed))
        settle(store(facts.stored, in: old))
    }

    /// The keys that the node takes, none for a cluster without keys; nil if it keeps what it has.
    private func keys(
        for request: JoinRequest,
        isFirst: Bool,
        _ facts: GossipFacts,
        _ setup: GossipFacts.Setup
    ) throws(Fault) -> KeyRing? {
        let ring = facts.keys.ring
        let wasTold = !hasLeft && (facts.stored.join != nil || !setup.seeds.isEmpty)
        if let token = request.token {
            if token.keys.contains(where: ring.keys.contains) { return nil }
            guard setup.keys.isEmpty else {
                throw .conflict(
                    Complaint(
                        "gossip.keys has the key of another cluster",
                        fix: "remove it, and restart the daemon"
                    )
                )
            }
            guard facts.keys == .closed || hasLeft || !wasTold && !facts.hasLiveMembers else {
                throw .conflict(
                    Complaint(
                        "this node is a member of another cluster",
                        fix: "run 'waggle leave' first"
                    )
                )
            }
            return token
        }
        if request.isInsecure {
            guard ring.isEmpty else {
                throw .conflict(
                    Complaint(
                        "this node has keys, so it gossips only with them",
                        fix: "leave out --insecure"
                    )
                )
            }
            return ring
        }
        guard facts.keys == .closed else { return nil }
        // A join that lacks its own keys was cut off before it had stored them.
        if wasTold, facts.stored.join?.ownsKeys != true {
            throw .conflict(
                Complaint("this node's cluster has no key, and 'join' adds none", fix: Self.waysOut)
            )
        }
        guard isFirst else {
            throw .conflict(
                Complaint(
                    "this node lacks the cluster's key",
                    fix:
                        "run 'waggle join-token' on a member, and the command that it prints here; "
                        + "a cluster without keys needs --insecure"
                )
            )
        }
        return KeyRing(request.newKey)
    }

    /// The address that reaches the peers on other machines; nil if the one that is open stays.
    private func addressToOpen(
        for request: JoinRequest,
        _ facts: GossipFacts,
        _ setup: GossipFacts.Setup
    ) throws(Fault) -> IPAddress? {
        let peers = request.seeds.flatMap(\.peers).map(\.address)
        if peers.allSatisfy(\.isLoopback) { return nil }
        if setup.isExplicit {
            guard setup.bind.address.isLoopback, setup.advertise == nil,
                !peers.allSatisfy(facts.has)
            else { return nil }
            throw .conflict(
                Complaint(
                    "gossip.bind is \(setup.bind), which other machines cannot reach",
                    fix: "remove it, and restart the daemon"
                )
            )
        }
        if let current = facts.listener?.bound.address, facts.hasLiveMembers, !hasLeft,
            facts.has(current)
        {
            return nil
        }
        guard let source = request.source else {
            throw .conflict(
                Complaint("this machine has no route to \(peers[0])", fix: "check the address")
            )
        }
        return source
    }

    mutating func leave(_ facts: GossipFacts) throws(Fault) {
        guard phase == .outside else {
            throw .conflict(
                Complaint("this node is in a swarm", fix: "leave that with 'docker swarm leave'")
            )
        }
        hasLeft = true
        beforeJoin = nil
        let after = store(facts.stored.withoutJoin, in: facts)
        // Its farewell needs the old keys.
        if let setup = facts.setup, run?.bind == after.bind(setup) { add(.leave) }
        settle(after)
    }

    mutating func invite(_ facts: GossipFacts) throws(Fault) {
        guard phase == .outside else { throw Self.ofSwarm }
        guard let run else { throw Self.isOff }
        if status.isLockedOut, facts.stored.join != nil || facts.setup?.seeds.isEmpty == false {
            throw .conflict(Complaint("this node's cluster has no key", fix: Self.waysOut))
        }
        let isOpen = facts.stored.join != nil || facts.setup?.isExplicit == true
        guard case .shared(let ring) = run.keys, isOpen, !hasLeft else {
            throw .conflict(
                Complaint(
                    "this node is in no cluster",
                    fix: "begin one with 'waggle join' and this machine's address"
                )
            )
        }
        turn?.answer = .invitation(ring)
    }

    /// Stores the keys before using them, so that an acknowledged change survives a crash.
    mutating func changeKeys(_ change: KeyChange, _ facts: GossipFacts) throws(Fault) {
        guard phase == .outside else {
            throw .conflict("this node is in a swarm, whose managers rotate the keys")
        }
        guard var ring = run?.keys.ring else { throw Self.isOff }
        do { try ring.apply(change) } catch { throw .keys(error) }
        var after = facts
        after.stored.keys = ring
        after.damagedKeys = nil
        add(.storeKeys(ring))
        if facts.stored.join?.isInsecure == true {
            after.stored.join?.isInsecure = false
            add(.storeJoin(after.stored.join))
        }
        settle(after)
    }

    private static let ofSwarm = Fault.conflict(
        Complaint(
            "this node is in a swarm, which has its own keys",
            fix: "see 'docker swarm join-token'"
        )
    )
}

extension GossipFacts.Stored {
    /// What stays after the node has left.
    var withoutJoin: Self { Self(join: nil, keys: join?.ownsKeys == true ? nil : keys) }
}
