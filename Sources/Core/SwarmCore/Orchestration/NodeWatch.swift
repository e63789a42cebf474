import Base

/// Tracks which nodes are up by their connections and heartbeats.
///
/// A node is disconnected soon after its connection ended: it gets no new tasks, and keeps those
/// that it has. It is down after three periods without a heartbeat, and ready once one arrives.
/// Only the leader receives heartbeats, and they are not part of the state, so a new leader gives
/// each node twice the usual time.
///
/// Only the time in which the leader ran counts. It wakes five times in each period, and its own
/// clock stands still for as long as it is late.
struct NodeWatch: Sendable {
    static let periodDefault = Duration.seconds(5)
    /// With less, a busy node would be down; Docker adds as much to each period.
    private static let periodMin = Duration.milliseconds(500)
    /// Periods without a heartbeat after which a node is down.
    static let periodsMax = 3
    /// Milliseconds in which a node may open a new connection after its last one ended.
    private static let returnMilliseconds: UInt64 = 2_000

    /// What becomes of a node that is not heard of again.
    private struct Limit {
        /// When it is disconnected; nil while its connection lasts.
        var disconnected: Moment?
        var down: Moment

        /// For a node that has not come to this leader yet.
        init(in state: ClusterState, at now: Moment) {
            let period = NodeWatch.period(state)
            disconnected = now.advanced(by: period * 2).advanced(milliseconds: returnMilliseconds)
            down = now.advanced(by: period * (periodsMax * 2))
        }

        init(down: Moment) { self.down = down }

        var next: Moment { min(disconnected ?? down, down) }
    }

    private var limits: SortedMap<NodeID, Limit> = SortedMap()
    /// Nodes that sent a heartbeat but are not ready in the state, or have a new address.
    private var arrivals: SortedMap<NodeID, String?> = SortedMap()
    private var departures: SortedSet<NodeID> = SortedSet()
    /// The leader's node, which is evidently not down.
    private let own: NodeID?
    /// The time in which the leader ran; limits are in this time.
    private var now: Moment
    /// The nanoseconds by which that time is behind the machine's.
    private var missed: UInt64 = 0
    /// No limit is before this time.
    private var earliest: Moment
    /// When the leader has to show next that it runs.
    private(set) var nextPulse: Moment

    /// When the next limit may end.
    var nextLook: Moment {
        let (sum, overflow) = earliest.nanoseconds.addingReportingOverflow(missed)
        return overflow ? .distantFuture : Moment(nanoseconds: sum)
    }

    /// Whether a node's status must be updated at once.
    var hasNews: Bool { !arrivals.isEmpty || !departures.isEmpty }

    init(own: NodeID?, at now: Moment) {
        self.own = own
        self.now = now
        earliest = now
        nextPulse = now
    }

    /// The leader runs; call it before anything else that happens at `moment`.
    mutating func run(at moment: Moment, in state: ClusterState) {
        let isDue = nextPulse <= moment
        if isDue { missed += moment.nanoseconds - nextPulse.nanoseconds }
        // A period that has become shorter counts at once.
        let pulse = moment.advanced(by: Self.period(state) / 5)
        if isDue || pulse < nextPulse { nextPulse = pulse }
        now = max(now, Moment(nanoseconds: moment.nanoseconds - min(missed, moment.nanoseconds)))
    }

    /// `address`: the address that the node registered from; nil for a heartbeat.
    mutating func receive(_ id: NodeID, address: String?, in state: ClusterState) {
        guard let node = state.find(id)?.value else { return }
        let down = now.advanced(by: Self.grace(state))
        limits[id] = Limit(down: down)
        earliest = min(earliest, down)
        departures.remove(id)
        let isKnown =
            node.status.state == .ready && address ?? node.status.address == node.status.address
        if !isKnown, address != nil || !arrivals.contains(id) { arrivals[id] = address }
    }

    /// The node's connection ended, and it has opened no other one.
    mutating func lose(_ id: NodeID) {
        let limit = now.advanced(milliseconds: Self.returnMilliseconds)
        limits[id]?.disconnected = limit
        earliest = min(earliest, limit)
    }

    /// The node announced that it leaves.
    mutating func leave(_ id: NodeID) {
        arrivals[id] = nil
        departures.insert(id)
    }

    /// The time between two heartbeats of a node, which the leader tells it.
    static func period(_ state: ClusterState) -> Duration {
        let period = state.cluster?.value.spec.heartbeatPeriod ?? .zero
        return period > .zero ? max(period, periodMin) : periodDefault
    }

    private static func grace(_ state: ClusterState) -> Duration { period(state) * periodsMax }

    mutating func proposals(for state: ClusterState) -> [Command] {
        var commands: [Command] = []
        for (id, address) in arrivals {
            guard let status = state.find(id)?.value.status,
                status.state != .ready || address.map({ $0 != status.address }) ?? false
            else {
                arrivals[id] = nil
                continue
            }
            var new = Node.Status()
            new.state = .ready
            new.address = address ?? status.address
            commands.append(.setNodeStatus(id, new))
        }
        for (id, _) in departures {
            if let down = Self.change(state.find(id)?.value, to: .down, "it left") {
                commands.append(down)
            } else {
                departures.remove(id)
            }
        }
        if earliest <= now { commands += silent(state) }
        return commands
    }

    private mutating func silent(_ state: ClusterState) -> [Command] {
        let seconds = Self.grace(state).components.seconds
        var commands: [Command] = []
        var kept: SortedMap<NodeID, Limit> = SortedMap()
        earliest = now.advanced(by: Self.grace(state))
        for (id, node) in state.nodes where node.value.status.state != .down {
            var limit = limits[id] ?? Limit(in: state, at: now)
            if id == own { limit.down = .distantFuture }
            if limit.down <= now {
                let why = "no heartbeat for \(seconds) s"
                if let down = Self.change(node.value, to: .down, why) { commands.append(down) }
            } else if let disconnected = limit.disconnected, disconnected <= now {
                limit.disconnected = nil
                let why = "its connection to the managers was closed"
                if node.value.status.state == .ready,
                    let command = Self.change(node.value, to: .disconnected, why)
                {
                    commands.append(command)
                }
            }
            kept[id] = limit
            if limit.next > now { earliest = min(earliest, limit.next) }
        }
        limits = kept
        return commands
    }

    private static func change(
        _ node: Node?,
        to state: Node.State,
        _ why: String
    ) -> Command? {
        guard let node, node.status.state != state else { return nil }
        var status = Node.Status()
        status.state = state
        status.message = why
        status.address = node.status.address
        return .setNodeStatus(node.id, status)
    }
}

extension Moment {
    func advanced(by duration: Duration) -> Moment {
        let (seconds, attoseconds) = duration.components
        return advanced(
            milliseconds: UInt64(clamping: seconds) * 1000
                + UInt64(clamping: attoseconds / 1_000_000_000_000_000)
        )
    }
}
