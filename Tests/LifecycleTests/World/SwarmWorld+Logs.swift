import Base
import ClusterWire
import Node
import Raft
import SwarmCore

@testable import Simulation

/// The log of several managers: each has the product's Raft engine, with a disk and a network.
extension SwarmWorld {
    /// Entries between two snapshots, and those that are kept after one.
    private static let snapshotEntries = 200
    private static let entriesKept: UInt64 = 50
    /// The managers' states are compared at each multiple of this index.
    private static let comparedEntries: UInt64 = 16

    // MARK: Processes

    func startManager(_ node: Member, _ start: NodeStep.LogStart, on place: Int) {
        let manager = managers[place]
        switch start {
        case .stored: break
        case .first(let log):
            manager.member = SwarmMember(log, from: .founding(RaftMembership(voters: [log.raftID])))
        case .empty(let log):
            manager.member = SwarmMember(
                log,
                from: SnapshotMark(position: .zero, membership: RaftMembership())
            )
        }
        guard let member = manager.member else { return fail("a manager starts without a log") }
        manager.boot += 1
        manager.store = ClusterStore(state(of: member, at: member.disk.snapshot.position.index))
        (manager.told, manager.time, manager.identity) = (.zero, SwarmTime(), node.identity)
        member.start(seed: generator.next(), at: now)
        let farthest = (0..<plan.managers).map { conditions == nil ? 0 : roundTrip(place, $0) }
            .max()
        member.raft.distance = Distance(roundTripMilliseconds: farthest ?? 0)
        tellSpace(on: place)
        manager.dispatch = Dispatch(log: claimedLog(of: member), seed: generator.next())
        report(manager)
    }

    func stopManager(on place: Int, isKilled: Bool) {
        guard let manager = manager(on: place), manager.isUp, let member = manager.member else {
            return
        }
        manager.boot += 1
        manager.leader = nil
        manager.dispatch = nil
        member.stop(
            keeping: isKilled ? Int(generator.below(UInt32(member.writing.count + 1))) : .max
        )
        for id in links.open.keys.sorted() where links.open[id]?.manager == place {
            closeManagerSide(id, "connection reset by peer")
        }
        for other in managers { other.member?.streams.remove(member.id) }
        // The machine refuses connections from now on.
        schedule(.gone(member.id, place), at: now.advanced(milliseconds: 1))
    }

    func isGone(_ id: RaftID, from place: Int) {
        if managers[place].isUp { return }
        for other in managers
        where other.member?.routes[id] == place && reaches(other, managers[place]) {
            other.member?.raft.handle(.gone(id), at: now)
        }
    }

    /// The state of a snapshot.
    private func state(of member: SwarmMember, at index: LogIndex) -> ClusterState {
        logs.histories[member.identity.consensus]?.states[index] ?? firstState
    }

    /// Whether two managers' machines hear each other.
    func reaches(_ one: SwarmManager, _ other: SwarmManager) -> Bool {
        [one, other].allSatisfy { $0.machine?.hasPower ?? true }
            && passes(from: one, to: other) && passes(from: other, to: one)
    }

    /// Between a pair that is cut, a third manager passes the connection on.
    private func passes(from one: SwarmManager, to other: SwarmManager) -> Bool {
        !loses(from: one.machine, to: other.machine)
            || managers.contains {
                $0.isUp && !loses(from: one.machine, to: $0.machine)
                    && !loses(from: $0.machine, to: other.machine)
            }
    }

    // MARK: Outputs

    /// Does what a manager's Raft engine asks for.
    func run(_ manager: SwarmManager) {
        guard manager.isUp, let member = manager.member else { return }
        while violation == nil {
            if let output = member.raft.next() {
                perform(output, manager, member)
            } else if let tag = member.lost(at: now) {
                end(tag, nil, manager, member)
            } else if member.standing != member.currentStanding {
                follow(member.currentStanding, manager, member)
            } else {
                return
            }
        }
    }

    private func perform(_ output: RaftOutput, _ manager: SwarmManager, _ member: SwarmMember) {
        switch output {
        case .persist(let batch):
            member.unwritten.append(batch)
            if member.writing.isEmpty { write(manager, member) }
        case .send(let message): send(message, from: manager)
        case .apply(let entries): apply(entries, manager, member)
        case .restore(let mark):
            manager.store = ClusterStore(state(of: member, at: mark.position.index))
            figures["restored", default: 0] += 1
            report(manager)
        case .snapshotWanted: takeSnapshot(manager, member)
        case .proposal(let tag, .accepted(let position)):
            guard let place = member.proposals.firstIndex(where: { $0.tag == tag }) else { return }
            member.proposals[place].index = position.index
        case .proposal(let tag, .refused): end(tag, nil, isRefused: true, manager, member)
        case .outcome(let tag, .committed(let position)):
            end(tag, member.results[position.index], manager, member)
        case .outcome(let tag, _): end(tag, nil, manager, member)
        case .fault(let fault): fail("a manager's log is broken: \(fault)")
        case .read(let tag, let verdict):
            guard let link = member.confirming.removeValue(forKey: tag) else { return }
            let isLeading = if case .ready = verdict { true } else { false }
            tell(.confirmed(link, isLeading: isLeading), manager)
        case .role, .member, .repaired: break
        }
    }

    /// Asks the other managers whether this one still leads.
    func confirm(_ link: Dispatch.LinkID, _ manager: SwarmManager) {
        guard let member = manager.member else {
            return tell(.confirmed(link, isLeading: true), manager)
        }
        let tag = ReadTag(link.raw)
        member.confirming[tag] = link
        member.raft.handle(.read(tag), at: now)
        run(manager)
    }

    /// Begins or ends the leader's work, and tells sessions which manager leads.
    private func follow(
        _ standing: SwarmMember.Standing,
        _ manager: SwarmManager,
        _ member: SwarmMember
    ) {
        if standing.leaderTerm != member.standing.leaderTerm {
            manager.leader = nil
            if standing.leaderTerm != nil {
                note("\(manager.machine?.name ?? "") leads")
                figures["leaders", default: 0] += 1
                let time = time(of: manager)
                manager.leader = Leader(
                    stateForLeader(of: manager),
                    on: manager.machine?.node,
                    time: time,
                    at: now,
                    seed: generator.next()
                )
            }
        }
        member.standing = standing
        report(manager)
    }

    // MARK: Messages

    func send(_ message: RaftMessage, from manager: SwarmManager) {
        guard let from = manager.place, let to = manager.member?.routes[message.to] else { return }
        let pair = from * plan.nodes + to
        if let time = arrival(
            from: from,
            to: to,
            after: links.arrivals[pair] ?? .zero,
            isBusy: true
        ) {
            links.arrivals[pair] = time
            return schedule(.raft(message, from: from, to: to), at: time)
        }
        // TCP repeats a lost one; here others overtake it.
        let delay = 200 + generator.within(0...800) + (generator.isLucky(percent: 1) ? 200_000 : 0)
        schedule(
            .raft(message, from: from, to: to),
            at: Moment(nanoseconds: now.nanoseconds + delay * 1_000)
        )
    }

    func deliver(_ message: RaftMessage, from: Int, to: Int) {
        let (sender, manager) = (managers[from], managers[to])
        guard manager.isUp, let member = manager.member, member.id == message.to,
            sender.member?.id == message.from, sender.machine?.hasPower ?? false,
            manager.machine?.hasPower ?? false,
            passes(from: sender, to: manager), accepts(from, manager, member)
        else { return }
        if message.cluster != member.identity.consensus { member.invitation = message.cluster }
        guard let message = admitted(message, manager) else { return }
        member.raft.handle(.received(message), at: now)
        guard case .snapshot = message.body else { return }
        sender.member?.raft.handle(.snapshotSent(message.to, isThere: true), at: now)
    }

    /// The message with the leader's time for a forwarded command.
    ///
    /// A new leader has no such time yet, and refuses commands; they are proposed again.
    private func admitted(_ message: RaftMessage, _ manager: SwarmManager) -> RaftMessage? {
        guard case .propose(var proposal) = message.body,
            case .command(let bytes) = proposal.content
        else { return message }
        figures["forwarded", default: 0] += 1
        var answer = message
        guard let time = manager.leader?.clock.time(at: now) else {
            answer.body = .proposalReply(proposal.tag, .refused(.noLeader))
            (answer.from, answer.to) = (message.to, message.from)
            send(answer, from: manager)
            return nil
        }
        guard var batch = try? CommandBatch.read(bytes) else {
            fail("a manager forwards what is no command")
            return nil
        }
        if let agreed = manager.time.agreed(
            self.time(of: manager.machine),
            batch.time,
            isDate: batch.isDate,
            at: time
        ) {
            manager.leader?.handle(.calendar(agreed), at: now)
        }
        batch.time = time
        proposal.content = .command(batch.wireBytes)
        answer.body = .propose(proposal)
        return answer
    }

    /// Whether a manager's port takes the connection of another one.
    private func accepts(_ from: Int, _ manager: SwarmManager, _ member: SwarmMember) -> Bool {
        guard let id = managers[from].member?.id, let identity = managers[from].identity else {
            return false
        }
        if member.streams.contains(id) { return true }
        guard let own = manager.identity, own.accepts(identity), isValid(own, on: machines[from])
        else { return false }
        links.count += 1
        let link = Dispatch.LinkID(UInt64(links.count))
        let peer = peer(identity, at: manager)
        let status = ManagerStatus(raftID: id, address: Self.address(of: from))
        links.managers[link] = SwarmCertificate(identity.certificate)
        tell(.opened(link, peer, address: "192.0.2.\(from + 1)"), manager)
        tell(.received(link, .consensus(status)), manager)
        links.managers[link] = nil
        if !member.streams.contains(id) { figures["refused", default: 0] += 1 }
        return member.streams.contains(id)
    }

    /// Compares the certificate of a connecting manager with the one in the state.
    func compare(_ certificate: [UInt8], on id: Dispatch.LinkID, _ manager: SwarmManager) {
        let known = SwarmCertificate(certificate).began
        let isNewer =
            links.managers[id].map {
                $0.began > known
                    || plan.hasWrongClocks
                        && SwarmCertificate(certificate).validity.lowerBound
                            > time(of: manager.machine)
            } ?? false
        manager.dispatch?.handle(.compared(id, isNewer: isNewer), at: now)
    }

    // MARK: The disk

    private func write(_ manager: SwarmManager, _ member: SwarmMember) {
        member.writing = member.unwritten
        member.unwritten = []
        var delay: UInt64 = 1
        if member.writing.contains(where: \.needsSync) {
            delay = 200 + generator.within(0...1_800)
            let isSlow = manager.machine?.faults.contains(.disk) ?? false
            delay += 1_000 * (manager.place.flatMap { conditions?.syncs[$0] } ?? 0)
            if isSlow { delay += generator.within(0...2_000_000) }
        }
        let end = Moment(nanoseconds: now.nanoseconds + delay * 1_000)
        if let place = manager.place { schedule(.written(place, boot: manager.boot), at: end) }
    }

    func didWrite(_ place: Int, boot: Int) {
        guard managers[place].boot == boot, let member = managers[place].member else { return }
        let id = member.id
        let batches = member.writing
        member.writing = []
        for batch in batches {
            member.disk.write(batch)
            for message in batch.after where message.to != id {
                send(message, from: managers[place])
            }
            for message in batch.after where message.to == id {
                member.raft.handle(.received(message), at: now)
            }
            member.raft.handle(.persisted(batch.token), at: now)
        }
        if !member.unwritten.isEmpty { write(managers[place], member) }
    }

    /// Takes a snapshot, which is durable at once, and removes old entries.
    private func takeSnapshot(_ manager: SwarmManager, _ member: SwarmMember) {
        let index = member.raft.log.applied
        guard let term = member.raft.log.term(at: index), member.disk.term(at: index) == term else {
            return
        }
        compareState(of: manager, at: index)
        let mark = SnapshotMark(
            position: LogPosition(term: term, index: index),
            membership: member.raft.membership,
            id: index.raw,
            bytes: 1
        )
        member.disk.snapshot = mark
        member.raft.handle(.snapshotTaken(mark), at: now)
        guard index.raw > Self.entriesKept else { return }
        member.raft.handle(.compact(before: LogIndex(index.raw - Self.entriesKept)), at: now)
        member.disk.compact(before: member.raft.log.first)
    }

    // MARK: The state

    private func apply(_ entries: [LogEntry], _ manager: SwarmManager, _ member: SwarmMember) {
        guard let last = entries.last?.index else { return }
        for entry in entries {
            guard case .command(let bytes) = entry.content else { continue }
            guard let batch = try? CommandBatch.read(bytes) else { return fail("a bad entry") }
            let stamp = Stamp(version: Version(entry.index.raw), time: batch.time)
            let results = apply(batch.commands, of: batch.request, at: stamp, by: manager)
            member.results[entry.index] = results
            if let results, let request = batch.request {
                checkEffect(of: request, results, in: member.identity.consensus)
            }
            if entry.index.raw % Self.comparedEntries == 0 {
                compareState(of: manager, at: entry.index)
            }
        }
        member.raft.handle(.applied(through: last), at: now)
        report(manager)
        if last.distance(from: member.disk.snapshot.position.index) > Self.snapshotEntries {
            takeSnapshot(manager, member)
        }
    }

    /// Checks that all managers have the same state at an index.
    private func compareState(of manager: SwarmManager, at index: LogIndex) {
        guard let log = manager.member?.identity.consensus else { return }
        let state = manager.store.state
        if let known = logs.histories[log]?.states[index] {
            if known != state {
                fail("\(manager.machine?.name ?? "") has another state at entry \(index.raw)")
            }
        } else {
            logs.histories[log]?.states[index] = state
        }
    }
}
