package import Base

/// Verifies accusations and declares members dead: Lifeguard's suspicion, and this node's
/// extensions.
extension Membership {
    /// Members that verify an accusation at once, on average; also the members that one inquiry
    /// asks.
    private static var confirmersMax: UInt32 { 5 }
    /// The cluster size from which a lone accuser asks other members before it declares a death.
    private static var loneKillMembers: Int { 8 }
    /// The cluster size from which a second accuser counts.
    private static var confirmedMembers: Int { 4 }
    private static var doubtedMax: Int { 256 }

    mutating func receive(_ broadcast: Broadcast, from source: PeerAddress, at now: Moment) {
        switch broadcast {
        case .alive(let alive):
            let effects = table.receive(alive, at: now)
            execute(effects, at: now)
            if effects.isEmpty { answerStale(alive, from: source) }
        case .suspect(let suspect):
            let before = table[suspect.node]?.state
            let effects = table.receive(suspect, at: now)
            execute(effects, at: now)
            if suspect.node == own {
                if !effects.isEmpty { answerAccuser(to: source) }
            } else if before == .alive, table[suspect.node]?.state == .suspect {
                lookInto(suspect, at: now)
            }
        case .dead(let dead):
            if isDoubtful(dead, at: now) { return }
            if dead.isLeave,
                lost.contains(where: { $0.node == dead.node && $0.incarnation <= dead.incarnation })
            {
                return forget(dead.node, at: now)
            }
            let effects = table.receive(dead, at: now)
            execute(effects, at: now)
            if dead.node == own, !effects.isEmpty { answerAccuser(to: source) }
        }
    }

    /// Also sends this node's refutation directly to the node that sent the accusation.
    private mutating func answerAccuser(to source: PeerAddress) {
        guard rules.extensions.contains(.fastConfirmation), !table.isLeaving else { return }
        sendAlone([.alive(table.ownAlive)], to: source, takesChecksum: false)
    }

    /// Tells a member that it was declared dead, so that it can refute.
    private mutating func answerStale(_ alive: Alive, from source: PeerAddress) {
        guard rules.extensions.contains(.rejoin), let member = table[alive.node],
            !member.isPresent, member.peer == source, alive.incarnation <= member.incarnation
        else { return }
        let dead = Dead(node: alive.node, incarnation: member.incarnation, accuser: own)
        sendAlone([.dead(dead)], to: source, takesChecksum: member.takesChecksum)
    }

    // MARK: Accusations

    /// Accuses a member that did not answer a probe.
    ///
    /// `nacks`: helpers that got no answer either. `health`: the awareness before the probe
    /// failed.
    mutating func accuse(_ node: NodeName, nacks: Int, health: Int, at now: Moment) {
        if let index = doubted.firstIndex(where: { $0.node == node }) {
            execute(table.receive(doubted.remove(at: index), at: now), at: now)
            return
        }
        guard let member = table[node], member.isPresent else { return }
        let suspect = Suspect(node: node, incarnation: member.incarnation, accuser: own)
        execute(table.receive(suspect, at: now), at: now)
        guard member.state == .suspect else {
            // One failed probe drains no member. A small cluster has no second accuser to wait for.
            if table.presentCount < Self.confirmedMembers { lookAgain(at: node, now) }
            return
        }
        // A second one is enough if this node evidently reaches other members.
        let isClear = nacks > 0 || now.milliseconds(since: lastProof) <= rules.probeInterval
        // An earlier run of either node may still be in the table.
        if table.presentCount == 2 || (health == 0 && isClear) { degrade(node) }
    }

    private mutating func lookAgain(at node: NodeName, _ now: Moment) {
        if rules.extensions.contains(.degrade) { _ = probeNow(node, at: now) }
    }

    /// A few random members probe the accused at once, so that several have first-hand evidence.
    private mutating func lookInto(_ suspect: Suspect, at now: Moment) {
        guard rules.extensions.contains(.fastConfirmation), awareness == 0, !isIsolated,
            generator.below(UInt32(clamping: max(1, table.count))) < Self.confirmersMax
        else { return }
        _ = probeNow(suspect.node, at: now)
    }

    /// Whether to verify a reported death first: it arrived before the member had time to refute,
    /// or shortly after this node heard the member itself.
    private mutating func isDoubtful(_ dead: Dead, at now: Moment) -> Bool {
        guard rules.extensions.contains(.recencyVeto), !dead.isLeave, dead.node != own,
            dead.incarnation < MemberTable.hostileIncarnation, let member = table[dead.node],
            member.isPresent, dead.incarnation >= member.incarnation
        else { return false }
        let isReceived =
            member.received != .zero
            && now.milliseconds(since: member.received) < 2 * rules.probeInterval
        let suspicion = table.suspicion(of: dead.node)
        let isEarly =
            suspicion.map { now.milliseconds(since: $0.start) < $0.min / 2 } ?? true
        guard isReceived || isEarly else { return false }
        if doubted.contains(where: { $0.node == dead.node }) { return true }
        guard doubted.count < Self.doubtedMax,
            probeNow(dead.node, accusation: dead.incarnation, at: now)
        else { return false }
        doubted.append(dead)
        counts.deathsDoubted += 1
        return true
    }

    // MARK: Verdicts

    /// Declares suspected members dead at their deadline, or postpones that while this node cannot
    /// judge.
    package mutating func wakeSuspicions(at now: Moment) {
        for (node, suspicion) in table.suspicionsDue(at: now) {
            if let later = putOff(node, suspicion, at: now) {
                counts.verdictsPutOff += 1
                table.postponeSuspicion(of: node, to: later)
            } else {
                execute(table.kill(node, at: now), at: now)
            }
        }
    }

    private mutating func putOff(
        _ node: NodeName,
        _ suspicion: Suspicion,
        at now: Moment
    ) -> Moment? {
        if now >= suspicion.lastDeadline { return nil }
        // In a cluster of two, the other member is the only one that this node could hear.
        if rules.extensions.contains(.isolationTest), table.presentCount > 2 {
            if now.milliseconds(since: lastProof) > rules.probeInterval * 3 / 2 {
                return now.advanced(milliseconds: max(1, rules.probeInterval / 2))
            }
            if now < trustedFrom { return trustedFrom }
        }
        guard rules.extensions.contains(.noLoneKills), table.count >= Self.loneKillMembers,
            suspicion.confirmations == 0, !inquired.contains(node), let target = table[node]
        else { return nil }
        inquired.append(node)
        let helpers = pick(Int(Self.confirmersMax)) { $0.state == .alive && $0.node != node }
        let sequence = nextSequence()
        _ = ask(helpers, about: target, sequence)
        let until = now.advanced(milliseconds: 2 * max(rules.probeTimeout, answerTime(of: node)))
        waiting.append(
            Waiting(sequence: sequence, node: node, purpose: .inquiry(node), until: until)
        )
        return until
    }

    /// Another member reached the one that this node accuses.
    mutating func vindicate(_ node: NodeName, at now: Moment) {
        inquired.removeAll { $0 == node }
        guard let suspicion = table.suspicion(of: node) else { return }
        table.postponeSuspicion(of: node, to: now.advanced(milliseconds: suspicion.min))
        admit(node)
    }

    // MARK: Isolation

    /// Reports isolation after three probe intervals without a message.
    ///
    /// A connected node receives about two messages per interval, so this is no chance.
    mutating func noticeIsolation(at now: Moment) {
        guard rules.extensions.contains(.isolationTest), !isIsolated, table.presentCount > 2,
            now.milliseconds(since: lastProof) > 3 * rules.probeInterval
        else { return }
        isIsolated = true
        put(.event(.isolated))
    }

    /// Records a message from a member: this node is connected.
    mutating func proveConnected(at now: Moment) {
        if now.milliseconds(since: lastProof) > 3 * rules.probeInterval {
            // Refutations from the time of the silence may still be on their way.
            trustedFrom = max(trustedFrom, now.advanced(milliseconds: 2 * rules.probeInterval))
        }
        lastProof = now
        guard isIsolated else { return }
        isIsolated = false
        put(.event(.reconnected))
    }

    /// Records that a member was heard itself, or reached through another.
    mutating func learnOf(_ node: NodeName, at now: Moment) {
        table.see(node, at: now)
        admit(node)
    }

    // MARK: Draining

    /// Degrades a member once a second node accuses it.
    mutating func considerDegrading(_ node: NodeName, at now: Moment) {
        guard let suspicion = table.suspicion(of: node), suspicion.confirmations > 0 else { return }
        degrade(node)
    }

    /// Degrades at most half of the members: if most seem unreachable, this node is the likelier
    /// fault.
    private mutating func degrade(_ node: NodeName) {
        guard rules.extensions.contains(.degrade), !isIsolated,
            table[node]?.state == .suspect, 2 * (table.degradedCount + 1) <= table.presentCount,
            table.degrade(node, true)
        else { return }
        counts.degradations += 1
        put(.event(.degraded(node)))
    }

    mutating func admit(_ node: NodeName) {
        if table.degrade(node, false) { put(.event(.recovered(node))) }
    }
}
