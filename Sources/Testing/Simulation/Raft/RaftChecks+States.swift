import Raft

/// Checks of the messages and the state of a node.
extension RaftChecks {
    /// A node sends only what is on its disk, and its messages keep their size limits.
    mutating func sent(_ message: RaftMessage, _ host: RaftHost, _ rules: RaftRules) {
        let state = host.disk.hardState
        switch message.body {
        case .voteReply(isGranted: true):
            expect(
                .durableBeforeSaid,
                state.term > message.term
                    || (state.term == message.term && state.vote == message.to),
                "I9: node \(host.id.raw) grants a vote that is not on its disk"
            )
        case .appendReply(.matched(let index, _)) where index > .zero:
            expect(
                .durableBeforeSaid,
                host.disk.last.index >= index || state.term > message.term,
                "I9: node \(host.id.raw) acknowledges \(index.raw), its disk has \(host.disk.last.index.raw)"
            )
        case .vote(let request):
            expect(
                .durableBeforeSaid,
                state.term > message.term
                    || (state.vote == host.id && host.disk.last >= request.last),
                "I9: node \(host.id.raw) asks for votes with what is not on its disk"
            )
        case .preVote(let request):
            expect(
                .durableBeforeSaid,
                host.disk.last >= request.last || state.term >= message.term,
                "I9: node \(host.id.raw) asks to be let with what is not on its disk"
            )
        case .append(let append) where append.entries.count > 1:
            var bytes = 0
            for entry in append.entries { bytes += entry.bytes }
            expect(
                .messagesBounded,
                bytes <= rules.appendBytesMax,
                "I15: a message of \(bytes) bytes"
            )
        default: break
        }
    }

    // MARK: - States

    /// A node applies only entries that are durable on its own disk.
    mutating func hands(_ entry: LogEntry, _ host: RaftHost) {
        expect(
            .commitsStay,
            host.disk.has(entry.index, of: entry.term),
            "I6: node \(host.id.raw) applies \(entry.index.raw), which is not on its disk"
        )
    }

    /// All nodes apply the same entry at the same index, and each command takes effect once.
    mutating func applied(_ entry: LogEntry, _ result: UInt64, _ host: RaftHost) {
        let place = place(of: entry.index)
        let digest = entry.content.hashValue
        if place == canon.count {
            canon.append(Canon(term: entry.term, digest: digest, result: result))
            holds(.stateMachineSafety)
            if case .membership(let change) = entry.content { changed(at: entry.index, change) }
            return
        }
        guard place >= 0, place < canon.count else {
            fail(
                .stateMachineSafety,
                "I5: node \(host.id.raw) applies \(entry.index.raw) before others \(canon.count + 1)"
            )
            return
        }
        let first = canon[place]
        expect(
            .stateMachineSafety,
            first.term == entry.term && first.digest == digest && first.result == result,
            "I5: node \(host.id.raw) applies another entry at \(entry.index.raw)"
        )
    }

    /// A client's command takes effect only once.
    mutating func took(_ command: KeyValueMachine.Command, at index: LogIndex) {
        guard place(of: index) == canon.count else { return }
        let number = UInt64(command.client) << 32 | UInt64(command.sequence)
        expect(
            .proposalsAnswered,
            effects.insert(number).inserted,
            "I20: command \(command.sequence) of client \(command.client) has an effect twice"
        )
    }

    /// A snapshot holds the state and the membership at its index.
    mutating func snapshot(
        _ mark: SnapshotMark,
        _ machine: KeyValueMachine,
        known: KeyValueMachine?
    ) {
        expect(
            .snapshotsAgree,
            known == nil || known == machine,
            "I14: two states at index \(mark.position.index.raw)"
        )
        expect(
            .snapshotsAgree,
            mark.membership == membership(at: mark.position.index),
            "I14: a snapshot of index \(mark.position.index.raw) with another membership"
        )
    }

    /// Checks a node after each of its events.
    mutating func look(at host: RaftHost, in cluster: RaftCluster) {
        let commit = host.raft.log.committed
        let isLeader = host.raft.role == .leader
        if commit != host.known.commit {
            expect(
                .commitsStay,
                commit > host.known.commit,
                "I6: node \(host.id.raw) takes back a commit"
            )
            host.known.commit = commit
            if isLeader {
                durable(commit, host, cluster)
                remember(commit, host)
            } else {
                follows(commit, host)
            }
        }
        expect(
            .commitsStay,
            host.raft.log.applied <= commit && commit <= host.raft.log.lastIndex,
            "I6: node \(host.id.raw) has applied or committed what it has not"
        )
        believes(host)
        if isLeader {
            leads(host)
            // An inconsistency lasts, so a check at every fourth event is enough.
            host.known.looks &+= 1
            if host.known.looks & 3 == 0 {
                commits(host)
                progress(host, cluster)
            }
        }
        host.known.term = host.raft.term
        host.known.last = host.raft.log.lastIndex
    }

    /// What a node considers durable is on its disk, and its membership is that of its applied
    /// entries.
    private mutating func believes(_ host: RaftHost) {
        if host.raft.log.installing != nil { return }
        let durable = host.raft.log.durable
        if durable != host.known.durable {
            host.known.durable = durable
            expect(
                .commitsStay,
                host.raft.log.term(at: durable).map { host.disk.has(durable, of: $0) } ?? true,
                "I6: node \(host.id.raw) takes \(durable.raw) for durable, which is not on its disk"
            )
        }
        let applied = host.raft.log.applied
        if applied != host.known.applied {
            host.known.applied = applied
            expect(
                .membershipChanges,
                host.raft.membership == membership(at: applied) ?? RaftMembership(),
                "I10: node \(host.id.raw) has applied \(applied.raw), and not its membership"
            )
        }
    }

    private mutating func remember(_ commit: LogIndex, _ host: RaftHost) {
        while place(of: commit) >= committed.count {
            let index = index(at: committed.count)
            guard let term = host.raft.log.term(at: index) else { return }
            committed.append((term, host.raft.term))
            if host.raft.log.entry(at: index)?.content.isMembership ?? false {
                changes.append((index, host.raft.term))
            }
        }
    }

    /// Entries that a follower considers committed are committed.
    private mutating func follows(_ commit: LogIndex, _ host: RaftHost) {
        let place = place(of: commit)
        guard place >= 0, let term = host.raft.log.term(at: commit) else { return }
        expect(
            .stateMachineSafety,
            place < committed.count && committed[place].term == term,
            "I5: node \(host.id.raw) commits at \(commit.raw) what no leader did"
        )
    }

    /// A committed entry is on the disks of a majority, in a joint configuration of both
    /// majorities, and cannot be lost: going by the disks, no node without it can be elected.
    private mutating func durable(_ index: LogIndex, _ host: RaftHost, _ cluster: RaftCluster) {
        guard let term = host.raft.log.term(at: index) else { return }
        let membership = host.raft.membership
        func has(_ id: RaftID) -> Bool {
            cluster.host(id)?.disk.has(index, of: term) ?? false
        }
        expect(
            .majorityCommits,
            isMajority(of: membership, has),
            "I8: node \(host.id.raw) commits \(index.raw), which no majority has on its disk"
        )
        for half in [membership.incoming, membership.outgoing] {
            for id in half where !has(id) {
                guard let disk = cluster.host(id)?.disk, !disk.isRepairing else { continue }
                expect(
                    .leaderCompleteness,
                    !isMajority(of: membership) {
                        cluster.host($0).map {
                            !$0.disk.isRepairing && disk.last >= $0.disk.last
                        } ?? false
                    },
                    "I4: node \(host.id.raw) commits \(index.raw), without which node \(id.raw) could still lead"
                )
            }
        }
    }

    /// A leader only appends, commits what a majority has, and makes one membership change at a
    /// time.
    private mutating func leads(_ host: RaftHost) {
        if host.known.term == host.raft.term {
            expect(
                .leaderAppendOnly,
                host.raft.log.lastIndex >= host.known.last,
                "I2: node \(host.id.raw) leads, and cuts its log"
            )
        }
        guard let last = host.raft.log.changes.last, last > host.known.last else { return }
        let log = host.raft.log
        if log.term(at: last) != host.raft.term { return }
        expect(
            .membershipChanges,
            log.changes.count == 1,
            "I10: node \(host.id.raw) changes the membership before the last change is applied"
        )
        if log.entry(at: last)?.content == .membership(.leaveJoint) { return }
        expect(
            .membershipChanges,
            log.term(at: log.committed) == host.raft.term,
            "I10: node \(host.id.raw) changes the membership before it has committed anything"
        )
    }

    private mutating func commits(_ host: RaftHost) {
        let commit = host.raft.log.committed
        if commit == host.raft.log.lastIndex { return }
        var matches: [(id: RaftID, match: LogIndex)] = []
        for peer in host.raft.peers { matches.append((peer.id, peer.counted)) }
        for (_, match) in matches where match > commit {
            guard host.raft.log.term(at: match) == host.raft.term else { continue }
            expect(
                .majorityCommits,
                !isMajority(of: host.raft.membership) { id in
                    matches.contains { $0.id == id && $0.match >= match }
                },
                "I8: node \(host.id.raw) does not commit \(match.raw), which a majority has"
            )
        }
    }

    /// A follower's disk has every entry that the leader counts as matched.
    ///
    /// Replication windows are consistent and within their limits.
    private mutating func progress(_ host: RaftHost, _ cluster: RaftCluster) {
        let rules = host.raft.rules
        for peer in host.raft.peers {
            guard let other = cluster.host(peer.id) else { continue }
            // A later leader, unknown to this one, may have truncated entries that were
            // acknowledged here.
            let isLater =
                other.disk.hardState.term > host.raft.term || other.disk.isRepairing
            expect(
                .progressIsTrue,
                isLater || peer.match <= other.disk.last.index,
                "I11: node \(host.id.raw) takes node \(peer.id.raw) to have \(peer.match.raw), not \(other.disk.last.index.raw)"
            )
            expect(
                .progressAddsUp,
                peer.match < peer.next && peer.window.isConsistent,
                "I12: what node \(host.id.raw) keeps of node \(peer.id.raw) does not add up"
            )
            let isBounded =
                peer.window.count <= rules.inflightMessagesMax
                && (rules.inflightBytesMax == 0
                    || peer.window.bytes <= rules.inflightBytesMax + rules.appendBytesMax + 1000)
            expect(
                .queuesBounded,
                isBounded,
                "I16: node \(host.id.raw) sends more than the window of node \(peer.id.raw)"
            )
        }
        let limit = rules.uncommittedBytesMax
        expect(
            .queuesBounded,
            limit == 0 || host.raft.uncommittedBytes <= limit + 1000,
            "I16: node \(host.id.raw) keeps \(host.raft.uncommittedBytes) bytes uncommitted"
        )
    }
}
