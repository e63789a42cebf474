import Base
package import DockerWire
import Journal
import Logging
import Node
import Raft
import RaftNode
import SwarmCore

/// Tells the operator what a manager's consensus reports, each piece of news once.
struct ManagerReports {
    private var told: Set<String> = []

    mutating func tell(of manager: SwarmManager, _ logger: Logger) {
        let news = Set(manager.news)
        for text in news.subtracting(told).sorted() { logger.warning("\(text)") }
        told = news
    }
}

extension SwarmManager {
    /// What the manager adds to the node's list.
    var problems: [Problem] {
        [
            raft.status.space.problem.map { Problem(.disk, $0) },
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

    private func name(_ id: RaftID) -> String {
        let node = state.managers.first { $0.manager?.raftID == id }
        return node?.hostname ?? "\(id.raw)"
    }
}

extension JournalSpace {
    fileprivate var problem: Complaint? {
        let advice = "free space in the state directory"
        return switch self {
        case .enough: nil
        case .low:
            Complaint(
                "this manager's disk is nearly full, so it leads only if no other can",
                fix: advice
            )
        case .scarce:
            Complaint("this manager's disk is full, so it accepts only removals", fix: advice)
        case .exhausted: Complaint("this manager's disk is full, and its Raft log too", fix: advice)
        }
    }
}
