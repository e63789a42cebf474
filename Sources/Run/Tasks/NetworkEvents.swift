package import DockerWire
import Manager
package import SwarmCore
import Synchronization
package import Waiting

/// Events that a node keeps for `docker events`.
package protocol EventSource: Sendable {
    /// The number of events so far.
    var count: Watched<Int> { get }
    /// The events after the first `seen`, as far as they are kept, and the number of all.
    func events(after seen: Int) -> ([SwarmEvent], count: Int)
}

/// The events of this node's containers that join and leave networks of the swarm.
package final class NetworkEvents: EventSource {
    /// As many as Docker keeps.
    private static let countMax = 256

    private struct Content {
        var members: [TaskID: (container: String, networks: [Network])] = [:]
        var events: [SwarmEvent] = []
        var count = 0
    }

    package let count = Watched(0)
    private let content = Mutex(Content())

    package init() {}

    /// Notes all networks of a container; `isNews`: false for one that an earlier run has connected.
    package func connect(_ task: TaskID, _ container: String, to networks: [Network], isNews: Bool)
    {
        content.withLock { content in
            let old = content.members[task]?.networks ?? []
            content.members[task] = networks.isEmpty ? nil : (container, networks)
            guard isNews else { return }
            for (all, others, isConnected) in [(old, networks, false), (networks, old, true)] {
                for network in all where !others.contains(where: { $0.id == network.id }) {
                    content.events.append(
                        SwarmEvent(
                            network,
                            container: container,
                            isConnected: isConnected,
                            at: .now
                        )
                    )
                    content.count += 1
                }
            }
            content.events.removeFirst(max(0, content.events.count - Self.countMax))
            count.publish(content.count)
        }
    }

    package func disconnect(_ task: TaskID) {
        guard let container = content.withLock({ $0.members[task]?.container }) else { return }
        connect(task, container, to: [], isNews: true)
    }

    package func events(after seen: Int) -> ([SwarmEvent], count: Int) {
        content.withLock { ($0.events.suffix(max(0, $0.count - seen)), $0.count) }
    }
}
