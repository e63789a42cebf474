/// An external event: at a machine, by a user, or among the managers.
package struct ClusterEvent: Hashable, Sendable {
    package enum Action: Hashable, Sendable {
        /// The machine crashes, with everything that runs on it.
        case crash(String)
        /// The machine restarts, or is reachable again.
        case back(String)
        /// The machine is unreachable, but its tasks run on.
        case isolate(String)
        /// The machine is unreachable three times for some seconds.
        case flap(String)
        case drain(String)
        case pause(String)
        case activate(String)
        case label(String, key: String, value: String)
        /// A container of the service fails.
        case fail(String)
        case create(String, replicas: UInt64)
        case scale(String, replicas: UInt64)
        /// A new image that works.
        case update(String)
        /// A new image that no node can prepare.
        case badImage(String)
        case rollBack(String)
        case remove(String)
        /// Another manager becomes leader, after an election.
        case leader

        /// Its keyword in an events file.
        package var word: String {
            switch self {
            case .crash: "crash"
            case .back: "back"
            case .isolate: "isolate"
            case .flap: "flap"
            case .drain: "drain"
            case .pause: "pause"
            case .activate: "activate"
            case .label: "label"
            case .fail: "fail"
            case .create: "create"
            case .scale: "scale"
            case .update: "update"
            case .badImage: "bad-image"
            case .rollBack: "rollback"
            case .remove: "remove"
            case .leader: "leader"
            }
        }

        /// The node or service that it concerns; empty for the managers.
        package var subject: String {
            switch self {
            case .crash(let name), .back(let name), .isolate(let name), .flap(let name),
                .drain(let name), .pause(let name), .activate(let name), .fail(let name),
                .update(let name), .badImage(let name), .rollBack(let name), .remove(let name),
                .label(let name, _, _), .create(let name, _), .scale(let name, _):
                name
            case .leader: ""
            }
        }
    }

    /// Time since the start of the run.
    package var milliseconds: UInt64
    package var action: Action

    package init(milliseconds: UInt64, _ action: Action) {
        self.milliseconds = milliseconds
        self.action = action
    }
}

extension ClusterEvent: CustomStringConvertible {
    /// The line in an events file.
    package var description: String {
        var words = [Self.text(milliseconds: milliseconds), action.word, action.subject]
        switch action {
        case .create(_, let replicas), .scale(_, let replicas): words.append("\(replicas)")
        case .label(_, let key, let value): words.append("\(key)=\(value)")
        default: break
        }
        return words.filter { $0 != "" }.joined(separator: " ")
    }

    /// `12s`, or `12.5s`.
    package static func text(milliseconds: UInt64) -> String {
        let rest = milliseconds % 1000
        if rest == 0 { return "\(milliseconds / 1000)s" }
        var digits = String(1000 + rest).dropFirst()
        while digits.hasSuffix("0") { digits.removeLast() }
        return "\(milliseconds / 1000).\(digits)s"
    }
}
