/// One call of a manager to a node; the number is random, and so a secret between both.
package struct CallID: Hashable, Comparable, Sendable {
    package let high: UInt64
    package let low: UInt64

    package init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    package static func < (left: CallID, right: CallID) -> Bool {
        (left.high, left.low) < (right.high, right.low)
    }
}

/// What a manager calls a node for.
///
/// A new call needs a case of `Topic`, and an answer in `NodeCalls`.
package enum CallRequest: Hashable, Sendable {
    /// Lines of a task's log.
    case log(TaskID, LogOptions)
    /// A request of `docker exec`, `cp` or the like for the task's container.
    case container(TaskID)
    /// Something that concerns none of the node's tasks.
    case node(NodeID, Topic)

    /// The calls to a node itself; the raw values are sent, and 3 is never used again.
    package enum Topic: UInt8, Hashable, Sendable, CaseIterable {
        /// The node's part in `waggle doctor`.
        case examination = 1
        /// A survey of the node's local builds, or one end of a copy.
        case images = 4
        /// A query or an explanation from one of the node's resolvers, or the node's problems.
        case questions = 5
        /// A question of the `VolumeSurveyor`.
        case volumeSurvey = 6
        /// One end of `waggle volume move`.
        case move = 7
        /// A `DataInspection`.
        case inspection = 8
        /// A question of a `VolumeSweep`.
        case sweep = 9
        /// The published ports of a stack's tasks that nothing listens on.
        case listeners = 10
        /// A question of a `VolumeReset`.
        case reset = 11
        /// `waggle volume export` or `import`.
        case archive = 12
    }

    /// The node that has to answer; nil for a task without one.
    func callee(in state: ClusterState) -> NodeID? {
        switch self {
        case .log(let task, _), .container(let task): state.find(task)?.value.node
        case .node(let node, _): node
        }
    }
}

/// Which lines of a task's log are wanted.
package struct LogOptions: Hashable, Sendable {
    package var follows = false
    package var hasOutput = true
    package var hasErrors = true
    /// Begins each line with its time, in RFC 3339 with nine fraction digits.
    package var hasTimes = false
    /// Unix seconds, with or without a fraction; empty for all.
    package var since = ""
    package var until = ""
    /// A number of lines, or `all`.
    package var tail = "all"

    package init() {}
}

/// A part of a node's answer, such as one line of a log.
package struct CallFrame: Hashable, Sendable {
    package enum Stream: UInt8, Hashable, Sendable {
        case input = 0
        case output = 1
        case errors = 2
        case system = 3
    }

    package var stream: Stream
    package var text: [UInt8]

    package init(_ stream: Stream, _ text: [UInt8]) {
        self.stream = stream
        self.text = text
    }
}

/// Why a manager's call to a node has ended early.
package enum CallFailure: Error, Hashable, Sendable, CustomStringConvertible {
    /// The task has no node.
    case unassigned
    /// The node has no session with the leader.
    case notConnected
    /// The node has not opened the call's connection in time.
    case noAnswer
    /// The connection has ended, for this reason.
    case lost(String)
    /// The node cannot do what was asked, for this reason.
    case refused(String)
    /// This manager has too many calls, or is stopping.
    case busy

    package var description: String {
        switch self {
        case .unassigned: "the task is not assigned to a node"
        case .notConnected: "it is not connected"
        case .noAnswer: "it did not answer"
        case .lost(let reason), .refused(let reason): reason
        case .busy: "this manager is busy or stopping; try again"
        }
    }
}
