import Base
import Gossip

/// Datagrams: their contents, their fate, and the broadcasts in them.
extension CompactWorld {
    /// The purpose of a datagram, under which all of its bytes are counted.
    enum Cargo {
        case probe, gossip
    }

    // MARK: The network

    @inline(__always)
    mutating func isLost() -> Bool {
        guard loss != .none, loss.contains(generator.next()) else { return false }
        faults.count(.drop)
        return true
    }

    @inline(__always)
    mutating func delay() -> UInt64 { DelayTable.nanoseconds(generator.next()) }

    @inline(__always)
    mutating func count(_ bytes: Int, _ cargo: Cargo) {
        switch cargo {
        case .probe:
            seen.probeDatagrams += 1
            seen.probeBytes += UInt64(bytes)
        case .gossip:
            seen.gossipDatagrams += 1
            seen.gossipBytes += UInt64(bytes)
        }
        bytesThisSecond += UInt64(bytes)
    }

    /// Sends a message of `bytes` bytes, together with pending broadcasts.
    ///
    /// Returns when it arrives, or nil.
    ///
    /// The receiver has handled the broadcasts when this returns.
    @inline(__always)
    mutating func send(_ bytes: Int, from: Int, to: Int, at time: UInt64) -> UInt64? {
        if isBroadcasting(from) {
            return sendBroadcasts(beside: bytes, from: from, to: to, at: time)
        }
        count(lengths.datagram(count: 1, bytes: bytes), .probe)
        guard !isLost(), !members[to].isGone else { return nil }
        return time + delay()
    }

    /// Sends messages without broadcasts.
    ///
    /// Returns when they arrive, or nil.
    mutating func sendAlone(
        _ bytes: Int,
        count messages: Int = 1,
        to: Int,
        at time: UInt64
    ) -> UInt64? {
        count(lengths.datagram(count: messages, bytes: bytes), .probe)
        guard !isLost(), !members[to].isGone else { return nil }
        return time + delay()
    }

    /// Sends a datagram with broadcasts, and with a message of `bytes` bytes unless that is 0.
    @discardableResult
    mutating func sendBroadcasts(beside bytes: Int, from: Int, to: Int, at time: UInt64) -> UInt64?
    {
        let length = take(from, beside: bytes)
        count(length, bytes == 0 ? .gossip : .probe)
        guard !isLost(), !members[to].isGone else { return nil }
        let arrival = time + delay()
        for index in sent.indices {
            let place = Int(sent[index])
            let reported = views[self.index(place, from)]
            receive(reported, place, at: to, from: from, time: arrival)
        }
        return arrival
    }

    // MARK: Broadcasts

    @inline(__always)
    func isBroadcasting(_ node: Int) -> Bool {
        for word in node * words..<(node + 1) * words where broadcasting[word] != 0 { return true }
        return false
    }

    func depth(of node: Int) -> Int {
        var depth = 0
        for word in node * words..<(node + 1) * words {
            depth += broadcasting[word].nonzeroBitCount
        }
        return depth
    }

    @inline(__always)
    func bytes(of view: CompactView) -> Int {
        switch view.state {
        case .alive: lengths.alive
        case .suspect: lengths.suspect
        case .dead, .left: lengths.dead
        }
    }

    /// Chooses the broadcasts of a datagram and counts them as sent.
    ///
    /// Returns the datagram's length.
    private mutating func take(_ node: Int, beside bytes: Int) -> Int {
        sent.removeAll(keepingCapacity: true)
        for word in 0..<words {
            var bits = broadcasting[node * words + word]
            while bits != 0 {
                sent.append(UInt16(64 * word + bits.trailingZeroBitCount))
                bits &= bits &- 1
            }
        }
        let messages = bytes == 0 ? 0 : 1
        let most = sent.count * (lengths.broadcast + 2)
        if !lengths.fits(count: messages + sent.count, bytes: bytes + most)
            || most > rules.offeredBytes - 80 * messages
        {
            choose(node, beside: bytes, messages)
        }
        var sum = bytes
        for index in sent.indices {
            let place = Int(sent[index])
            let view = self.index(place, node)
            sum += self.bytes(of: views[view])
            views[view].transmits += 1
            if views[view].transmits >= rules.transmitsMax { stopBroadcasting(place, node) }
        }
        return lengths.datagram(count: messages + sent.count, bytes: sum)
    }

    /// Keeps the broadcasts that fit into one datagram: first those sent least often, then the
    /// longest, then the newest.
    private mutating func choose(_ node: Int, beside bytes: Int, _ messages: Int) {
        let ranked = sent.map { place in
            let view = views[index(Int(place), node)]
            return (place: place, view: view, bytes: self.bytes(of: view))
        }.sorted { left, right in
            if left.view.transmits != right.view.transmits {
                return left.view.transmits < right.view.transmits
            }
            if left.bytes != right.bytes { return left.bytes > right.bytes }
            return left.view.since != right.view.since
                ? left.view.since > right.view.since : left.place < right.place
        }
        sent.removeAll(keepingCapacity: true)
        var left = rules.offeredBytes - 80 * messages
        var sum = bytes
        for broadcast in ranked {
            left -= broadcast.bytes + 2
            sum += broadcast.bytes
            guard left >= 0, lengths.fits(count: messages + sent.count + 1, bytes: sum) else {
                break
            }
            sent.append(broadcast.place)
        }
    }

    /// Queues a node's view of a subject as a broadcast, instead of its earlier one.
    mutating func queueBroadcast(_ place: Int, by node: Int, at time: UInt64) {
        views[index(place, node)].transmits = 0
        let word = node * words + place / 64
        let bit = UInt64(1) << UInt64(place % 64)
        if broadcasting[word] & bit == 0 {
            broadcasting[word] |= bit
            subjects[place].broadcasting += 1
            let depth = depth(of: node)
            if depth > seen.queueDepth { seen.queueDepth = depth }
        }
        if !members[node].isGossiping { scheduleGossip(node, after: time) }
    }

    mutating func stopBroadcasting(_ place: Int, _ node: Int) {
        let word = node * words + place / 64
        let bit = UInt64(1) << UInt64(place % 64)
        guard broadcasting[word] & bit != 0 else { return }
        broadcasting[word] &= ~bit
        subjects[place].broadcasting -= 1
    }

    // MARK: Gossip rounds

    /// Schedules gossip at the node's own phase, so that nodes that heard a message together do
    /// not send together.
    private mutating func scheduleGossip(_ node: Int, after time: UInt64) {
        members[node].isGossiping = true
        let first = Self.start + UInt64(members[node].gossipPhase) * CompactRules.millisecond
        let beats = time < first ? 0 : (time - first) / rules.gossipInterval + 1
        schedule(.gossip, at: first + beats * rules.gossipInterval, node: node)
    }

    /// Sends a refutation at once, but only once between two gossip rounds.
    mutating func hurry(_ node: Int, at time: UInt64) {
        guard rules.isDegradation, members[node].isGossiping, !members[node].hasHurried else {
            return
        }
        members[node].hasHurried = true
        schedule(.hurry, at: time, node: node)
    }

    mutating func gossip(_ node: Int) {
        members[node].isGossiping = false
        members[node].hasHurried = false
        broadcastSome(node)
        if !members[node].isGone, isBroadcasting(node) { scheduleGossip(node, after: now) }
    }

    /// Sends the broadcasts of one gossip round.
    mutating func broadcastSome(_ node: Int) {
        guard !members[node].isGone, isBroadcasting(node) else { return }
        let crowding = rules.isImmediateSync ? min(4, 1 + depth(of: node) / 64) : 1
        pick(rules.gossipFanout * crowding, by: node, forGossip: true)
        for index in listeners.indices where isBroadcasting(node) {
            sendBroadcasts(beside: 0, from: node, to: Int(listeners[index]), at: now)
        }
    }

    /// Chooses up to `wanted` random members into `listeners`: of all that receive gossip, or
    /// only of those that are alive.
    mutating func pick(_ wanted: Int, by node: Int, besides other: Int? = nil, forGossip: Bool) {
        listeners.removeAll(keepingCapacity: true)
        var draws = 3 * nodes
        while listeners.count < wanted, draws > 0 {
            draws -= 1
            let member = generator.below(nodes)
            guard member != node, member != other, isFit(member, for: node, forGossip: forGossip),
                !listeners.contains(UInt32(member))
            else { continue }
            listeners.append(UInt32(member))
        }
    }

    @inline(__always)
    private func isFit(_ member: Int, for node: Int, forGossip: Bool) -> Bool {
        let place = placeOf[member]
        if place == Self.none { return true }
        let view = views[index(Int(place), node)]
        switch view.state {
        case .alive: return true
        case .suspect: return forGossip
        case .dead, .left: return forGossip && now - min(now, view.since) <= rules.gossipToTheDead
        }
    }
}
