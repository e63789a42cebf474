import Gossip

/// Push/pulls over streams. Entries on which all nodes agree are counted, but not transferred.
extension CompactWorld {
    private static let setUpPause: UInt64 = 1_000_000_000
    private static let resendPause: UInt64 = 200_000_000

    /// Starts a node's periodic push/pull with another node.
    mutating func openPushPull(_ node: Int) {
        guard !members[node].isGone else { return }
        schedule(.pushPull, at: now + rules.pushPullInterval, node: node)
        pick(1, by: node, forGossip: false)
        guard let first = listeners.first else { return }
        countPushPull()
        let partner = Int(first)
        guard !members[partner].isGone, let delay = streamDelay(limit: rules.streamTimeout) else {
            return
        }
        let at = now + delay + UInt64(lengths.pushPull) * GossipWorld.nanosecondsPerByte
        schedule(.pushPullAsked, at: at, node: partner, payload: node)
    }

    /// Handles a push/pull request: the receiver answers with its own table, and both nodes
    /// merge.
    mutating func pushPull(_ node: Int, with partner: Int) {
        guard !members[partner].isGone, !members[node].isGone else { return }
        countPushPull()
        let bytes = UInt64(lengths.pushPull)
        let back = now + delay() + bytes * GossipWorld.nanosecondsPerByte
        prove(partner, at: now)
        prove(node, at: back)
        for place in subjects.indices where subjects[place].node != .max {
            let ours = views[index(place, node)]
            let theirs = views[index(place, partner)]
            merge(ours, place, at: partner, time: now)
            merge(theirs, place, at: node, time: back)
        }
    }

    private mutating func countPushPull() {
        seen.pushPulls += 1
        seen.pushPullBytes += UInt64(lengths.pushPull)
        bytesThisSecond += UInt64(lengths.pushPull)
    }

    /// Merges an entry of another node's table.
    ///
    /// Members that are dead there are only suspected here.
    private mutating func merge(_ line: CompactView, _ place: Int, at node: Int, time: UInt64) {
        let known = views[index(place, node)]
        switch line.state {
        case .alive:
            if line.incarnation > known.incarnation, node != subjects[place].node {
                accept(line.incarnation, place, at: node, time: time)
            }
        case .suspect, .dead, .left:
            if node == subjects[place].node {
                refute(line.incarnation, place, time: time)
            } else if line.incarnation >= known.incarnation,
                known.state == .alive
                    || (known.state == .suspect && known.confirmations < rules.confirmationsMax)
            {
                let accuser = accuser(node, in: place)
                suspect(line.incarnation, by: accuser, place, at: node, time: time)
            }
        }
    }

    /// The time until a stream's first bytes arrive, as in `Weather`; nil if they do not arrive
    /// in time.
    mutating func streamDelay(limit: UInt64) -> UInt64? {
        var total: UInt64 = 0
        for step in 0..<3 {
            var pause = step < 2 ? Self.setUpPause : Self.resendPause
            for _ in 0..<8 {
                if !loss.contains(generator.next()) {
                    total += delay()
                    break
                }
                total += pause
                pause *= 2
                if total > limit { return nil }
            }
        }
        return total > limit ? nil : total
    }
}
