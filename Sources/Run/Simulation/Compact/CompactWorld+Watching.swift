import Base
import Gossip

/// Faults of a compact cluster, and its observation.
extension CompactWorld {
    // MARK: Faults

    mutating func suffer(_ fault: Fault) {
        if let name = fault.name { faults.count(name) }
        switch fault {
        case .crash(let node): crash(node)
        case .loss(let share): loss = share
        case .broadcast(let node): startBroadcast(node)
        default: preconditionFailure("a compact gossip cluster does not know \(fault)")
        }
    }

    private mutating func crash(_ node: Int) {
        guard !members[node].isGone else { return }
        members[node].isGone = true
        seen.nodeTime += now - begunAt
        liveCount -= 1
        let place = place(for: node)
        for other in subjects.indices { stopBroadcasting(other, node) }
        // A node that is down detects no other crashes.
        for index in crashCases.indices where crashCases[index].deadAllAt == nil {
            crashCases[index].audience -= 1
        }
        subjects[place].crash = crashCases.count
        crashCases.append(CrashCase(subject: node, at: now, audience: liveCount))
        seen.crashes += 1
    }

    private mutating func startBroadcast(_ node: Int) {
        guard !members[node].isGone else { return }
        let place = place(for: node)
        finishBroadcast(of: place)
        subjects[place].broadcast = broadcastCases.count
        broadcastCases.append(BroadcastCase(subject: node, at: now, audience: liveCount - 1))
        views[index(place, node)].incarnation += 1
        queueBroadcast(place, by: node, at: now)
    }

    // MARK: Changes of views

    mutating func seeSuspected(_ place: Int, at node: Int, time: UInt64) {
        guard let crash = subjects[place].crash else {
            seen.falseSuspicions += 1
            return
        }
        if crashCases[crash].suspectedAt == nil { crashCases[crash].suspectedAt = time }
    }

    mutating func seeDead(_ place: Int, at node: Int, time: UInt64) {
        seen.viewChanges += 1
        guard let crash = subjects[place].crash else {
            recover(observer: node, member: subjects[place].node, isAdmitted: false, time: time)
            seen.falseDeaths += 1
            seen.falseDeathsAtHealthy += 1
            return
        }
        crashCases[crash].die(at: time)
    }

    mutating func seeDegraded(_ place: Int, at node: Int, present: Int, time: UInt64) {
        seen.degradations += 1
        let degraded = Int(members[node].degradedCount)
        seen.degradationsChecked += 1
        if 2 * degraded > max(present, 2) { seen.degradationBroken += 1 }
        seen.degradedAtOnce = max(seen.degradedAtOnce, UInt64(1000 * degraded / max(1, present)))
        if let crash = subjects[place].crash {
            crashCases[crash].degrade(at: time)
        } else {
            degradedSince[node * nodes + subjects[place].node] = time
        }
    }

    mutating func recover(observer node: Int, member: Int, isAdmitted: Bool, time: UInt64) {
        guard let since = degradedSince.removeValue(forKey: node * nodes + member) else { return }
        seen.wronglyDegraded += time - min(time, since)
        if isAdmitted { seen.readmission.add((time - min(time, since)) / 1000) }
    }

    mutating func seeBroadcast(_ place: Int, time: UInt64) {
        guard let broadcast = subjects[place].broadcast else { return }
        broadcastCases[broadcast].receive(at: time)
    }

    mutating func finishBroadcast(of place: Int) {
        guard let broadcast = subjects[place].broadcast else { return }
        subjects[place].broadcast = nil
        broadcastCases[broadcast].add(to: &seen)
    }

    // MARK: Each second

    mutating func lookAround() {
        seen.busiestSecond = max(seen.busiestSecond, bytesThisSecond)
        bytesThisSecond = 0
        for place in subjects.indices { settle(place) }
        knock()
        schedule(.second, at: now + 1_000_000_000, node: 0)
    }

    /// Nodes that lost a member ping it again, about once a second in the whole cluster.
    ///
    /// These pings are only counted, because no node answers.
    private mutating func knock() {
        guard rules.isRejoin, crashCases.contains(where: { $0.firstDeadAt != nil }) else { return }
        let losers = members.lazy.filter { !$0.isGone && $0.deadCount > 0 }.count
        knocks += 1000 * losers / liveCount
        while knocks >= 1000 {
            knocks -= 1000
            count(lengths.datagram(count: 1, bytes: lengths.ping), .probe)
        }
    }

    // MARK: The end

    mutating func finish() {
        seen.runs = 1
        seen.nodeTime += UInt64(liveCount) * (now - begunAt)
        for crash in crashCases { crash.add(to: &seen) }
        for place in subjects.indices { finishBroadcast(of: place) }
        // Sorted, because the order in which samples are added matters.
        for pair in degradedSince.keys.sorted() {
            recover(observer: pair / nodes, member: pair % nodes, isAdmitted: false, time: now)
        }
        let all = UInt64(nodes)
        seen.watched = Self.product(all * (all - 1), now - begunAt)
        compareViews()
    }

    /// The product, or the largest number if it overflows.
    private static func product(_ a: UInt64, _ b: UInt64) -> UInt64 {
        let (product, isOver) = a.multipliedReportingOverflow(by: b)
        return isOver ? .max : product
    }

    /// Counts the members that running nodes lack, and those that they list by mistake.
    private mutating func compareViews() {
        guard episode.healsAtEnd else { return }
        seen.pairsChecked = liveCount * (nodes - 1)
        for place in subjects.indices where subjects[place].node != .max {
            let member = subjects[place].node
            for node in 0..<nodes where node != member && !members[node].isGone {
                let state = views[index(place, node)].state
                let isKnown = state == .alive || state == .suspect
                if members[member].isGone {
                    if isKnown { seen.strangersAtEnd += 1 }
                } else if !isKnown {
                    seen.missingAtEnd += 1
                }
            }
        }
    }
}
