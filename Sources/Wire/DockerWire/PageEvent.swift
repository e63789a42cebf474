import JSONWire
package import SwarmCore

/// A change of the swarm as a sentence, for `waggle ui`.
package struct PageEvent: Sendable {
    let time: Timestamp
    let text: String
    let isBad: Bool
    /// The service that it concerns.
    let service: String?

    /// Returns nil for a change that is not worth a line; `time` counts for a removal.
    package init?(_ change: Change, in state: ClusterState, at time: Timestamp) {
        if let (isWarning, line, details) = change.logLine(in: state) {
            var owner = details["service"]
            var written: Timestamp?
            switch change.content {
            case .task(let step):
                (owner, written) = (
                    step.new?.value.template.value.serviceAnnotations.name,
                    step.new?.value.meta.updatedAt
                )
            case .service(let step): written = step.new?.value.meta.updatedAt
            case .volume(let event): owner = event.value.slot?.service
            case .home(let step): owner = step.new?.value.key.service
            default: break
            }
            (self.time, isBad, service) = (
                written.map(state.calendar.date) ?? time, isWarning, owner
            )
            text = Self.sentence(change, line, details)
        } else if let event = SwarmEvent(change, by: state.calendar, at: time),
            event.kind != "service",
            let text = Self.sentence(event)
        {
            (self.time, self.text, service) = (event.time, text, nil)
            isBad = event.differences.contains { ["down", "disconnected"].contains($0.new) }
        } else {
            return nil
        }
    }

    private static func sentence(
        _ change: Change,
        _ line: String,
        _ details: [String: String]
    ) -> String {
        let (task, node) = (details["task"] ?? "", details["node"] ?? "")
        let why = details["why"].flatMap { $0 == "" ? nil : ": \($0)" } ?? ""
        switch change.content {
        case .task(let step):
            let name = step.new.map { $0.value.name(on: node) } ?? task
            return "Task \(name) failed on \(node)\(why)."
        case .volume(let event) where event.value.kind == .missing:
            return "The volume \(event.value.name) of \(task) on \(node) was removed."
        case .home, .volume:
            if let old = details["earlier"] {
                return "Task \(task) moved to \(node), and left its data on \(old)."
            }
            return details["outdated"].map { "The volumes of \(task) moved from \($0) to \(node)." }
                ?? "The move of the volumes of \(task) was cancelled."
        case .service(let step):
            let name = details["service"] ?? ""
            if line.hasPrefix("service update"), let state = step.new?.value.updateStatus?.state {
                let phrases: [UpdateStatus.State: String] = [
                    .completed: "was updated", .paused: "stopped its update\(why)",
                    .rollbackStarted: "began to roll back\(why)",
                    .rollbackPaused: "stopped its rollback\(why)",
                    .rollbackCompleted: "was rolled back",
                ]
                return "Service \(name) \(phrases[state] ?? "")."
            }
            if let old = step.old?.value.spec, let new = step.new?.value.spec, old.task == new.task,
                old.mode != new.mode, let replicas = details["replicas"]
            {
                return "Service \(name) was scaled to \(replicas)."
            }
            return "Service \(name) was \(line.split(separator: " ").last ?? "")."
        default: return line
        }
    }

    private static func sentence(_ event: SwarmEvent) -> String? {
        let subject = "\(event.kind.prefix(1).uppercased())\(event.kind.dropFirst()) \(event.name)"
        guard event.kind == "node" else {
            // The allocator's writes are no news.
            if event.action == .update, event.kind == "network" { return nil }
            return
                "\(subject) was \(event.action == .update ? "changed" : "\(event.action.rawValue)d")."
        }
        if event.action == .remove { return "\(subject) was removed." }
        let words = [
            "drain": "drained", "pause": "paused", "manager": "a manager", "worker": "a worker",
        ]
        let news = event.differences.filter { $0.new != "unknown" }.map { words[$0.new] ?? $0.new }
        return news.isEmpty || event.name == ""
            ? nil : "\(subject) is \(news.joined(separator: " and "))."
    }

    /// The last `count` events of the Raft log, newest first; no event's time is after its successor's.
    static func json(_ events: [PageEvent], count: Int) -> JSONValue {
        var limit = events.last?.time ?? .zero
        return .array(
            events.suffix(count).reversed().map { event in
                // A removal that a manager reads again after a restart has no time of its own.
                limit = min(limit, event.time)
                return [
                    "time": .integer(limit.nanoseconds / 1_000_000_000),
                    "text": .string(event.text),
                    "bad": .bool(event.isBad), "service": .optional(event.service),
                ]
            }
        )
    }
}
