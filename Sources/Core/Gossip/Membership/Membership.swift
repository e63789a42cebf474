package import Base

/// One node's side of the membership protocol: it probes, broadcasts, suspects, joins and leaves.
///
/// SWIM with Lifeguard's local health, compatible with memberlist byte for byte on the wire. The
/// extensions in `MembershipRules.Extensions` change only this node's own decisions. Does no I/O
/// and reads no clock: the driver passes in inputs and moments, and executes the
/// `MembershipOutput`s in order. After a datagram with candidates, the driver has to pass `packed`
/// before it takes the next output, because sent broadcasts are charged before the next datagram
/// is filled. Needs about 200 bytes per member.
package struct Membership: ~Copyable, Engine {
    /// Why the engine asks to be woken.
    package enum WakeReason: Hashable, Sendable, CaseIterable {
        case probe, answer, gossip, suspicion, pushPull, join, rejoin, leave
    }

    /// A request that this node sent and whose answer may still arrive.
    struct Waiting: Sendable {
        enum Purpose: Sendable {
            /// A ping for another node, which waits for the ack under its own sequence number.
            case relay(SequenceNumber, to: PeerAddress, takesChecksum: Bool, nackAt: Moment?)
            /// Indirect probes of a member that only this node accuses.
            case inquiry(NodeName)
            /// A ping to the last address of a lost member.
            case knock(PeerAddress)
            /// The first ping of a probe that has ended without an ack.
            case lateAnswer(began: Moment)
        }

        let sequence: SequenceNumber
        let node: NodeName
        var purpose: Purpose
        var until: Moment

        var due: Moment {
            if case .relay(_, _, _, let nackAt?) = purpose { return nackAt }
            return until
        }
    }

    /// An output that was not taken yet.
    ///
    /// A datagram's broadcasts are chosen when it is taken.
    enum Pending: Sendable {
        case output(MembershipOutput)
        case datagram(PeerAddress, takesChecksum: Bool, [GossipMessage])
    }

    package let rules: MembershipRules
    package internal(set) var table: MemberTable
    package internal(set) var counts = MembershipCounts()
    /// This node's health score: 0 is best.
    ///
    /// Probe deadlines grow with it.
    ///
    /// Source: Lifeguard §IV-A.
    package internal(set) var awareness = 0
    /// Whether this node has heard no member for so long that the fault is probably its own.
    package internal(set) var isIsolated = false

    let encode: @Sendable (GossipMessage) -> [UInt8]
    var generator: SeededGenerator
    var sequence: UInt32
    var payload: [UInt8] = []
    /// When a member last reported the same digest as this node.
    var lastAgreed: Moment?

    /// Every member in probe order; source: SWIM §4.3.
    var order: [NodeName]
    var cursor = 0
    var probes: [Probe] = []
    var waiting: [Waiting] = []
    /// The longest of the recent round trips, in microseconds.
    var longestRoundTrip: UInt32 = 0
    /// Since when members have answered probes over streams only.
    var streamsOnly: [NodeName: Moment] = [:]
    /// Reported deaths that this node verifies first.
    var doubted: [Dead] = []
    /// Members that only this node accuses and that it has asked others about.
    var inquired: [NodeName] = []
    /// When this node last heard a member, which proves that it is connected.
    var lastProof: Moment
    /// When this node last handled an input or a wake.
    private var lastRun = Moment.zero
    /// This node declares no member dead before this moment.
    var trustedFrom: Moment

    var queue = BroadcastQueue()
    var delegateQueue = BroadcastQueue()
    var offered: [BroadcastQueue.Item] = []
    var seeds: [Seed] = []
    var lost: [Lost] = []
    /// When lost members last began to return, and how many have returned since.
    var returns: (since: Moment, count: Int) = (.zero, 0)
    var pushPulls: [StreamID: StreamPurpose] = [:]
    var nextStream: UInt64 = 0

    var probeAt: Moment
    var gossipPhase: Moment
    var gossipAt: Moment?
    /// Until this moment no further gossip is sent early.
    var hurriedUntil: Moment
    var pushPullAt: Moment
    /// When this node exchanges tables with several members.
    var syncAt: Moment?
    /// The nodes that recently joined through this one, and since when they are counted.
    var joins: (since: Moment, count: Int) = (.zero, 0)
    var rejoinAt: Moment?
    var leaveBy: Moment?
    /// Whether the leave is complete; this node is then silent until it joins again.
    package internal(set) var hasLeft = false

    private var pending: [Pending] = []
    private var taken = 0

    /// A node that knows no other member.
    ///
    /// `own`: the node's first alive message, in an incarnation higher than any of an earlier run;
    /// seconds since 2020 serve. `seed`: any number; two nodes with the same seed would act in
    /// step. `encode`: the bytes of a message; a pure function.
    package init(
        own: Alive,
        rules: MembershipRules,
        seed: UInt64,
        encode: @escaping @Sendable (GossipMessage) -> [UInt8],
        at now: Moment
    ) {
        var generator = SeededGenerator(seed: seed)
        let suspicion = Suspicion.Rules(
            multiplier: rules.suspicion.multiplier,
            maxMultiplier: rules.extensions.contains(.healthSuspicion)
                ? rules.suspicion.maxMultiplier : 1,
            probeIntervalMilliseconds: rules.suspicion.probeIntervalMilliseconds
        )
        table = MemberTable(
            own: own,
            rules: MemberTable.Rules(suspicion: suspicion, membersMax: rules.membersMax),
            at: now
        )
        self.rules = rules
        self.encode = encode
        order = [own.node]
        sequence = UInt32(truncatingIfNeeded: generator.next())
        probeAt = now.advanced(milliseconds: generator.milliseconds(below: rules.probeInterval))
        gossipPhase = now.advanced(
            milliseconds: generator.milliseconds(below: rules.gossipInterval)
        )
        hurriedUntil = now
        pushPullAt = now.advanced(
            milliseconds: generator.milliseconds(below: rules.pushPullInterval)
        )
        self.generator = generator
        lastProof = now
        trustedFrom = now
    }

    package var own: NodeName { table.own }

    /// Queued broadcasts, including the delegate's.
    package var queueDepth: Int { queue.count + delegateQueue.count }

    // MARK: Inputs

    package mutating func handle(_ input: consuming MembershipInput, at now: Moment) {
        noticeStall(at: now)
        switch input {
        case .message(let message, let source): receive(message, from: source, at: now)
        case .pushPullAsked(let stream, let pushPull): serve(stream, pushPull, at: now)
        case .pushPullAnswered(let stream, let pushPull): finish(stream, pushPull, at: now)
        case .streamAck(let stream, let ack): receiveStreamAck(stream, ack, at: now)
        case .streamFailed(let stream): failStream(stream, at: now)
        case .packed(let count): charge(count, at: now)
        case .refused(let address): receiveRefusal(address, at: now)
        case .broadcast(let bytes): broadcast(bytes, at: now)
        case .ackPayload(let bytes): payload = bytes
        case .agreed: lastAgreed = now
        case .pushPull(let node): pushPull(with: node, at: now)
        case .superseded(let node): execute(table.supersede(node, at: now), at: now)
        case .join(let addresses): addSeeds(addresses, at: now)
        case .resolved(let seed, let addresses): follow(seed, to: addresses, at: now)
        case .reached(let address): execute(table.relocate(to: address), at: now)
        case .update(let meta): execute(table.update(meta: meta), at: now)
        case .leave: leave(at: now)
        case .forget(let node): forget(node, tellsAll: true, at: now)
        }
    }

    private mutating func receive(
        _ message: GossipMessage,
        from source: PeerAddress,
        at now: Moment
    ) {
        if hasLeft { return }
        switch message {
        case .ping(let ping): receive(ping, from: source, at: now)
        case .indirectPing(let ping): receive(ping, from: source, at: now)
        case .ack(let ack): receive(ack, from: source, at: now)
        case .nack(let nack): receive(nack, at: now)
        case .alive(let alive): receive(Broadcast.alive(alive), from: source, at: now)
        case .suspect(let suspect): receive(Broadcast.suspect(suspect), from: source, at: now)
        case .dead(let dead): receive(Broadcast.dead(dead), from: source, at: now)
        case .user(let bytes): put(.user(bytes, from: source))
        }
    }

    // MARK: Time

    package mutating func wake(at now: Moment) {
        if hasLeft { return }
        noticeStall(at: now)
        wakeProbes(at: now)
        wakeWaiting(at: now)
        wakeSuspicions(at: now)
        wakeSeeds(at: now)
        if let at = rejoinAt, at <= now { knock(at: now) }
        if pushPullAt <= now { pushPull(at: now) }
        if let at = syncAt, at <= now { syncWithSeveral(at: now) }
        if let at = gossipAt, at <= now { gossip(at: now) }
        if let by = leaveBy, by <= now { endLeave() }
    }

    package var nextWake: (moment: Moment, reason: WakeReason)? {
        if hasLeft { return nil }
        var next = nextProbe
        func consider(_ moment: Moment?, _ reason: WakeReason) {
            if let moment, moment < next.moment { next = (moment, reason) }
        }
        consider(gossipAt, .gossip)
        consider(table.nextDeadline, .suspicion)
        consider(nextAnswer, .answer)
        consider(pushPullAt, .pushPull)
        consider(syncAt, .pushPull)
        consider(nextSeed, .join)
        consider(rejoinAt, .rejoin)
        consider(leaveBy, .leave)
        return next
    }

    /// Extends every deadline by the time for which this node was stalled: it sent no indirect
    /// probes meanwhile, and answers may still be unread.
    private mutating func noticeStall(at now: Moment) {
        // Runs for each input, so only an input after a pause looks for the next deadline. All
        // messages read after one stall share that stall.
        let before = lastRun
        lastRun = now
        guard now.milliseconds(since: before) > rules.stallAfter,
            rules.extensions.contains(.stallCompensation), let due = nextWake?.moment
        else { return }
        let late = now.milliseconds(since: max(due, before))
        guard late > rules.stallAfter else { return }
        table.shiftSuspicions(milliseconds: late)
        for index in probes.indices { probes[index].shift(late) }
        for index in waiting.indices {
            waiting[index].until = waiting[index].until.advanced(milliseconds: late)
        }
        trustedFrom = now.advanced(milliseconds: rules.probeInterval)
        streamsOnly = [:]
        counts.stalls += 1
        put(.event(.stalled(late)))
    }

    // MARK: Outputs

    package mutating func next() -> MembershipOutput? {
        while taken < pending.count {
            taken += 1
            switch pending[taken - 1] {
            case .output(let output): return output
            case .datagram(let to, let takesChecksum, let messages):
                offered = offer(beside: messages)
                if messages.isEmpty, offered.isEmpty { continue }
                counts.datagramsOut += 1
                return .datagram(
                    GossipDatagram(
                        to: to,
                        takesChecksum: takesChecksum,
                        messages: messages,
                        candidates: offered
                    )
                )
            }
        }
        pending.removeAll(keepingCapacity: true)
        taken = 0
        return nil
    }

    mutating func put(_ output: MembershipOutput) {
        pending.append(.output(output))
    }

    /// Sends a datagram that also carries queued broadcasts.
    mutating func send(_ messages: [GossipMessage], to: PeerAddress, takesChecksum: Bool) {
        pending.append(.datagram(to, takesChecksum: takesChecksum, messages))
    }

    /// Sends a datagram with these messages only.
    mutating func sendAlone(_ messages: [GossipMessage], to: PeerAddress, takesChecksum: Bool) {
        counts.datagramsOut += 1
        put(
            .datagram(
                GossipDatagram(
                    to: to,
                    takesChecksum: takesChecksum,
                    messages: messages,
                    candidates: []
                )
            )
        )
    }

    mutating func nextSequence() -> SequenceNumber {
        sequence &+= 1
        return SequenceNumber(sequence)
    }

    // MARK: Effects of the member table

    mutating func execute(_ effects: [MemberEffect], at now: Moment) {
        for effect in effects {
            switch effect {
            case .queueBroadcast(let broadcast): queueBroadcast(broadcast, at: now)
            case .joined(let node):
                noticeReturn(of: node, at: now)
                enter(node)
                put(.event(.joined(node)))
            case .updated(let node): put(.event(.updated(node)))
            case .suspected(let node):
                counts.suspicions += 1
                put(.event(.suspected(node)))
            case .confirmed(let node): considerDegrading(node, at: now)
            case .cleared(let node):
                put(.event(.cleared(node)))
                admit(node)
                hurry(at: now)
            case .gone(let node): takeLeave(of: node, at: now)
            case .conflict(let node, let address, let port):
                counts.conflicts += 1
                let at = address.address.map { PeerAddress($0, port: port) }
                put(.event(.conflict(node, at: at)))
            case .refuted:
                counts.refutations += 1
                adjustAwareness(by: 1)
                hurry(at: now)
            case .refused: counts.refusedWords += 1
            }
        }
    }

    /// Adds a new or returning member to the probe order, at a random place.
    mutating func enter(_ node: NodeName) {
        lost.removeAll { $0.node == node }
        admit(node)
        guard table.count > order.count else { return }
        let place = Int(generator.below(UInt32(order.count + 1)))
        order.append(node)
        order.swapAt(place, order.count - 1)
    }

    private mutating func takeLeave(of node: NodeName, at now: Moment) {
        doubted.removeAll { $0.node == node }
        inquired.removeAll { $0 == node }
        streamsOnly[node] = nil
        guard let member = table[node] else { return }
        _ = table.degrade(node, false)
        if member.state == .left {
            put(.event(.left(node)))
        } else {
            counts.deaths += 1
            put(.event(.died(node)))
            miss(member, at: now)
        }
    }

    mutating func adjustAwareness(by delta: Int) {
        guard rules.extensions.contains(.healthProbe) else { return }
        awareness = min(max(awareness + delta, 0), rules.awarenessMax - 1)
    }

    /// The dead members that this node still looks for, also after their removal from the table.
    package var lostNodes: [NodeName] { lost.map(\.node) }

    /// Removes a dead member, and tells the others, who do the same and pass it on.
    ///
    /// `tellsAll`: directly too, since a small cluster may spend the broadcast on other dead members.
    mutating func forget(_ node: NodeName, tellsAll: Bool = false, at now: Moment) {
        let member = table[node]
        guard member?.isPresent != true,
            let incarnation = member?.incarnation
                ?? lost.last(where: { $0.node == node })?.incarnation
        else { return }
        lost.removeAll { $0.node == node }
        let leave = Dead(node: node, incarnation: incarnation, accuser: node)
        queueBroadcast(.dead(leave), at: now)
        for name in tellsAll ? table.names : [] where name != own {
            guard let other = table[name], other.isPresent, let peer = other.peer else { continue }
            sendAlone([.dead(leave)], to: peer, takesChecksum: other.takesChecksum)
        }
        if member?.state != .left { put(.event(.left(node))) }
        guard table.forget(node) else { return }
        order.removeAll { $0 == node }
        cursor = 0
        put(.event(.reaped(node)))
    }
}

extension SeededGenerator {
    /// A uniform number of milliseconds below `bound`; 0 when that is 0.
    mutating func milliseconds(below bound: UInt64) -> UInt64 {
        bound == 0 ? 0 : UInt64(below(UInt32(clamping: bound)))
    }
}
