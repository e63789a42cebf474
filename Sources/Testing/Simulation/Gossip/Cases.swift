/// A crash that the run follows.
struct CrashCase {
    let subject: Int
    let at: UInt64
    /// Live nodes that should detect it.
    var audience: Int
    var suspectedAt: UInt64?
    private var degradedAt: UInt64?
    private var degraded = 0
    private var halfDegradedAt: UInt64?
    private var dead = 0
    private(set) var firstDeadAt: UInt64?
    private var dead50At: UInt64?
    private var dead99At: UInt64?
    private(set) var deadAllAt: UInt64?

    init(subject: Int, at: UInt64, audience: Int) {
        self.subject = subject
        self.at = at
        self.audience = audience
    }

    mutating func degrade(at now: UInt64) {
        degraded += 1
        if degradedAt == nil { degradedAt = now }
        if halfDegradedAt == nil, 2 * degraded >= audience { halfDegradedAt = now }
    }

    /// Counts one more node that declared the member dead.
    mutating func die(at now: UInt64) {
        dead += 1
        if dead == 1 { firstDeadAt = now }
        if dead50At == nil, 2 * dead >= audience { dead50At = now }
        if dead99At == nil, 100 * dead >= 99 * audience { dead99At = now }
        if deadAllAt == nil, dead >= audience { deadAllAt = now }
    }

    /// Adds the results to the measurements.
    func add(to seen: inout Observations) {
        func add(_ moment: UInt64?, to samples: inout Samples) {
            if let moment { samples.add((moment - at) / 1000) }
        }
        add(suspectedAt, to: &seen.firstSuspicion)
        add(degradedAt, to: &seen.firstDegradation)
        add(halfDegradedAt, to: &seen.halfDegraded)
        add(firstDeadAt, to: &seen.firstDead)
        // Dissemination is timed from the first node that declared the member dead.
        guard let first = firstDeadAt else {
            seen.crashesMissed += 1
            return
        }
        if let dead50At { seen.dead50.add((dead50At - first) / 1000) }
        if let dead99At { seen.dead99.add((dead99At - first) / 1000) }
        if let deadAllAt {
            seen.deadEverywhere.add((deadAllAt - first) / 1000)
        } else {
            seen.crashesMissed += 1
        }
    }
}

/// A broadcast that the run follows.
struct BroadcastCase {
    let subject: Int
    let at: UInt64
    let audience: Int
    private var received = 0
    private var received50At: UInt64?
    private var received99At: UInt64?
    private var receivedAllAt: UInt64?

    init(subject: Int, at: UInt64, audience: Int) {
        self.subject = subject
        self.at = at
        self.audience = audience
    }

    /// Counts one more node that received it.
    mutating func receive(at now: UInt64) {
        received += 1
        if received50At == nil, 2 * received >= audience { received50At = now }
        if received99At == nil, 100 * received >= 99 * audience { received99At = now }
        if received == audience { receivedAllAt = now }
    }

    /// Adds the results to the measurements.
    func add(to seen: inout Observations) {
        seen.broadcasts += 1
        if let received50At { seen.reached50.add((received50At - at) / 1000) }
        if let received99At { seen.reached99.add((received99At - at) / 1000) }
        if let receivedAllAt {
            seen.reachedAll.add((receivedAllAt - at) / 1000)
        } else {
            seen.broadcastsMissed += 1
        }
    }
}
