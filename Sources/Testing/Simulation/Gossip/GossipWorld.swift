import Base
import BasicContainers
import Gossip
import GossipWire

/// A whole cluster in one value: one production engine per node, on a simulated network, in
/// virtual time.
///
/// Messages travel as values with the lengths of their encoding; `Packing` encodes and decodes a
/// sample of them. One thread, no clock, no floating point: an episode and a set of rules give
/// the same measurements on every run. Network faults do not depend on the rules, so that sets of
/// rules are compared under the same faults.
struct GossipWorld: ~Copyable {
    /// Virtual time starts at one hour, so that no time is near zero.
    static let start: UInt64 = 3_600_000_000_000
    /// The time that a resumed node needs for each queued datagram, for each message in it, and
    /// for each of its bytes.
    static let datagramNanoseconds: UInt64 = 20_000
    static let messageNanoseconds: UInt64 = 2000
    static let byteNanoseconds: UInt64 = 50
    /// One gigabit per second.
    static let nanosecondsPerByte: UInt64 = 8

    enum Kind: UInt8 {
        case wake, parcel, streamAsked, streamAnswered, streamFailed, streamTimeout, fault, read
        case second
    }

    /// A datagram in transit.
    struct Parcel: Sendable {
        let from: Int
        let messages: [GossipMessage]
        let candidates: [BroadcastQueue.Item]
        let taken: Int
        let bytes: Int
    }

    private var layout = PassedByAddress()
    private(set) var episode: Episode
    private(set) var preset: Preset
    private(set) var rules: MembershipRules
    private(set) var chance: Chance
    private(set) var nodes: Int
    /// When the run may end, and when it must.
    private(set) var enough: UInt64
    private(set) var end: UInt64
    var now = GossipWorld.start
    var queue = EventQueue(start: GossipWorld.start)
    var hosts: UniqueArray<Host>
    var names: [NodeName]
    private(set) var addresses: [PeerAddress]
    var parcels = Pool<Parcel>()
    var streams = Pool<StreamRecord>()
    var streamSerial: UInt32 = 0
    var weather: Weather
    var packing = Packing()
    var faults: FaultCounts
    var seen = Observations()

    // Observed state.
    private(set) var isDegraded: [Bool]
    var crashCaseOf: [Int]
    var crashCases: [CrashCase] = []
    var broadcastCaseOf: [Int]
    var broadcastCases: [BroadcastCase] = []
    /// Since when a node considers a member degraded, by `node * nodes + member`.
    var degradedSince: [Int: UInt64] = [:]
    var wellSince: [UInt64]
    var runningSince: [UInt64]
    var incarnations: [UInt32]
    var liveCount = 0
    var begunAt = GossipWorld.start
    /// Whether the cluster was ever whole after the last fault, and whether it was at the last
    /// check.
    var isViewFull = false
    var isStillFull = false
    var isOver: Bool {
        // A death may be declared long after its cause. The cluster must heal from that, too.
        episode.stopsWhenFull ? isViewFull : isStillFull && now > enough
    }
    var sizesSeen: [Bool]
    var bytesThisSecond: UInt64 = 0

    init(_ episode: Episode, _ preset: Preset) {
        self.episode = episode
        self.preset = preset
        let nodes = episode.nodes
        self.nodes = nodes
        var rules = preset.rules
        if episode.isQuiet {
            // Fifty days: the first probe and the first push/pull fall anywhere in them.
            rules.probeInterval = 4_294_967_295
            rules.pushPullInterval = 4_294_967_295
        }
        self.rules = rules
        chance = Chance(seed: episode.seed)
        // Only runs that watch the member tables notice that the cluster is whole.
        let heals = episode.watchesViews && preset.rules.extensions.contains(.rejoin)
        let grace = heals ? episode.graceMilliseconds : 0
        enough = Self.start + episode.milliseconds * 1_000_000
        end = enough + grace * 1_000_000
        names = (0..<nodes).map { SimulatedName.name($0) }
        addresses = (0..<nodes).map { SimulatedName.address($0) }
        weather = Weather(nodes: nodes, chance: chance)
        faults = FaultCounts()
        isDegraded = (0..<nodes).map { episode.degraded.contains($0) }
        crashCaseOf = Array(repeating: -1, count: nodes)
        broadcastCaseOf = Array(repeating: -1, count: nodes)
        wellSince = Array(repeating: Self.start, count: nodes)
        runningSince = Array(repeating: Self.start, count: nodes)
        incarnations = Array(repeating: 0, count: nodes * nodes)
        sizesSeen = Array(repeating: false, count: nodes + 1)
        hosts = UniqueArray(minimumCapacity: nodes)
        for node in 0..<nodes {
            let first = firstIncarnation(wallClockAhead: 0)
            var host = Host(engine: makeEngine(node, start: 0, identity: 0, first))
            host.firstIncarnation = first
            hosts.append(host)
        }
        begin()
    }

    /// Runs the episode to its end and returns the measurements.
    consuming func run() -> (seen: Observations, faults: FaultCounts) {
        while let event = queue.next(until: end) {
            now = event.time
            seen.events += 1
            happen(event)
            if isOver { break }
        }
        if !isOver { now = end }
        finish()
        return (seen, faults)
    }

    func moment(of node: Int) -> Moment {
        Moment(nanoseconds: now + hosts[node].clockAhead)
    }

    /// Seconds since 2020 by the machine's wall clock, as in a real node, or 1 as in memberlist.
    private func firstIncarnation(wallClockAhead: Int64) -> UInt32 {
        guard preset.startsHigh else { return 1 }
        return UInt32(218_000_000 + Int64(now / 1_000_000_000) + wallClockAhead)
    }

    private func makeEngine(
        _ node: Int,
        start: UInt32,
        identity: Int,
        _ first: UInt32
    ) -> Membership {
        let address = addresses[node]
        return Membership(
            own: Alive(
                node: SimulatedName.name(node, identity: identity),
                incarnation: Incarnation(first),
                address: AddressBytes(address.address),
                port: address.port,
                meta: [],
                versions: rules.extensions.contains(.referral) ? .agreeing : .networkDB
            ),
            rules: rules,
            seed: chance.draw(.engine, UInt64(node), UInt64(start)),
            encode: { $0.bytes },
            at: Moment(nanoseconds: now)
        )
    }

    private mutating func begin() {
        for (index, entry) in episode.faults.enumerated() {
            let at = Self.start + entry.at * 1_000_000
            queue.schedule(Kind.fault.rawValue, at: at, node: 0, payload: UInt32(index))
        }
        queue.schedule(Kind.second.rawValue, at: Self.start + 1_000_000_000, node: 0)
        guard episode.beginning == .formed else { return }
        var entries: [MemberEntry] = []
        for node in 0..<episode.formed { entries += hosts[node].engine.table.entries }
        liveCount = episode.formed
        for node in 0..<episode.formed {
            hosts[node].engine.adopt(entries, at: Moment(nanoseconds: now))
            hosts[node].condition = .running
            while hosts[node].engine.next() != nil {}
            schedule(node)
        }
    }

    private mutating func happen(_ event: Event) {
        let node = Int(event.node)
        switch Kind(rawValue: event.kind) {
        case .wake: wake(node, scheduledAt: event.time)
        case .parcel: arrive(.parcel(event.payload), at: node)
        case .streamAsked: arrive(.streamAsked(event.payload), at: node)
        case .streamAnswered: arrive(.streamAnswered(event.payload), at: node)
        case .streamFailed: arrive(.streamFailed(event.payload), at: node)
        case .streamTimeout: endStream(event.payload)
        case .fault: suffer(episode.faults[Int(event.payload)].fault)
        case .read: readNext(node)
        case .second: lookAround()
        case nil: preconditionFailure("an event of kind \(event.kind)")
        }
    }

    // MARK: Nodes

    /// Wakes a node at its scheduled time, unless it is suspended.
    private mutating func wake(_ node: Int, scheduledAt time: UInt64) {
        // Another wake-up replaced this one.
        guard hosts[node].wakeAt == time else { return }
        hosts[node].wakeAt = .max
        let at = moment(of: node)
        switch hosts[node].condition {
        case .absent, .stopped: return
        case .running:
            if hosts[node].engine.wakeIfDue(at: at) {
                drainOutputs(node)
                return
            }
        case .blocked:
            if !hosts[node].isProberStuck, let tick = hosts[node].engine.nextTick, tick <= at {
                // The probe loop reaches its next send and blocks there.
                hosts[node].isProberStuck = true
                hosts[node].engine.wake(at: at)
            } else {
                hosts[node].engine.wakeSuspicions(at: at)
            }
            drainOutputs(node)
            return
        }
        schedule(node)
    }

    /// Schedules the node's next wake-up, unless an earlier one is scheduled.
    mutating func schedule(_ node: Int) {
        var next: Moment?
        switch hosts[node].condition {
        case .absent, .stopped: return
        case .running: next = hosts[node].engine.nextWake?.moment
        case .blocked:
            next = hosts[node].engine.table.nextDeadline
            if !hosts[node].isProberStuck, let tick = hosts[node].engine.nextTick {
                next = min(next ?? tick, tick)
            }
        }
        guard let next else { return }
        let ahead = hosts[node].clockAhead
        let time = max(now, next.nanoseconds > ahead ? next.nanoseconds - ahead : 0)
        guard time < hosts[node].wakeAt, time <= end else { return }
        hosts[node].wakeAt = time
        queue.schedule(Kind.wake.rawValue, at: time, node: UInt32(node))
    }

    /// Executes all outputs of a node, then schedules its next wake-up.
    mutating func drainOutputs(_ node: Int) {
        while let output = hosts[node].engine.next() { execute(output, of: node) }
        let depth = hosts[node].engine.queueDepth
        if depth > seen.queueDepth { seen.queueDepth = depth }
        schedule(node)
    }

    // MARK: Arrivals

    private mutating func arrive(_ arrival: Host.Arrival, at node: Int) {
        switch hosts[node].condition {
        case .absent: discard(arrival)
        case .running:
            if hosts[node].hasArrivals {
                hosts[node].arrivals.append(arrival)
            } else {
                deliver(arrival, to: node)
            }
        case .blocked, .stopped:
            if case .parcel(let parcel) = arrival {
                let bytes = Host.kernelBytes(parcels[parcel].bytes)
                guard hosts[node].heldBytes + bytes <= Host.bufferBytes else {
                    faults.count(.overflow)
                    discard(arrival)
                    return
                }
                hosts[node].heldBytes += bytes
            }
            hosts[node].arrivals.append(arrival)
        }
    }

    /// Schedules the first read of queued input.
    mutating func read(_ node: Int) {
        guard !hosts[node].isReading, hosts[node].hasArrivals else { return }
        hosts[node].isReading = true
        queue.schedule(
            Kind.read.rawValue,
            at: now + Self.datagramNanoseconds,
            node: UInt32(node)
        )
    }

    /// Reads one queued arrival.
    ///
    /// The next read follows when this one is done.
    private mutating func readNext(_ node: Int) {
        hosts[node].isReading = false
        guard hosts[node].condition == .running, let arrival = hosts[node].nextArrival() else {
            return
        }
        var cost = Self.datagramNanoseconds
        if case .parcel(let number) = arrival {
            let parcel = parcels[number]
            let bytes = Host.kernelBytes(parcel.bytes)
            hosts[node].heldBytes -= min(bytes, hosts[node].heldBytes)
            cost += UInt64(parcel.messages.count + parcel.taken) * Self.messageNanoseconds
            cost += UInt64(parcel.bytes) * Self.byteNanoseconds
        }
        deliver(arrival, to: node)
        guard hosts[node].hasArrivals else { return }
        hosts[node].isReading = true
        queue.schedule(Kind.read.rawValue, at: now + cost, node: UInt32(node))
    }

    private mutating func deliver(_ arrival: Host.Arrival, to node: Int) {
        let at = moment(of: node)
        switch arrival {
        case .parcel(let number):
            let parcel = parcels.take(number)
            let from = addresses[parcel.from]
            for message in parcel.messages {
                hosts[node].engine.handle(.message(message, from: from), at: at)
            }
            for index in 0..<parcel.taken {
                guard let message = parcel.candidates[index].message else { continue }
                hosts[node].engine.handle(.message(message, from: from), at: at)
            }
        case .streamAsked(let number): ask(number, of: node, at: at)
        case .streamAnswered(let number): answer(number, to: node, at: at)
        case .streamFailed(let number): fail(number, at: at)
        }
        drainOutputs(node)
    }

    private mutating func discard(_ arrival: Host.Arrival) {
        switch arrival {
        case .parcel(let number): _ = parcels.take(number)
        case .streamAsked(let number), .streamAnswered(let number), .streamFailed(let number):
            release(number)
        }
    }

    mutating func discardArrivals(of node: Int) {
        while let arrival = hosts[node].nextArrival() { discard(arrival) }
    }

    /// Replaces a node by a new one with empty state.
    mutating func replace(_ node: Int, isSame: Bool) {
        discardArrivals(of: node)
        hosts[node].start += 1
        if !isSame { hosts[node].identity += 1 }
        let start = hosts[node].start
        let identity = hosts[node].identity
        names[node] = SimulatedName.name(node, identity: identity)
        let first = firstIncarnation(wallClockAhead: hosts[node].wallClockAhead)
        hosts[node].firstIncarnation = first
        hosts[node].engine = makeEngine(node, start: start, identity: identity, first)
        hosts[node].held = []
        hosts[node].heldBytes = 0
        hosts[node].wakeAt = .max
        hosts[node].isProberStuck = false
        for other in 0..<nodes {
            incarnations[node * nodes + other] = 0
            if !isSame { incarnations[other * nodes + node] = 0 }
        }
        hosts[node].condition = .running
        runningSince[node] = now
        wellSince[node] = now
        liveCount += 1
    }
}
