import Base
import Gossip

/// A preset's rules in the form that a compact cluster needs: nanoseconds, Booleans, and values
/// that the engine's functions derive from the number of members.
struct CompactRules {
    static let millisecond: UInt64 = 1_000_000

    let probeInterval: UInt64
    let probeTimeout: UInt64
    /// The longest time for a probe outside the round.
    let extraTime: UInt64
    let indirectProbes: Int
    let repeatInterval: UInt64?
    let nackAfter: UInt64
    let gossipInterval: UInt64
    let gossipFanout: Int
    let gossipToTheDead: UInt64
    let pushPullFirst: UInt64
    let pushPullInterval: UInt64
    let streamTimeout: UInt64
    let awarenessMax: UInt8
    let offeredBytes: Int
    let transmitsMax: UInt8
    /// The suspicion timeout, by the number of confirmations.
    let suspicionTimes: [UInt64]
    let suspicionMin: UInt64
    let suspicionMax: UInt64
    let confirmationsMax: UInt8

    let isHealthProbe: Bool
    let isBuddy: Bool
    let isIsolationTest: Bool
    let isNoLoneKills: Bool
    let isRecencyVeto: Bool
    let isFastConfirmation: Bool
    let isDegradation: Bool
    let isRejoin: Bool
    let isImmediateSync: Bool

    init(_ rules: MembershipRules, nodes: Int) {
        func nanoseconds(_ milliseconds: UInt64) -> UInt64 { milliseconds * Self.millisecond }
        probeInterval = nanoseconds(rules.probeInterval)
        probeTimeout = nanoseconds(rules.probeTimeout)
        extraTime = nanoseconds(rules.probeTimeout * 6 / 5)
        indirectProbes = rules.indirectProbes
        repeatInterval = rules.repeatInterval.map(nanoseconds)
        nackAfter = nanoseconds(rules.nackAfter)
        gossipInterval = nanoseconds(rules.gossipInterval)
        gossipFanout = rules.gossipFanout
        gossipToTheDead = nanoseconds(rules.gossipToTheDead)
        pushPullFirst = rules.pushPullInterval
        pushPullInterval = nanoseconds(rules.scaledPushPullInterval(members: nodes))
        streamTimeout = nanoseconds(rules.streamTimeout)
        awarenessMax = UInt8(rules.awarenessMax - 1)
        offeredBytes = rules.offeredBytes
        transmitsMax = UInt8(
            clamping: Transmits.max(
                multiplier: rules.retransmitMultiplier,
                members: nodes
            )
        )
        let extensions = rules.extensions
        let suspicion = Suspicion.Rules(
            multiplier: rules.suspicion.multiplier,
            maxMultiplier: extensions.contains(.healthSuspicion)
                ? rules.suspicion.maxMultiplier : 1,
            probeIntervalMilliseconds: rules.suspicion.probeIntervalMilliseconds
        )
        var example = Suspicion(
            rules: suspicion,
            members: nodes,
            accuser: SimulatedName.name(0),
            at: .zero
        )
        var times = [example.deadline.nanoseconds]
        for accuser in 0..<example.confirmationsMax {
            _ = example.confirm(by: SimulatedName.name(1 + accuser))
            times.append(example.deadline.nanoseconds)
        }
        suspicionTimes = times
        suspicionMin = nanoseconds(example.min)
        suspicionMax = nanoseconds(example.max)
        confirmationsMax = UInt8(example.confirmationsMax)
        precondition(example.confirmationsMax < CompactView.accusersMax, "more accusers than room")
        isHealthProbe = extensions.contains(.healthProbe)
        isBuddy = extensions.contains(.buddy)
        isIsolationTest = extensions.contains(.isolationTest)
        isNoLoneKills = extensions.contains(.noLoneKills)
        isRecencyVeto = extensions.contains(.recencyVeto)
        isFastConfirmation = extensions.contains(.fastConfirmation)
        isDegradation = extensions.contains(.degrade)
        isRejoin = extensions.contains(.rejoin)
        isImmediateSync = extensions.contains(.immediateSync)
    }
}
