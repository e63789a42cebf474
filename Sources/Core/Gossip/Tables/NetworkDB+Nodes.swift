import Base

/// Which nodes are present, and which run of each.
extension NetworkDB {
    mutating func receive(_ event: MembershipEvent, _ alive: Alive?, at now: Moment) {
        switch event {
        case .joined(let node):
            if node != own { enter(node, alive, at: now) }
        case .updated(let node):
            if node != own, nodes[node]?.presence != .superseded { describe(node, alive) }
            countNote(of: node, alive, at: now)
        case .died(let node): if node != own { fail(node, at: now) }
        case .left(let node), .reaped(let node):
            if node != own { takeLeave(of: node, at: now) }
        case .degraded(let node): nodes[node]?.isDegraded = true
        case .recovered(let node):
            nodes[node]?.isDegraded = false
            review.isDue = true
        case .cleared, .reconnected, .stalled: review.isDue = true
        case .joinSucceeded:
            let time = networkClock.tick()
            broadcastToAll(.node(NodeEvent(.join, own, at: time)), at: now)
            askWhereAlone(at: now)
        case .datagramsLost(let node):
            guard rules.extensions.contains(.digests) else { break }
            nodes[node]?.lacksDatagrams = true
            streamSyncAt = streamSyncAt ?? now
        case .suspected, .conflict, .incompatible, .otherKeys, .joinFailed, .joinRefused, .isolated,
            .restarting:
            break
        }
    }

    private mutating func enter(_ node: NodeName, _ alive: Alive?, at now: Moment) {
        guard remember(node, .unknown, at: now) else { return }
        let before = nodes[node]?.presence ?? .unknown
        if let alive, let successor = successor(of: node, alive) {
            if successor.isShown {
                enterSuperseded(node, alive, at: now)
            } else {
                put(.superseded(node))
                takeLeave(of: node, at: now)
            }
            return
        }
        if before != .active { supersede(by: node, alive, at: now) }
        describe(node, alive)
        countNote(of: node, alive, at: now)
        if before == .active { return }
        // No `recovered` comes for a member that was dead meanwhile.
        nodes[node]?.isDegraded = false
        if before == .failed { review.isDue = true }
        move(node, to: .active, at: now)
        active.append(node)
        for network in attachments(of: node) { addParticipant(node, network, at: now) }
        for network in attachments(of: node) {
            show(node, in: network)
            replayParked(of: node, in: network, at: now)
        }
        answerStranger(node, at: now)
        scheduleAck(at: now)
    }

    /// The presence of the latest run of a node, if `node` is an earlier run: of this very node,
    /// or of one whose news was faster.
    ///
    /// A lower boot number means an earlier run only while the other run is present, because a
    /// node may lose its count. After that the incarnation, which begins with the clock, tells a
    /// new run from late news.
    private func successor(of node: NodeName, _ alive: Alive) -> TableNode.Presence? {
        guard rules.extensions.contains(.previousRun), let run = codec.identity(alive.meta) else {
            return nil
        }
        if run.id == identity?.id { return .active }
        guard let last = byIdentity[run.id], last != node, let later = nodes[last],
            let boot = later.identity?.boot, run.boot < boot
        else { return nil }
        switch later.presence {
        case .active, .restarting: return later.presence
        case .failed, .left:
            return alive.incarnation <= later.incarnation ? later.presence : nil
        case .unknown, .superseded: return nil
        }
    }

    /// Adds a run whose successor is already present: the successor takes over its entries or
    /// deletes them.
    ///
    /// This node sends it nothing, and its address is the successor's.
    private mutating func enterSuperseded(_ node: NodeName, _ alive: Alive, at now: Moment) {
        guard nodes[node]?.presence == .unknown else { return }
        nodes[node]?.identity = codec.identity(alive.meta)
        counts.superseded += 1
        put(.superseded(node))
        move(node, to: .superseded, at: now)
        keep(node, until: now.advanced(milliseconds: rules.previousRunKept))
        for network in attachments(of: node) {
            show(node, in: network)
            replayParked(of: node, in: network, at: now)
        }
    }

    /// Records a node's address, identity and capabilities from its alive message.
    private mutating func describe(_ node: NodeName, _ alive: Alive?) {
        guard let alive else { return }
        if let old = nodes[node]?.address, byAddress[old] == node { byAddress[old] = nil }
        let address = alive.address.address.map { PeerAddress($0, port: alive.port) }
        nodes[node]?.address = address
        nodes[node]?.incarnation = alive.incarnation
        if let address { byAddress[address] = node }
        let identity = codec.identity(alive.meta)
        nodes[node]?.identity = identity
        if let identity { byIdentity[identity.id] = node }
        let capabilities = codec.capabilities(alive.meta)
        guard nodes[node]?.capabilities != capabilities else { return }
        nodes[node]?.capabilities = capabilities
        for network in attachments(of: node) { countLegacy(in: network) }
    }

    /// Replaces an earlier run of the same node, and any node at the same address.
    private mutating func supersede(by node: NodeName, _ alive: Alive?, at now: Moment) {
        guard let alive else { return }
        let identity = codec.identity(alive.meta)
        if let identity, rules.extensions.contains(.previousRun),
            let earlier = byIdentity[identity.id], earlier != node, isThere(earlier),
            let boot = nodes[earlier]?.identity?.boot, boot < identity.boot
        {
            beginHandover(of: earlier, at: now)
        }
        let address = alive.address.address.map { PeerAddress($0, port: alive.port) }
        if let address, let earlier = byAddress[address], earlier != node, isThere(earlier) {
            // The news may be of a run that has ended. Then the other one refutes, and joins again.
            if nodes[earlier]?.presence == .active { put(.superseded(earlier)) }
            takeLeave(of: earlier, at: now)
        }
    }

    private func isThere(_ node: NodeName) -> Bool {
        guard let presence = nodes[node]?.presence else { return false }
        return presence == .active || presence == .failed || presence == .restarting
    }

    private mutating func beginHandover(of node: NodeName, at now: Moment) {
        guard let before = nodes[node]?.presence else { return }
        counts.superseded += 1
        put(.superseded(node))
        withdraw(node, at: now)
        move(node, to: .superseded, at: now)
        keep(node, until: now.advanced(milliseconds: rules.previousRunKept))
        if before == .failed {
            for network in attachments(of: node) { show(node, in: network) }
        }
    }

    mutating func endHandovers(at now: Moment) {
        if previousRuns.isEmpty, handovers.isEmpty { return }
        let over = previousRuns.filter { $0.until <= now }
        previousRuns.removeAll { $0.until <= now }
        for (node, _) in over {
            switch nodes[node]?.presence {
            case .superseded: takeLeave(of: node, at: now)
            case .restarting: giveUp(node, at: now)
            case .unknown, .active, .failed, .left, nil: break
            }
        }
        let due = handovers.filter { $0.at <= now }
        handovers.removeAll { $0.at <= now }
        for (network, _) in due { settleHandover(of: network, at: now) }
    }

    private mutating func fail(_ node: NodeName, at now: Moment) {
        guard nodes[node]?.presence == .active else { return }
        withdraw(node, at: now)
        if let until = nodes[node]?.backBy, until > now {
            move(node, to: .restarting, at: now)
            keep(node, until: until)
        } else {
            giveUp(node, at: now)
        }
        scheduleAck(at: now)
    }

    /// Shows the entries of an absent node until it should be back.
    mutating func showAgain(_ node: NodeName, until: Moment, at now: Moment) {
        move(node, to: .restarting, at: now)
        keep(node, until: until)
        for network in attachments(of: node) { show(node, in: network) }
    }

    private mutating func giveUp(_ node: NodeName, at now: Moment) {
        move(node, to: .failed, at: now)
        for network in attachments(of: node) { hide(node, in: network, at: now) }
    }

    /// Keeps the entries of an absent node visible until then.
    private mutating func keep(_ node: NodeName, until: Moment) {
        previousRuns.removeAll { $0.node == node }
        previousRuns.append((node, until))
    }

    mutating func takeLeave(of node: NodeName, at now: Moment) {
        guard let before = nodes[node]?.presence, before != .left else { return }
        withdraw(node, at: now)
        move(node, to: .left, at: now)
        for id in order { erase(node, from: id, at: now) }
        attachmentCount -= nodes[node]?.attachments.count ?? 0
        nodes[node]?.attachments = [:]
        scheduleAck(at: now)
    }

    /// Stops sending to a node.
    mutating func withdraw(_ node: NodeName, at now: Moment) {
        active.removeAll { $0 == node }
        for network in attachments(of: node) { removeParticipant(node, network, at: now) }
    }

    private mutating func move(_ node: NodeName, to presence: TableNode.Presence, at now: Moment) {
        let before = nodes[node]?.presence
        nodes[node]?.presence = presence
        nodes[node]?.since = now
        guard (before == .active) != (presence == .active) else { return }
        // The member digest covers active nodes only.
        var sum = Self.hash(of: node) &+ (nodes[node]?.noteHash ?? 0)
        for network in attachments(of: node) { sum &+= Self.hash(of: node, network) }
        countMembers(sum, isAdded: presence == .active, at: now)
    }

    /// Adds a node if it is unknown; false if there are too many.
    mutating func remember(
        _ node: NodeName,
        _ presence: TableNode.Presence,
        at now: Moment
    ) -> Bool {
        if nodes[node] != nil { return true }
        guard names.count < rules.nodesMax else {
            counts.refusedBound += 1
            return false
        }
        nodes[node] = TableNode(presence, at: now)
        names.append(node)
        return true
    }

    /// Returns whether to pass the event on.
    mutating func receive(_ event: NodeEvent, at now: Moment) -> Bool {
        guard event.node != own, let kind = event.kind, let node = nodes[event.node],
            node.time < event.time
        else { return false }
        nodes[event.node]?.time = event.time
        switch kind {
        // Membership decides whether a node is present.
        case .join: return event.backSeconds > 0 && noteRestart(event, at: now)
        case .leave:
            guard node.presence == .active else { return false }
            takeLeave(of: event.node, at: now)
            return true
        }
    }

    /// Forgets nodes that have been absent for long.
    mutating func forgetNodes(at now: Moment) {
        let gone = names.filter { name in
            guard let node = nodes[name] else { return true }
            let kept = node.presence == .unknown ? rules.parkedKept : rules.nodeKept
            return node.presence != .active && node.presence != .superseded
                && now.milliseconds(since: node.since) > kept
        }
        if gone.isEmpty { return }
        for name in gone {
            for id in order { erase(name, from: id, at: now) }
            attachmentCount -= nodes[name]?.attachments.count ?? 0
            if let address = nodes[name]?.address, byAddress[address] == name {
                byAddress[address] = nil
            }
            if let id = nodes[name]?.identity?.id, byIdentity[id] == name { byIdentity[id] = nil }
            nodes[name] = nil
        }
        names.removeAll { nodes[$0] == nil }
    }
}
