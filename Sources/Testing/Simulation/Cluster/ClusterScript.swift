import Base

/// Events in a file: one per line, with its time.
///
/// `#` starts a comment.
///
///     12s crash node-3
///     30s scale service-1 5
package enum ClusterScript {
    /// The first invalid line of a file, and the reason.
    package struct Fault: Error, Hashable, Sendable {
        package let line: Int
        package let message: String
    }

    /// The most lines in a file.
    package static let linesMax = 10_000
    /// The latest time of an event: the end of the first day.
    package static let secondsMax: UInt64 = 86_400

    /// The events that a line can have after its time, for messages to users.
    package static let forms = [
        "crash NODE", "back NODE", "isolate NODE", "flap NODE", "drain NODE", "pause NODE",
        "activate NODE", "label NODE KEY=VALUE", "fail SERVICE", "create SERVICE TASKS",
        "scale SERVICE TASKS", "update SERVICE", "bad-image SERVICE", "rollback SERVICE",
        "remove SERVICE", "leader",
    ]

    /// The events, sorted by time.
    ///
    /// Throws: `Fault` for the first invalid line. Names must be in the plan, or of services
    /// created before.
    package static func parse(
        _ text: String,
        for plan: ClusterPlan
    ) throws(Fault) -> [ClusterEvent] {
        var events: [ClusterEvent] = []
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false)
        var services = Set((1...max(1, plan.services)).map(ClusterPlan.serviceName))
        let nodes = Set((1...max(1, plan.nodes)).map(ClusterPlan.nodeName))
        for (place, line) in lines.enumerated() {
            let words = line.prefix { $0 != "#" }.split { $0 == " " || $0 == "\t" || $0 == "\r" }
                .map(String.init)
            guard let time = words.first else { continue }
            func fail(_ message: String) -> Fault { Fault(line: place + 1, message: message) }
            if events.count == linesMax { throw fail("more than \(linesMax) events") }
            guard let milliseconds = milliseconds(time) else {
                throw fail("'\(time)' is no time; write 12s, 1.5s, 250ms or 2m, up to 24 hours")
            }
            guard let action = action(Array(words.dropFirst())) else {
                throw fail(
                    "'\(words.dropFirst().joined(separator: " "))' is no event; "
                        + "there are \(forms.joined(separator: ", "))"
                )
            }
            let name = action.subject
            switch action {
            case .create:
                guard isName(name) else {
                    throw fail("'\(name)' is no name: up to 20 of a-z, 0-9 and -, a letter first")
                }
                services.insert(name)
            case .scale, .update, .badImage, .rollBack, .remove, .fail:
                guard services.contains(name) else {
                    throw fail(
                        "no service '\(name)'; there are service-1 to service-\(plan.services), "
                            + "and those that a line above creates"
                    )
                }
            case .leader: break
            default:
                guard nodes.contains(name) else {
                    throw fail("no node '\(name)'; there are node-1 to node-\(plan.nodes)")
                }
            }
            events.append(ClusterEvent(milliseconds: milliseconds, action))
        }
        // Events of the same time keep the order of the file.
        return events.enumerated().sorted {
            ($0.element.milliseconds, $0.offset) < ($1.element.milliseconds, $1.offset)
        }.map(\.element)
    }

    private static func action(_ words: [String]) -> ClusterEvent.Action? {
        if words == ["leader"] { return .leader }
        guard words.count >= 2 else { return nil }
        let name = words[1]
        if words.count == 3 {
            switch words[0] {
            case "label":
                let parts = words[2].split(separator: "=", omittingEmptySubsequences: false)
                guard parts.count == 2, parts[0] != "" else { return nil }
                return .label(name, key: String(parts[0]), value: String(parts[1]))
            case "create", "scale":
                guard let count = UInt64(words[2]), count <= ClusterPlan.tasksMax else {
                    return nil
                }
                return words[0] == "scale"
                    ? .scale(name, replicas: count) : .create(name, replicas: count)
            default: return nil
            }
        }
        guard words.count == 2 else { return nil }
        let plain: [ClusterEvent.Action] = [
            .crash(name), .back(name), .isolate(name), .flap(name), .drain(name), .pause(name),
            .activate(name), .fail(name), .update(name), .badImage(name), .rollBack(name),
            .remove(name),
        ]
        return plain.first { $0.word == words[0] }
    }

    /// `12s`, `1.5s`, `250ms`, `2m`.
    private static func milliseconds(_ text: String) -> UInt64? {
        guard let time = Duration(go: text), (.zero ... .seconds(secondsMax)).contains(time) else {
            return nil
        }
        return UInt64(time / .milliseconds(1))
    }

    private static func number(_ digits: Substring) -> UInt64? {
        digits.utf8.allSatisfy { (48...57).contains($0) } ? UInt64(digits) : nil
    }

    private static func isName(_ name: String) -> Bool {
        guard let first = name.utf8.first, (97...122).contains(first), !name.hasSuffix("-") else {
            return false
        }
        return name.utf8.count <= 20
            && name.utf8.allSatisfy {
                (97...122).contains($0) || (48...57).contains($0) || $0 == 45
            }
    }
}
