import Base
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
            text = Self.sentence(change, line, details, state)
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
        _ details: [String: String],
        _ state: ClusterState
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
            let fields = step.old.flatMap { old in
                step.new.map { Self.fields(from: old.value.spec, to: $0.value.spec, state) }
            }
            return "Service \(name) was \(line.split(separator: " ").last ?? "")\(fields ?? "")."
        default: return line
        }
    }

    /// The first fields that differ, after a colon; values are hidden as in a plan.
    private static func fields(
        from old: ServiceSpec,
        to new: ServiceSpec,
        _ state: ClusterState
    ) -> String {
        if old == new { return "" }
        let all = FieldChange.all(
            from: state.shown(old).withDefaults.json,
            to: state.shown(new).withDefaults.json
        )
        let texts = all.prefix(3).map { field in
            let name = field.path.trimmingPrefix("TaskTemplate.").trimmingPrefix("ContainerSpec.")
            let values = [field.old, field.new].map { ($0 ?? "(not set)").clipped(to: 60) }
            return "\(String(name).clipped(to: 60)) \(values[0]) → \(values[1])"
        }
        let more = all.count > texts.count ? ", and \(all.count - texts.count) more" : ""
        return all.isEmpty ? "" : ": \(texts.joined(separator: ", "))\(more)"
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
    ///
    /// Equal errors count as one, at the place of the newest.
    static func json(_ events: [PageEvent], count: Int) -> JSONValue {
        var (limit, rows) = (
            events.last?.time ?? .zero, [(event: PageEvent, time: Timestamp, count: Int)]()
        )
        for event in events.reversed() {
            // A removal that a manager reads again after a restart has no time of its own.
            limit = min(limit, event.time)
            if event.isBad, let known = rows.firstIndex(where: { $0.event.text == event.text }) {
                rows[known].count += 1
            } else if rows.count < count {
                rows.append((event, limit, 1))
            }
        }
        return .array(
            rows.map { event, time, count in
                [
                    "time": .integer(time.nanoseconds / 1_000_000_000),
                    "text": .string(event.text), "count": .integer(count),
                    "bad": .bool(event.isBad), "service": .optional(event.service),
                ]
            }
        )
    }
}
