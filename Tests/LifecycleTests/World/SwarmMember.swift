import Base
import ClusterWire
import Node
import Raft
import SwarmCore

@testable import Simulation

/// A manager's place in the log of several managers: the Raft engine and its disk.
final class SwarmMember {
    /// How long another leader may take for its verdict on a forwarded command.
    private static let verdictMilliseconds: UInt64 = 5_000

    /// What the manager's other engines know of the leadership.
    struct Standing: Hashable {
        /// The term in which this manager leads and has applied what was committed before.
        var leaderTerm: Term?
        var leader: RaftID?
    }

    /// A proposal without a result so far.
    struct Proposal {
        enum Purpose {
            case leader
            case request(Int)
            /// Chores of this round: a change of the members, and the manager's calendar.
            case change(UInt64)
            case calendar(UInt64)
        }

        let tag: ProposalTag
        let purpose: Purpose
        /// Where the log has the entry, once that is known.
        var index: LogIndex?
        /// Without a verdict it is given up then, or in a later term.
        let until: Moment
        let term: Term
    }

    let identity: LogIdentity
    var id: RaftID { identity.raftID }
    var raft: Raft
    /// Nodes whose sessions wait until this manager knows that it still leads.
    var confirming: [ReadTag: Dispatch.LinkID] = [:]
    var disk: RaftHost.Disk
    private var starts: UInt32 = 0
    /// Batches that are being written, and those that wait for it.
    var writing: [PersistBatch] = []
    var unwritten: [PersistBatch] = []
    var proposals: [Proposal] = []
    private var lastTag: UInt64 = 0
    var results: [LogIndex: CommandResults] = [:]
    var standing = Standing()
    /// Managers whose connections this one has accepted.
    var streams: Set<RaftID> = []
    /// The machines of the other members.
    var routes: [RaftID: Int] = [:]
    /// Another log that has addressed this member.
    var invitation: ClusterIdentity?

    /// `mark`: the beginning of the log.
    init(_ identity: LogIdentity, from mark: SnapshotMark) {
        self.identity = identity
        disk = RaftHost.Disk(base: mark.position, snapshot: mark)
        raft = Self.engine(identity, disk, starts: 0, seed: 0, at: .zero)
    }

    private static func engine(
        _ identity: LogIdentity,
        _ disk: RaftHost.Disk,
        starts: UInt32,
        seed: UInt64,
        at now: Moment
    ) -> Raft {
        let boot = Raft.Boot(
            hardState: disk.hardState,
            snapshot: disk.snapshot,
            base: disk.base,
            entries: disk.entries,
            count: starts,
            start: UInt64(starts)
        )
        return Raft(
            id: identity.raftID,
            cluster: identity.consensus,
            rules: RaftRules(),
            boot: boot,
            seed: seed,
            at: now
        )
    }

    /// Starts with what the disk has.
    func start(seed: UInt64, at now: Moment) {
        starts += 1
        raft = Self.engine(identity, disk, starts: starts, seed: seed, at: now)
    }

    /// Ends with the first `count` of the batches that were being written on the disk.
    func stop(keeping count: Int) {
        for batch in (writing + unwritten).prefix(count) { disk.write(batch) }
        writing = []
        unwritten = []
        proposals = []
        results = [:]
        standing = Standing()
        streams = []
        routes = [:]
        invitation = nil
    }

    /// Proposes an entry.
    func propose(_ content: LogEntry.Content, for purpose: Proposal.Purpose, at now: Moment) {
        lastTag += 1
        let tag = ProposalTag(lastTag)
        let until = now.advanced(
            milliseconds: Self.verdictMilliseconds + raft.distance.stallMilliseconds
        )
        proposals.append(Proposal(tag: tag, purpose: purpose, until: until, term: raft.term))
        raft.handle(.propose([RaftProposal(tag: tag, content: content)]), at: now)
    }

    /// The next forwarded proposal whose verdict does not come any more.
    func lost(at now: Moment) -> ProposalTag? {
        proposals.first { $0.index == nil && ($0.term < raft.term || $0.until <= now) }?.tag
    }

    var currentStanding: Standing {
        let isReady = raft.role == .leader && raft.log.term(at: raft.log.applied) == raft.term
        return Standing(leaderTerm: isReady ? raft.term : nil, leader: raft.leader)
    }
}

/// Commands of a user or a node, which are proposed until there is an answer.
struct SwarmRequest {
    let id: RequestID
    let commands: [Command]
    let origin: SwarmManager.Origin
    let manager: SwarmManager
    let boot: Int
    let began: Moment
}

/// What all copies of one log have in common; a recovery begins another one.
struct SwarmHistory {
    /// A config that a user was told to be created.
    struct Write {
        let config: ConfigID
        let version: Version
    }

    /// The log with which its swarm was created.
    let origin: ClusterIdentity
    var newest: ClusterState
    /// The state at some indexes: every manager's, and what snapshots contain.
    var states: [LogIndex: ClusterState] = [:]
    /// Where each request took effect.
    var effects: [RequestID: Version] = [:]
    var acknowledged: [Write] = []
}

/// The logs of all managers.
struct SwarmLogs {
    var histories: [ClusterIdentity: SwarmHistory] = [:]
    /// The log that the operator continues.
    var current: ClusterIdentity?
    /// The places whose logs the operator has deleted.
    var destroyed: Set<LogIdentity> = []
    var requests: [Int: SwarmRequest] = [:]
    var requestCount = 0
    /// Added to the time of commands, to let the swarm's time jump.
    var timeShift = Duration.zero
}
