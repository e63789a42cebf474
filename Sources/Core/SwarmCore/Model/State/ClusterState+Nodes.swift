import Raft

/// Commands on nodes.
extension ClusterState {
    mutating func create(
        _ id: NodeID,
        _ spec: NodeSpec,
        _ certificate: Certificate,
        _ role: NodeRole,
        _ stamp: Stamp
    ) throws(Rejection) {
        guard nodes[id] == nil else {
            throw Rejection(.alreadyExists, "node \(id) already exists")
        }
        try check(spec, of: nil)
        var node = Node(id: id, meta: Meta(stamp), spec: spec)
        node.certificate = certificate
        node.role = role
        node.vxlanPort = cluster?.value.vxlanPort ?? 0
        node.stateSince = stamp.time
        node.reason = Reason(.nodeSilent, "has not been heard yet", since: stamp.time)
        write(node, over: nil, stamp)
    }

    mutating func update(
        _ id: NodeID,
        _ version: Version,
        _ spec: NodeSpec,
        _ stamp: Stamp
    ) throws(Rejection) {
        guard let old = nodes[id] else { throw .missing("node", id) }
        guard old.value.meta.version == version else {
            throw .outOfSequence(old.value.meta.version)
        }
        try check(spec, of: old.value)
        try change(id, stamp) { $0.spec = spec }
    }

    mutating func remove(
        _ id: NodeID,
        isForced: Bool,
        blacklistUntil until: Timestamp,
        _ stamp: Stamp
    ) throws(Rejection) {
        if stopExpecting(id, stamp) { return }
        guard let old = nodes[id] else { throw .missing("node", id) }
        if old.value.role == .manager {
            throw Rejection(
                .failedPrecondition,
                "node \(id) is a cluster manager and is a member of the raft cluster. "
                    + "It must be demoted to worker before removal"
            )
        }
        if !isForced, old.value.status.state == .ready {
            throw Rejection(.failedPrecondition, "node \(id) is not down and can't be removed")
        }
        for (key, _) in nodeTasks[id]?.tasks ?? IDSet() {
            guard let task = tasks[key],
                TaskOwner.nodeRemoval.mayMove(from: task.value.observed, to: .orphaned)
            else { continue }
            write(
                Shared(ended(task.value, as: .orphaned, "node was removed", stamp)),
                over: task,
                stamp
            )
        }
        // Ending the tasks may have removed a network, and so changed the node.
        guard let last = nodes[id] else { return }
        for place in last.value.attachments {
            for address in place.addresses {
                ipamState.release(address.address, in: place.network, at: stamp.time)
            }
        }
        blacklist(last.value.certificate.commonName, until: until, stamp)
        write(nil as Node?, over: last, stamp)
        forgetVolumes(on: id, stamp)
    }

    private mutating func blacklist(_ name: String, until: Timestamp, _ stamp: Stamp) {
        guard name != "", var new = cluster?.value else { return }
        var (until, forgets) = (until, true)
        if rulesVersion >= .calendar {
            // A wrong clock makes an expired certificate valid, so names go only when there are many.
            until = stamp.time.advanced(
                by: max(new.spec.certificateLifetime ?? .zero, .seconds(90 * 24 * 3600))
            )
            forgets = new.blacklist.count >= 10_000
        }
        new.blacklist.removeAll { $0.commonName == name || forgets && $0.expiry <= stamp.time }
        new.blacklist.append(Cluster.Blacklisted(commonName: name, expiry: until))
        new.meta.touch(stamp)
        write(new, stamp)
    }

    mutating func describe(
        _ id: NodeID,
        _ description: NodeDescription,
        _ stamp: Stamp
    ) throws(Rejection) {
        // A problem must not make `docker node update` fail as out of sequence.
        let isStatus =
            rulesVersion >= .pins
            && nodes[id]?.value.description?.withoutStatus == description.withoutStatus
        let hostname = nodes[id]?.value.description?.hostname
        try change(id, stamp, keepsVersion: isStatus) { $0.description = description }
        if let hostname, hostname != description.hostname { noteNewHostname(of: id, stamp) }
        succeedFormerNode(by: id, stamp)
    }

    mutating func setStatus(
        _ id: NodeID,
        _ status: Node.Status,
        _ stamp: Stamp
    ) throws(Rejection) {
        try change(id, stamp) { node in
            if node.status.state != status.state { node.stateSince = stamp.time }
            node.status = status
            node.reason =
                status.state == .ready
                ? nil : Reason(.nodeSilent, status.message, since: stamp.time)
        }
        succeedFormerNode(by: id, stamp)
    }

    mutating func setRole(_ id: NodeID, _ role: NodeRole, _ stamp: Stamp) throws(Rejection) {
        try change(id, stamp) { node in
            node.role = role
            // A demoted node has left the consensus before.
            if role == .worker { node.manager = nil }
        }
    }

    mutating func setManager(
        _ id: NodeID,
        _ manager: ManagerStatus,
        _ stamp: Stamp
    ) throws(Rejection) {
        guard let old = nodes[id] else { throw .missing("node", id) }
        guard old.value.role == .manager else {
            throw Rejection(.failedPrecondition, "node \(id) is not a manager")
        }
        guard manager.rules >= rulesVersion else {
            throw Rejection(
                .failedPrecondition,
                "the cluster goes by rules \(rulesVersion.raw), and node \(id) knows them up to "
                    + "\(manager.rules.raw)"
            )
        }
        guard old.value.manager != manager else { throw .stale("this is known of node \(id)") }
        let owner = managers.first { $0.id != id && $0.manager?.raftID == manager.raftID }
        if let owner {
            throw Rejection(
                .alreadyExists,
                "node \(owner.id) has the raft id \(manager.raftID.raw) already"
            )
        }
        try change(id, stamp) { $0.manager = manager }
    }

    mutating func setCertificate(
        _ id: NodeID,
        _ certificate: Certificate,
        _ stamp: Stamp
    ) throws(Rejection) {
        try change(id, stamp) { $0.certificate = certificate }
    }

    private mutating func change(
        _ id: NodeID,
        _ stamp: Stamp,
        keepsVersion: Bool = false,
        _ change: (inout Node) -> Void
    ) throws(Rejection) {
        guard let old = nodes[id] else { throw .missing("node", id) }
        var new = old.value
        change(&new)
        if !keepsVersion { new.meta.touch(stamp) }
        if rulesVersion >= .pins {
            new.leftAt = new.awaySince == nil ? nil : old.value.awaySince ?? stamp.time
        }
        write(new, over: old, stamp)
    }
}
