import Gossip

/// A cluster of up to 100,000 nodes in one value: the rules of `Membership` without its tables.
///
/// By default every node considers every other alive, and only differences are stored. A member
/// about which nodes disagree or send broadcasts is a *subject*: it has one `CompactView` per
/// node, and its place is free again when all nodes agree. Probe rounds are permutations instead
/// of lists. Probes of healthy members, gossip and push/pulls happen one by one as in
/// `GossipWorld`, but the answer to a message is computed when the message is sent, for the time
/// at which it would arrive. Suspicion timeouts, numbers of transmissions and lengths come from
/// the engine's own functions.
///
/// Left out: members that join or are forgotten, blocked nodes, partitions, and rejoining lost
/// members. `Equivalence` compares it with `GossipWorld`.
struct CompactWorld: ~Copyable {
    static let start = GossipWorld.start
    /// The place of a node that is not a subject.
    static let none = UInt16.max
    /// The engine's limit of probes outside the round.
    static let extraProbesMax = 16

    enum Kind: UInt8 {
        case probe, gossip, hurry, suspicion, pushPull, pushPullAsked, timeout, probeEnd, nack,
            lostNack
        case fault, second
    }

    private(set) var episode: Episode
    private(set) var nodes: Int
    private(set) var rules: CompactRules
    private(set) var lengths: CompactLengths
    private(set) var order: RoundOrder
    private(set) var end: UInt64
    var generator: FastGenerator
    var now = CompactWorld.start
    var queue = EventQueue(start: CompactWorld.start)
    var loss = Millionths.none

    var members: [CompactNode]
    /// The place of each node among the subjects.
    var placeOf: [UInt16]
    var subjects: [Subject] = []
    /// By `place * nodes + node`.
    var views: [CompactView] = []
    /// Pending broadcasts: a bit for each place, in `words` words for each node.
    var broadcasting: [UInt64]
    private(set) var words: Int
    var probes = Pool<SlowProbe>()

    // Reused buffers, so that a datagram allocates no memory.
    var sent: [UInt16] = []
    var listeners: [UInt32] = []
    /// Accusations to check after the current event.
    var questions: [(node: Int, target: Int, isAccused: Bool)] = []

    // Observed state.
    var seen = Observations()
    var faults = FaultCounts()
    var crashCases: [CrashCase] = []
    var broadcastCases: [BroadcastCase] = []
    /// Since when a node considers a live member degraded, by `node * nodes + member`.
    var degradedSince: [Int: UInt64] = [:]
    var liveCount: Int
    var begunAt = CompactWorld.start
    var bytesThisSecond: UInt64 = 0
    /// Pings of dead members that are due, in thousandths.
    var knocks = 0

    init(_ episode: Episode, _ preset: Preset) {
        precondition(
            episode.nodes <= SimulatedName.nodesMax && episode.beginning == .formed
                && episode.milliseconds * CompactRules.millisecond <= CompactView.longest,
            "an episode that a compact gossip cluster does not play"
        )
        self.episode = episode
        nodes = episode.nodes
        rules = CompactRules(preset.rules, nodes: episode.nodes)
        var followed = 0
        for entry in episode.faults {
            if case .loss = entry.fault { continue }
            followed += 1
        }
        // Room for every subject of the episode, and for members that are accused by mistake.
        words = 1 + (followed + 63) / 64
        lengths = CompactLengths(
            nodes: episode.nodes,
            startsHigh: preset.startsHigh,
            meta: episode.isQuiet ? Array(repeating: 0, count: 8) : []
        )
        order = RoundOrder(count: episode.nodes)
        end = Self.start + episode.milliseconds * CompactRules.millisecond
        generator = FastGenerator(seed: Chance(seed: episode.seed).draw(.engine, 0))
        members = Array(repeating: CompactNode(), count: episode.nodes)
        placeOf = Array(repeating: Self.none, count: episode.nodes)
        broadcasting = Array(repeating: 0, count: episode.nodes * words)
        liveCount = episode.nodes
        begin()
    }

    /// Runs the episode to its end and returns the measurements.
    consuming func run() -> (seen: Observations, faults: FaultCounts) {
        while let event = queue.next(until: end) {
            now = event.time
            seen.events += 1
            happen(event)
            while !questions.isEmpty { lookInto() }
        }
        now = end
        finish()
        return (seen, faults)
    }

    private mutating func begin() {
        for (index, entry) in episode.faults.enumerated() {
            let at = Self.start + entry.at * CompactRules.millisecond
            queue.schedule(Kind.fault.rawValue, at: at, node: 0, payload: UInt32(index))
        }
        schedule(.second, at: Self.start + 1_000_000_000, node: 0)
        for node in 0..<nodes {
            members[node].key = generator.next()
            let beats = Int(rules.gossipInterval / CompactRules.millisecond)
            members[node].gossipPhase = UInt16(generator.below(beats))
            guard !episode.isQuiet else { continue }
            let turns = Int(rules.probeInterval / CompactRules.millisecond)
            let turn = UInt64(generator.below(turns)) * CompactRules.millisecond
            members[node].probeAt = Self.start + turn
            schedule(.probe, at: Self.start + turn, node: node)
            let round = UInt64(generator.below(Int(rules.pushPullFirst))) * CompactRules.millisecond
            schedule(.pushPull, at: Self.start + round, node: node)
        }
    }

    @inline(__always)
    mutating func schedule(_ kind: Kind, at time: UInt64, node: Int, payload: Int = 0) {
        guard time <= end else { return }
        queue.schedule(
            kind.rawValue,
            at: time,
            node: UInt32(truncatingIfNeeded: node),
            payload: UInt32(truncatingIfNeeded: payload)
        )
    }

    private mutating func happen(_ event: Event) {
        let node = Int(event.node)
        let payload = Int(event.payload)
        switch Kind(rawValue: event.kind) {
        case .probe: takeTurn(node)
        case .gossip: gossip(node)
        case .hurry: broadcastSome(node)
        case .suspicion: judge(node, place: payload)
        case .pushPull: openPushPull(node)
        case .pushPullAsked: pushPull(payload, with: node)
        case .timeout: askOthers(UInt32(payload))
        case .probeEnd: endProbe(UInt32(payload))
        case .nack: sendNack(node, to: payload, isLost: false)
        case .lostNack: sendNack(node, to: payload, isLost: true)
        case .fault: suffer(episode.faults[payload].fault)
        case .second: lookAround()
        case nil: preconditionFailure("an event of kind \(event.kind)")
        }
    }

    // MARK: Subjects

    @inline(__always)
    func index(_ place: Int, _ node: Int) -> Int { place * nodes + node }

    /// The place of a member among the subjects.
    ///
    /// Assigns a free one if the member has none.
    mutating func place(for node: Int) -> Int {
        if placeOf[node] != Self.none { return Int(placeOf[node]) }
        let place = subjects.firstIndex { $0.node == .max } ?? subjects.count
        if place == subjects.count {
            precondition(place < 64 * words, "more than \(place) members are spoken of at a time")
            subjects.append(Subject())
            views.append(contentsOf: repeatElement(CompactView(), count: nodes))
        } else {
            for view in index(place, 0)..<index(place + 1, 0) { views[view] = CompactView() }
        }
        subjects[place] = Subject(node: node)
        placeOf[node] = UInt16(place)
        return place
    }

    /// The place of an accuser among those of a subject.
    mutating func accuser(_ node: Int, in place: Int) -> UInt16 {
        if let known = subjects[place].accusers.firstIndex(of: UInt32(node)) {
            return UInt16(known)
        }
        let number = subjects[place].accusers.count
        precondition(number < Int(CompactView.nobody), "\(number) accusers of one member")
        subjects[place].accusers.append(UInt32(node))
        return UInt16(number)
    }

    /// Frees the place of a member on which all nodes agree again and about which none sends
    /// broadcasts.
    mutating func settle(_ place: Int) {
        let node = subjects[place].node
        guard node != .max, subjects[place].broadcasting == 0, subjects[place].crash == nil else {
            return
        }
        let own = views[index(place, node)].incarnation
        for other in 0..<nodes where !members[other].isGone {
            let view = views[index(place, other)]
            guard view.state == .alive, view.incarnation == own, !view.isDegraded, !view.isDoubted,
                !view.isProbed
            else { return }
        }
        finishBroadcast(of: place)
        placeOf[node] = Self.none
        subjects[place].node = .max
    }
}
