import Base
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
    fileprivate var news: [String] {
        let status = raft.status
        return (problem.map { [$0] } ?? [])
            + (status.isShortOfSpace
                ? ["no space left for the Raft log; free space in the state directory"] : [])
            + status.advice(in: log.consensus)
            + status.faults.compactMap { id, fault in
                // `docker node ls` shows managers that are off.
                if case .system = fault { return nil }
                return "manager \(name(id)) is unreachable: \(fault)"
            }
            + status.news.compactMap { id, news in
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
