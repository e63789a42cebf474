import Base
import BasicContainers
import Gossip

/// Observation of the cluster: events as they happen, member tables every second, totals at the
/// end.
extension GossipWorld {
    mutating func observe(_ event: MembershipEvent, at node: Int) {
        switch event {
        case .suspected(let name): seeSuspected(name, at: node)
        case .degraded(let name): seeDegraded(name, at: node)
        case .recovered(let name):
            recover(observer: node, member: SimulatedName.node(name), isAdmitted: true)
        case .died(let name): seeDead(name, at: node)
        case .joined(let name):
            seen.viewChanges += 1
            checkIncarnation(name, at: node)
        case .left(let name):
            seen.viewChanges += 1
            recover(observer: node, member: SimulatedName.node(name))
        case .updated(let name): seeBroadcast(name, at: node)
        case .cleared(let name): checkIncarnation(name, at: node)
        case .reaped(let name):
            let member = SimulatedName.node(name)
            recover(observer: node, member: member)
            incarnations[node * nodes + member] = 0
        case .stalled: seen.stalls += 1
        case .isolated: seen.isolations += 1
        case .datagramsLost: seen.reportedAsBlocked += 1
        case .conflict, .incompatible, .otherKeys, .joinFailed, .joinSucceeded, .joinRefused,
            .reconnected,
            .restarting:
            break
        }
    }

    /// Whether a name is the current one of its node.
    private func isCurrent(_ name: NodeName) -> Bool {
        name == names[SimulatedName.node(name)]
    }

    /// Whether a verdict is about a member that runs and has no faults.
    private func isHealthy(_ name: NodeName, at node: Int) -> Bool {
        let member = SimulatedName.node(name)
        guard hosts[member].condition != .absent, !isDegraded[member], isCurrent(name) else {
            return false
        }
        // A verdict about an earlier start is true of that start.
        guard let reported = hosts[node].engine.table[name]?.incarnation else { return true }
        return !preset.startsHigh || hosts[member].start == 0
            || reported.value >= hosts[member].firstIncarnation
    }

    private mutating func checkIncarnation(_ name: NodeName, at node: Int) {
        guard isCurrent(name), let now = hosts[node].engine.table[name]?.incarnation.value else {
            return
        }
        let pair = node * nodes + SimulatedName.node(name)
        seen.incarnationsChecked += 1
        if now < incarnations[pair] { seen.incarnationsBackwards += 1 }
        incarnations[pair] = now
    }

    private mutating func seeSuspected(_ name: NodeName, at node: Int) {
        checkIncarnation(name, at: node)
        let member = SimulatedName.node(name)
        let index = crashCaseOf[member]
        if index >= 0 {
            if crashCases[index].suspectedAt == nil { crashCases[index].suspectedAt = now }
        } else if isHealthy(name, at: node) {
            seen.falseSuspicions += 1
        }
    }

    private mutating func seeDead(_ name: NodeName, at node: Int) {
        checkIncarnation(name, at: node)
        seen.viewChanges += 1
        let member = SimulatedName.node(name)
        recover(observer: node, member: member)
        let index = crashCaseOf[member]
        if index < 0 {
            guard isHealthy(name, at: node) else { return }
            seen.falseDeaths += 1
            if !isDegraded[node] { seen.falseDeathsAtHealthy += 1 }
            return
        }
        crashCases[index].die(at: now)
    }

    // MARK: Degraded members

    private mutating func seeDegraded(_ name: NodeName, at node: Int) {
        seen.degradations += 1
        let member = SimulatedName.node(name)
        degradedSince[node * nodes + member] = now
        let degraded = hosts[node].engine.table.degradedCount
        let present = hosts[node].engine.table.presentCount
        seen.degradationsChecked += 1
        if 2 * degraded > max(present, 2) { seen.degradationBroken += 1 }
        seen.degradedAtOnce = max(seen.degradedAtOnce, UInt64(1000 * degraded / max(1, present)))
        let index = crashCaseOf[member]
        guard index >= 0 else { return }
        crashCases[index].degrade(at: now)
    }

    mutating func recover(observer node: Int, member: Int, isAdmitted: Bool = false) {
        guard let since = degradedSince.removeValue(forKey: node * nodes + member) else { return }
        if !isDegraded[node], !isDegraded[member], crashCaseOf[member] < 0 {
            seen.wronglyDegraded += now - since
        }
        if isAdmitted, hosts[member].condition == .running {
            let took = (now - max(since, wellSince[member])) / 1000
            seen.readmission.add(took)
            // A member that still loses most of its datagrams is degraded for a reason.
            if weather.isWell(member) { seen.readmissionOfWell.add(took) }
        }
    }

    // MARK: Broadcasts and crashes

    private mutating func seeBroadcast(_ name: NodeName, at node: Int) {
        checkIncarnation(name, at: node)
        let index = broadcastCaseOf[SimulatedName.node(name)]
        guard index >= 0 else { return }
        broadcastCases[index].receive(at: now)
    }

    mutating func finishBroadcast(of node: Int) {
        let index = broadcastCaseOf[node]
        guard index >= 0 else { return }
        broadcastCaseOf[node] = -1
        broadcastCases[index].add(to: &seen)
    }

    /// Records the results of a crash, when the node is back or the run ends.
    mutating func endCrash(_ node: Int) {
        let index = crashCaseOf[node]
        guard index >= 0 else { return }
        crashCaseOf[node] = -1
        crashCases[index].add(to: &seen)
    }

    // MARK: Views

    /// Checks every node, once a second.
    mutating func lookAround() {
        seen.busiestSecond = max(seen.busiestSecond, bytesThisSecond)
        bytesThisSecond = 0
        seen.boundsChecked += 1
        var isBroken = false
        var full = 0
        for node in 0..<nodes where hosts[node].condition == .running {
            if hosts[node].engine.queueDepth > 2 * rules.queueMax
                || hosts[node].engine.table.count > 2 * nodes
            {
                isBroken = true
            }
            guard episode.watchesViews else { continue }
            let size = min(nodes, hosts[node].engine.table.presentCount)
            sizesSeen[size] = true
            if size == liveCount { full += 1 }
        }
        if isBroken { seen.boundsBroken += 1 }
        isStillFull =
            episode.watchesViews && full == liveCount && liveCount > 1 && now >= lastFault
        if isStillFull, !isViewFull {
            isViewFull = true
            let since = begunAt == Self.start ? lastFault : begunAt
            seen.fullView.add((now - since) / 1_000_000)
        }
        let next = now + 1_000_000_000
        if next <= end { queue.schedule(Kind.second.rawValue, at: next, node: 0) }
    }

    /// The time of the last fault, after which the cluster is left alone.
    private var lastFault: UInt64 {
        Self.start + (episode.faults.last?.at ?? 0) * 1_000_000
    }

    // MARK: The end

    mutating func finish() {
        seen.runs = 1
        for node in 0..<nodes {
            endCrash(node)
            finishBroadcast(of: node)
            seen.answeredOverStreams += hosts[node].engine.counts.probesOverStreams
            if hosts[node].condition != .absent {
                seen.nodeTime += now - max(runningSince[node], begunAt)
            }
        }
        // Sorted, because the order in which samples are added matters.
        for pair in degradedSince.keys.sorted() {
            recover(observer: pair / nodes, member: pair % nodes)
        }
        let well = (0..<nodes).filter { !isDegraded[$0] }.count
        seen.watched = UInt64(well) * UInt64(max(0, well - 1)) * (now - begunAt)
        seen.codecChecked = packing.checked
        seen.codecBroken = packing.violations
        if episode.watchesViews {
            if !isViewFull { seen.runsWithoutFullView = 1 }
            seen.distinctSizes.add(UInt64(sizesSeen.filter { $0 }.count))
        }
        compareViews()
    }

    /// Counts the members that running nodes lack, and those that they list by mistake.
    private mutating func compareViews() {
        guard episode.healsAtEnd else { return }
        for node in 0..<nodes where hosts[node].condition == .running {
            for member in 0..<nodes where member != node {
                let isThere = hosts[member].condition == .running
                let isKnown = hosts[node].engine.table[names[member]]?.isPresent ?? false
                seen.pairsChecked += 1
                if isThere, !isKnown { seen.missingAtEnd += 1 }
                if !isThere, isKnown { seen.strangersAtEnd += 1 }
            }
        }
    }
}
