/// What the deploys of a service have left to remember.
///
/// `docker stack deploy` sends its services one by one, and nothing marks its end. So a deploy is a
/// series of writes to one stack without a pause, and is named by the time of the first.
package struct ServiceHistory: Hashable, Sendable {
    /// The deploy that has created the service; nil if it is imported, or older than rules 7.
    package var firstDeploy: Timestamp?
    package var lastDeploy = Timestamp.zero
    package var writtenAt = Timestamp.zero
    /// When it got its image; nil if that is not known.
    package var imageSince: Timestamp?
    /// The older services of its stack that mount one of its volumes, and were in no deploy with it.
    package var missing: [ServiceID] = []
    /// Whether `waggle deploy` has said that the last deploy has sent all its changes.
    package var isFinished = false
    /// Set by `waggle project stop`.
    package var isStopped = false
    /// When it was last started after that.
    package var resumedAt: Timestamp?
    /// The dependencies that `waggle deploy --no-deps` has left out.
    package var skipped: [String] = []

    /// Whether a task of its current version has ended after it had run for a minute.
    package var isProven = false

    /// The history of a service that is older than rules 7.
    package init() {}
}

extension Timestamp {
    /// When the deploy that began at this time ends, unless another write follows the `last` one.
    func endOfDeploy(after last: Timestamp, quietSeconds: Int64 = 5) -> Timestamp {
        min(last.advanced(by: quietSeconds), advanced(by: 60))
    }
}

extension ClusterState {
    /// The latest deploy of a stack, and its last write; nil if it is known to have ended.
    func lastDeploy(of stack: String) -> (start: Timestamp, last: Timestamp)? {
        let newest = services(inStack: stack).filter { $0.value.history != nil }.max {
            $0.value.history?.writtenAt ?? .zero < $1.value.history?.writtenAt ?? .zero
        }?.value.history
        return newest.flatMap { $0.isFinished ? nil : ($0.lastDeploy, $0.writtenAt) }
    }

    func services(inStack stack: String) -> [Shared<Service>] {
        stack == "" ? [] : members(ofStack: stack).filter { !$0.value.isPendingDelete }
    }

    /// With the removed ones, in the order of their ids.
    func members(ofStack stack: String) -> [Shared<Service>] {
        stackServices.values(from: Pair(stack, .first)) { $0.first == stack }
    }

    /// Adds a user's create or update to the history of the service, and to that of its stack.
    mutating func noteDeploy(of service: inout Service, isNew: Bool, _ stamp: Stamp) {
        guard rulesVersion >= .pins else { return }
        let (id, stack) = (service.id, service.spec.annotations.stack)
        var history = service.history ?? ServiceHistory()
        let open = lastDeploy(of: stack).flatMap {
            stamp.time < $0.start.endOfDeploy(after: $0.last) ? $0.start : nil
        }
        (history.lastDeploy, history.writtenAt) = (open ?? stamp.time, stamp.time)
        history.isFinished = false
        history.skipped = []
        if isNew { (history.firstDeploy, history.imageSince) = (history.lastDeploy, stamp.time) }
        let own = Set(isNew ? LocalMounts(service.spec).volumes : [])
        let wasMissing = Set(history.missing)
        history.missing = []
        for other in services(inStack: stack) where other.value.id != id {
            if other.value.history?.lastDeploy != history.lastDeploy {
                let volumes = own.isEmpty ? [] : serviceMounts[other.value.id]?.volumes ?? []
                if wasMissing.contains(other.value.id) || !own.isDisjoint(with: volumes) {
                    history.missing.append(other.value.id)
                }
            } else if other.value.history?.missing.contains(id) == true {
                var new = other.value
                new.history?.missing.removeAll { $0 == id }
                write(new, over: other, stamp)
            }
        }
        service.history = history
    }
}
