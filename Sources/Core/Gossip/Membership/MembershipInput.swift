package import Base

/// Identifies a stream.
///
/// The engine numbers the streams that it opens, the driver all others from another range.
package struct StreamID: Hashable, Sendable, CustomStringConvertible {
    package let value: UInt64

    package init(_ value: UInt64) {
        self.value = value
    }

    package var description: String { String(value) }
}

/// An event for the membership engine.
package enum MembershipInput: Sendable {
    /// A message, and the source of its datagram.
    case message(GossipMessage, from: PeerAddress)
    /// A peer opened a stream and sent its table; answered by `answerPushPull` or `closeStream`.
    case pushPullAsked(StreamID, PushPull)
    /// The answer to a push/pull that this node began over that stream.
    case pushPullAnswered(StreamID, PushPull)
    /// The answer to a ping over a stream.
    case streamAck(StreamID, Ack)
    /// A stream that this node opened could not connect, or ended without an answer.
    case streamFailed(StreamID)
    /// The number of candidates, from the first on, that the last datagram carried.
    case packed(Int)
    /// That address refused a datagram: no process listens on the port.
    case refused(PeerAddress)
    /// Bytes of the delegate to broadcast to every member.
    case broadcast([UInt8])
    /// The payload of acks from now on.
    case ackPayload([UInt8])
    /// That member reports the same digest as this node. While some do, push/pulls are skipped.
    case agreed(NodeName)
    /// Exchange tables with that member now.
    case pushPull(NodeName)
    /// Join the cluster through one of these seeds, and keep them to find it again.
    case join([SeedAddress])
    /// The host's current addresses, in answer to `resolve`; empty when the name does not resolve.
    case resolved(SeedAddress, [PeerAddress])
    /// Other nodes reach this node at that address; ignored once this node knows another.
    case reached(at: IPAddress)
    /// A later run of the same node has joined, so this run has ended.
    case superseded(NodeName)
    /// Change this node's meta.
    case update(meta: [UInt8])
    /// Leave the cluster; `left` follows after the broadcast or after `leaveTimeout`.
    case leave
    /// Remove a dead member from the member list of every node.
    case forget(NodeName)
}

/// A datagram to send now.
package struct GossipDatagram: Sendable {
    package let to: PeerAddress
    /// Whether the receiver is known to understand checksums.
    package let takesChecksum: Bool
    /// All of these are sent.
    package let messages: [GossipMessage]
    /// As many of these as fit beside the messages are sent, in order; `packed` reports the
    /// number.
    package let candidates: [BroadcastQueue.Item]
}

/// The first message on a stream that a node opens.
package enum StreamRequest: Sendable {
    /// The driver adds the delegate's state.
    case pushPull(PushPull)
    case ping(Ping)
}

/// An action that the membership engine requests, in order.
package enum MembershipOutput: Sendable {
    /// Send this. If it has candidates, `packed` has to come before the next output is taken.
    case datagram(GossipDatagram)
    /// Open this; answered by `pushPullAnswered`, `streamAck` or, by that moment, `streamFailed`.
    case openStream(StreamID, to: PeerAddress, StreamRequest, until: Moment)
    /// Resolve a host name; always answered by `resolved`.
    case resolve(SeedAddress)
    /// Answer `pushPullAsked`, then end the stream. The driver adds the delegate's state, to a
    /// brief answer only the part about this node.
    case answerPushPull(StreamID, PushPull, isBrief: Bool)
    /// Close this without an answer.
    case closeStream(StreamID)
    /// The delegate's state from a push/pull that was accepted.
    case delegateState([UInt8], isJoin: Bool)
    /// A delegate message from a datagram.
    case user([UInt8], from: PeerAddress)
    /// The payload of a probed member's ack; never empty.
    case acked([UInt8], from: NodeName)
    case event(MembershipEvent)
    /// The leave was broadcast, or `leaveTimeout` has passed.
    case left
}

/// A change of the member list, reported to subscribers.
package enum MembershipEvent: Hashable, Sendable {
    /// A new member, or one that was dead or had left.
    case joined(NodeName)
    /// A member changed its meta.
    case updated(NodeName)
    /// A member is suspected and has time to refute.
    case suspected(NodeName)
    /// A suspected member refuted the accusation.
    case cleared(NodeName)
    /// A member should receive no traffic, though it is not dead.
    case degraded(NodeName)
    /// A member may receive traffic again.
    case recovered(NodeName)
    /// A member is dead.
    case died(NodeName)
    /// A member left on purpose.
    case left(NodeName)
    /// A member announced through its delegate that it restarts.
    case restarting(NodeName)
    /// A member was removed from the table.
    case reaped(NodeName)
    /// Two nodes claim one name; the first one keeps it.
    case conflict(NodeName, at: PeerAddress?)
    /// A peer's table cannot be merged with ours: the versions are incompatible.
    case incompatible(PeerAddress?)
    /// A peer's stream cannot be read with this node's keys; `isCalled`: this node has opened it.
    case otherKeys(PeerAddress, isCalled: Bool)
    /// No node answered, or the host name does not resolve; the next try is after `retryIn`
    /// milliseconds.
    case joinFailed(SeedAddress, isResolved: Bool, retryIn: UInt64)
    case joinSucceeded(SeedAddress)
    /// The seed was refused because there are too many.
    case joinRefused(SeedAddress)
    /// A member answers over streams and not over datagrams.
    case datagramsLost(NodeName)
    /// This node hears no member: the fault is probably its own.
    case isolated
    case reconnected
    /// This node was stalled for this many milliseconds.
    case stalled(UInt64)
}

extension MembershipEvent {
    /// The member that the event is about, if any.
    package var node: NodeName? {
        switch self {
        case .joined(let node), .updated(let node), .suspected(let node), .cleared(let node),
            .degraded(let node), .recovered(let node), .died(let node), .left(let node),
            .reaped(let node), .datagramsLost(let node), .conflict(let node, _),
            .restarting(let node):
            node
        case .incompatible, .otherKeys, .joinFailed, .joinSucceeded, .joinRefused, .isolated,
            .reconnected,
            .stalled:
            nil
        }
    }
}
