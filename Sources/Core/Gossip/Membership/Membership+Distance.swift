import Base

/// Tells a member that is distant, slow or behind a lossy link from one that has failed.
///
/// The rules' times are the least that a probe gets. A member whose acks take longer gets more, and a
/// ping without an answer is sent again, so that a probe at 5 % loss fails once in a million.
extension Membership {
    /// A longer round trip, in milliseconds, is a pause of the member and not its distance.
    private static var roundTripMax: UInt64 { 1_000 }
    /// For how many probe intervals only streams have to pass before that is reported.
    private static var streamsOnlyIntervals: UInt64 { 5 }

    /// The milliseconds in which a member's ack should arrive; 0 on a local network.
    ///
    /// A member that was never measured may be as distant as any other.
    func answerTime(of node: NodeName) -> UInt64 {
        guard rules.extensions.contains(.patientProbes) else { return 0 }
        let own = table[node]?.roundTrip ?? 0
        return min(UInt64(own == 0 ? longestRoundTrip : own) / 1000, Self.roundTripMax) * 3 / 2
    }

    /// Takes the round trip from an ack, unless a helper has passed it on.
    mutating func measure(
        _ node: NodeName,
        from source: PeerAddress,
        since began: Moment,
        at now: Moment
    ) {
        guard table[node]?.peer == source else { return }
        let roundTrip = UInt32(clamping: (now.nanoseconds - began.nanoseconds) / 1000)
        table.see(node, at: now, roundTrip: roundTrip)
        let counted = min(roundTrip, UInt32(Self.roundTripMax * 1000))
        longestRoundTrip = max(counted, longestRoundTrip - longestRoundTrip / 16)
    }

    /// Sends the ping of an open probe again, if that is due.
    mutating func pingAgain(_ index: Int, at now: Moment) {
        guard let (due, sequence) = probes[index].again, due <= now,
            let interval = rules.repeatInterval
        else { return }
        // More pings than this would add nothing but load.
        let pause = max(interval, answerTime(of: probes[index].node) / 5)
        probes[index].again = (now.advanced(milliseconds: pause), sequence)
        guard let member = table[probes[index].node], let peer = member.peer else { return }
        let ping = Ping(sequence: sequence, node: member.node, source: ownSource)
        sendAlone([.ping(ping)], to: peer, takesChecksum: member.takesChecksum)
    }

    /// Goes on listening after a probe has ended, to learn how long the member needs.
    mutating func awaitLateAnswer(to probe: Probe, at now: Moment) {
        guard rules.extensions.contains(.patientProbes) else { return }
        waiting.append(
            Waiting(
                sequence: probe.sequence,
                node: probe.node,
                purpose: .lateAnswer(began: probe.began),
                until: now.advanced(milliseconds: rules.streamTimeout)
            )
        )
    }

    /// Reports lost datagrams once no ack at all has come for a while.
    ///
    /// An overloaded node may answer a stream first too, but its acks follow.
    mutating func noteStreamsOnly(_ node: NodeName, at now: Moment) {
        let since = streamsOnly[node] ?? now
        streamsOnly[node] = since
        guard
            !rules.extensions.contains(.patientProbes)
                || now.milliseconds(since: since) >= Self.streamsOnlyIntervals * rules.probeInterval
        else { return }
        put(.event(.datagramsLost(node)))
    }
}
