import Base
import DequeModule

/// The cluster state with its recent changes, for watches.
///
/// One owner applies commands. Readers take `state`, a value, and then ask for the changes since
/// its version. The store keeps up to `historyMax` changes. A watcher that is further behind must
/// read the whole state again, and never gets partial changes.
package struct ClusterStore: Sendable {
    /// The number of changes kept for watchers: those of a cluster of 1,000 tasks in its first
    /// minute.
    package static let historyMax = 16_384

    package private(set) var state: ClusterState
    private var history: Deque<(version: Version, changes: [Change])> = []
    /// The number of changes in the history.
    private var historyCount = 0
    /// All changes after this version are in the history.
    private var floor: Version
    private let historyMax: Int

    package init(_ state: ClusterState = ClusterState(), historyMax: Int = ClusterStore.historyMax)
    {
        self.state = state
        self.historyMax = historyMax
        floor = state.applied
    }

    /// Applies one log entry.
    ///
    /// Entries come in order, each once.
    ///
    /// Throws: `Halt` if this build cannot apply the command; the replica must stop.
    package mutating func apply(_ command: Command, at stamp: Stamp) throws(Halt) -> Outcome {
        checkOrder(stamp)
        let outcome = try state.apply(command, at: stamp)
        if case .applied(let changes) = outcome { remember(Array(changes), stamp.version) }
        return outcome
    }

    /// Applies an entry of several commands, one after another, and returns the outcome of each.
    ///
    /// Each command is applied or rejected on its own; a rejected one does not affect the others.
    /// All objects they write get the entry's version, which is unknown when the commands are
    /// created. So if two commands of an entry update the same object and name its version, the
    /// second is rejected, and a task cannot be created from a spec in the same entry. Readers and
    /// watchers see entries as a whole, never a state between two commands.
    ///
    /// Throws: `Halt` if this build cannot apply one of the commands; then nothing was applied,
    /// and the replica must stop.
    package mutating func apply(
        _ commands: [Command],
        at stamp: Stamp
    ) throws(Halt) -> [Outcome] {
        checkOrder(stamp)
        let (outcomes, changes) = try state.apply(commands, at: stamp)
        remember(changes, stamp.version)
        return outcomes
    }

    /// Applies an entry of a client's request, and returns its results.
    ///
    /// A request that was applied before changes nothing and gets its first results. Nil is for
    /// commands that may be applied twice without harm, such as the leader's proposals.
    ///
    /// Throws: as for several commands.
    package mutating func apply(
        _ commands: [Command],
        of request: RequestID?,
        at stamp: Stamp
    ) throws(Halt) -> CommandResults {
        if let request, let first = state.requests.results(of: request) {
            _ = try apply([], at: stamp)
            return first
        }
        let results = CommandResults(try apply(commands, at: stamp), at: stamp.version)
        if let request { state.remember(request, results, at: stamp.time) }
        return results
    }

    /// Returns the changes after `version`, whose entry the watcher has seen completely.
    package func changes(after version: Version) -> WatchResult {
        guard version >= floor else { return .tooFarBehind }
        let low = history.partitioningIndex { $0.version > version }
        let news =
            low + 1 == history.count ? history[low].changes : history[low...].flatMap(\.changes)
        return .changes(news, through: state.applied)
    }

    private func checkOrder(_ stamp: Stamp) {
        precondition(
            stamp.version > state.applied,
            "entry \(stamp.version.raw) after \(state.applied.raw)"
        )
    }

    /// The history drops whole entries, never a part of one.
    private mutating func remember(_ changes: [Change], _ version: Version) {
        if changes.isEmpty { return }
        history.append((version, changes))
        historyCount += changes.count
        while historyCount > historyMax, let first = history.popFirst() {
            historyCount -= first.changes.count
            floor = first.version
        }
    }
}
