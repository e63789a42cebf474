import DockerWire
import Manager
package import SwarmCore
import Synchronization

/// The events of this node's containers that join and leave networks of the swarm.
package final class NetworkEvents: Sendable {
    /// The events for `docker events`.
    package let log = EventLog()
    private let members = Mutex<[TaskID: (container: String, networks: [Network])]>([:])

    package init() {}

    /// Notes all networks of a container; `isNews`: false for one that an earlier run has connected.
    package func connect(_ task: TaskID, _ container: String, to networks: [Network], isNews: Bool)
    {
        members.withLock { members in
            let old = members[task]?.networks ?? []
            members[task] = networks.isEmpty ? nil : (container, networks)
            guard isNews else { return }
            for (all, others, isConnected) in [(old, networks, false), (networks, old, true)] {
                let kept = Set(others.map(\.id))
                log.add(
                    all.filter { !kept.contains($0.id) }.map {
                        SwarmEvent($0, container: container, isConnected: isConnected, at: .now)
                    }
                )
            }
        }
    }

    package func disconnect(_ task: TaskID) {
        guard let container = members.withLock({ $0[task]?.container }) else { return }
        connect(task, container, to: [], isNews: true)
    }
}
