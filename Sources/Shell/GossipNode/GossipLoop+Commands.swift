import Base
import Gossip
import LinuxSystem

/// Commands from other threads, and their answers.
extension GossipLoop {
    mutating func takeCommands() {
        let now = Clock.now()
        for command in inbox.take() {
            switch command {
            case .members(let reply): reply(.success(reports))
            case .counts(let reply): reply(.success(counts))
            case .join(let seeds): membership.handle(.join(seeds), at: now)
            case .resolved(let seed, let addresses): takeAddresses(addresses, of: seed, at: now)
            case .update(let meta):
                membership.handle(.update(meta: meta), at: now)
                let own = membership.table.ownAlive
                delegate.handle(.membership(.updated(own.node), alive: own), at: now)
            case .leave(let reply):
                if membership.hasLeft {
                    reply(.success(()))
                    continue
                }
                leaving.append(reply)
                if !delegate.leave(at: now) { membership.handle(.leave, at: now) }
            case .restart(let reply):
                if membership.hasLeft || !delegate.sendRestart(at: now) {
                    reply(.success(()))
                } else {
                    restarting.append(reply)
                }
            case .forget(let name, let isPrune, let reply):
                // With NetworkDB, each run of a node adds a dash and twelve digits to its name.
                let runs = membership.lostNodes.filter {
                    $0 == name || "\($0)".dropLast(12) == "\(name)-"
                }
                for run in runs where run != name { membership.handle(.forget(run), at: now) }
                guard
                    !runs.isEmpty || membership.table[name] != nil
                        || delegate.status(of: name) != nil
                else {
                    reply(.failure(.unknownMember(name)))
                    continue
                }
                membership.handle(.forget(name), at: now)
                delegate.forget(name, isPrune: isPrune, at: now)
                reply(.success(()))
            case .queueBroadcast(let event): delegate.queueBroadcast(event, at: now)
            case .tags(let tags): delegate.publish(tags, at: now)
            case .keys(let change, let reply):
                do throws(KeyRingFault) {
                    if let change { try apply(change) }
                    reply(.success(keys))
                } catch {
                    reply(.failure(.keys(error)))
                }
            case .keysAnswered(let question, let outcome):
                delegate.answer(question, outcome, at: now)
            case .tables(let inputs):
                for input in inputs { delegate.handle(input, at: now) }
            case .stop: isStopped = true
            }
        }
        execute(at: now)
    }

    /// Changes the keys from the next message on.
    private mutating func apply(_ change: KeyChange) throws(KeyRingFault) {
        var keyring = codec.keyring
        try keyring.apply(change)
        // Queued datagrams were encrypted with the old keys, so they go first.
        flush()
        codec.install(keyring)
    }

    private var keys: [KeyReport] {
        codec.keyring.keys.enumerated().map { place, key in
            KeyReport(
                fingerprint: KeyCipher.fingerprint(of: key),
                bits: 8 * key.bytes.count,
                isPrimary: place == 0
            )
        }
    }

    private var reports: [MemberReport] {
        let names = membership.table.names
        // A delegate keeps members that membership has removed.
        let others = delegate.names.filter { membership.table[$0] == nil }
        return (names + others).compactMap { report(of: $0) }
    }

    /// nil for a member that is not in the table.
    func report(of name: NodeName) -> MemberReport? {
        guard let member = membership.table[name] else { return reportGone(name) }
        // A dead member counts as left if the delegate recorded a leave, such as a forced one.
        let hasLeft = member.state == .dead && delegate.status(of: name) == .left
        return MemberReport(
            name: name,
            address: member.peer,
            state: hasLeft ? .left : member.state,
            status: delegate.status(of: name),
            incarnation: member.incarnation,
            meta: member.alive.meta,
            versions: member.alive.versions,
            isDegraded: member.isDegraded,
            roundTrip: member.roundTrip == 0 ? nil : UInt64(member.roundTrip),
            since: member.since,
            isOwn: name == settings.name
        )
    }

    private func reportGone(_ name: NodeName) -> MemberReport? {
        guard let alive = delegate.alive(of: name), let since = delegate.since(name) else {
            return nil
        }
        return MemberReport(
            name: name,
            address: alive.address.address.map { PeerAddress($0, port: alive.port) },
            state: delegate.status(of: name) == .left ? .left : .dead,
            status: delegate.status(of: name),
            incarnation: alive.incarnation,
            meta: alive.meta,
            versions: alive.versions,
            isDegraded: false,
            roundTrip: nil,
            since: since,
            isOwn: false
        )
    }

    private var counts: NodeCounts {
        let table = membership.table
        return NodeCounts(
            membership: membership.counts,
            alive: table.count(of: .alive),
            suspected: table.count(of: .suspect),
            dead: table.count(of: .dead),
            left: table.count(of: .left),
            degraded: table.degradedCount,
            queueDepth: membership.queueDepth,
            awareness: membership.awareness,
            isIsolated: membership.isIsolated,
            streams: streams.count,
            acceptedStreams: streams.acceptedCount,
            serf: delegate.counts,
            tables: delegate.tableReport
        )
    }
}
