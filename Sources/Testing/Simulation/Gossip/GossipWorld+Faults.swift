import Base
import BasicContainers
import Gossip

/// Faults of the cluster.
extension GossipWorld {
    mutating func suffer(_ fault: Fault) {
        if let name = fault.name { faults.count(name) }
        switch fault {
        case .join(let node, let through), .restart(let node, let through, true):
            appear(node, through: through, isSame: true)
        case .restart(let node, let through, false):
            appear(node, through: through, isSame: false)
        case .crash(let node): crash(node)
        case .leave(let node): sendGoodbye(node)
        case .block(let node): hold(node, as: .blocked)
        case .stop(let node): hold(node, as: .stopped)
        case .unblock(let node), .resume(let node): letGo(node)
        case .jump(let node, let milliseconds): jump(node, milliseconds)
        // Matters only at the next start: engines use monotonic time.
        case .setClock(let node, let seconds): hosts[node].wallClockAhead += seconds
        case .loss(let share): weather.loss = share
        case .links(let conditions): weather.conditions = conditions
        case .duplicates(let share): weather.duplicates = share
        case .nodeLoss(let node, let inbound, let outbound):
            weather.inbound[node] = inbound
            weather.outbound[node] = outbound
            if inbound == .none, outbound == .none { wellSince[node] = now }
        case .noDatagrams(let node, let stands):
            weather.isDatagramless[node] = stands
            if !stands { wellSince[node] = now }
        case .side(let node, let side): weather.group[node] = side
        case .wall(let from, let to, let stands):
            weather.wall(from: from, to: to, stands: stands)
            if !stands { for node in 0..<nodes { wellSince[node] = now } }
        case .broadcast(let node): startBroadcast(node)
        case .begin: startCounting()
        }
    }

    private mutating func appear(_ node: Int, through seeds: [Int], isSame: Bool) {
        guard hosts[node].condition == .absent else { return }
        seen.answeredOverStreams += hosts[node].engine.counts.probesOverStreams
        replace(node, isSame: isSame)
        endCrash(node)
        let others = seeds.filter { $0 != node }
        if !others.isEmpty {
            hosts[node].engine.handle(
                .join(others.map { .address(addresses[$0]) }),
                at: moment(of: node)
            )
        }
        drainOutputs(node)
    }

    private mutating func crash(_ node: Int) {
        guard hosts[node].condition != .absent else { return }
        vanish(node)
        follow(node)
    }

    /// Follows how the cluster detects that a node is down.
    private mutating func follow(_ node: Int) {
        var audience = 0
        for other in 0..<nodes where hosts[other].condition == .running { audience += 1 }
        crashCaseOf[node] = crashCases.count
        crashCases.append(CrashCase(subject: node, at: now, audience: audience))
        seen.crashes += 1
        // A node that is down detects no other crashes.
        for index in crashCases.indices where crashCases[index].deadAllAt == nil {
            if crashCases[index].subject != node { crashCases[index].audience -= 1 }
        }
    }

    private mutating func vanish(_ node: Int) {
        hosts[node].condition = .absent
        hosts[node].wakeAt = .max
        hosts[node].held = []
        discardArrivals(of: node)
        seen.nodeTime += now - max(runningSince[node], begunAt)
        liveCount -= 1
        for other in 0..<nodes {
            recover(observer: node, member: other)
            recover(observer: other, member: node)
        }
    }

    private mutating func sendGoodbye(_ node: Int) {
        guard hosts[node].condition == .running else { return }
        hosts[node].engine.handle(.leave, at: moment(of: node))
        drainOutputs(node)
    }

    /// Removes a node that has announced its departure.
    mutating func leave(_ node: Int) {
        if hosts[node].condition != .absent { vanish(node) }
    }

    private mutating func hold(_ node: Int, as condition: Host.Condition) {
        guard hosts[node].condition == .running else { return }
        hosts[node].condition = condition
        if episode.followsBlocked { follow(node) }
        hosts[node].isProberStuck = false
        hosts[node].wakeAt = .max
        schedule(node)
    }

    /// Sends the held output, then runs the node's timers, then delivers its queued input.
    private mutating func letGo(_ node: Int) {
        let condition = hosts[node].condition
        guard condition == .blocked || condition == .stopped else { return }
        if episode.followsBlocked { endCrash(node) }
        hosts[node].condition = .running
        hosts[node].wakeAt = .max
        wellSince[node] = now
        sendHeld(node)
        let at = moment(of: node)
        if preset.hasLoops {
            // The probe loop sends indirect probes before it accuses a member.
            hosts[node].engine.askLate(at: at)
            drainOutputs(node)
        }
        hosts[node].engine.wakeIfDue(at: at)
        drainOutputs(node)
        read(node)
    }

    private mutating func jump(_ node: Int, _ milliseconds: UInt64) {
        guard hosts[node].condition != .absent else { return }
        hosts[node].clockAhead += milliseconds * 1_000_000
        hosts[node].wakeAt = .max
        schedule(node)
    }

    private mutating func startBroadcast(_ node: Int) {
        guard hosts[node].condition == .running else { return }
        finishBroadcast(of: node)
        broadcastCaseOf[node] = broadcastCases.count
        broadcastCases.append(BroadcastCase(subject: node, at: now, audience: liveCount - 1))
        let number = UInt64(broadcastCases.count)
        let meta = (0..<8).map { UInt8(truncatingIfNeeded: number >> (8 * UInt64($0))) }
        hosts[node].engine.handle(.update(meta: meta), at: moment(of: node))
        drainOutputs(node)
    }

    /// Starts the counters.
    ///
    /// Earlier steps were preparation.
    private mutating func startCounting() {
        begunAt = now
        seen.probeDatagrams = 0
        seen.gossipDatagrams = 0
        seen.probeBytes = 0
        seen.gossipBytes = 0
        seen.pushPulls = 0
        seen.pushPullBytes = 0
        seen.nodeTime = 0
        seen.busiestSecond = 0
        bytesThisSecond = 0
    }
}
