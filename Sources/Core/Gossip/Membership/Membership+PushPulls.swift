import Base

/// Push/pulls over streams: anti-entropy, joining, and finding lost members.
extension Membership {
    /// The purpose of a stream that this node opened.
    enum StreamPurpose: Hashable, Sendable {
        case probe(SequenceNumber)
        case round
        /// A push/pull with one of the seed's addresses.
        case seed(SeedAddress, at: PeerAddress)
        case rejoin(PeerAddress)
    }

    /// A member that was declared dead and may only be unreachable.
    struct Lost: Sendable {
        let node: NodeName
        let incarnation: Incarnation
        let address: PeerAddress
        let since: Moment
    }

    private static var lostMax: Int { 4096 }
    /// This many returns of lost members within this many milliseconds mean a healed partition.
    private static var returnsMany: Int { 4 }
    private static var returnsWithin: UInt64 { 5000 }
    /// One new member in this many, after a push/pull, counts as much news.
    private static var muchNews: Int { 16 }

    mutating func openStream(_ purpose: StreamPurpose) -> StreamID {
        nextStream += 1
        let stream = StreamID(nextStream)
        pushPulls[stream] = purpose
        return stream
    }

    // MARK: Anti-entropy

    /// Exchanges tables with a random member; the larger the cluster, the less often.
    mutating func pushPull(at now: Moment) {
        let interval = rules.scaledPushPullInterval(members: table.count)
        while pushPullAt <= now { pushPullAt = pushPullAt.advanced(milliseconds: interval) }
        guard let partner = pick(1, where: { $0.state == .alive }).first, let peer = partner.peer
        else { return }
        if acksCarryDigest(partner), let agreed = lastAgreed,
            now.milliseconds(since: agreed) <= 4 * rules.probeInterval
        {
            counts.pushPullsSpared += 1
            return
        }
        pushPull(with: peer, isJoin: false, purpose: .round, at: now)
    }

    /// Whether the member's acks carry a digest, which shows differences without a push/pull.
    private func acksCarryDigest(_ member: MemberTable.Member) -> Bool {
        Self.agrees(member.alive.versions)
    }

    private static func agrees(_ versions: VersionVector) -> Bool {
        versions.isWhole && versions.delegateCurrent == 0
            && versions.delegateMax >= VersionVector.agreeing.delegateMax
    }

    mutating func pushPull(with node: NodeName, at now: Moment) {
        guard node != own, let member = table[node], member.isPresent, let peer = member.peer else {
            return
        }
        pushPull(with: peer, isJoin: false, purpose: .round, at: now)
    }

    /// The factor on the push/pull interval: 1 up to 32 members, one more for each doubling.
    package static func pushPullScale(members: Int) -> UInt64 {
        guard members > 32 else { return 1 }
        let logarithm = Int.bitWidth - (members - 1).leadingZeroBitCount
        return UInt64(logarithm - 5 + 1)
    }

    mutating func pushPull(
        with peer: PeerAddress,
        isJoin: Bool,
        purpose: StreamPurpose,
        at now: Moment
    ) {
        let stream = openStream(purpose)
        let state = PushPull(isJoin: isJoin, members: table.entries)
        let until = now.advanced(milliseconds: rules.streamTimeout)
        put(.openStream(stream, to: peer, .pushPull(state), until: until))
    }

    /// Answers before it merges, as peers do, so that the answer does not repeat the peer's
    /// entries.
    mutating func serve(_ stream: StreamID, _ pushPull: PushPull, at now: Moment) {
        guard !hasLeft else {
            put(.closeStream(stream))
            return
        }
        let isBrief = pushPull.isJoin && isReferred(pushPull, at: now)
        let members = isBrief ? referral() : table.entries
        let state = PushPull(isJoin: pushPull.isJoin, members: members)
        put(.answerPushPull(stream, state, isBrief: isBrief))
        merge(pushPull, from: nil, at: now)
    }

    /// Whether a joining node gets only a few members, with which it then exchanges tables.
    ///
    /// When many nodes join at a time, a whole table for each would keep this node busy past their
    /// timeouts.
    ///
    /// Plain memberlist nodes always get the whole table, because they would not ask those
    /// members.
    private mutating func isReferred(_ pushPull: PushPull, at now: Moment) -> Bool {
        guard rules.extensions.contains(.referral) else { return false }
        if now.milliseconds(since: joins.since) >= rules.probeInterval { joins = (now, 0) }
        joins.count += 1
        // A joining node knows only itself and the members that it was referred to.
        guard joins.count > rules.joinsServedMax, table.presentCount > 4 * rules.referredTo,
            pushPull.members.count <= 1 + rules.referredTo,
            pushPull.members.allSatisfy({ Self.agrees($0.versions) })
        else { return false }
        counts.referrals += 1
        return true
    }

    /// The entries of this node and of some random members.
    private mutating func referral() -> [MemberEntry] {
        let others = pick(rules.referredTo) { $0.state == .alive }
        return (CollectionOfOne(own) + others.map(\.node)).compactMap { table.entry(of: $0) }
    }

    mutating func finish(_ stream: StreamID, _ pushPull: PushPull, at now: Moment) {
        guard let purpose = pushPulls.removeValue(forKey: stream) else { return }
        switch purpose {
        case .probe: return
        case .round: merge(pushPull, from: nil, at: now)
        case .rejoin(let address):
            lost.removeAll { $0.address == address }
            merge(pushPull, from: address, at: now)
        case .seed(let seed, let address):
            if isOwn(pushPull) {
                settle(seed, .own, at: now)
            } else {
                let isMerged = merge(pushPull, from: address, at: now)
                settle(seed, isMerged ? .joined : .silent, at: now)
            }
        }
    }

    mutating func failStream(_ stream: StreamID, at now: Moment) {
        switch pushPulls.removeValue(forKey: stream) {
        case .probe?, nil: break
        case .round?, .rejoin?: counts.pushPullsFailed += 1
        case .seed(let seed, _)?:
            counts.pushPullsFailed += 1
            settle(seed, .silent, at: now)
        }
    }

    @discardableResult
    private mutating func merge(
        _ pushPull: PushPull,
        from peer: PeerAddress?,
        at now: Moment
    ) -> Bool {
        guard VersionVector.agree(pushPull.members, table.entries) else {
            counts.pushPullsIncompatible += 1
            put(.event(.incompatible(peer)))
            return false
        }
        counts.pushPulls += 1
        proveConnected(at: now)
        let ownPort = table.ownAlive.port
        let entries = pushPull.members.map { entry in
            guard entry.port == 0 else { return entry }
            var filled = entry
            filled.port = ownPort
            return filled
        }
        let before = table.count
        execute(table.merge(entries, at: now), at: now)
        considerSync(news: table.count - before, at: now)
        if !pushPull.userState.isEmpty {
            put(.delegateState(pushPull.userState, isJoin: pushPull.isJoin))
        }
        return true
    }

    /// Schedules the next push/pull early if this one brought several new members: while a cluster
    /// forms, tables bring more news than broadcasts.
    private mutating func considerSync(news: Int, at now: Moment) {
        guard rules.extensions.contains(.immediateSync), news > 1 else { return }
        // With little news, broadcasts and one push/pull are enough: other members lack little,
        // too.
        if rules.extensions.contains(.parallelSync), Self.muchNews * news >= table.count {
            let tenth = rules.probeInterval / 10
            let wait = tenth + generator.milliseconds(below: tenth)
            let due = now.advanced(milliseconds: wait)
            syncAt = syncAt.map { min($0, due) } ?? due
            return
        }
        let wait = rules.probeInterval / 2 + generator.milliseconds(below: rules.probeInterval)
        pushPullAt = min(pushPullAt, now.advanced(milliseconds: wait))
    }

    mutating func syncWithSeveral(at now: Moment) {
        syncAt = nil
        for partner in pick(rules.syncFanout, where: { $0.state == .alive }) {
            guard let peer = partner.peer else { continue }
            pushPull(with: peer, isJoin: false, purpose: .round, at: now)
        }
    }

    /// Schedules an early push/pull when several lost members return at a time, which means a
    /// healed partition.
    ///
    /// Broadcasts are sent a limited number of times and miss some members; a table does not.
    mutating func noticeReturn(of node: NodeName, at now: Moment) {
        guard rules.extensions.contains(.immediateSync), lost.contains(where: { $0.node == node })
        else {
            return
        }
        if now.milliseconds(since: returns.since) > Self.returnsWithin { returns = (now, 0) }
        returns.count += 1
        guard returns.count == Self.returnsMany else { return }
        let wait = 2 * rules.probeInterval + generator.milliseconds(below: 2 * rules.probeInterval)
        pushPullAt = min(pushPullAt, now.advanced(milliseconds: wait))
    }

    // MARK: Lost members

    /// Remembers the address of a dead member, so that the parts of a partitioned cluster can find
    /// each other.
    mutating func miss(_ member: MemberTable.Member, at now: Moment) {
        guard rules.extensions.contains(.rejoin), !table.isLeaving, let peer = member.peer else {
            return
        }
        if lost.count >= Self.lostMax { lost.removeFirst() }
        lost.append(
            Lost(node: member.node, incarnation: member.incarnation, address: peer, since: now)
        )
        if rejoinAt == nil { rejoinAt = nextKnock(at: now) }
    }

    private mutating func nextKnock(at now: Moment) -> Moment {
        let jitter = generator.milliseconds(below: rules.probeInterval)
        return now.advanced(milliseconds: rules.probeInterval / 2 + jitter)
    }

    /// Pings one of the lost members: about one ping per interval in the whole cluster, of any
    /// size.
    mutating func knock(at now: Moment) {
        lost.removeAll { now.milliseconds(since: $0.since) > rules.lostFor }
        guard !lost.isEmpty, !hasLeft else {
            rejoinAt = nil
            return
        }
        rejoinAt = nextKnock(at: now)
        guard generator.below(UInt32(clamping: max(1, table.presentCount))) == 0 else { return }
        let sought = lost[Int(generator.below(UInt32(lost.count)))]
        let sequence = nextSequence()
        waiting.append(
            Waiting(
                sequence: sequence,
                node: sought.node,
                purpose: .knock(sought.address),
                until: now.advanced(milliseconds: rules.probeInterval)
            )
        )
        // Asks any node at the address: the member may have returned under another name.
        let ping = Ping(sequence: sequence, node: .anyone, source: ownSource)
        sendAlone([.ping(ping)], to: sought.address, takesChecksum: false)
    }
}

extension VersionVector {
    /// Whether two tables may be merged: every member supports the current versions of all the
    /// others.
    package static func agree(_ theirs: [MemberEntry], _ ours: [MemberEntry]) -> Bool {
        var protocolMin: UInt8 = 0
        var protocolMax = UInt8.max
        var delegateMin: UInt8 = 0
        var delegateMax = UInt8.max
        for entry in theirs where entry.state == .alive && entry.versions.isWhole {
            protocolMin = max(protocolMin, entry.versions.protocolMin)
            protocolMax = min(protocolMax, entry.versions.protocolMax)
            delegateMin = max(delegateMin, entry.versions.delegateMin)
            delegateMax = min(delegateMax, entry.versions.delegateMax)
        }
        for entry in ours where entry.state == .alive && entry.versions.isWhole {
            protocolMin = max(protocolMin, entry.versions.protocolMin)
            protocolMax = min(protocolMax, entry.versions.protocolMax)
            delegateMin = max(delegateMin, entry.versions.delegateMin)
            delegateMax = min(delegateMax, entry.versions.delegateMax)
        }
        // An entry with an incomplete version vector is refused by itself and does not fail the
        // merge.
        func speaks(_ entry: MemberEntry) -> Bool {
            guard entry.state == .alive, entry.versions.isWhole else { return true }
            return (protocolMin...max(protocolMin, protocolMax))
                .contains(entry.versions.protocolCurrent) && protocolMin <= protocolMax
                && (delegateMin...max(delegateMin, delegateMax))
                    .contains(entry.versions.delegateCurrent)
                && delegateMin <= delegateMax
        }
        return theirs.allSatisfy(speaks) && ours.allSatisfy(speaks)
    }
}
