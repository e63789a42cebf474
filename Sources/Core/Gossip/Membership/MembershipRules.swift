/// The times, counts and extensions of one node's membership.
///
/// Times are in milliseconds.
package struct MembershipRules: Hashable, Sendable {
    /// One member is probed per interval.
    package var probeInterval: UInt64
    /// How long a probe waits for a direct ack.
    package var probeTimeout: UInt64
    /// Members asked for an indirect probe when there was no direct ack.
    package var indirectProbes: Int
    /// Whether a probe over a stream runs beside the indirect ones.
    package var probesOverStreams = true
    package var suspicion: Suspicion.Rules
    /// Each broadcast is sent this many times for each digit of the number of members.
    package var retransmitMultiplier: Int
    package var gossipInterval: UInt64
    /// Members that receive gossip per interval.
    package var gossipFanout: Int
    /// How long a dead member still receives gossip before it is reaped.
    package var gossipToTheDead: UInt64
    package var pushPullInterval: UInt64
    /// The timeout of a whole exchange over a stream.
    package var streamTimeout: UInt64
    /// One more than the worst health score.
    package var awarenessMax = 8
    /// How long a helper waits for an ack before it sends a nack.
    package var nackAfter: UInt64
    /// Broadcasts offered to one datagram, in bytes before compression.
    package var offeredBytes: Int
    /// The limit of each broadcast queue; beyond it, the broadcasts sent most often are dropped.
    package var queueMax = 4096
    /// A node that wakes this much too late counts as stalled.
    package var stallAfter: UInt64 = 100
    /// The most indirect probes for other members at a time.
    package var relaysMax = 1024
    /// How long a leaving node waits until its leave is broadcast.
    package var leaveTimeout: UInt64 = 5000
    /// The first and the longest delay between two tries of a seed; it doubles after each failure.
    package var joinRetry: UInt64 = 1000
    package var joinRetryMax: UInt64 = 60_000
    /// How long this node looks for members that died.
    package var lostFor: UInt64 = 86_400_000
    /// Members with which this node exchanges tables at a time while these bring much news.
    package var syncFanout = 3
    /// Joining nodes per probe interval that get the whole table; further ones are referred to
    /// members.
    package var joinsServedMax = 8
    /// Members that a joining node is referred to.
    package var referredTo = 8
    /// The size limit of the member table; further members are refused.
    package var membersMax = 131_072
    package var extensions: Extensions

    /// Extensions beyond SWIM.
    ///
    /// None of them changes the wire format.
    package struct Extensions: OptionSet, Hashable, Sendable {
        package let rawValue: UInt32

        package init(rawValue: UInt32) {
            self.rawValue = rawValue
        }

        /// Probes more slowly while this node is unwell.
        ///
        /// This and the next two: Lifeguard §IV.
        package static let healthProbe = Extensions(rawValue: 1 << 0)
        /// Gives a suspected member more time while few nodes accuse it.
        package static let healthSuspicion = Extensions(rawValue: 1 << 1)
        /// Sends the suspicion to the suspected member together with the probe.
        package static let buddy = Extensions(rawValue: 1 << 2)
        /// Extends every deadline by the time for which this node was stalled.
        package static let stallCompensation = Extensions(rawValue: 1 << 3)
        /// Declares no member dead while this node hears no member.
        package static let isolationTest = Extensions(rawValue: 1 << 4)
        /// Asks other members before it declares a member dead that only this node accuses.
        package static let noLoneKills = Extensions(rawValue: 1 << 5)
        /// Verifies a reported death if this node heard the member itself a short time ago.
        package static let recencyVeto = Extensions(rawValue: 1 << 6)
        /// Probes an accused member at once instead of at its turn.
        package static let fastConfirmation = Extensions(rawValue: 1 << 7)
        /// Reports members that should receive no traffic, before they are dead.
        package static let degrade = Extensions(rawValue: 1 << 8)
        /// Looks for lost members, and tells live ones that they were declared dead.
        package static let rejoin = Extensions(rawValue: 1 << 9)

        /// Repeats push/pulls soon while they bring many new members.
        package static let immediateSync = Extensions(rawValue: 1 << 10)

        /// Exchanges tables with several members at a time while these bring many new ones.
        package static let parallelSync = Extensions(rawValue: 1 << 11)
        /// Refers joining nodes to other members when many join at a time.
        package static let referral = Extensions(rawValue: 1 << 12)
        /// Gives a distant member the time that its answers need, and repeats lost pings.
        package static let patientProbes = Extensions(rawValue: 1 << 13)

        package static let lifeguard: Extensions = [.healthProbe, .healthSuspicion, .buddy]
        package static let waggle: Extensions = [
            .lifeguard, .stallCompensation, .isolationTest, .noLoneKills, .recencyVeto,
            .fastConfirmation, .degrade, .rejoin, .immediateSync, .parallelSync, .referral,
            .patientProbes,
        ]
    }

    /// The bytes of broadcasts that peers offer to one datagram, before compression.
    package static let peersOffer = 1398
    /// The bytes of broadcasts offered to one datagram: as many as may fit after compression.
    package static let offer = 4 * 1398

    package init(
        probeInterval: UInt64,
        probeTimeout: UInt64,
        indirectProbes: Int,
        suspicion: Suspicion.Rules,
        retransmitMultiplier: Int,
        gossipInterval: UInt64,
        gossipFanout: Int,
        gossipToTheDead: UInt64,
        pushPullInterval: UInt64,
        streamTimeout: UInt64,
        extensions: Extensions = .waggle
    ) {
        self.probeInterval = probeInterval
        self.probeTimeout = probeTimeout
        self.indirectProbes = indirectProbes
        self.suspicion = suspicion
        self.retransmitMultiplier = retransmitMultiplier
        self.gossipInterval = gossipInterval
        self.gossipFanout = gossipFanout
        self.gossipToTheDead = gossipToTheDead
        self.pushPullInterval = pushPullInterval
        self.streamTimeout = streamTimeout
        // Peers wait for the whole timeout, so their nack arrives after the asker has given up.
        nackAfter = probeTimeout * 4 / 5
        offeredBytes = Self.offer
        self.extensions = extensions
    }

    /// A local network, and Docker's clusters.
    package static let lan = MembershipRules(
        probeInterval: 1000,
        probeTimeout: 500,
        indirectProbes: 3,
        suspicion: .lan,
        retransmitMultiplier: 4,
        gossipInterval: 200,
        gossipFanout: 3,
        gossipToTheDead: 30_000,
        pushPullInterval: 30_000,
        streamTimeout: 10_000
    )

    /// Members far from each other.
    package static let wan = MembershipRules(
        probeInterval: 5000,
        probeTimeout: 3000,
        indirectProbes: 3,
        suspicion: Suspicion.Rules(
            multiplier: 6,
            maxMultiplier: 6,
            probeIntervalMilliseconds: 5000
        ),
        retransmitMultiplier: 4,
        gossipInterval: 500,
        gossipFanout: 4,
        gossipToTheDead: 60_000,
        pushPullInterval: 60_000,
        streamTimeout: 30_000
    )

    /// Members on one machine.
    package static let local = MembershipRules(
        probeInterval: 1000,
        probeTimeout: 200,
        indirectProbes: 1,
        suspicion: Suspicion.Rules(
            multiplier: 3,
            maxMultiplier: 6,
            probeIntervalMilliseconds: 1000
        ),
        retransmitMultiplier: 2,
        gossipInterval: 100,
        gossipFanout: 3,
        gossipToTheDead: 15_000,
        pushPullInterval: 15_000,
        streamTimeout: 1000
    )

    /// Milliseconds between two push/pulls of one node in a cluster of that many members.
    ///
    /// Above 32 members the interval is a sixteenth longer than memberlist's: push/pulls that
    /// bring news are scheduled early, and our table entries are slightly longer.
    package func scaledPushPullInterval(members: Int) -> UInt64 {
        let scale = Membership.pushPullScale(members: members)
        let interval = pushPullInterval * scale
        return scale > 1 && extensions.contains(.immediateSync)
            ? interval + interval / 16 : interval
    }

    /// The time between two pings of a probe that has no answer yet; nil if there is only one.
    package var repeatInterval: UInt64? {
        extensions.contains(.patientProbes) ? max(1, probeTimeout / 5) : nil
    }

    /// The same times with memberlist's behaviour, for comparison.
    package var asMemberlist: MembershipRules {
        var rules = self
        rules.nackAfter = probeTimeout
        rules.offeredBytes = Self.peersOffer
        rules.extensions = .lifeguard
        return rules
    }
}
