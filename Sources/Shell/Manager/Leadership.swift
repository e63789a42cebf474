import Base
import ClusterWire
package import LinuxSystem
package import Raft
package import SwarmCore
import Synchronization

/// The result of a proposed entry, for the leader's work.
package enum ProposalEnd: Hashable, Sendable {
    /// The entry was applied here, or never will be.
    case settled
    /// The log did not accept the entry.
    case postponed
}

/// Proposes an entry to the cluster.
///
/// The caller connects this to the consensus. `end` is called after the state that includes the
/// entry was passed on.
package typealias ProposeEntry =
    @Sendable (_ entry: [UInt8], _ end: @escaping @Sendable (ProposalEnd) -> Void) -> Void

/// A manager's part in leading the cluster: a thread that plans while this manager leads, and the
/// clock for commands.
///
/// It receives states as they are applied, and proposes through a closure, because shells do not
/// depend on each other.
package final class Leadership: Sendable {
    private let inbox: LeaderInbox
    private let clock = LeaderClock()
    private let thread = Mutex<PinnedThread?>(nil)

    package init() throws(SystemError) { inbox = try LeaderInbox() }

    /// Call it after each applied entry, and when a leadership begins or ends; `leaderTerm` as in
    /// `RaftWatch`.
    ///
    /// `isAlone`: whether this manager is the only voter.
    package func handle(_ store: ClusterStore, leaderTerm: Term?, isAlone: Bool = true) {
        let wasAlone = clock.note(store.state, isAlone: isAlone, isLeading: leaderTerm != nil)
        inbox.handle(store, leaderTerm)
        if isAlone, !wasAlone { inbox.reported(.calendar(.now)) }
    }

    /// Passes on a node's heartbeat, which counts only if this manager leads.
    package func received(_ node: NodeID) { inbox.reported(.received(node)) }

    /// Passes on that a node opened a session from an address.
    package func registered(_ node: NodeID, from address: String) {
        inbox.reported(.registered(node, address: address))
    }

    /// Passes on that a node's session ended.
    package func lost(_ node: NodeID) { inbox.reported(.lost(node)) }

    /// Passes on that a node leaves the swarm.
    package func left(_ node: NodeID) { inbox.reported(.left(node)) }

    /// Starts the leader's thread; `node` is the node that it runs on.
    package func start(
        on node: NodeID? = nil,
        _ propose: @escaping ProposeEntry
    ) throws(SystemError) {
        let loop = Mutex<LeaderLoop?>(try LeaderLoop(on: node, inbox, clock, propose))
        let started = try PinnedThread(name: "waggle-leader") {
            loop.withLock { $0.take() }?.run()
        }
        thread.withLock { $0 = started }
    }

    /// Stops the leader's thread and waits for its end.
    package func stop() {
        inbox.stop()
        thread.withLock { $0.take() }?.join()
    }

    /// The swarm's time, as far as this manager knows it.
    package var time: Timestamp { clock.time }

    /// Lets the swarm's calendar follow this machine's clock, if no other manager votes.
    package func followOwnClock() {
        if clock.known.isAlone { inbox.reported(.calendar(.now)) }
    }

    /// An entry without commands, which tells the leader this machine's calendar.
    package static var calendarEntry: [UInt8] { CommandBatch([], at: .now).wireBytes }

    /// Encodes commands of another component as an entry with the swarm's time.
    ///
    /// `isForwarded`: whether another manager sent it, with a time that it has reached.
    ///
    /// Throws: `Halt` for commands that this build cannot apply: in the log they would stop every
    /// manager.
    package func entry(for bytes: [UInt8], isForwarded: Bool = false) throws(Halt) -> [UInt8] {
        var batch = try CommandBatch.read(bytes)
        for case .raiseRules(let version) in batch.commands where version > .newest {
            throw .rules(version, newest: .newest)
        }
        let time = clock.time
        if isForwarded,
            let agreed = clock.known.agreed(.now, batch.time, isDate: batch.isDate, at: time)
        {
            inbox.reported(.calendar(agreed))
        }
        batch.time = time
        return batch.wireBytes
    }
}

extension Timestamp {
    /// The calendar time of this machine.
    package static var now: Timestamp {
        let (seconds, nanoseconds) = Clock.unixTime()
        return Timestamp(nanoseconds: seconds * 1_000_000_000 + Int64(nanoseconds))
    }
}

/// The clock for commands.
///
/// In a leader term it is that term's clock, so that delays are measured by the clock that started
/// them.
final class LeaderClock: Sendable {
    private struct State {
        var leaderTerm: ClusterClock?
        var known = SwarmTime()
    }

    private let state = Mutex(State())

    var time: Timestamp {
        let now = Clock.now()
        return state.withLock { state in
            state.leaderTerm?.time(at: now) ?? state.known.time(calendar: .now, at: now)
        }
    }

    var known: SwarmTime { state.withLock { $0.known } }

    /// Returns whether the manager was alone before.
    func note(_ applied: ClusterState, isAlone: Bool, isLeading: Bool) -> Bool {
        state.withLock { state in
            defer {
                state.known.note(applied, isAlone: isAlone, isLeading: isLeading, at: Clock.now())
            }
            return state.known.isAlone
        }
    }

    func follow(_ clock: ClusterClock?) { state.withLock { $0.leaderTerm = clock } }
}
