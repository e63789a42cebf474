import Base

/// The attachments that two nodes exchange in a push/pull.
extension NetworkDB {
    /// This node's part of a push/pull.
    ///
    /// When a node joins, both sides renew the times of their own attachments: nodes that recorded
    /// their end accept only a later time. `isBrief`: only this node's attachments.
    package mutating func state(isJoin: Bool, isBrief: Bool = false) -> [UInt8] {
        if isJoin {
            let time = networkClock.tick()
            for id in order where networks[id]?.isLeaving == false { networks[id]?.time = time }
        }
        var attachments: [Attachment] = []
        for id in order {
            guard let network = networks[id] else { continue }
            attachments.append(Attachment(own, id, at: network.time, isLeaving: network.isLeaving))
        }
        for name in names where !isBrief {
            guard let node = nodes[name], node.presence != .left else { continue }
            for id in node.attachments.keys.sorted() {
                guard let attached = node.attachments[id] else { continue }
                attachments.append(
                    Attachment(name, id, at: attached.time, isLeaving: attached.isLeaving)
                )
            }
        }
        return codec.state(
            TableState(time: networkClock.time, node: own, attachments: attachments)
        )
    }

    mutating func merge(_ state: TableState, at now: Moment) {
        guard witnessNetworks(state.time) else { return }
        _ = receive(NodeEvent(.join, state.node, at: state.time), at: now)
        for attachment in state.attachments where witnessNetworks(attachment.time) {
            let event = NetworkEvent(
                attachment.isLeaving ? .leave : .join,
                attachment.node,
                attachment.network,
                at: attachment.time
            )
            _ = receive(event, at: now)
            correct(attachment, at: now)
        }
        let isAwaited = firstState == .awaited
        firstState = .merged
        if isAwaited { askWhereAlone(at: now) }
    }

    /// Corrects an outdated attachment of this node that another node reports.
    private mutating func correct(_ attachment: Attachment, at now: Moment) {
        guard attachment.node == own, rules.extensions.contains(.authority) else { return }
        let network = networks[attachment.network]
        let isOn = network.map { !$0.isLeaving } ?? false
        let isReported = !attachment.isLeaving
        guard isOn != isReported, attachment.time >= network?.time ?? LamportTime(0) else { return }
        counts.corrected += 1
        let time = networkClock.tick()
        networks[attachment.network]?.time = time
        broadcastToAll(
            .network(NetworkEvent(isOn ? .join : .leave, own, attachment.network, at: time)),
            at: now
        )
    }
}
