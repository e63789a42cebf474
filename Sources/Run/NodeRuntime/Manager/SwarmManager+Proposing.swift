import Base
import ClusterWire
import Transfers
package import DockerWire
import Journal
import Raft
import RaftNode
package import SwarmCore
import Waiting

extension SwarmManager: TransferManager {
    package func states() -> any AsyncSequence<ClusterState, Never> {
        board.values().map { $0.state }
    }

    /// Like `states`, also when a leader comes or goes; nil until the manager has replayed its log.
    func standings() -> any AsyncSequence<(state: ClusterState, hasLeader: Bool)?, Never> {
        board.values().map { $0.hasReplayed ? ($0.state, $0.leader != nil) : nil }
    }

    package func propose(
        _ commands: [Command],
        mayUseReservedDisk: Bool
    ) async throws(DockerFault) -> [Outcome] {
        let known = state
        if let hold = UpgradeHold(known, on: node),
            !commands.allSatisfy({ hold.admits($0, in: known) })
        {
            throw DockerFault(hold)
        }
        // The rest of the log is kept for removals, and for the ends of their tasks.
        if isLeading, !mayUseReservedDisk, let refusal = refusal(from: .scarce) { throw refusal }
        do {
            var outcomes = [Outcome](repeating: .applied([]), count: commands.count)
            // A prune or a rebalance has a command for each object, which succeeds or fails alone.
            for start in stride(from: 0, to: commands.count, by: CommandBatch.commandsMax) {
                let part = Array(commands[start...].prefix(CommandBatch.commandsMax))
                for refusal in try await apply(part).refusals where refusal.place < part.count {
                    outcomes[start + refusal.place] = .rejected(refusal.rejection)
                }
            }
            return outcomes
        } catch RaftNodeError.refused(.tooLarge(let bytes, let limit)) {
            throw DockerFault(400, "the spec has \(bytes) bytes; the limit is \(limit)")
        } catch RaftNodeError.refused(.noStorage) {
            throw DockerFault(507, "the leader's disk is full; free space in its state directory")
        } catch {
            // An attempt may still be applied, so the answer must not read as a refusal.
            let (fault, disk) = (DockerFault.noLeader, refusal(from: .exhausted))
            throw disk.map { DockerFault(fault.status, "\(fault.message) Also, \($0.message)") }
                ?? fault
        }
    }
}

extension DockerFault {
    /// The answer to a change while the swarm is held.
    package init(_ hold: UpgradeHold) { self.init(409, "\(hold.complaint)") }
}
