import SwarmCore

/// Measurements of a run.
package struct ClusterFigures: Sendable {
    package struct Recovery: Sendable {
        /// The event after which tasks were missing; empty for the start.
        package let cause: String
        package let milliseconds: UInt64
    }

    package internal(set) var commands = 0
    package internal(set) var rejected = 0
    package internal(set) var proposals = 0
    package internal(set) var refused = 0
    package private(set) var events: [(word: String, count: Int)] = []
    /// Tasks that were placed on another node than the one before them in their slot.
    package private(set) var moved = 0
    /// Times from the first missing container until none was missing.
    package private(set) var recoveries: [Recovery] = []
    package private(set) var virtualSeconds: UInt64 = 0

    /// Running and wanted containers by service, and the number of services that have too few.
    private var running: [ServiceID: Int] = [:]
    private var wanted: [ServiceID: Int] = [:]
    private var lacking = 0
    private var lackingSince: UInt64 = 0
    private var cause = ""
    private var lastEvent = ""
    /// The node of the newest task in each slot.
    private var places: [Slot: NodeID] = [:]

    private struct Slot: Hashable, Sendable {
        let service: ServiceID
        let slot: UInt64
    }

    mutating func count(_ action: ClusterEvent.Action, at now: UInt64) {
        lastEvent = action.word
        if let place = events.firstIndex(where: { $0.word == action.word }) {
            events[place].count += 1
        } else {
            events.append((action.word, 1))
            events.sort { $0.word < $1.word }
        }
    }

    // MARK: Containers

    mutating func start(_ job: ClusterJob, _ id: TaskID, at now: UInt64) {
        change(job.service, by: 1, at: now)
    }

    mutating func stop(_ job: ClusterJob, _ id: TaskID, at now: UInt64) {
        change(job.service, by: -1, at: now)
    }

    private mutating func change(_ service: ServiceID?, by step: Int, at now: UInt64) {
        guard let service else { return }
        let before = lack(of: service)
        running[service, default: 0] += step
        settle(before, lack(of: service), at: now)
    }

    private func lack(of service: ServiceID) -> Int {
        max(0, wanted[service, default: 0] - running[service, default: 0])
    }

    private mutating func settle(_ before: Int, _ after: Int, at now: UInt64) {
        if before == after { return }
        if lacking == 0 {
            lackingSince = now
            cause = lastEvent
        }
        lacking += after - before
        if lacking == 0 {
            recoveries.append(
                Recovery(cause: cause, milliseconds: (now - lackingSince) / 1_000_000)
            )
        }
    }

    // MARK: The state

    mutating func note(_ old: SwarmTask?, _ new: SwarmTask?, at now: UInt64) {
        guard let new, old?.observed != .assigned, new.observed == .assigned, new.slot > 0,
            let service = new.service, let node = new.node
        else { return }
        let slot = Slot(service: service, slot: new.slot)
        if let before = places[slot], before != node { moved += 1 }
        places[slot] = node
    }

    mutating func note(_ old: Service?, _ new: Service?, at now: UInt64) {
        guard let id = (new ?? old)?.id else { return }
        let before = lack(of: id)
        if case .replicated(let replicas)? = new?.spec.mode, !(new?.isPendingDelete ?? true) {
            wanted[id] = Int(replicas)
        } else {
            wanted[id] = nil
        }
        settle(before, lack(of: id), at: now)
    }

    mutating func finish(at now: UInt64) { virtualSeconds = now / 1_000_000_000 }
}
