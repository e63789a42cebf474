import Logging
import Raft
import RaftNode
import SwarmCore

/// Tells the operator what a manager's consensus reports, each piece of news once.
struct ManagerReports: Sendable {
    private static let period = Duration.seconds(1)

    let manager: SwarmManager
    let logger: Logger

    /// Looks at the status every second, which is soon enough for people.
    ///
    /// Works until the consensus ends by itself, or until it is cancelled.
    func run() async {
        var told: Set<String> = []
        while !Task.isCancelled, manager.failure == nil, manager.rightLog == nil {
            let news = Set(news(manager.raft.status))
            for text in news.subtracting(told).sorted() { logger.warning("\(text)") }
            told = news
            // Only a cancellation ends the sleep early.
            try? await Task.sleep(for: Self.period)
        }
    }

    private func news(_ status: RaftNodeStatus) -> [String] {
        (manager.problem.map { [$0] } ?? [])
            + (status.isShortOfSpace
                ? ["no space for more of the managers' log; free some in the state directory"] : [])
            + status.advice(in: manager.log.consensus)
            + status.faults.compactMap { id, fault in
                // `docker node ls` shows managers that are off.
                if case .system = fault { return nil }
                return "manager \(name(id)) is not reached: \(fault)"
            }
            + status.news.compactMap { id, news in
                guard case .lostData(let stored, let left) = news else { return nil }
                return
                    "manager \(name(id)) lost entries \(left.raw + 1) to \(stored.raw) of its log "
                    + "and gets them again; check its disk, unless an old copy was restored"
            }
    }

    private func name(_ id: RaftID) -> String {
        let node = manager.state.managers.first { $0.manager?.raftID == id }
        return node?.hostname ?? "\(id.raw)"
    }
}
