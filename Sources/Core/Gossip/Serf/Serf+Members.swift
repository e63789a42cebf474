import Base

// Members and their intents.

extension Serf {
    // MARK: Membership events

    mutating func receive(_ event: MembershipEvent, _ alive: Alive?, at now: Moment) {
        switch event {
        case .joined(let node):
            if node != own, let alive { insertMember(alive, at: now) }
        case .updated(let node):
            if let alive { members[node]?.alive = alive }
        case .died(let node): lose(node, isLeave: false, at: now)
        case .left(let node): lose(node, isLeave: true, at: now)
        case .joinSucceeded:
            comeBack()
            announce()
        case .conflict: counts.conflicts += 1
        case .suspected, .cleared, .degraded, .recovered, .reaped, .incompatible, .otherKeys,
            .joinFailed,
            .joinRefused, .datagramsLost, .isolated, .reconnected, .stalled, .restarting:
            break
        }
    }

    /// A node that has left may join again.
    private mutating func comeBack() {
        guard leave == .done else { return }
        leave = .no
        members[own]?.status = .alive
        outputs.append(.status(own, .alive))
    }

    /// Broadcasts that this node is a member, which overrides an older leave.
    private mutating func announce() {
        guard leave == .no else { return }
        let join = SerfJoin(time: clock.time, node: own)
        clock.witness(join.time)
        members[own]?.statusTime = join.time
        outputs.append(.broadcast(codec.message(.join(join))))
    }

    private mutating func insertMember(_ alive: Alive, at now: Moment) {
        guard var member = members[alive.node] else {
            names.append(alive.node)
            var member = Member(alive: alive, status: .alive)
            if let intent = intents.take(alive.node) {
                member.statusTime = intent.time
                if intent.isLeave { member.status = .leaving }
            }
            members[alive.node] = member
            outputs.append(.status(alive.node, member.status))
            return
        }
        let isBack = member.status != .alive
        member.alive = alive
        member.status = .alive
        member.goneSince = nil
        members[alive.node] = member
        prunes.removeAll { $0.node == alive.node }
        if isBack { outputs.append(.status(alive.node, .alive)) }
    }

    /// Marks a member as left or failed.
    ///
    /// Only a member itself announces its death in its own name, so such a member has left even if
    /// its leave intent was lost.
    private mutating func lose(_ node: NodeName, isLeave: Bool, at now: Moment) {
        guard node != own, var member = members[node] else { return }
        switch member.status {
        case .leaving: member.status = .left
        case .alive: member.status = isLeave ? .left : .failed
        case .none, .left, .failed: return
        }
        member.goneSince = now
        members[node] = member
        gone.append((node, now))
        outputs.append(.status(node, member.status))
        boundGone()
        scheduleReap(at: now)
    }

    // MARK: Intents

    /// Whether a time is acceptable; counts those that are not.
    mutating func admits(_ time: LamportTime) -> Bool {
        if time < LamportClock.hostile { return true }
        counts.hostileTimes += 1
        return false
    }

    /// Applies a join intent; returns whether to pass it on.
    mutating func receive(_ join: SerfJoin, at now: Moment) -> Bool {
        guard admits(join.time) else { return false }
        clock.witness(join.time)
        guard var member = members[join.node] else {
            return remember(join.node, join.time, isLeave: false, at: now)
        }
        guard join.time > member.statusTime else {
            counts.oldIntents += 1
            return false
        }
        member.statusTime = join.time
        let isStaying = member.status == .leaving && join.node != own
        if isStaying { member.status = .alive }
        members[join.node] = member
        if isStaying { outputs.append(.status(join.node, .alive)) }
        return true
    }

    /// Applies a leave intent; returns whether to pass it on.
    mutating func receive(_ leaving: SerfLeave, at now: Moment) -> Bool {
        guard admits(leaving.time) else { return false }
        clock.witness(leaving.time)
        guard var member = members[leaving.node] else {
            return remember(leaving.node, leaving.time, isLeave: true, at: now)
        }
        guard leaving.time > member.statusTime else {
            counts.oldIntents += 1
            return false
        }
        if leaving.node == own {
            // Other nodes may have declared this node dead while it was away, or one removes it by
            // force.
            if member.status == .alive {
                counts.refuted += 1
                announce()
            }
            return false
        }
        member.statusTime = leaving.time
        let before = member.status
        switch before {
        case .alive: member.status = .leaving
        case .failed: member.status = .left
        case .none, .leaving, .left: break
        }
        members[leaving.node] = member
        if member.status != before { outputs.append(.status(leaving.node, member.status)) }
        if leaving.isPrune { prune(leaving.node, at: now) }
        return true
    }

    private mutating func remember(
        _ node: NodeName,
        _ time: LamportTime,
        isLeave: Bool,
        at now: Moment
    ) -> Bool {
        guard (1...NodeName.bytesMax).contains(node.bytes.count),
            intents.remember(node, time, isLeave: isLeave, at: now)
        else {
            counts.oldIntents += 1
            return false
        }
        counts.rememberedIntents += 1
        counts.droppedIntents += intents.prune(countMax: rules.intentsMax)
        scheduleReap(at: now)
        return true
    }

    /// Merges another node's view of the members.
    ///
    /// Leaves come first: the state holds only the time of the join, and the leave was later.
    mutating func merge(_ state: SerfState, isJoin: Bool, at now: Moment) {
        counts.states += 1
        let isNewHere = isJoin && eventClock == LamportClock()
        if let time = before(state.time) { clock.witness(time) }
        if let time = before(state.eventTime) { eventClock.witness(time) }
        if let time = before(state.queryTime) { queryClock.witness(time) }
        var left = Set<NodeName>()
        let times = Dictionary(
            state.statuses.map { ($0.node, $0.time.value) },
            uniquingKeysWith: { max($0, $1) }
        )
        for node in state.left where left.insert(node).inserted {
            // Applying a known leave again would raise the clocks of both nodes forever.
            if members[node]?.status == .left { continue }
            let (time, isOver) = times[node, default: 0].addingReportingOverflow(1)
            if !isOver { _ = receive(SerfLeave(time: LamportTime(time), node: node), at: now) }
        }
        for status in state.statuses where !left.contains(status.node) {
            _ = receive(SerfJoin(time: status.time, node: status.node), at: now)
        }
        merge(state.events, before: state.eventTime, isNewHere: isNewHere)
    }

    /// The latest time that a clock with the reading `time` has heard.
    private mutating func before(_ time: LamportTime) -> LamportTime? {
        time.value > 0 && admits(time) ? LamportTime(time.value - 1) : nil
    }

    // MARK: Removing members

    mutating func forget(_ node: NodeName, isPrune: Bool, at now: Moment) {
        // A member that is alive would only refute this.
        guard node != own, let status = members[node]?.status, status != .alive else { return }
        clock.skip(rules.leaveLead)
        let leaving = SerfLeave(time: clock.tick(), node: node, isPrune: isPrune)
        _ = receive(leaving, at: now)
        if peerCount > 0 { outputs.append(.broadcast(codec.message(.leave(leaving)))) }
    }

    /// Removes a member; one that is still leaving is removed after the broadcast has spread.
    private mutating func prune(_ node: NodeName, at now: Moment) {
        guard members[node]?.status == .leaving else {
            erase(node)
            return
        }
        prunes.removeAll { $0.node == node }
        let wait = rules.broadcastingMax + rules.propagation
        prunes.append((node, now.advanced(milliseconds: wait)))
    }

    mutating func erase(_ node: NodeName) {
        guard node != own, members.removeValue(forKey: node) != nil else { return }
        names.removeAll { $0 == node }
        counts.pruned += 1
        outputs.append(.forgotten(node))
    }

    /// Removes intents and members that were kept for long enough.
    mutating func lookThrough(at now: Moment) {
        nextReap = nil
        intents.forget(olderThan: rules.intentKept, at: now)
        let due = gone.prefix { now.milliseconds(since: $0.since) >= rules.goneKept }
        gone.removeFirst(due.count)
        drop(due)
        if intents.count > 0 || !gone.isEmpty { scheduleReap(at: now) }
    }

    private mutating func scheduleReap(at now: Moment) {
        if nextReap == nil { nextReap = now.advanced(milliseconds: rules.reapInterval) }
    }

    /// Keeps the last `goneMax` failed or left members; each may be listed more than once.
    private mutating func boundGone() {
        let surplus = gone.count - rules.goneMax
        guard surplus > 0 else { return }
        let first = gone.prefix(surplus)
        gone.removeFirst(surplus)
        drop(first)
    }

    private mutating func drop(_ candidates: ArraySlice<(node: NodeName, since: Moment)>) {
        var dropped = Set<NodeName>()
        for (node, since) in candidates where members[node]?.goneSince == since {
            members[node] = nil
            dropped.insert(node)
            counts.reaped += 1
            outputs.append(.forgotten(node))
        }
        if !dropped.isEmpty { names.removeAll { dropped.contains($0) } }
    }

    // MARK: This node

    /// Changes this node's tags.
    mutating func publish(_ tags: SerfTags) {
        let meta = codec.meta(tags)
        guard meta.count <= Alive.metaBytesMax else {
            outputs.append(.tagsRefused(bytes: meta.count))
            return
        }
        members[own]?.alive.meta = meta
        outputs.append(.meta(meta))
    }

    mutating func beginLeave(at now: Moment) {
        guard leave == .no else { return }
        let leaving = SerfLeave(time: clock.tick(), node: own)
        members[own]?.statusTime = leaving.time
        members[own]?.status = .leaving
        outputs.append(.status(own, .leaving))
        let peers = peerCount
        guard peers > 0 else {
            leave = .asked
            outputs.append(.leaveMembership)
            return
        }
        outputs.append(.broadcast(codec.message(.leave(leaving))))
        leave = .broadcasting(until: now.advanced(milliseconds: broadcastingTime(peers: peers)))
    }

    /// How long membership needs to send a new broadcast as often as required.
    private func broadcastingTime(peers: Int) -> UInt64 {
        let times = Transmits.max(
            multiplier: rules.retransmitMultiplier,
            members: peers + 1
        )
        let atOnce = max(1, min(rules.gossipFanout, peers))
        let ticks = (times + atOnce - 1) / atOnce + 1
        return min(rules.broadcastingMax, UInt64(ticks) * rules.gossipInterval)
    }

    mutating func hasLeft() {
        guard leave != .done else { return }
        leave = .done
        members[own]?.status = .left
        outputs.append(.status(own, .left))
    }
}
