import Base
import DequeModule

/// Explains why a task has no node: how many nodes each filter rejected, and which node needs the
/// least.
///
/// Each task gets its reason at once, and a changed one only after a while, since loads change all
/// the time.
extension Scheduler {
    mutating func explain(_ turn: inout Turn) {
        var last: Int?
        for refused in turn.refused {
            if turn.isFull { return }
            let rest = notify(refused, &turn)
            if last == refused.service, let other = services[last ?? 0].rest {
                // Another group of the same service: keep the earlier deadline.
                let changes = other.changes == rest.changes ? rest.changes : nil
                services[refused.service].rest = Rest(
                    reliefs: reliefs,
                    until: min(other.until, rest.until),
                    changes: changes
                )
            } else {
                services[refused.service].rest = rest
            }
            last = refused.service
            if rest.changes == nil, rest.until > turn.time { turn.wait(until: rest.until) }
        }
    }

    /// Updates the reasons of a group's tasks, and returns when to do so again.
    private func notify(_ refused: Refused, _ turn: inout Turn) -> Rest {
        let tasks = services[refused.service].groups[refused.group].tasks
        // Once all tasks have a reason, it is not computed again at every change.
        let isReported = services[refused.service].rest.map { $0.until > turn.time } ?? false
        let reportedBefore = turn.commands.count
        var next = Timestamp.distantFuture
        var text: String?
        for place in refused.first..<tasks.count {
            if turn.isFull { break }
            let task = tasks[place].task
            if turn.handled.contains(task.value.id) { continue }
            let reported = task.value.reason.flatMap { $0.code == .noNodeFits ? $0 : nil }
            if let reported {
                if isReported || reported.renewal > turn.time {
                    let due = services[refused.service].rest?.until ?? reported.renewal
                    next = min(next, max(reported.renewal, due))
                    continue
                }
            }
            if refused.pool == nil {
                // The list still has the tasks that were just assigned.
                guard let own = explanation(of: task, refused, turn) else { continue }
                text = own
            }
            let news = text ?? explanation(refused)
            text = news
            if reported?.has(news) == true { continue }
            let reason = Reason(.noNodeFits, news, since: turn.time)
            turn.commands.append(.explain(.task(task.value.id), reason))
        }
        // The proposal may be lost.
        if turn.commands.count > reportedBefore {
            return Rest(reliefs: reliefs, until: turn.time, changes: nil)
        }
        if next < .distantFuture { return Rest(reliefs: reliefs, until: next, changes: nil) }
        let later = turn.time.advanced(by: Reason.renewalSeconds)
        return Rest(reliefs: reliefs, until: later, changes: nodes.changes)
    }

    // MARK: Groups without nodes

    private func explanation(_ refused: Refused) -> String {
        guard let number = refused.pool else { return "" }
        let pool = pools[number]
        var counts = pool.refused
        services[refused.service].tasks.forEach { place, count in
            guard refused.replicasMax > 0, UInt64(count) >= refused.replicasMax,
                pool.fits(pool.position(of: place))
            else { return }
            counts[Int(PlacementFilter.replicas.rawValue)] += 1
        }
        let reasons = PlacementFilter.allCases.filter { counts[Int($0.rawValue)] > 0 }
            .sorted { left, right in
                let (a, b) = (counts[Int(left.rawValue)], counts[Int(right.rawValue)])
                return a == b ? left.rawValue < right.rawValue : a > b
            }
        if reasons.isEmpty { return "no suitable node (there are none)" }
        let list = reasons.map { $0.refusal(of: counts[Int($0.rawValue)]) }.joined(separator: "; ")
        return "no suitable node (\(list))" + closest(refused, pool)
    }

    /// Describes the node that needs the least to accept one more task.
    private func closest(_ refused: Refused, _ pool: PlacementPool) -> String {
        var least = UInt64.max
        var closest: Int?
        for place in nodes.order {
            let count = UInt64(services[refused.service].tasks[place])
            let isFull = refused.replicasMax > 0 && count >= refused.replicasMax
            let distance = pool.filter.distance(of: nodes.loads[place]) + (isFull ? 1 << 30 : 0)
            if distance < least {
                least = distance
                closest = place
            }
        }
        guard let closest else { return "" }
        var lacks = pool.filter.lacks(of: nodes.loads[closest])
        let count = UInt64(services[refused.service].tasks[closest])
        if refused.replicasMax > 0, count >= refused.replicasMax {
            lacks.append("it has \(count) of the service's tasks")
        }
        return "; closest is \(nodes.loads[closest].node.value.callName): "
            + lacks.joined(separator: ", ")
    }

    // MARK: Tasks with a fixed node

    /// Returns nil if the node fits.
    private func explanation(
        of task: Shared<SwarmTask>,
        _ refused: Refused,
        _ turn: Turn
    ) -> String? {
        let template = task.value.template
        guard let id = task.value.node else { return nil }
        guard let place = nodes.place(of: id) else { return "its node \(id) is gone" }
        let filter = NodeFilter(turn.needs(of: template, strategy))
        var lacks = filter.lacks(of: nodes.loads[place])
        let count = services[refused.service].tasks[place]
        if template.value.isFull(count) { lacks.append("it has \(count) of the service's tasks") }
        if lacks.isEmpty { return nil }
        return "its node \(nodes.loads[place].node.value.callName) does not fit: "
            + lacks.joined(separator: ", ")
    }
}

extension Node {
    /// The node's name for users.
    var callName: String { hostname == "" ? id.description : hostname }
}
