import Base

/// Exchanges whole tables with other nodes.
extension NetworkDB {
    // MARK: Attaching

    mutating func attach(to id: NetworkID, at now: Moment) {
        if networks[id]?.isLeaving == false { return }
        guard Self.isName(id), networks.count < rules.networksMax || networks[id] != nil else {
            counts.refusedBound += 1
            return
        }
        let time = networkClock.tick()
        if networks[id] == nil {
            networks[id] = AttachedNetwork(id, time: time, at: now)
            order.append(id)
        }
        networks[id]?.time = time
        networks[id]?.since = now
        networks[id]?.isLeaving = false
        networks[id]?.until = nil
        countMembers(Self.hash(of: own, id), isAdded: true, at: now)
        gatherParticipants(of: id)
        broadcastToAll(.network(NetworkEvent(.join, own, id, at: time)), at: now)
        beginJoining(id, at: now)
        scheduleAck(at: now)
    }

    mutating func detach(from id: NetworkID, at now: Moment) {
        guard let network = networks[id], !network.isLeaving else { return }
        let time = networkClock.tick()
        for entry in network.entries.all {
            networks[id]?.entries.remove(entry.entry)
            if entry.owner == own {
                // The deletion keeps an older table from bringing the entry back.
                let event = TableEvent(
                    .delete,
                    entry.entry,
                    in: id,
                    owner: own,
                    at: entry.isDeleted ? entry.time : tableClock.tick(),
                    value: entry.value
                )
                let until = entry.until ?? now.advanced(milliseconds: rules.tombstoneKept)
                networks[id]?.entries.store(
                    TableEntry(event, until: until, path: .own, at: now)
                )
            } else if entry.isVisible {
                put(
                    .change(
                        Change(
                            network: id,
                            entry: entry.entry,
                            owner: entry.owner,
                            previous: entry.value,
                            value: nil,
                            path: entry.path
                        )
                    )
                )
            }
        }
        networks[id]?.time = time
        networks[id]?.isLeaving = true
        networks[id]?.isSynced = false
        networks[id]?.joining = nil
        networks[id]?.until = now.advanced(milliseconds: rules.detachedKept)
        networks[id]?.participants = []
        networks[id]?.legacyCount = 0
        networks[id]?.own = EntryQueue()
        networks[id]?.relayed = EntryQueue()
        networks[id]?.fresh = []
        networks[id]?.recent = []
        parked.removeAll { item in
            if case .table(let event) = item.broadcast.content {
                event.network == id
            } else {
                false
            }
        }
        countMembers(Self.hash(of: own, id), isAdded: false, at: now)
        broadcastToAll(.network(NetworkEvent(.leave, own, id, at: time)), at: now)
        scheduleAck(at: now)
    }

    // MARK: Joining

    mutating func beginJoining(_ id: NetworkID, at now: Moment) {
        networks[id]?.isAlone = false
        networks[id]?.isSynced = false
        networks[id]?.joining = AttachedNetwork.Joining()
        if !joiners.contains(id) { joiners.append(id) }
        askNext(for: id, at: now)
    }

    /// Asks the next nodes for the table of a network; it is synced when one has sent it, or each
    /// has said that it is waiting too.
    ///
    /// One capable node is enough, because digests keep its table complete. Any other node may
    /// lack entries, so three are asked.
    private mutating func askNext(for id: NetworkID, at now: Moment) {
        guard let network = networks[id], var joining = network.joining else { return }
        var left = network.participants.filter { !joining.asked.contains($0) }
        if left.isEmpty, rules.extensions.contains(.soleSource) {
            left = network.participants.filter { !joining.declined.contains($0) }
            joining.repetitions += 1
        }
        guard !left.isEmpty else {
            endJoining(of: id, at: now)
            return
        }
        var asked = [left[Int(generator.below(UInt32(left.count)))]]
        if rules.extensions.contains(.soleSource) {
            let good = left.filter { name in
                nodes[name].map { $0.isCapable && !$0.isDegraded } ?? false
            }
            asked =
                good.isEmpty
                ? draw(3, from: left, nil) : [good[Int(generator.below(UInt32(good.count)))]]
        }
        joining.asked += asked.filter { [known = joining.asked] in !known.contains($0) }
        joining.waitingFor = asked
        let wait = rules.extensions.contains(.soleSource) ? rules.joinWait : rules.bulkSyncWait
        joining.until = now.advanced(milliseconds: wait << min(joining.repetitions / 2, 2))
        networks[id]?.joining = joining
        for node in asked { questions.networks[node, default: []].append(id) }
        if waits.count < Questions.singleMax { return sendQuestions(at: now) }
        questions.due = questions.due ?? now.advanced(milliseconds: Questions.pause)
    }

    /// Until another node has sent its state, a member may be on any network.
    enum FirstState: Sendable {
        case missing
        /// A table has to be asked for again when it comes.
        case awaited
        case merged
    }

    /// Requests for tables that share streams, since a node may attach to hundreds of networks.
    struct Questions: Sendable {
        /// So many go at once, each on its own stream.
        static let singleMax = 4
        /// How long the others wait for more, in milliseconds.
        static let pause: UInt64 = 10
        static let networksMax = 128

        var networks: [NodeName: [NetworkID]] = [:]
        var due: Moment?
    }

    private mutating func sendQuestions(at now: Moment) {
        for (node, all) in questions.networks.sorted(by: { $0.key < $1.key }) {
            let ids = all.filter { networks[$0]?.joining != nil }
            for start in stride(from: 0, to: ids.count, by: Questions.networksMax) {
                askForAll(of: Array(ids[start...].prefix(Questions.networksMax)), node, at: now)
            }
        }
        questions = Questions()
    }

    mutating func lookAtJoining(at now: Moment) {
        joiners = joiners.filter { networks[$0]?.joining != nil }
        for id in joiners {
            guard let joining = networks[id]?.joining, joining.until <= now else { continue }
            askNext(for: id, at: now)
        }
        if let due = questions.due, due <= now { sendQuestions(at: now) }
    }

    var nextJoining: Moment? {
        var next = questions.due
        for id in joiners {
            guard let until = networks[id]?.joining?.until else { continue }
            next = next.map { min($0, until) } ?? until
        }
        return next
    }

    /// Records the answer of a node, with the table or without.
    private mutating func answer(
        from node: NodeName,
        of id: NetworkID,
        isComplete: Bool,
        at now: Moment
    ) {
        guard var joining = networks[id]?.joining, joining.asked.contains(node) else { return }
        joining.waitingFor.removeAll { $0 == node }
        if !joining.declined.contains(node) { joining.declined.append(node) }
        networks[id]?.joining = joining
        if rules.extensions.contains(.soleSource), isComplete {
            endJoining(of: id, at: now)
        } else if joining.waitingFor.isEmpty {
            askNext(for: id, at: now)
        }
    }

    private mutating func endJoining(of id: NetworkID, at now: Moment) {
        let wasAlone = networks[id]?.joining?.asked.isEmpty ?? false
        networks[id]?.isAlone = wasAlone
        networks[id]?.joining = nil
        networks[id]?.isSynced = true
        let isUnknown = wasAlone && !active.isEmpty && firstState != .merged
        if isUnknown { firstState = .awaited }
        networks[id]?.hadMembers = !active.isEmpty && !isUnknown
        put(.synced(id, progress(of: id)))
        if identity != nil, rules.extensions.contains(.previousRun) {
            handovers.append((id, now.advanced(milliseconds: 2 * rules.recent)))
        }
        scheduleAck(at: now)
    }

    // MARK: Bulk syncs

    /// Sends all entries of some networks, and requests the other node's.
    private mutating func askForAll(of ids: [NetworkID], _ node: NodeName, at now: Moment) {
        guard let peer = nodes[node]?.address else { return }
        counts.bulkSyncs += 1
        let broadcasts = ids.flatMap { all(of: $0, for: node, at: now) }
        let sync = BulkSync(
            time: tableClock.tick(),
            isUnsolicited: true,
            node: own,
            networks: ids,
            broadcasts: broadcasts
        )
        for id in ids where networks[id]?.joining?.time == nil {
            networks[id]?.joining?.time = sync.time
        }
        waits.append(
            Wait(
                node: node,
                networks: ids,
                time: sync.time,
                until: now.advanced(milliseconds: rules.bulkSyncWait)
            )
        )
        stream(sync, to: peer)
    }

    private mutating func stream(_ sync: BulkSync, to peer: PeerAddress) {
        let bytes = codec.message(.bulkSync(sync))
        counts.bulkBytes += bytes.count
        put(.stream(bytes, to: peer))
    }

    /// The attachments except the reader's own, then every entry.
    private func all(of id: NetworkID, for reader: NodeName, at now: Moment) -> [TableBroadcast] {
        restarts(for: reader, at: now) + attachments(to: id, for: reader)
            + (networks[id]?.entries.all.map { broadcast(of: $0, in: id, at: now) } ?? [])
    }

    private func attachments(to id: NetworkID, for reader: NodeName) -> [TableBroadcast] {
        guard rules.extensions.contains(.prerequisites), let network = networks[id] else {
            return []
        }
        var broadcasts = [codec.broadcast(.network(NetworkEvent(.join, own, id, at: network.time)))]
        for name in names where name != reader {
            guard let node = nodes[name], node.presence != .left,
                let attached = node.attachments[id]
            else { continue }
            let kind: NetworkEvent.Kind = attached.isLeaving ? .leave : .join
            broadcasts.append(
                codec.broadcast(.network(NetworkEvent(kind, name, id, at: attached.time)))
            )
        }
        return broadcasts
    }

    /// An entry, as this node would broadcast it now.
    func broadcast(of entry: TableEntry, in id: NetworkID, at now: Moment) -> TableBroadcast {
        let left = entry.until.map { max(1, $0.milliseconds(since: now) / 1000) } ?? 0
        return codec.broadcast(
            .table(
                TableEvent(
                    entry.isDeleted ? .delete : .create,
                    entry.entry,
                    in: id,
                    owner: entry.owner,
                    at: entry.time,
                    value: entry.value,
                    residualSeconds: UInt32(clamping: left)
                )
            )
        )
    }

    mutating func receive(_ sync: BulkSync, at now: Moment) {
        guard sync.time.value == 0 || tableClock.witness(sync.time) else {
            counts.hostileTimes += 1
            return
        }
        let isAwaited = waits.contains { $0.node == sync.node }
        let path: Path = sync.isUnsolicited || isAwaited ? .sync : .push
        let participants = sync.networks.first.flatMap { networks[$0]?.participants.count } ?? 0
        let hasReachedAll = sync.reach > 0 && Int(sync.reach) >= participants
        receive(broadcastsOf: sync, path, passesOn: !hasReachedAll, at: now)
        if sync.isUnsolicited {
            reply(to: sync, at: now)
            return
        }
        // What a node pushes by itself is no whole table.
        if sync.reach == 0 { takeAnswer(sync, at: now) }
    }

    /// An answer counts only for the networks that it names.
    ///
    /// It lists those whose tables it has. For the others, it has the node's own attachment.
    private mutating func takeAnswer(_ sync: BulkSync, at now: Moment) {
        let complete = Set(sync.networks)
        var named = complete
        for case .network(let event) in sync.broadcasts.map(\.content) where event.node == sync.node
        {
            named.insert(event.network)
        }
        let place = waits.firstIndex { wait in
            wait.node == sync.node && wait.time < sync.time && named.isSubset(of: wait.networks)
        }
        if let place { waits.remove(at: place) }
        waits.removeAll {
            $0.node == sync.node && $0.time < sync.time && named.isSuperset(of: $0.networks)
        }
        for id in named.sorted() where networks[id]?.joining?.time ?? sync.time < sync.time {
            answer(from: sync.node, of: id, isComplete: complete.contains(id), at: now)
        }
    }

    /// Answers at once, because NetworkDB's nodes block until then.
    private mutating func reply(to sync: BulkSync, at now: Moment) {
        guard let node = nodes[sync.node], let peer = node.address else {
            keepQuestion(sync, at: now)
            return
        }
        let held = sync.networks.filter { networks[$0]?.isLeaving == false }
        // A capable node gets no incomplete table, so that it asks another node.
        let ready = held.filter { networks[$0]?.isSynced ?? false }
        let whole = Set(node.isCapable && rules.extensions.contains(.soleSource) ? ready : held)
        var theirs: [NetworkID: [EntryKey: LamportTime]] = [:]
        if rules.extensions.contains(.deltaReplies) {
            for broadcast in sync.broadcasts {
                guard case .table(let event) = broadcast.content else { continue }
                theirs[event.network, default: [:]][event.entry] = event.time
            }
        }
        var part = (
            networks: [NetworkID](), broadcasts: restarts(for: sync.node, at: now), bytes: 0
        )
        for id in held {
            let (known, isWhole) = (theirs[id] ?? [:], whole.contains(id))
            var broadcasts = attachments(to: id, for: sync.node)
            guard let network = networks[id] else { continue }
            for entry in network.entries.all where isWhole || entry.owner == own {
                if let time = known[entry.entry], time >= entry.time { continue }
                broadcasts.append(broadcast(of: entry, in: id, at: now))
            }
            // A stream names only the networks that it has.
            let bytes = broadcasts.reduce(0) { $0 + $1.bytes.count + 8 }
            if part.bytes > 0, part.bytes + bytes > rules.streamBytes / 2 {
                answer(part.networks, with: part.broadcasts, to: peer)
                part = ([], [], 0)
            }
            if isWhole { part.networks.append(id) }
            part.broadcasts += broadcasts
            part.bytes += bytes
        }
        answer(part.networks, with: part.broadcasts, to: peer)
    }

    private mutating func answer(
        _ ids: [NetworkID],
        with broadcasts: [TableBroadcast],
        to peer: PeerAddress
    ) {
        for part in parts(of: broadcasts) {
            let answer = BulkSync(
                time: tableClock.tick(),
                isUnsolicited: false,
                node: own,
                networks: ids,
                broadcasts: part
            )
            stream(answer, to: peer)
        }
    }

    /// Keeps the request of a node that membership does not know yet, and answers it when the node
    /// joins.
    private mutating func keepQuestion(_ sync: BulkSync, at now: Moment) {
        let earlier = strangers.first { $0.sync.node == sync.node }?.sync.networks ?? []
        strangers.removeAll { $0.until <= now || $0.sync.node == sync.node }
        guard rules.extensions.contains(.prerequisites), strangers.count < rules.strangersMax else {
            return
        }
        var question = sync
        question.broadcasts = []
        question.networks = Set(earlier + sync.networks).sorted().filter { networks[$0] != nil }
        strangers.append((question, now.advanced(milliseconds: rules.bulkSyncWait)))
    }

    /// Answers the kept request of a node that has just joined.
    mutating func answerStranger(_ node: NodeName, at now: Moment) {
        guard let place = strangers.firstIndex(where: { $0.sync.node == node }) else { return }
        let (sync, until) = strangers.remove(at: place)
        if until > now { reply(to: sync, at: now) }
    }

    mutating func giveUpWaiting(at now: Moment) {
        let over = waits.filter { $0.until <= now }
        waits.removeAll { $0.until <= now }
        counts.bulkTimeouts += over.count
    }

    /// Exchanges whole tables with a few of the nodes that no datagram reaches.
    mutating func syncOverStreams(at now: Moment) {
        let deaf = active.filter { nodes[$0]?.lacksDatagrams == true }
        streamSyncAt = deaf.isEmpty ? nil : now.advanced(milliseconds: rules.bulkSyncInterval / 3)
        let partners = deaf.map { partner in
            (
                partner,
                order.filter {
                    networks[$0]?.isLeaving == false && nodes[partner]?.isAttached(to: $0) == true
                }
            )
        }
        for (partner, common) in partners.filter({ !$1.isEmpty }).shuffled(using: &generator)
            .prefix(3)
        {
            askForAll(of: common, partner, at: now)
        }
    }

    /// Exchanges whole tables with one node for each network, except with nodes that compare
    /// digests.
    mutating func beginBulkSyncs(at now: Moment) {
        while bulkSyncAt <= now {
            bulkSyncAt = bulkSyncAt.advanced(milliseconds: rules.bulkSyncInterval)
        }
        var covered: Set<NetworkID> = []
        for id in order {
            guard let network = networks[id], !network.isLeaving, !covered.contains(id),
                let partner = draw(1, from: network.participants, nil).first,
                let node = nodes[partner]
            else { continue }
            if node.isCapable, rules.extensions.contains(.digests) { continue }
            let common = order.filter { other in
                networks[other]?.isLeaving == false && node.isAttached(to: other)
            }
            covered.formUnion(common)
            askForAll(of: common, partner, at: now)
        }
    }
}
