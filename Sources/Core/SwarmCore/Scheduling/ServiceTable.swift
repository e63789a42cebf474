import Base
import DequeModule

/// The data about a service that affects the placement of its tasks.
struct ServiceLoad: Sendable {
    /// The strategy in the service's labels, if any.
    var strategy: PlacementStrategy?
    /// The number of live tasks on each node, without those that are to stop.
    var tasks = TaskCounts()
    /// Waiting tasks by spec version: tasks of one version have the same needs.
    var groups: [WaitingGroup] = []
    /// Failed and rejected tasks, oldest first.
    var failures: [Failure] = []
    /// The result of the last attempt, if it placed nothing.
    var rest: Rest?
    /// Whether `hold` has found nothing that its tasks could wait for, since it or they last changed.
    var isNeverHeld = false

    var isNothing: Bool {
        strategy == nil && tasks.total == 0 && groups.isEmpty && failures.isEmpty
    }

    /// Whether a waiting task may have to go to its data or its container.
    var hasMounts: Bool { groups.contains { $0.hasMounts || $0.hasOrigins } }

    /// The start time of the longest wait.
    var oldest: Timestamp? {
        guard var oldest = groups.first?.oldest else { return nil }
        for group in groups.dropFirst() {
            if let since = group.oldest { oldest = min(oldest, since) }
        }
        return oldest
    }

    mutating func insert(_ task: WaitingTask) {
        let version = task.task.value.specVersion
        let place = groups.firstIndex { $0.version >= version } ?? groups.count
        if place == groups.count || groups[place].version != version {
            groups.insert(
                WaitingGroup(version: version, hasMounts: task.task.value.template.value.hasMounts),
                at: place
            )
        }
        groups[place].insert(task)
    }

    mutating func remove(_ task: WaitingTask) {
        let version = task.task.value.specVersion
        guard let place = groups.firstIndex(where: { $0.version == version }) else { return }
        groups[place].remove(task)
        if groups[place].tasks.isEmpty { groups.remove(at: place) }
    }
}

struct Failure: Hashable, Comparable, Sendable {
    let time: Timestamp
    let task: TaskID
    let node: NodeID
    let version: Version

    static func < (left: Failure, right: Failure) -> Bool {
        left.time == right.time ? left.task < right.task : left.time < right.time
    }
}

/// No node fits the waiting tasks, until a relevant change happens.
struct Rest: Sendable {
    let reliefs: Int
    /// The reasons stay the same until then.
    var until: Timestamp
    /// `NodeTable.changes` when the reasons were last found up to date; nil if that is unknown.
    var changes: Int?
}

/// A task that waits for a node, since it got its addresses.
struct WaitingTask: Comparable, Sendable {
    let since: Timestamp
    let task: Shared<SwarmTask>
    /// Whether the task is the successor in an update, for which another task may have made room.
    let isSuccessor: Bool

    init(_ task: Shared<SwarmTask>) {
        self.task = task
        isSuccessor = task.value.cause == .updated
        since = task.value.times.last?.time ?? .zero
    }

    static func == (left: WaitingTask, right: WaitingTask) -> Bool {
        left.task === right.task
            || (left.since == right.since && left.task.value.id == right.task.value.id)
    }

    static func < (left: WaitingTask, right: WaitingTask) -> Bool {
        if left.isSuccessor != right.isSuccessor { return left.isSuccessor }
        return left.since == right.since
            ? left.task.value.id < right.task.value.id : left.since < right.since
    }
}

/// Waiting tasks of one spec version: first successors in updates, then the others, each by
/// waiting time.
///
/// The room that a task leaves is for its successor. An update would never finish if other waiting
/// tasks took that room. Most tasks are added at the end and removed at the start, which costs
/// nothing.
struct WaitingGroup: Sendable {
    let version: Version
    let hasMounts: Bool
    /// Whether one of its tasks has had an `origin`.
    private(set) var hasOrigins = false
    private(set) var tasks: Deque<WaitingTask> = []

    init(version: Version, hasMounts: Bool) {
        self.hasMounts = hasMounts
        self.version = version
    }

    /// The start time of the longest wait in the group.
    var oldest: Timestamp? {
        guard let first = tasks.first, let last = tasks.last else { return nil }
        if first.isSuccessor == last.isSuccessor { return first.since }
        return min(first.since, tasks[place { $0.isSuccessor }].since)
    }

    mutating func insert(_ task: WaitingTask) {
        if task.task.value.origin != nil { hasOrigins = true }
        if let last = tasks.last, task < last {
            let place = place(of: task)
            if tasks[place] == task { tasks[place] = task } else { tasks.insert(task, at: place) }
        } else if tasks.last == task {
            tasks[tasks.count - 1] = task
        } else {
            tasks.append(task)
        }
    }

    mutating func remove(_ task: WaitingTask) {
        if tasks.first == task {
            tasks.removeFirst()
            return
        }
        let place = place(of: task)
        if place < tasks.count, tasks[place] == task { tasks.remove(at: place) }
    }

    private func place(of task: WaitingTask) -> Int { place { $0 < task } }

    /// The index of the first task for which `isBefore` is false.
    private func place(where isBefore: (WaitingTask) -> Bool) -> Int {
        tasks.partitioningIndex { !isBefore($0) }
    }
}

/// All services with relevant data, each at a fixed index.
struct ServiceTable: Sendable {
    private(set) var placesByID: [ServiceID: Int] = [:]
    private var loads: [ServiceLoad] = []
    private var free: [Int] = []
    /// The last result: most lookups repeat the previous one.
    private var last: (service: ServiceID, place: Int)?

    subscript(place: Int) -> ServiceLoad {
        get { loads[place] }
        _modify { yield &loads[place] }
    }

    func place(of service: ServiceID) -> Int? {
        if let last, last.service == service { return last.place }
        return placesByID[service]
    }

    /// Changes a service's data, and removes the entry if it becomes empty.
    mutating func change(_ service: ServiceID, _ change: (inout ServiceLoad) -> Void) {
        let place = place(of: service) ?? add(service)
        last = (service, place)
        change(&loads[place])
        loads[place].isNeverHeld = false
        if loads[place].isNothing { remove(service, at: place) }
    }

    private mutating func add(_ service: ServiceID) -> Int {
        let place = free.popLast() ?? loads.count
        if place == loads.count { loads.append(ServiceLoad()) }
        placesByID[service] = place
        return place
    }

    private mutating func remove(_ service: ServiceID, at place: Int) {
        loads[place] = ServiceLoad()
        placesByID.removeValue(forKey: service)
        free.append(place)
        last = nil
    }
}
