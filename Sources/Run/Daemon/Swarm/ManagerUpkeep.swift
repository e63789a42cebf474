import Base
import LinuxSystem
import Manager
import Raft
import RaftNode
import SwarmCore

/// Tells a manager's consensus where the others are, and makes the members of the log those nodes
/// that are managers.
///
/// Every manager does the first, the leader the second, by `RolePlan`.
struct ManagerUpkeep: Sendable {
    /// Members that cannot be reached any more change nothing in the state.
    private static let period = Duration.seconds(1)
    /// The shortest time between two looks at the state.
    private static let pause = Duration.milliseconds(20)

    /// Where another manager is, and the name in its certificate.
    private struct Place: Hashable {
        let endpoint: SocketEndpoint
        let name: String
    }

    let manager: SwarmManager

    /// Works until it is cancelled.
    func run() async {
        let (changes, change) = AsyncStream.makeStream(
            of: Void.self,
            bufferingPolicy: .bufferingNewest(1)
        )
        let manager = manager
        await withDiscardingTaskGroup { group in
            group.addTask { for await _ in manager.board.values() { change.yield() } }
            group.addTask {
                while !Task.isCancelled {
                    // Only a cancellation ends the sleep early.
                    try? await Task.sleep(for: Self.period)
                    change.yield()
                }
            }
            var known: [RaftID: Place] = [:]
            var raft = ClusterSpec.RaftConfig?.none
            for await _ in changes {
                let view = manager.board.value
                introduce(view.state, &known)
                if let wanted = view.state.cluster?.value.spec.raft, wanted != raft {
                    manager.raft.takeSnapshots(
                        every: Int(clamping: wanted.snapshotInterval),
                        keeping: wanted.entriesForSlowFollowers,
                        older: Int(UInt32(clamping: wanted.oldSnapshotsKept))
                    )
                    raft = wanted
                }
                if view.isLeading {
                    await assignRoles(in: view.state)
                    await replaceRoot(in: view.state)
                }
                // Only a cancellation ends the sleep early.
                try? await Task.sleep(for: Self.pause)
            }
            group.cancelAll()
        }
    }

    /// Passes on new addresses, and closes the connections of nodes that are no managers any more.
    private func introduce(_ state: ClusterState, _ known: inout [RaftID: Place]) {
        var places: [RaftID: Place] = [:]
        for node in state.managers {
            guard let status = node.manager, status.raftID != manager.log.raftID,
                let endpoint = SocketEndpoint(status.address)
            else { continue }
            places[status.raftID] = Place(endpoint: endpoint, name: "\(node.id)")
        }
        if places == known { return }
        for (id, place) in places where known[id] != place {
            manager.raft.reach(id, at: place.endpoint, named: place.name)
        }
        for id in known.keys where places[id] == nil { manager.raft.hangUp(on: id) }
        known = places
    }

    /// Ends a rotation of the swarm's root certificate once all nodes are ready.
    private func replaceRoot(in state: ClusterState) async {
        guard state.isRootRotated, let cluster = state.cluster?.value else { return }
        var keys = ClusterKeys(version: cluster.meta.version)
        keys.rootCA = cluster.rootCA.rotated
        // What fails is missing in the next state, so it is done again.
        _ = try? await manager.apply([.setKeys(keys)])
    }

    private func assignRoles(in state: ClusterState) async {
        // The places in a recovered state are those of the old log.
        guard state.cluster?.value.consensus == manager.log.consensus else { return }
        let status = manager.raft.status
        let members = status.membership.members.map { id in
            RolePlan.Member(
                id,
                isVoter: status.membership.isVoter(id),
                isReachable: id == manager.log.raftID || status.reachable.contains(id),
                isLeader: id == status.leader
            )
        }
        for step in RolePlan.steps(for: state, members: members, at: .now) {
            switch step {
            // What fails is missing in the next state, so it is done again.
            case .propose(let command): _ = try? await manager.apply([command])
            case .add(let id): try? await manager.change(.join(id))
            case .remove(let id): try? await manager.change(.remove(id))
            case .transferLeadership(let id): manager.raft.transferLeadership(to: id)
            }
        }
    }
}
