import Base

/// Which manager a node tries next, when, and for how long.
struct ManagerSearch {
    /// How an attempt or a connection ended.
    enum End {
        case unreached
        case refused
        /// The manager knows of none that leads.
        case leaderless
        /// There was a session.
        case lost
    }

    /// The best first.
    private(set) var managers: [String]
    /// Attempts in a row that reached no manager, and connections in a row without a session.
    private var unreached = 0
    private var refused = 0
    /// Managers that were followed to another one since the last pause.
    private var hops = 0
    /// Managers that did not answer since the last session.
    private var silent: [String: Moment] = [:]
    private var began = Moment.zero
    /// Since when attempts have not reached each manager, and the last session's has been silent.
    private var missed: [String: Moment] = [:]
    private var quietSince: [String: Moment] = [:]
    /// The manager through which the best one is tried.
    private(set) var relay: String?
    var generator: SeededGenerator

    init(_ managers: [String], seed: UInt64) {
        self.managers = managers
        generator = SeededGenerator(seed: seed)
    }

    var best: String? { managers.first }

    /// Begins an attempt, and returns when the next one takes its place.
    mutating func begin(at now: Moment) -> Moment {
        began = now
        return now.advanced(milliseconds: NodeSession.Rules.reachMilliseconds)
    }

    mutating func reach() {
        unreached = 0
        if relay == nil, let best { (missed[best], quietSince[best]) = (nil, nil) }
    }

    /// The manager of the session has not answered since then.
    mutating func noteSilence(since: Moment) { if let best { quietSince[best] = since } }

    /// Takes over the managers that the current one names; that one stays the best.
    mutating func welcome(_ others: [String]) {
        refused = 0
        hops = 0
        (silent, missed, quietSince) = ([:], [:], [:])
        managers = managers.prefix(1) + others.filter { $0 != best }
    }

    /// Makes a manager the best one, as the operator says.
    mutating func prefer(_ manager: String) {
        (refused, relay) = (0, nil)
        managers = [manager] + managers.filter { $0 != manager }
    }

    /// Makes the manager that leads the best one, as the current one says.
    ///
    /// False if the node should pause before its next attempt: others name a manager that has died
    /// until they have elected a new one.
    mutating func follow(_ leader: String, at now: Moment) -> Bool {
        let since = missed[leader].map { min($0, quietSince[leader] ?? $0) }
        let isCutOff =
            relay == nil
            && since.map { $0.advanced(milliseconds: NodeSession.Rules.detourMilliseconds) <= now }
                == true
        guard !leader.isEmpty, isCutOff || (silent[leader] ?? .zero) <= now, let last = best,
            last != leader,
            hops < NodeSession.Rules.hopsMax
        else { return false }
        hops += 1
        relay = isCutOff ? last : nil
        managers = [leader] + managers.dropFirst().filter { $0 != leader } + [last]
        return true
    }

    /// Notes the end of an attempt or a connection, and returns when the next attempt is due.
    mutating func fail(_ end: End, at now: Moment) -> Moment {
        hops = 0
        // The next attempts go straight again, and a relay that has failed is no refusal of the node.
        let isDetour = relay.take() != nil
        let end = isDetour && end == .refused ? .leaderless : end
        if isDetour, end != .unreached, let best { (missed[best], quietSince[best]) = (nil, nil) }
        if end == .unreached, let best {
            silent[best] = now.advanced(milliseconds: NodeSession.Rules.leaderlessMax)
            missed[best] = missed[best] ?? now
        }
        // The manager of the last session is asked first, as it most likely still leads.
        if end != .lost, !managers.isEmpty { managers.append(managers.removeFirst()) }
        if end != .unreached {
            refused += 1
            let rules = NodeSession.Rules.self
            let max = end == .leaderless ? rules.leaderlessMax : rules.pauseMax
            // An attempt that has waited in vain has paused already, and a paused leader may be back.
            let start = end == .lost ? now : began
            return Swift.max(now, start.advanced(milliseconds: pause(refused, max: max)))
        }
        unreached += 1
        let pause = pause(unreached, max: NodeSession.Rules.reachMilliseconds)
        return max(now, began.advanced(milliseconds: pause))
    }

    /// A random time, so that the nodes of a swarm do not come at once.
    private mutating func pause(_ failures: Int, max: UInt64) -> UInt64 {
        let pause = min(NodeSession.Rules.pauseMin << UInt64(min(failures - 1, 10)), max)
        return pause / 2 + UInt64(generator.below(UInt32(pause / 2 + 1)))
    }
}
