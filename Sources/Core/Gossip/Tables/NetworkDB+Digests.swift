import Base

/// Finds differences between nodes, and sends no more than the difference.
///
/// An ack carries one checksum for each of a few networks. If one differs, and the prober's own
/// entries have not changed for a moment, the prober sends its checksum of each owner. The other
/// node sends the entries that the prober lacks and asks for those that it lacks itself, by
/// sixteenths of an owner's entries where each has some that the other lacks. Source:
/// docs/internals/decisions.md, 0010.
extension NetworkDB {
    // MARK: Acks

    mutating func scheduleAck(at now: Moment) {
        guard rules.extensions.contains(.digests), ackAt == nil else { return }
        ackAt = now.advanced(milliseconds: 100)
    }

    /// Updates the digest in this node's acks.
    mutating func sendAck(at now: Moment) {
        let ready = order.filter { id in
            networks[id].map { $0.isSynced && !$0.isLeaving && !$0.participants.isEmpty } ?? false
        }
        // Networks take turns if one ack cannot hold them all.
        ackAt = ready.count > AckDigest.rootsMax ? now.advanced(milliseconds: 1000) : nil
        var chosen: [NetworkID] = []
        if ready.count > 4 * AckDigest.rootsMax {
            continueReview(of: ready, at: now)
            // Among many, those in which an event may just have been lost get more turns.
            let recent = ready.filter {
                now.milliseconds(since: networks[$0]?.changedAt ?? now) < 15_000
            }
            chosen = Array(recent.shuffled(using: &generator).prefix(AckDigest.rootsMax - 1))
        }
        let turns = AckDigest.rootsMax - chosen.count
        chosen += (0..<min(ready.count, turns)).map { ready[(ackTurn + $0) % ready.count] }
        ackTurn = ready.isEmpty ? 0 : (ackTurn + turns) % ready.count
        let roots = chosen.compactMap { networks[$0] }.map {
            AckDigest.Root(network: $0.hash, root: $0.entries.root)
        }
        put(.ackPayload(codec.ack(AckDigest(fill: 0, members: membersRoot, roots: roots))))
    }

    mutating func receiveAck(_ bytes: [UInt8], from node: NodeName, at now: Moment) {
        if streamSyncAt != nil { nodes[node]?.lacksDatagrams = false }
        guard let other = nodes[node], other.capabilities.contains(.ackDigest),
            rules.extensions.contains(.digests)
        else { return }
        guard let digest = codec.readAck(bytes) else {
            counts.unreadable += 1
            return
        }
        counts.digests += 1
        if other.capabilities.contains(.memberDigest), rules.extensions.contains(.memberDigest) {
            compareMembers(digest.members, with: node, at: now)
        }
        for root in digest.roots {
            for id in order {
                guard let network = networks[id], network.hash == root.network, network.isSynced,
                    other.isAttached(to: id), network.entries.root != root.root,
                    now.milliseconds(since: network.changedAt) >= rules.settle
                        || now.milliseconds(since: network.comparedAt) >= rules.settleMax
                else { continue }
                askAbout(id, node, at: now)
            }
        }
    }

    private mutating func compareMembers(_ root: UInt64, with node: NodeName, at now: Moment) {
        if root == membersRoot {
            put(.agreed(node))
            return
        }
        // A broadcast that is still on its way is no difference.
        guard now.milliseconds(since: membersChangedAt) >= 2000,
            now.milliseconds(since: lastMemberRepair) >= rules.memberRepairInterval
        else { return }
        lastMemberRepair = now
        counts.memberRepairs += 1
        put(.pushPull(node))
    }

    // MARK: Differences

    /// Sends a node this node's checksum of each owner, unless that happened within the last
    /// second, or for too many nodes.
    mutating func askAbout(_ id: NetworkID, _ node: NodeName, at now: Moment) {
        repairs.removeAll { now.milliseconds(since: $0.at) >= 1000 }
        guard repairs.count < rules.repairsMax,
            !repairs.contains(where: { $0.node == node && $0.network == id })
        else { return }
        repairs.append((node, id, now))
        counts.repairs += 1
        sendOwners(of: id, to: node, at: now)
    }

    /// Begins to compare a network's table with a node.
    mutating func sendOwners(of id: NetworkID, to node: NodeName, at now: Moment) {
        networks[id]?.comparedAt = now
        publish(.owners(owners(of: id), isWhole: true), of: id, wantsAnswer: true, to: node)
    }

    private func owners(of id: NetworkID) -> [TableDigest.Owner] {
        guard let entries = networks[id]?.entries else { return [] }
        return entries.owners.map { TableDigest.Owner($0, entries.sum(of: $0)) }
    }

    private mutating func publish(
        _ content: TableDigest.Content,
        of id: NetworkID,
        wantsAnswer: Bool,
        to node: NodeName
    ) {
        guard let peer = nodes[node]?.address else { return }
        let digest = TableDigest(from: own, of: id, wantsAnswer: wantsAnswer, content)
        let bytes = codec.message(.digest(digest))
        put(
            bytes.count <= rules.digestDatagramBytes
                ? .datagram(bytes, to: peer) : .stream(bytes, to: peer)
        )
    }

    mutating func receive(_ digest: TableDigest, at now: Moment) {
        let (id, node) = (digest.network, digest.sender)
        guard rules.extensions.contains(.digests), let other = nodes[node], other.isCapable else {
            return
        }
        counts.digests += 1
        guard isOpen(id, to: other) else { return }
        let wantsAnswer = digest.wantsAnswer
        switch digest.content {
        case .owners(let owners, let isWhole):
            compare(id, owners, isWhole: isWhole, wantsAnswer: wantsAnswer, with: node, at: now)
        case .ranges(let ranges):
            compare(id, ranges, wantsAnswer: wantsAnswer, with: node, at: now)
        }
    }

    /// Whether this node has the network's table, and the other node may have it.
    private func isOpen(_ id: NetworkID, to other: TableNode) -> Bool {
        networks[id].map { $0.isSynced && !$0.isLeaving } ?? false && other.isAttached(to: id)
    }

    private mutating func compare(
        _ id: NetworkID,
        _ theirs: [TableDigest.Owner],
        isWhole: Bool,
        wantsAnswer: Bool,
        with node: NodeName,
        at now: Moment
    ) {
        guard let entries = networks[id]?.entries else { return }
        var reported: [NodeName: EntrySum] = [:]
        for owner in theirs { reported[owner.node] = owner.sum }
        let compared =
            isWhole ? Set(reported.keys).union(entries.owners).sorted() : reported.keys.sorted()
        var given: [TableBroadcast] = []
        var questions: [TableDigest.Owner] = []
        var ranges: [TableDigest.Ranges] = []
        for owner in compared {
            let their = reported[owner] ?? EntrySum()
            let mine = entries.sum(of: owner)
            if mine.count == their.count, mine.sum == their.sum { continue }
            // Recent events may still be on their way to the other node, or from it.
            if now.milliseconds(since: entries.lastStored(of: owner)) < rules.settle { continue }
            review.isDue = true
            let older = entries.sum(of: owner, upTo: their.latest)
            if older.count == their.count, older.sum == their.sum {
                // The other node has all entries up to its latest one.
                for entry in entries.entries(of: owner) where entry.time > their.latest {
                    given.append(broadcast(of: entry, in: id, at: now))
                }
            } else if wantsAnswer, mine.latest < their.latest || mine.count == 0,
                !entries.hasDeletions(of: owner)
            {
                // Only without deletions here: otherwise a surplus entry there may be one that was
                // deleted.
                questions.append(TableDigest.Owner(owner, mine))
            } else {
                ranges.append(TableDigest.Ranges(owner, sums: entries.ranges(of: owner)))
            }
        }
        push(given, to: [node], of: id, at: now)
        if !questions.isEmpty {
            publish(.owners(questions, isWhole: false), of: id, wantsAnswer: false, to: node)
        }
        if !ranges.isEmpty { publish(.ranges(ranges), of: id, wantsAnswer: true, to: node) }
    }

    private mutating func compare(
        _ id: NetworkID,
        _ theirs: [TableDigest.Ranges],
        wantsAnswer: Bool,
        with node: NodeName,
        at now: Moment
    ) {
        guard let entries = networks[id]?.entries else { return }
        var given: [TableBroadcast] = []
        var answer: [TableDigest.Ranges] = []
        for their in theirs {
            let mine = entries.ranges(of: their.node)
            if mine == their.sums { continue }
            for entry in entries.entries(of: their.node) {
                let range = EntryTable.range(of: entry.entry)
                if mine[range] != their.sums[range] {
                    given.append(broadcast(of: entry, in: id, at: now))
                }
            }
            answer.append(TableDigest.Ranges(their.node, sums: mine))
        }
        push(given, to: [node], of: id, at: now)
        if wantsAnswer, !answer.isEmpty {
            publish(.ranges(answer), of: id, wantsAnswer: false, to: node)
        }
    }
}
