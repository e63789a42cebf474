import Base
import Names
import SwarmCore

/// New containers that wait until they can reach the services of their networks.
///
/// The first container of a network on this node would otherwise start before the names and virtual
/// IPs of other nodes have arrived, and a program that connects only once would fail.
struct StartingContainers: Sendable {
    /// The longest wait, for a node whose gossip is blocked; a distant table takes three round trips.
    private static let limitMilliseconds: UInt64 = 4_000

    private struct Wait {
        let task: TaskID
        let networks: [String]
        let limit: Moment
        /// The backends at the moment when all tables were there.
        var wanted: Backends?
    }

    private var waits: [Wait] = []

    var nextWake: Moment { waits.first?.limit ?? .distantFuture }

    mutating func add(_ task: TaskID, on networks: [String], at now: Moment) {
        let limit = now.advanced(milliseconds: Self.limitMilliseconds)
        waits.append(Wait(task: task, networks: networks, limit: limit))
    }

    /// Removes and returns the containers that may start; `applied` is what the kernel has.
    mutating func takeReady(newest: Backends, applied: Backends, at now: Moment) -> [TaskID] {
        var ready: [TaskID] = []
        waits = waits.compactMap { wait in
            var wait = wait
            let hasTables = wait.networks.allSatisfy { newest[$0]?.basis ?? .table == .table }
            if hasTables, wait.wanted == nil { wait.wanted = newest }
            let isServed = wait.wanted.map { wanted in
                wait.networks.allSatisfy { Self.has(wanted[$0], in: applied[$0], newest[$0]) }
            }
            guard isServed == true || wait.limit <= now else { return wait }
            ready.append(wait.task)
            return nil
        }
        return ready
    }

    /// Backends may change all the time, so it is enough that each address has some.
    private static func has(
        _ wanted: NetworkBackends?,
        in applied: NetworkBackends?,
        _ newest: NetworkBackends?
    ) -> Bool {
        // Unordered: all of them have to be there.
        (wanted?.services ?? [:]).keys.allSatisfy { address in
            guard let tasks = newest?.services[address] else { return true }
            return applied?.services[address].map { tasks.isEmpty || !$0.isEmpty } ?? false
        }
    }
}
