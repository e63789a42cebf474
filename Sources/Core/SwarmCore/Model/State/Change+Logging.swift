extension SwarmTask {
    /// Why the task has failed, or why it waits if that is not the usual course; empty for neither.
    ///
    /// The page and the log show it, so it has no values of variables.
    package var problem: String {
        guard status.error == "", let reason, isLive else { return masked(status.error) }
        switch reason.code {
        case .noFreeAddress, .noFreeSubnet, .noFreeNetworkNumber, .noFreePort, .portTaken,
            .subnetTaken, .networkMissing, .noNodeFits, .updateWaits, .nodeSilent, .quorum,
            .givenUp, .waitsForHome:
            return reason.text
        default: return ""
        }
    }
}

extension UpdateStatus.State {
    /// Such as `rollback paused`.
    package var words: String {
        switch self {
        case .unknown: ""
        case .updating: "updating"
        case .paused: "paused"
        case .completed: "completed"
        case .rollbackStarted: "rollback started"
        case .rollbackPaused: "rollback paused"
        case .rollbackCompleted: "rollback completed"
        }
    }
}

extension Change {
    /// The line of the leader's log for a node's new state; nil for all other changes.
    package var nodeLogLine: (isWarning: Bool, text: String, details: [String: String])? {
        guard case .node(let step) = content, let old = step.old?.value, let new = step.new?.value,
            old.status.state != new.status.state
        else { return nil }
        let details = ["node": new.hostname, "id": "\(new.id)", "why": new.status.message]
        let text = "node is \(new.status.state)"
        return (new.status.state != .ready, text, details.filter { $0.value != "" })
    }

    /// The line of the leader's log for a change of a service or a home, or a failed task; nil for all others.
    ///
    /// What users have written is only in the details.
    package func logLine(
        in state: ClusterState
    ) -> (isWarning: Bool, text: String, details: [String: String])? {
        switch content {
        case .task(let step):
            guard let task = step.new?.value, step.old?.value.observed != task.observed,
                [.failed, .rejected].contains(task.observed), !task.isAttachment
            else { return nil }
            let node = task.node.flatMap { state.node($0)?.hostname } ?? ""
            return (
                true, "task failed", ["task": task.displayName, "node": node, "why": task.problem]
            )
        case .home(let step):
            guard let old = step.old?.value, let new = step.new?.value else { return nil }
            var details = [
                "task": state.name(of: new.key), "node": new.place.hostname,
                "volumes": old.place.volumes.joined(separator: ","),
            ]
            if old.place.node == new.place.node {
                return old.move != nil && new.move == nil
                    ? (true, "volume move cancelled", details) : nil
            }
            // The node of an imported home has joined: the same machine, under its new id.
            if state.node(new.place.node)?.formerID == old.place.node { return nil }
            let isCopied = new.others.last?.kind == .outdated
            details[isCopied ? "outdated" : "earlier"] = old.place.hostname
            return (!isCopied, isCopied ? "volumes moved" : "task moved without its data", details)
        case .volume(let event): return event.value.logLine(in: state)
        case .service(let step):
            let old = step.old.flatMap { $0.value.isPendingDelete ? nil : $0.value }
            let new = step.new.flatMap { $0.value.isPendingDelete ? nil : $0.value }
            guard let service = new ?? old else { return nil }
            var details = ["service": service.name]
            guard let new else { return (false, "service removed", details) }
            if let status = new.updateStatus, status.state != old?.updateStatus?.state,
                ![.unknown, .updating].contains(status.state)
            {
                details["why"] = status.message
                return (
                    status.state != .completed, "service update: \(status.state.words)", details
                )
            }
            details["image"] = new.spec.task.container?.image
            if case .replicated(let replicas)? = new.spec.mode {
                details["replicas"] = "\(replicas)"
            }
            if old == nil { return (false, "service created", details) }
            return old?.specVersion == new.specVersion ? nil : (false, "service changed", details)
        default: return nil
        }
    }
}

extension VolumeEvent {
    fileprivate func logLine(in state: ClusterState) -> (Bool, String, [String: String])? {
        guard let slot else { return nil }
        var details = ["task": state.name(of: slot), "node": to, "volumes": name]
        if from != "" { details[kind == .left ? "earlier" : "outdated"] = from }
        return switch kind {
        case .changed: nil
        case .left: (true, "task moved without its data", details)
        case .moved: (false, "volumes moved", details)
        case .cancelled: (true, "volume move cancelled", details)
        case .missing: (true, "volume was removed", details)
        case .found: (true, "found a later copy of a volume", details)
        }
    }
}
