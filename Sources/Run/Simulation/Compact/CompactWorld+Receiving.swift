import Gossip

/// Handling of received messages, by the rules of `MemberTable` and `Membership`.
extension CompactWorld {
    /// The average number of members that check an accusation at once.
    private static let confirmersMax = 5
    private static let loneKillMembers = 8

    /// Handles a broadcast.
    ///
    /// `reported` is the sender's view.
    @inline(__always)
    mutating func receive(
        _ reported: CompactView,
        _ place: Int,
        at node: Int,
        from source: Int,
        time: UInt64
    ) {
        let known = views[index(place, node)]
        switch reported.state {
        case .suspect:
            // Most broadcasts are known already.
            guard known.state == .alive || known.state == .suspect,
                reported.incarnation >= known.incarnation,
                known.state == .alive || !known.isAccused(by: reported.accuser)
            else { return }
            receiveSuspicion(reported, place, at: node, from: source, time: time)
        case .dead, .left:
            guard known.state == .alive || known.state == .suspect,
                reported.incarnation >= known.incarnation
            else { return }
            receiveDeath(reported, place, at: node, from: source, time: time)
        case .alive:
            if reported.incarnation > known.incarnation {
                accept(reported.incarnation, place, at: node, time: time)
            } else if known.state == .dead, source == subjects[place].node {
                answerStale(known, place, at: node, time: time)
            }
        }
    }

    private mutating func receiveSuspicion(
        _ reported: CompactView,
        _ place: Int,
        at node: Int,
        from source: Int,
        time: UInt64
    ) {
        let before = views[index(place, node)].state
        if node == subjects[place].node {
            refute(reported.incarnation, place, time: time)
            answerAccuser(place, to: source, time: time)
            return
        }
        suspect(reported.incarnation, by: reported.accuser, place, at: node, time: time)
        guard before == .alive, rules.isFastConfirmation, members[node].awareness == 0,
            !members[node].isIsolated, generator.below(nodes) < Self.confirmersMax
        else { return }
        ask(node, about: subjects[place].node, isAccused: false)
    }

    private mutating func receiveDeath(
        _ reported: CompactView,
        _ place: Int,
        at node: Int,
        from source: Int,
        time: UInt64
    ) {
        if node == subjects[place].node {
            refute(reported.incarnation, place, time: time)
            answerAccuser(place, to: source, time: time)
            return
        }
        if isDoubtful(place, at: node, time: time) { return }
        kill(reported.incarnation, place, at: node, time: time)
    }

    // MARK: The table

    /// Applies an accusation.
    mutating func suspect(
        _ incarnation: UInt16,
        by accuser: UInt16,
        _ place: Int,
        at node: Int,
        time: UInt64
    ) {
        let view = index(place, node)
        guard incarnation >= views[view].incarnation else { return }
        switch views[view].state {
        case .alive:
            views[view].incarnation = incarnation
            views[view].state = .suspect
            views[view].since = time
            views[view].accuse(by: accuser)
            views[view].accuser = accuser
            views[view].deadline = time + rules.suspicionTimes[0]
            // The earliest possible end, at which the suspicion is checked again.
            schedule(.suspicion, at: time + rules.suspicionMin, node: node, payload: place)
            queueBroadcast(place, by: node, at: time)
            seeSuspected(place, at: node, time: time)
        case .suspect:
            guard views[view].confirmations < rules.confirmationsMax,
                !views[view].isAccused(by: accuser)
            else { return }
            views[view].confirm(by: accuser)
            views[view].accuser = accuser
            let since = views[view].since
            let deadline = since + rules.suspicionTimes[Int(views[view].confirmations)]
            views[view].deadline = deadline
            if time >= since + rules.suspicionMin {
                schedule(.suspicion, at: max(time, deadline), node: node, payload: place)
            }
            queueBroadcast(place, by: node, at: time)
            degrade(place, at: node, time: time)
        case .dead, .left: return
        }
    }

    mutating func kill(_ incarnation: UInt16, _ place: Int, at node: Int, time: UInt64) {
        let view = index(place, node)
        guard incarnation >= views[view].incarnation,
            views[view].state == .alive || views[view].state == .suspect
        else { return }
        views[view].incarnation = incarnation
        views[view].state = .dead
        views[view].since = time
        views[view].isDoubted = false
        views[view].isInquired = false
        members[node].deadCount += 1
        queueBroadcast(place, by: node, at: time)
        if views[view].isDegraded {
            views[view].isDegraded = false
            members[node].degradedCount -= 1
        }
        seeDead(place, at: node, time: time)
    }

    /// Applies a member's statement about itself, with a newer incarnation.
    mutating func accept(_ incarnation: UInt16, _ place: Int, at node: Int, time: UInt64) {
        let view = index(place, node)
        let before = views[view].state
        views[view].incarnation = incarnation
        if before != .alive {
            views[view].state = .alive
            views[view].since = time
        }
        queueBroadcast(place, by: node, at: time)
        switch before {
        case .dead, .left:
            members[node].deadCount -= 1
            seen.viewChanges += 1
            admit(place, at: node, time: time)
        case .suspect:
            admit(place, at: node, time: time)
            hurry(node, at: time)
        case .alive: break
        }
        if subjects[place].broadcast != nil { seeBroadcast(place, time: time) }
    }

    /// Refutes an accusation in the name of the accused member.
    mutating func refute(_ accused: UInt16, _ place: Int, time: UInt64) {
        let node = subjects[place].node
        let view = index(place, node)
        guard !members[node].isGone, accused >= views[view].incarnation else { return }
        views[view].incarnation = max(views[view].incarnation, accused) + 1
        queueBroadcast(place, by: node, at: time)
        hurry(node, at: time)
        adjustAwareness(node, by: 1)
    }

    /// Sends the refutation directly to the accuser, in addition to the broadcast.
    private mutating func answerAccuser(_ place: Int, to source: Int, time: UInt64) {
        guard rules.isFastConfirmation else { return }
        let node = subjects[place].node
        let reported = views[index(place, node)]
        guard let arrival = sendAlone(lengths.alive, to: source, at: time) else { return }
        receive(reported, place, at: source, from: node, time: arrival)
    }

    /// Tells a member that it was declared dead, so that it refutes with a higher incarnation.
    private mutating func answerStale(
        _ known: CompactView,
        _ place: Int,
        at node: Int,
        time: UInt64
    ) {
        guard rules.isRejoin else { return }
        let member = subjects[place].node
        guard sendAlone(lengths.dead, to: member, at: time) != nil else { return }
        refute(known.incarnation, place, time: time)
    }

    // MARK: Suspicions and deaths

    /// Accuses a member that did not answer the node.
    mutating func accuse(_ target: Int, by node: Int, nacks: Int, health: UInt8) {
        let place = place(for: target)
        let view = index(place, node)
        if views[view].isDoubted {
            views[view].isDoubted = false
            kill(views[view].incarnation, place, at: node, time: now)
            return
        }
        guard views[view].state == .alive || views[view].state == .suspect else { return }
        let (accuser, isFirst) = (accuser(node, in: place), views[view].state == .alive)
        suspect(views[view].incarnation, by: accuser, place, at: node, time: now)
        if isFirst { return }
        // A second failed probe is enough evidence while the node hears other members.
        let isClear = nacks > 0 || isProved(node, within: rules.probeInterval)
        if health == 0, isClear { degrade(place, at: node, time: now) }
    }

    /// Whether the node checks a reported death before it accepts it.
    private mutating func isDoubtful(_ place: Int, at node: Int, time: UInt64) -> Bool {
        guard rules.isRecencyVeto else { return false }
        let view = views[index(place, node)]
        let isEarly =
            view.state != .suspect || time - min(time, view.since) < rules.suspicionMin / 2
        guard isEarly || wasReceived(subjects[place].node, by: node) else { return false }
        if view.isDoubted { return true }
        guard ask(node, about: subjects[place].node, isAccused: true) else { return false }
        views[index(place, node)].isDoubted = true
        return true
    }

    /// Whether one of the two nodes probed the other in its last two turns.
    private func wasReceived(_ member: Int, by node: Int) -> Bool {
        if members[member].isGone { return false }
        let own = members[node].probed
        let theirs = members[member].probed
        return own.0 == member || own.1 == member || theirs.0 == node || theirs.1 == node
    }

    /// Ends a suspicion whose timeout has passed, or schedules the next check.
    mutating func judge(_ node: Int, place: Int) {
        let view = index(place, node)
        guard !members[node].isGone, views[view].state == .suspect else { return }
        if views[view].deadline <= now, let later = putOff(node, place) {
            views[view].deadline = max(views[view].deadline, later)
        }
        guard views[view].deadline <= now else {
            schedule(.suspicion, at: views[view].deadline, node: node, payload: place)
            return
        }
        kill(views[view].incarnation, place, at: node, time: now)
    }

    private mutating func putOff(_ node: Int, _ place: Int) -> UInt64? {
        let view = index(place, node)
        let last = views[view].since + rules.suspicionMax + 2 * rules.suspicionMin
        if now >= last { return nil }
        if rules.isIsolationTest {
            if !isProved(node, within: rules.probeInterval * 3 / 2) {
                return now + rules.probeInterval / 2
            }
            if now < members[node].trustedFrom { return members[node].trustedFrom }
        }
        guard rules.isNoLoneKills, nodes >= Self.loneKillMembers, views[view].confirmations == 0,
            !views[view].isInquired
        else { return nil }
        views[view].isInquired = true
        let target = subjects[place].node
        pick(Self.confirmersMax, by: node, besides: target, forGossip: false)
        let answers = relay(about: target, for: node)
        guard answers.ack == nil else {
            // Another node reaches the accused member.
            views[view].isInquired = false
            prove(node, at: now)
            admit(place, at: node, time: now)
            return now + rules.suspicionMin
        }
        return now + 2 * rules.probeTimeout
    }

    // MARK: A node's own health

    mutating func adjustAwareness(_ node: Int, by delta: Int) {
        guard rules.isHealthProbe else { return }
        let awareness = Int(members[node].awareness) + delta
        members[node].awareness = UInt8(min(max(awareness, 0), Int(rules.awarenessMax)))
    }

    @inline(__always)
    func isProved(_ node: Int, within time: UInt64) -> Bool {
        now - min(now, members[node].lastProof) <= time
    }

    /// Records that a node heard from another, so that it is connected.
    @inline(__always)
    mutating func prove(_ node: Int, at time: UInt64) {
        if time > members[node].lastProof + 3 * rules.probeInterval {
            members[node].trustedFrom = max(
                members[node].trustedFrom,
                time + 2 * rules.probeInterval
            )
        }
        members[node].lastProof = time
        members[node].isIsolated = false
    }

    mutating func noticeIsolation(_ node: Int) {
        guard rules.isIsolationTest, !members[node].isIsolated,
            now > members[node].lastProof + 3 * rules.probeInterval
        else { return }
        members[node].isIsolated = true
        seen.isolations += 1
    }

    // MARK: Degraded members

    /// Never more than half of the members: if most seem to have failed, this node is probably
    /// isolated.
    private mutating func degrade(_ place: Int, at node: Int, time: UInt64) {
        let view = index(place, node)
        guard rules.isDegradation, !members[node].isIsolated, views[view].state == .suspect,
            !views[view].isDegraded
        else { return }
        let present = nodes - Int(members[node].deadCount)
        guard 2 * (Int(members[node].degradedCount) + 1) <= present else { return }
        views[view].isDegraded = true
        members[node].degradedCount += 1
        seeDegraded(place, at: node, present: present, time: time)
    }

    mutating func admit(_ place: Int, at node: Int, time: UInt64) {
        let view = index(place, node)
        guard views[view].isDegraded else { return }
        views[view].isDegraded = false
        members[node].degradedCount -= 1
        recover(observer: node, member: subjects[place].node, isAdmitted: true, time: time)
    }
}
