import Base
import Raft
import SwarmCore

@testable import Simulation

/// A model of the log of a swarm's only manager: entries on their way to the state.
struct ModelLog {
    static let identity = ClusterIdentity(high: 0, low: 0, epoch: 0)

    struct Entry {
        let commands: [Command]
        let time: Timestamp
        let origin: SwarmManager.Origin
    }

    /// Entries that are not applied yet.
    var entries: [Entry] = []
    /// When the last of them is applied.
    var lastCommit = Moment.zero
}

extension SwarmWorld {
    /// Starts the only manager.
    func startManager() {
        let manager = managers[0]
        manager.boot += 1
        checks.steadySince = now
        manager.told = manager.store.state.applied
        manager.leader = Leader(
            manager.store.state,
            time: time(of: manager.machine),
            at: now,
            seed: generator.next()
        )
        manager.dispatch = Dispatch(log: nil, seed: generator.next())
        tell(.applied(manager.store.state, nil, isLeading: true), manager)
        work(manager)
    }

    /// Kills it: the log keeps the first of the entries that were on their way.
    func stopManager() {
        let manager = managers[0]
        manager.boot += 1
        checks.steadySince = nil
        manager.leader = nil
        manager.dispatch = nil
        for entry in manager.log.entries.prefix(Int(generator.below(3))) { apply(entry) }
        manager.log.entries = []
        for id in links.open.keys.sorted() { closeManagerSide(id, "connection reset by peer") }
    }

    func propose(_ entry: ModelLog.Entry) {
        let manager = managers[0]
        manager.log.entries.append(entry)
        let delay = 1 + generator.within(0...10)
        manager.log.lastCommit = max(manager.log.lastCommit, now.advanced(milliseconds: delay))
        schedule(.commit(boot: manager.boot), at: manager.log.lastCommit)
    }

    func commit() {
        let manager = managers[0]
        if manager.log.entries.isEmpty { return }
        let entry = manager.log.entries.removeFirst()
        // A refused entry is not in the log; an unanswered one may be.
        let isUnknown = generator.isLucky(percent: 2)
        if case .dispatch(let number) = entry.origin, isUnknown {
            if generator.isLucky(percent: 50) { apply(entry) }
            report(manager)
            return tell(.proposed(number, isApplied: false), manager)
        }
        apply(entry)
        report(manager)
        switch entry.origin {
        case .leader: manager.leader?.handle(.settled, at: now)
        case .dispatch(let number): tell(.proposed(number, isApplied: true), manager)
        case .user, .request, .step, .chore, .transfer: break
        }
        work(manager)
    }

    private func apply(_ entry: ModelLog.Entry) {
        let version = Version(state.applied.raw + 1)
        _ = apply(entry.commands, at: Stamp(version: version, time: entry.time), by: managers[0])
    }
}
