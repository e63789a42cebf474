import Base
package import DockerWire
import Journal
import LinuxSystem
import Logging
import Node
import Raft
import RaftNode
import SwarmCore

/// Tells the operator what a manager's consensus reports, each piece of news once.
struct ManagerReports {
    /// The shortest time in milliseconds between two lines about slow syncs.
    private static let slowSyncPause: UInt64 = 60_000

    private var told: Set<String> = []
    private var leader: (id: RaftID, term: Term, name: String)?
    private var slowSyncs = (count: 0, quietUntil: Moment.zero)

    mutating func tell(of manager: SwarmManager, in phase: NodeLifecycle.Phase, _ logger: Logger) {
        // The others rightly refuse a manager that leaves.
        let news: Set<String> = if case .leaving = phase { [] } else { Set(manager.news) }
        for text in news.subtracting(told).sorted() { logger.warning("\(text)") }
        told = news
        let status = manager.raft.status
        tellLeader(status, of: manager, logger)
        tellSlowSyncs(status.syncTimes, logger)
    }

    private mutating func tellLeader(
        _ status: RaftNodeStatus,
        of manager: SwarmManager,
        _ logger: Logger
    ) {
        if let old = leader, old.id != status.leader || old.term != status.term {
            leader = nil
            let why = status.leaderLoss?.words ?? "this manager was started again"
            logger.info(
                "manager is no longer the leader",
                metadata: ["manager": "\(old.name)", "why": "\(why)"]
            )
        }
        // The name is not known until this manager has the state, and the leader has described itself.
        guard leader == nil, let new = status.leader, manager.hasState, manager.name(new) != ""
        else { return }
        leader = (new, status.term, manager.name(new))
        logger.info("manager is the leader", metadata: ["manager": "\(manager.name(new))"])
    }

    private mutating func tellSlowSyncs(_ times: SyncTimes, _ logger: Logger) {
        let now = Clock.now()
        // A manager that was started again counts from zero.
        slowSyncs.count = min(slowSyncs.count, times.slowCount)
        guard slowSyncs.count < times.slowCount, slowSyncs.quietUntil <= now else { return }
        logger.warning(
            "this manager's disk was slow to sync",
            metadata: [
                "syncs": "\(times.slowCount - slowSyncs.count)", "latest": "\(times.lastSlow) ms",
            ]
        )
        slowSyncs = (times.slowCount, now.advanced(milliseconds: Self.slowSyncPause))
    }
}

extension LeaderLoss {
    fileprivate var words: String {
        switch self {
        case .silent: "it did not answer"
        case .ended: "its daemon has stopped"
        case .handedOver: "it has handed over"
        case .election: "another manager has begun an election"
        case .noMajority: "too few managers answered it"
        case .disk: "its disk is slow or full"
        case .removed: "it is no longer a manager"
        }
    }
}

extension SyncTimes {
    fileprivate var problem: Complaint? {
        guard staysSlow(at: Clock.now()) else { return nil }
        return Complaint(
            "this manager's disk takes more than a second to sync, so changes are slow",
            fix: "check what else uses the disk of the state directory, or move it to a faster one"
        )
    }
}

extension SwarmManager {
    /// What the manager adds to the node's list.
    var problems: [Problem] {
        [
            raft.status.space.problem.map { Problem(.disk, $0) },
            raft.status.syncTimes.problem.map { Problem(.disk, $0) },
            exclusion.map { Problem(.membership, "swarm: \($0)") },
        ].compactMap(\.self)
    }

    /// The error for a change while the Raft log has at most so much room; nil if it has more.
    func refusal(from limit: JournalSpace) -> DockerFault? {
        let space = raft.status.space
        return space < limit ? nil : space.problem.map { DockerFault(507, "\($0)") }
    }

    /// The error for a change that no leader has taken; a manager without room cannot be elected.
    package var faultWithoutLeader: DockerFault { refusal(from: .exhausted) ?? .noLeader }

    /// Why this manager and others do not talk to each other.
    var complaints: [(RaftID, Complaint)] {
        raft.status.faults.sorted { $0.key < $1.key }.compactMap { id, fault in
            // `docker node ls` shows managers that are off.
            if case .system = fault { return nil }
            return (id, "manager \(name(id)) is unreachable: \(fault)")
        }
    }

    fileprivate var news: [String] {
        let own = [exclusion, raft.status.space.problem].compactMap(\.self) + complaints.map(\.1)
        return own.map(\.description) + raft.status.advice(in: log.consensus)
            + raft.status.news.compactMap { id, news in
                guard case .lostData(let stored, let left) = news else { return nil }
                return
                    "manager \(name(id)) lost entries \(left.raw + 1) to \(stored.raw) of its log "
                    + "and gets them again; check its disk, unless an old copy was restored"
            }
    }

    fileprivate func name(_ id: RaftID) -> String {
        let node = state.managers.first { $0.manager?.raftID == id }
        return node?.hostname ?? "\(id.raw)"
    }
}

extension JournalSpace {
    fileprivate var problem: Complaint? {
        let advice = "free space in the state directory"
        return switch self {
        case .enough: nil
        case .low: MachineWatch.fillingJournal
        case .scarce:
            Complaint("this manager's disk is full, so it accepts only removals", fix: advice)
        case .exhausted: Complaint("this manager's disk is full, and its Raft log too", fix: advice)
        }
    }
}
