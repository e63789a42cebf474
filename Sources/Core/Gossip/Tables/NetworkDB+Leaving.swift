import Base

/// Announces a leave or a restart of this node, and handles the end of its membership.
///
/// Source: docs/internals/decisions.md, 0010.
extension NetworkDB {
    mutating func leave(at now: Moment) {
        // Guards only against a second leave at a time: this node may have joined again since.
        if leaveAt != nil { return }
        broadcastToAll(.node(NodeEvent(.leave, own, at: networkClock.tick())), at: now)
        leaveAt = now.advanced(milliseconds: active.isEmpty ? 0 : rules.leaveAnnounced)
    }

    /// Membership has left: this node removes the entries of all others, because it gets no more
    /// updates.
    ///
    /// Its own entries stay, for the cluster that it may join next.
    mutating func endMembership(at now: Moment) {
        for name in names { takeLeave(of: name, at: now) }
        freshForAll = []
        again = []
        waits = []
        parked = []
        for id in order where networks[id]?.isLeaving == false {
            networks[id]?.joining = nil
            networks[id]?.isSynced = true
            networks[id]?.isAlone = true
            networks[id]?.own = EntryQueue()
            networks[id]?.relayed = EntryQueue()
            networks[id]?.fresh = []
        }
    }

    /// Requests the tables of networks on which this node was alone, after it joined other nodes.
    mutating func askWhereAlone(at now: Moment) {
        guard rules.extensions.contains(.soleSource) else { return }
        for id in order where networks[id]?.isAlone == true && networks[id]?.isLeaving == false {
            beginJoining(id, at: now)
        }
    }

    // MARK: Restarting

    /// Broadcasts that this node ends and will be back in a moment.
    mutating func sendRestart(at now: Moment) {
        if restartAt != nil || leaveAt != nil { return }
        let event = NodeEvent(
            .join,
            own,
            at: networkClock.tick(),
            backSeconds: UInt32(rules.restartKept / 1000)
        )
        broadcastToAll(.node(event), at: now)
        restartAt = now.advanced(milliseconds: active.isEmpty ? 0 : rules.restartAnnounced)
    }

    /// Records the restart that a node announced.
    ///
    /// Its entries stay visible meanwhile, even if membership declares it dead.
    ///
    /// Returns whether to pass the event on.
    mutating func noteRestart(_ event: NodeEvent, at now: Moment) -> Bool {
        guard let node = nodes[event.node] else { return false }
        let kept = min(UInt64(event.backSeconds) * 1000, rules.restartKept)
        let until = now.advanced(milliseconds: kept)
        switch node.presence {
        case .active: break
        case .failed, .unknown:
            // Membership was faster, or this node has just joined. An announcement that comes too
            // late is ignored.
            guard now.milliseconds(since: node.since) <= rules.restartKept else { return false }
            showAgain(event.node, until: until, at: now)
        case .left, .superseded, .restarting: return false
        }
        nodes[event.node]?.backBy = until
        counts.restarts += 1
        put(.restarting(event.node))
        return true
    }

    /// The announced restarts that a newly joined node has to know before it gets entries.
    func restarts(for reader: NodeName, at now: Moment) -> [TableBroadcast] {
        guard nodes[reader]?.isCapable == true else { return [] }
        return names.compactMap { name in
            guard name != reader, let node = nodes[name], let until = node.backBy, until > now,
                node.presence == .active || node.presence == .restarting
            else { return nil }
            let seconds = UInt32(clamping: (until.milliseconds(since: now) + 999) / 1000)
            return codec.broadcast(
                .node(NodeEvent(.join, name, at: node.time, backSeconds: seconds))
            )
        }
    }
}
