import Base

/// The recent behaviour of one upstream: determines its timeout and whether to ask it first.
///
/// The timeout follows TCP (RFC 6298): a smoothed mean and deviation of round trips, in integers.
/// A server that fails three times in a row, and answers nothing else meanwhile, is *down*: others are asked first. After a pause that
/// doubles up to half a minute, it gets one question in addition to the others, so that the probe
/// costs no client any time.
struct UpstreamHealth {
    /// The timeout before the first reply.
    static let firstMilliseconds: UInt64 = 400
    static let waitMillisecondsMin: UInt64 = 30
    static let waitMillisecondsMax: UInt64 = 1500
    static let failuresMax = 3
    /// Consecutive slow, inconclusive replies until the server counts as down.
    ///
    /// Many names fail for reasons of their own, so the limit is higher than for silence.
    ///
    /// Fast ones never count. A server that knows only internal names refuses all others and must
    /// stay first in the order.
    static let unusableMax = 8
    static let pauseMillisecondsMin: UInt64 = 1000
    static let pauseMillisecondsMax: UInt64 = 30_000
    /// A server without EDNS is asked without it for this long.
    static let plainMilliseconds: UInt64 = 600_000
    /// Replies with changed letter case after which the case is no longer randomised.
    static let caseFaultsMax = 3

    /// In microseconds.
    private var roundTrip: (mean: UInt64, deviation: UInt64) = (0, 0)
    private(set) var failures = 0
    private(set) var askedCount: UInt64 = 0
    private(set) var replyCount: UInt64 = 0
    private(set) var failureCount: UInt64 = 0
    private(set) var askedAt = Moment.zero
    /// When it last replied, to any question.
    private(set) var heardAt = Moment.zero
    private var unusable = 0
    private var pauseMilliseconds = Self.pauseMillisecondsMin
    /// Until then other upstreams are asked first; nil for a server that is up.
    private(set) var downUntil: Moment?
    /// Whether a probe is open.
    var isProbed = false
    /// Whether any reply had an OPT record.
    ///
    /// Such a server supports EDNS, whatever a single later reply says.
    var showsOPT = false
    private var plainUntil = Moment.zero
    private var caseFaults = 0
    private var probes = 0

    var isDown: Bool { downUntil != nil }

    /// The timeout of the next attempt, after which another upstream is asked too.
    var waitMilliseconds: UInt64 {
        if roundTrip.mean == 0 { return Self.firstMilliseconds }
        let wait = (roundTrip.mean + 4 * roundTrip.deviation) / 1000
        return min(max(wait, Self.waitMillisecondsMin), Self.waitMillisecondsMax)
    }

    var smoothedMicroseconds: UInt64 { roundTrip.mean }

    func speaksEDNS(at now: Moment) -> Bool { now >= plainUntil }

    var keepsLetters: Bool { caseFaults < Self.caseFaultsMax }

    func isDueForProbe(at now: Moment) -> Bool {
        guard let downUntil else { return false }
        return downUntil <= now && !isProbed
    }

    /// Alternates between false and true.
    mutating func takesOwnProbe() -> Bool {
        probes += 1
        return probes.isMultiple(of: 2)
    }

    mutating func asked(at now: Moment) {
        askedCount += 1
        askedAt = now
    }

    mutating func replied(after microseconds: UInt64, isUsable: Bool, at now: Moment) {
        let sample = max(1, min(microseconds, 4_000_000))
        if roundTrip.mean == 0 {
            roundTrip.mean = sample
            roundTrip.deviation = sample / 2
        } else {
            let error =
                sample > roundTrip.mean ? sample - roundTrip.mean : roundTrip.mean - sample
            roundTrip.deviation = (3 * roundTrip.deviation + error) / 4
            roundTrip.mean = (7 * roundTrip.mean + sample) / 8
        }
        isProbed = false
        heardAt = now
        if isUsable { replyCount += 1 } else { failureCount += 1 }
        if isUsable || sample < Self.firstMilliseconds * 1000 {
            failures = 0
            unusable = 0
            downUntil = nil
            pauseMilliseconds = Self.pauseMillisecondsMin
        } else {
            unusable += 1
            if unusable >= Self.unusableMax { goDown(at: now) }
        }
    }

    /// It has not answered an attempt; that says nothing about a server that has answered others since.
    mutating func stayedSilent(since: Moment, at now: Moment) {
        if heardAt > since { failureCount += 1 } else { failed(at: now) }
    }

    /// It was silent, or its port is closed.
    mutating func failed(at now: Moment) {
        isProbed = false
        failureCount += 1
        failures += 1
        if failures >= Self.failuresMax { goDown(at: now) }
    }

    /// It forwards questions to this server, so it cannot answer any.
    mutating func looped(at now: Moment) {
        isProbed = false
        failureCount += 1
        failures = max(failures + 1, Self.failuresMax)
        goDown(at: now)
    }

    /// It refused a question with an OPT record and answered it without one.
    mutating func lacksEDNS(at now: Moment) {
        if showsOPT { return }
        plainUntil = now.advanced(milliseconds: Self.plainMilliseconds)
    }

    mutating func changedLetters() { caseFaults += 1 }

    private mutating func goDown(at now: Moment) {
        // The attempts that were open at once are one failure.
        if let downUntil, now < downUntil { return }
        downUntil = now.advanced(milliseconds: pauseMilliseconds)
        pauseMilliseconds = min(pauseMilliseconds * 2, Self.pauseMillisecondsMax)
    }
}
