import SwarmCore

/// A machine and its tasks.
struct ClusterAgent: Sendable {
    let id: NodeID
    let name: String
    var version = SimulatedVersion.current
    var isUp = true
    /// Whether it reaches the managers.
    var isLinked = true
    /// Rises with each start and each reconnection, so that earlier events are ignored.
    var boot = 0
    /// The leader term of its session.
    var session: Int?
    var isExpecting = false
    var jobs: SortedMap<TaskID, ClusterJob> = SortedMap()

    init(_ name: String, _ id: NodeID) {
        self.name = name
        self.id = id
    }

    var isReachable: Bool { isUp && isLinked }
}

/// A task on its node.
struct ClusterJob: Sendable {
    var state = TaskState.assigned
    var desired: TaskState
    let service: ServiceID?
    /// The behaviour of the image, from the words of its tag.
    let image: ClusterImage
    /// Rises with each new step, so that a superseded step has no effect.
    var token = 0
    var isStopping = false
    /// The error that it reports at its end.
    var error = ""
}

/// The behaviour of a simulated image, from its tag.
enum ClusterImage: Hashable, Sendable {
    case works
    /// No node can prepare it.
    case missing
    /// It fails this many seconds after its start.
    case crashes(after: UInt64)
    /// It completes after this many seconds.
    case ends(after: UInt64)

    var isBad: Bool {
        switch self {
        case .works, .ends: false
        case .missing, .crashes: true
        }
    }

    init(_ name: String) {
        let tag = name.split(separator: ":").last.map(String.init) ?? ""
        let words = tag.split(separator: "-")
        let number = words.count > 1 ? UInt64(words[1]) ?? 0 : 0
        switch words.first {
        case "missing": self = .missing
        case "crash": self = .crashes(after: number)
        case "exit": self = .ends(after: number)
        default: self = .works
        }
    }
}
