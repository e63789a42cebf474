import Base

/// Broadcasts new events.
///
/// NetworkDB gossips in turns (`gossip`). Beyond that, new events go to several nodes at once
/// (`flush`), to a few more in a second wave, and over streams if there are many, within a budget
/// of bytes. Digests find what nodes still lack.
extension NetworkDB {
    // MARK: New events

    /// Broadcasts an own entry.
    mutating func queueBroadcast(_ event: TableEvent, at now: Moment) {
        // A copy of the network that lived on would make each append copy an array.
        let facts = networks[event.network].map {
            ($0.isLeaving, $0.legacyCount > 0, $0.participants.isEmpty)
        }
        guard case (false, let hasLegacy, let isAlone)? = facts else { return }
        let broadcast = codec.broadcast(.table(event))
        let isImmediate = rules.extensions.contains(.immediate)
        if rules.extensions.contains(.catchUp) {
            let (horizon, countMax) = (rules.recent, rules.recentMax)
            networks[event.network]?.note(
                recent: broadcast,
                horizon: horizon,
                countMax: countMax,
                at: now
            )
        }
        if !isImmediate || hasLegacy {
            networks[event.network]?.own.enqueue(
                broadcast.bytes,
                saying: broadcast,
                about: event.entry
            )
            boundQueues(of: event.network)
            scheduleGossip(at: now)
        }
        if isImmediate, !isAlone {
            networks[event.network]?.fresh.append(
                AttachedNetwork.Fresh(broadcast: broadcast, source: nil, isOwn: true)
            )
            scheduleFlush(at: now)
        }
    }

    /// Passes on an event that was new to this node.
    mutating func passOn(
        _ received: Received,
        from sender: NodeName?,
        isWanted: Bool,
        at now: Moment
    ) {
        let id = received.event.network
        guard let network = networks[id], network.isSynced, !network.isLeaving else { return }
        let isBulk = received.path != .gossip
        let residual = UInt64(received.event.residualSeconds) * 1000
        let isOld =
            received.isDeletion && !received.wasKnown
            && !(isBulk && residual > rules.tombstoneSentFrom)
        let isImmediate = rules.extensions.contains(.immediate)
        if !isImmediate || network.legacyCount > 0, !isOld,
            !(isBulk && network.relayed.count > rules.relayedMax)
        {
            networks[id]?.relayed.enqueue(
                received.broadcast.bytes,
                saying: received.broadcast,
                about: received.event.entry
            )
            boundQueues(of: id)
            scheduleGossip(at: now)
        }
        if isImmediate, isWanted, !isOld || residual > rules.tombstoneSentFrom {
            networks[id]?.fresh.append(
                AttachedNetwork.Fresh(broadcast: received.broadcast, source: sender, isOwn: false)
            )
            scheduleFlush(at: now)
        }
    }

    private mutating func boundQueues(of id: NetworkID) {
        counts.queueDropped += networks[id]?.own.prune(countMax: rules.queueMax) ?? 0
        counts.queueDropped += networks[id]?.relayed.prune(countMax: rules.queueMax) ?? 0
    }

    /// Broadcasts an event about this node to all nodes.
    mutating func broadcastToAll(_ content: TableBroadcast.Content, at now: Moment) {
        passOnToAll(codec.broadcast(content), from: nil, at: now)
    }

    mutating func passOnToAll(_ broadcast: TableBroadcast, from sender: NodeName?, at now: Moment) {
        put(.broadcast(broadcast.bytes))
        guard rules.extensions.contains(.immediate), !active.isEmpty else { return }
        freshForAll.append(
            AttachedNetwork.Fresh(broadcast: broadcast, source: sender, isOwn: sender == nil)
        )
        scheduleFlush(at: now)
    }

    /// Sends a node that joined a network the events that this node wrote shortly before.
    mutating func catchUp(_ node: NodeName, to network: NetworkID, at now: Moment) {
        guard rules.extensions.contains(.catchUp), let peer = nodes[node]?.address,
            let recent = networks[network]?.recent
        else { return }
        let horizon = rules.recent
        let broadcasts = recent.filter { now.milliseconds(since: $0.at) <= horizon }.map(
            \.broadcast
        )
        if broadcasts.isEmpty { return }
        publish(prerequisites(of: broadcasts, at: now) + broadcasts, to: peer)
    }

    // MARK: Immediate broadcasts

    mutating func scheduleFlush(at now: Moment) {
        if flushAt != nil { return }
        refill(at: now)
        let isBusy = budget < rules.budgetDepth / 2
        let due = lastFlush.advanced(milliseconds: isBusy ? rules.busyWindow : rules.window)
        flushAt = max(now, due)
    }

    private mutating func refill(at now: Moment) {
        let passed = now.milliseconds(since: budgetAt)
        guard passed > 0 else { return }
        let gained = min(passed, 60_000) * rules.budgetRate / 1000
        if gained == 0 { return }
        budget = min(rules.budgetDepth, budget + Int(gained))
        budgetAt = now
    }

    mutating func flush(at now: Moment) {
        flushAt = nil
        lastFlush = now
        refill(at: now)
        if !freshForAll.isEmpty {
            let fresh = freshForAll
            freshForAll = []
            send(fresh, to: active, of: nil, at: now)
        }
        for id in order where networks[id]?.fresh.isEmpty == false {
            let fresh = networks[id]?.fresh ?? []
            networks[id]?.fresh = []
            guard let participants = networks[id]?.participants, !participants.isEmpty else {
                continue
            }
            let bytes = fresh.reduce(0) { $0 + $1.broadcast.bytes.count }
            if isDirect(fresh, bytes, of: id) {
                push(fresh.map(\.broadcast), to: participants, of: id, at: now)
                budget -= bytes * participants.count
            } else if bytes > rules.streamFrom {
                sendOverStreams(fresh, bytes, to: participants, of: id, at: now)
            } else {
                send(fresh, to: participants, of: id, at: now)
            }
        }
    }

    /// Whether this node sends many events of its own to all participants itself.
    ///
    /// Each then gets them once. When nodes pass events on, each gets and sends them many times.
    private func isDirect(_ fresh: [AttachedNetwork.Fresh], _ bytes: Int, of id: NetworkID) -> Bool
    {
        guard bytes > rules.directFrom, let network = networks[id], network.legacyCount == 0 else {
            return false
        }
        let count = network.participants.count
        return count <= rules.directMax && bytes * count <= budget + 4 * rules.budgetDepth
            && fresh.allSatisfy(\.isOwn)
    }

    private mutating func send(
        _ fresh: [AttachedNetwork.Fresh],
        to listeners: [NodeName],
        of network: NetworkID?,
        at now: Moment
    ) {
        let isBusy = budget < rules.budgetDepth / 2
        // Own events go even without budget: no other node has them.
        let sent = budget > 0 ? fresh : fresh.filter(\.isOwn)
        counts.immediateDropped += fresh.count - sent.count
        guard let first = sent.first else { return }
        let broadcasts = sent.map(\.broadcast)
        let source = sent.count == 1 ? first.source : nil
        let targets = draw(
            isBusy ? rules.busyFanout : rules.immediateFanout,
            from: listeners,
            source
        )
        let head = prerequisites(of: broadcasts, at: now)
        deliver(head + broadcasts, to: targets)
        guard !isBusy else { return }
        again.append((now.advanced(milliseconds: rules.againAfter), network, head + broadcasts))
    }

    private mutating func deliver(_ broadcasts: [TableBroadcast], to targets: [NodeName]) {
        let bytes = broadcasts.reduce(0) { $0 + $1.bytes.count }
        for target in targets {
            guard let peer = nodes[target]?.address else { continue }
            publish(broadcasts, to: peer)
            budget -= bytes
            counts.immediateBytes += bytes
        }
    }

    /// Sends broadcasts that fit into a datagram in datagrams, the others over streams.
    private mutating func publish(_ broadcasts: [TableBroadcast], to peer: PeerAddress) {
        let short = broadcasts.filter { $0.bytes.count <= rules.datagramBytes }
        if !short.isEmpty { put(.broadcasts(short, to: peer)) }
        if short.count == broadcasts.count { return }
        // A stream may overtake the datagrams, so it repeats the attachments.
        let attachments = broadcasts.filter { broadcast in
            if case .network = broadcast.content { true } else { false }
        }
        for broadcast in broadcasts where broadcast.bytes.count > rules.datagramBytes {
            put(.stream(codec.message(.broadcasts(attachments + [broadcast])), to: peer))
        }
    }

    /// Sends the second wave, for nodes that the first one missed.
    mutating func broadcastAgain(at now: Moment) {
        refill(at: now)
        let due = again.prefix { $0.at <= now }.count
        for (_, network, broadcasts) in again.prefix(due) where budget > rules.budgetDepth / 2 {
            let listeners = network.map { networks[$0]?.participants ?? [] } ?? active
            deliver(broadcasts, to: draw(rules.againFanout, from: listeners, nil))
        }
        again.removeFirst(due)
    }

    private mutating func sendOverStreams(
        _ fresh: [AttachedNetwork.Fresh],
        _ bytes: Int,
        to participants: [NodeName],
        of network: NetworkID,
        at now: Moment
    ) {
        let sent = budget > 0 ? fresh : fresh.filter(\.isOwn)
        counts.immediateDropped += fresh.count - sent.count
        if sent.isEmpty { return }
        let isOwn = sent.allSatisfy(\.isOwn)
        let targets = readers(participants, of: network, bytes: bytes, isOwn: isOwn)
        push(sent.map(\.broadcast), to: targets, of: network, at: now)
        // The debt is limited to some seconds; digests repair what is dropped meanwhile.
        budget = max(budget - bytes * targets.count, -4 * rules.budgetDepth)
    }

    /// The nodes that get many events over streams: all participants if they are few, otherwise
    /// some, which pass the events on.
    ///
    /// Nodes that only know NetworkDB pass on one datagram per turn and no more. So the writer
    /// sends its events to them itself, to as many as the budget and its debt allow.
    private mutating func readers(
        _ participants: [NodeName],
        of network: NetworkID,
        bytes: Int,
        isOwn: Bool
    ) -> [NodeName] {
        if participants.count <= rules.streamAllMax { return participants }
        guard networks[network]?.legacyCount ?? 0 > 0 else {
            return draw(rules.streamFanout, from: participants, nil)
        }
        let capable = participants.filter { !isLegacy($0) }
        let legacy = participants.filter { isLegacy($0) }
        let isAll = isOwn && capable.count <= rules.streamAllMax
        let fast = isAll ? capable : draw(rules.streamFanout, from: capable, nil)
        guard isOwn else { return fast + draw(rules.streamFanout / 2, from: legacy, nil) }
        let left = (budget + 4 * rules.budgetDepth) / max(1, bytes) - fast.count
        return fast + (left < legacy.count ? draw(max(0, left), from: legacy, nil) : legacy)
    }

    /// Sends nodes entries of a network: in datagrams if a few are enough, otherwise over streams.
    mutating func push(
        _ broadcasts: [TableBroadcast],
        to targets: [NodeName],
        of network: NetworkID,
        at now: Moment
    ) {
        let peers = targets.compactMap { nodes[$0]?.address }
        guard !peers.isEmpty, !broadcasts.isEmpty else { return }
        let head = prerequisites(of: broadcasts, at: now)
        let all = head.isEmpty ? broadcasts : head + broadcasts
        let bytes = all.reduce(0) { $0 + $1.bytes.count }
        counts.pushes += peers.count
        counts.pushedBytes += bytes * peers.count
        if bytes <= 2 * rules.datagramBytes {
            for peer in peers { publish(all, to: peer) }
            return
        }
        for part in bytes + 8 * all.count <= rules.streamBytes ? [all] : parts(of: all) {
            let sync = BulkSync(
                time: tableClock.tick(),
                isUnsolicited: false,
                node: own,
                networks: [network],
                broadcasts: part,
                reach: UInt32(targets.count)
            )
            let message = codec.message(.bulkSync(sync))
            for peer in peers { put(.stream(message, to: peer)) }
        }
    }

    /// Splits broadcasts into parts that fit into one stream each.
    func parts(of broadcasts: [TableBroadcast]) -> [[TableBroadcast]] {
        var parts: [[TableBroadcast]] = [[]]
        var bytes = 0
        for broadcast in broadcasts {
            if bytes + broadcast.bytes.count > rules.streamBytes, bytes > 0 {
                parts.append([])
                bytes = 0
            }
            parts[parts.count - 1].append(broadcast)
            bytes += broadcast.bytes.count + 8
        }
        return parts
    }

    /// Recent attachments that a receiver may not know yet, to be sent before the events that need
    /// them.
    private func prerequisites(of broadcasts: [TableBroadcast], at now: Moment) -> [TableBroadcast]
    {
        guard rules.extensions.contains(.prerequisites) else { return [] }
        var head: [TableBroadcast] = []
        var seen: [NetworkEvent] = []
        var last: (owner: NodeName, network: NetworkID)?
        for broadcast in broadcasts {
            guard case .table(let event) = broadcast.content,
                last?.owner != event.owner || last?.network != event.network
            else { continue }
            last = (event.owner, event.network)
            guard let attached = attachment(of: event.owner, to: event.network),
                now.milliseconds(since: attached.since) <= rules.recent
            else { continue }
            let alive = NetworkEvent(.join, event.owner, event.network, at: attached.time)
            if seen.contains(alive) { continue }
            seen.append(alive)
            head.append(codec.broadcast(.network(alive)))
        }
        return head
    }

    private func attachment(
        of node: NodeName,
        to network: NetworkID
    ) -> (time: LamportTime, since: Moment)? {
        if node == own { return networks[network].map { ($0.time, $0.since) } }
        return nodes[node]?.attachments[network].map { ($0.time, $0.since) }
    }

    /// Up to `wanted` different nodes of `listeners`, chosen at random.
    mutating func draw(
        _ wanted: Int,
        from listeners: [NodeName],
        _ excluded: NodeName?
    ) -> [NodeName] {
        if listeners.count <= wanted { return listeners.filter { $0 != excluded } }
        var drawn: [NodeName] = []
        for _ in 0..<(4 * wanted + 8) where drawn.count < wanted {
            let node = listeners[Int(generator.below(UInt32(listeners.count)))]
            if node != excluded, !drawn.contains(node) { drawn.append(node) }
        }
        return drawn
    }

    // MARK: Gossip in turns

    func scheduledGossip(after now: Moment) -> Moment {
        let beats = now.milliseconds(since: gossipPhase) / rules.gossipInterval
        return gossipPhase.advanced(milliseconds: (beats + 1) * rules.gossipInterval)
    }

    mutating func scheduleGossip(at now: Moment) {
        if gossipAt == nil { gossipAt = scheduledGossip(after: now) }
    }

    /// Sends one datagram for each network, to `gossipFanout` of its nodes.
    mutating func gossip(at now: Moment) {
        var isMore = false
        for id in order {
            guard let network = networks[id], !(network.own.isEmpty && network.relayed.isEmpty)
            else { continue }
            let candidates = network.participants.filter { nodes[$0]?.isDegraded == false }
            let listeners = draw(rules.gossipFanout, from: candidates, nil)
            let broadcasts = takeTurn(of: id)
            for listener in listeners {
                guard let peer = nodes[listener]?.address else { continue }
                put(.broadcasts(broadcasts, to: peer))
                counts.tickBytes += broadcasts.reduce(0) { $0 + $1.bytes.count }
            }
            if let left = networks[id], !(left.own.isEmpty && left.relayed.isEmpty) {
                isMore = true
            }
        }
        gossipAt = isMore ? scheduledGossip(after: now) : nil
    }

    /// The broadcasts for one datagram, own ones first; charged once, for any number of receivers.
    private mutating func takeTurn(of id: NetworkID) -> [TableBroadcast] {
        guard let network = networks[id] else { return [] }
        let transmits = Transmits.max(
            multiplier: rules.retransmitMultiplier,
            members: network.participants.count + 1
        )
        let own = network.own.offer(bytesMax: rules.datagramBytes, overhead: 4)
        _ = networks[id]?.own.charge(own, transmitsMax: transmits)
        let left = own.reduce(rules.datagramBytes) { $0 - $1.bytes.count - 4 }
        let relayed = network.relayed.offer(bytesMax: left, overhead: 4)
        _ = networks[id]?.relayed.charge(relayed, transmitsMax: transmits)
        return (own + relayed).compactMap(\.message)
    }
}

extension AttachedNetwork {
    /// Keeps an own event for nodes that join soon; `horizon` is in milliseconds.
    fileprivate mutating func note(
        recent broadcast: TableBroadcast,
        horizon: UInt64,
        countMax: Int,
        at now: Moment
    ) {
        while !recent.isEmpty,
            recent.count >= countMax || now.milliseconds(since: recent[0].at) > horizon
        { recent.removeFirst() }
        recent.append((now, broadcast))
    }
}
