import Base

/// Which nodes are on which networks.
extension NetworkDB {
    /// The networks to which a node is attached, ascending.
    func attachments(of node: NodeName) -> [NetworkID] {
        guard let node = nodes[node] else { return [] }
        return node.attachments.filter { !$0.value.isLeaving }.keys.sorted()
    }

    /// Returns whether to pass the event on.
    mutating func receive(_ event: NetworkEvent, at now: Moment) -> Bool {
        guard event.node != own, let kind = event.kind else { return false }
        guard Self.isName(event.network), !event.node.isEmpty,
            event.node.bytes.count <= NodeName.bytesMax
        else {
            counts.refusedEntry += 1
            return false
        }
        let known = nodes[event.node]
        if let attached = known?.attachments[event.network] {
            guard attached.time < event.time else { return false }
        } else if kind == .leave {
            return false
        }
        switch known?.presence {
        case .left: return false
        case nil:
            // An attachment may arrive before membership reports the node.
            guard rules.extensions.contains(.prerequisites), remember(event.node, .unknown, at: now)
            else { return false }
        case .unknown, .active, .failed, .superseded, .restarting: break
        }
        return note(event, kind, at: now)
    }

    /// Returns whether the event is kept; only then is it passed on.
    private mutating func note(
        _ event: NetworkEvent,
        _ kind: NetworkEvent.Kind,
        at now: Moment
    ) -> Bool {
        let (node, network) = (event.node, event.network)
        let isActive = nodes[node]?.presence == .active
        let before = nodes[node]?.attachments[network]
        if before == nil {
            guard attachmentCount < rules.attachmentsMax else {
                counts.refusedBound += 1
                return false
            }
            attachmentCount += 1
        }
        nodes[node]?.attachments[network] = TableNode.Attached(
            time: event.time,
            isLeaving: kind == .leave,
            since: now
        )
        if isActive {
            if let before, !before.isLeaving {
                countMembers(Self.hash(of: node, network), isAdded: false, at: now)
            }
            if kind == .join {
                countMembers(Self.hash(of: node, network), isAdded: true, at: now)
            }
            scheduleAck(at: now)
        }
        switch kind {
        case .join:
            if isActive, before?.isLeaving ?? true { addParticipant(node, network, at: now) }
            replayParked(of: node, in: network, at: now)
        case .leave:
            removeParticipant(node, network, at: now)
            erase(node, from: network, at: now)
            detached.append((now.advanced(milliseconds: rules.detachedKept), node, network))
        }
        return true
    }

    mutating func addParticipant(_ node: NodeName, _ network: NetworkID, at now: Moment) {
        guard networks[network]?.isLeaving == false else { return }
        networks[network]?.participants.append(node)
        if isLegacy(node) { networks[network]?.legacyCount += 1 }
        catchUp(node, to: network, at: now)
    }

    mutating func removeParticipant(_ node: NodeName, _ network: NetworkID, at now: Moment) {
        guard let place = networks[network]?.participants.firstIndex(of: node) else { return }
        networks[network]?.participants.remove(at: place)
        if isLegacy(node) { networks[network]?.legacyCount -= 1 }
    }

    func isLegacy(_ node: NodeName) -> Bool {
        !(nodes[node]?.capabilities.contains(.immediateRelay) ?? false)
    }

    mutating func countLegacy(in network: NetworkID) {
        guard let participants = networks[network]?.participants else { return }
        let legacyCount = participants.count { isLegacy($0) }
        networks[network]?.legacyCount = legacyCount
    }

    /// Collects the active nodes on a network that this node joins.
    mutating func gatherParticipants(of network: NetworkID) {
        let attached = active.filter { nodes[$0]?.isAttached(to: network) ?? false }
        networks[network]?.participants = attached
        countLegacy(in: network)
    }

    /// Forgets ended attachments, once no node can still have entries from them.
    mutating func forgetAttachments(at now: Moment) {
        let over = detached.prefix { $0.until <= now }
        for (_, node, network) in over {
            guard let attached = nodes[node]?.attachments[network], attached.isLeaving,
                now.milliseconds(since: attached.since) >= rules.detachedKept
            else { continue }
            nodes[node]?.attachments[network] = nil
            attachmentCount -= 1
        }
        detached.removeFirst(over.count)
    }

    static func isName(_ network: NetworkID) -> Bool {
        !network.bytes.isEmpty && network.bytes.count <= NetworkID.bytesMax
            && !network.bytes.contains(UInt8(ascii: "/"))
    }
}
