package import Base

/// One run of a node's daemon, as gossip knows it.
package struct ZoneMember: Hashable, Sendable {
    let address: IPAddress
    /// Higher for a later run.
    let boot: UInt64
    let note: GossipNote
    /// Whether it is dead, has left, or is suspected by several.
    package var isGone = false
    /// Since when it is suspected.
    package var suspectedAt: Moment?
    /// When it said that its daemon stops.
    package var stoppedAt: Moment?

    /// A member that is alive.
    package init(address: IPAddress, boot: UInt64, note: GossipNote) {
        (self.address, self.boot, self.note) = (address, boot, note)
    }

    var isReached: Bool { !isGone && suspectedAt == nil && stoppedAt == nil }
}

/// Decides which nodes the zone lists, and remembers those that it has just lost.
struct ZoneMembers: Sendable {
    /// The kernel serves the ports while the daemon restarts.
    private static let restartMilliseconds: UInt64 = 30_000
    /// A member that is alive refutes a suspicion sooner.
    private static let suspectMilliseconds: UInt64 = 1_500
    private static let memoryMilliseconds: UInt64 = 30_000

    private struct Known {
        var note: GossipNote
        var lostAt: Moment?
        /// Until then the note of its last run stands for a daemon that starts.
        var heldUntil: Moment?
    }

    /// The latest run at each address.
    private var runs: [ZoneMember] = []
    private var known: [IPAddress: Known] = [:]
    /// When `review` has another result.
    private(set) var nextReview = Moment.distantFuture

    var reached: Set<IPAddress> { Set(runs.filter(\.isReached).map(\.address)) }

    mutating func take(_ members: [ZoneMember]) {
        var seen: Set<IPAddress> = []
        runs = members.sorted { ($0.isReached ? 1 : 0, $0.boot) > ($1.isReached ? 1 : 0, $1.boot) }
            .filter { seen.insert($0.address).inserted }
    }

    mutating func review(at now: Moment) {
        var next = Moment.distantFuture
        func isAhead(_ end: Moment) -> Bool {
            if end > now { next = min(next, end) }
            return end > now
        }
        let old = known
        known = old.compactMapValues {
            let lostAt = $0.lostAt ?? now
            return now.milliseconds(since: lostAt) > Self.memoryMilliseconds
                ? nil : Known(note: $0.note, lostAt: lostAt)
        }
        for run in runs {
            if let stop = run.stoppedAt, run.note.ports != nil {
                guard isAhead(stop.advanced(milliseconds: Self.restartMilliseconds)) else {
                    continue
                }
            } else {
                let end = run.suspectedAt?.advanced(milliseconds: Self.suspectMilliseconds)
                guard !run.isGone, isAhead(end ?? .distantFuture) else { continue }
            }
            var new = Known(note: run.note)
            if run.note.ports == .starting, let last = old[run.address], last.lostAt == nil {
                let end = last.heldUntil ?? now.advanced(milliseconds: Self.restartMilliseconds)
                if isAhead(end) { new.note.ports = last.note.ports }
                new.heldUntil = end
            }
            known[run.address] = new
        }
        nextReview = next
    }

    /// When a node was last lost.
    var lastLoss: Moment? { known.compactMapValues(\.lostAt).values.max() }

    /// The notes of the listed nodes, and of those that were lost at a time for which `includes` holds.
    func notes(includes: (Moment) -> Bool = { _ in false }) -> [IPAddress: GossipNote] {
        known.compactMapValues { $0.lostAt.map(includes) ?? true ? $0.note : nil }
    }
}
