import SwarmCore

/// The last events, stored compactly and formatted only on request.
package struct ClusterTranscript: Sendable {
    struct Line: Sendable {
        enum Content: Sendable {
            case event(ClusterEvent.Action)
            case command(Command, String, refused: String?)
            case refused
            case leads(Int)
        }

        let time: UInt64
        let content: Content
    }

    /// The number of lines that are kept, and of those that are shown.
    static let linesMax = 20_000
    package static let shownMax = 40

    private var lines: [Line] = []

    mutating func add(_ content: Line.Content, at time: UInt64) {
        lines.append(Line(time: time, content: content))
        if lines.count > 2 * Self.linesMax { lines.removeFirst(Self.linesMax) }
    }

    var last: String { lines.last.map { Self.text($0) } ?? "nothing happened" }

    /// The last lines that name one of `subjects`, with all events between them.
    func text(about subjects: [String], max: Int) -> [String] {
        var subjects = subjects
        for case .command(.createTask(let task), _, _) in lines.map(\.content)
        where subjects.contains(task.service.description) {
            subjects.append(task.id.description)
        }
        var shown: [String] = []
        for line in lines.reversed() where shown.count < max {
            let text = Self.text(line)
            let isOwn = subjects.isEmpty || subjects.contains { text.contains($0) }
            if case .command = line.content, !isOwn { continue }
            shown.append(text)
        }
        return shown.reversed()
    }

    private static func text(_ line: Line) -> String {
        let time = ClusterEvent.text(milliseconds: line.time / 1_000_000)
        switch line.content {
        case .event(let action):
            return "\(time) -- \(action.word) \(action.subject)"
        case .refused: return "\(time) a proposal of the leader's is refused as a whole"
        case .leads(let leaderTerm): return "\(time) -- manager \(leaderTerm) leads"
        case .command(let command, let origin, let refused):
            let end = refused.map { ": refused, \($0)" } ?? ""
            return "\(time) \(origin): \(text(command))\(end)"
        }
    }

    static func text(_ command: Command) -> String {
        switch command {
        case .createTask(let task):
            let place = task.node.map { " on \($0)" } ?? " slot \(task.slot)"
            return "task \(task.id) of \(task.service)\(place), wanted \(task.desired.name), "
                + "\(task.cause)"
        case .assign(let task, let node, _): return "task \(task) to \(node)"
        case .setDesired(let task, let state): return "task \(task) wanted \(state.name)"
        case .report(let task, let node, let status):
            return "task \(task) on \(node) is \(status.state.name)"
        case .removeTask(let task): return "task \(task) is erased"
        case .end(let task, let state, let owner, let why):
            return "task \(task) is made \(state.name) by \(owner): \(why)"
        case .allocateTask(let task, _): return "task \(task) gets addresses"
        case .setNodeStatus(let node, let status):
            return "\(node) is \(status.state): \(status.message)"
        case .updateNode(let node, _, let spec): return "\(node) shall be \(spec.availability)"
        case .setUpdateStatus(let service, let status):
            return "update of \(service): \(status.map { "\($0.state) \($0.message)" } ?? "none")"
        case .createService(let service, let spec), .updateService(let service, _, let spec):
            let image = spec.task.container?.image ?? ""
            let mode = spec.mode.map { "\($0)" } ?? ""
            return "service \(service): \(mode) of \(image)"
        default: return String("\(command)".prefix(160))
        }
    }
}
