import Base

/// What a node knows of one of its tasks, and what it is doing for it.
struct TaskRun {
    /// A container as far as this node knows.
    enum Known: Hashable {
        /// The engine has to be asked; the id is known from a list or an event.
        case unseen(id: String?)
        case none
        case there(ContainerSight)

        init(_ sight: ContainerSight?) { self = sight.map { .there($0) } ?? .none }

        var sight: ContainerSight? {
            if case .there(let sight) = self { sight } else { nil }
        }
        var id: String? {
            switch self {
            case .unseen(let id): id
            case .none: nil
            case .there(let sight): sight.id
            }
        }
        var isUnseen: Bool {
            if case .unseen = self { true } else { false }
        }
    }

    /// A task's part in a container that several tasks of its slot use, one after the other.
    enum Share: Hashable {
        /// Another task has the container, and the folders.
        case none
        /// The same, but this task's program may be in it, until the other one has stopped it.
        case doubtful
        /// This task has them, but the container's state is that of another task's run.
        case borrowed
        case own
    }

    /// Something outside of the engine that one step does and another one takes back.
    enum Tie: Hashable {
        case no
        /// An earlier run of the daemon, or a step that failed, may have done it.
        case maybe
        case yes
    }

    struct Ties: Hashable {
        /// Interfaces and resolver.
        var wired = Tie.no
        var served = Tie.no
        var announced = Tie.no
    }

    /// The container's first process.
    struct Process {
        /// Whether it has passed its gate, or has none.
        var isReleased = Tie.maybe
        /// The process whose namespace has the interfaces and the resolver.
        var holder: Int32?
        /// Until then it stays withdrawn for a successor whose container is being created.
        var yieldsUntil = Moment.zero
        /// Whether an event of an earlier task's run in the same container may still come.
        var expectsOldEvents = false
        /// What an exit means until then.
        var stop: (kind: OutsideStop, until: Moment)?
        /// Since when it could be stopped, and the time of its `TaskDrain`.
        var drain: (since: Moment?, milliseconds: UInt64) = (nil, 0)
    }

    /// What the node has on disk for the task's container.
    struct Files {
        var isPulled = false
        /// Whether another task pulls the image for this one too.
        var isParked = false
        /// Whether its secrets and configs may have a directory.
        var areStored = false
        /// The local volumes that it writes to, also after managers have deleted it; nil if not known.
        var written: [String]?
        /// Its bind mounts, in the same way.
        var folders: MountedFolders?
    }

    struct Running {
        let number: UInt64
        let step: Work.Step
        let limit: Moment
        /// Set for a pull, also after the task was deleted.
        let pull: Work.PullKey?
        /// An event came meanwhile, so the result may be outdated.
        var isDoubtful = false
    }

    struct Attempts {
        var failures = 0
        var failedLooks = 0
        /// Why the step is repeated; nil once it has succeeded or is no longer needed.
        var cause: String?
        /// No step begins before.
        var notBefore = Moment.zero
        /// When the running task was withdrawn from other nodes.
        var drainedAt: Moment?
    }

    struct Reporting {
        /// When the status last changed.
        var since = Moment.zero
        var isWaiting = false
        var isSent = false
        /// Shown once the task runs.
        var note = TaskNote()
        /// A deleted task that is assigned again; managers learn of it once its containers are gone.
        var returned: SwarmTask?
    }

    /// The time that the engine gets to end a container after its grace period.
    private static let killMilliseconds: UInt64 = 10_000

    let id: TaskID
    var share: Share
    /// Nil once managers have deleted the task, and for containers of unknown tasks.
    var task: SwarmTask?
    /// What this node reports of the task.
    var status: TaskStatus
    var container = Known.none
    var process = Process()
    var ties = Ties()
    var files = Files()
    /// The task's last status, reported once its interfaces are gone.
    var end: TaskStatus?
    /// Set once the container has stopped: then the end is reported in any case.
    var endLimit: Moment?
    var running: Running?
    var attempts = Attempts()
    var reporting = Reporting()
    /// The name of the task's container, and the task for which that was created.
    private let identity: (name: String?, task: TaskID)
    /// The time between the stop signal and KILL, also after managers have deleted the task.
    let graceSeconds: Int64?

    /// `isOld`: whether an earlier run of the daemon may have worked for the task.
    init(_ id: TaskID, _ task: SwarmTask?, isOld: Bool) {
        self.id = id
        self.task = task
        share = task?.origin == nil ? .own : .none
        // A container outside of services is not this node's to look at or to remove.
        let isAttachment = task?.isAttachment ?? false
        identity = (isAttachment ? nil : task?.engineName, task?.origin ?? id)
        let grace = task?.template.value.spec.container?.stopGracePeriod
        graceSeconds = grace.map { max($0.components.seconds, 0) }
        status = task?.status ?? TaskStatus()
        reporting.note.ports = status.ports
        files.written = task.map { task in
            guard task.template.value.hasMounts else { return [] }
            let mounts = LocalMounts(task.template.value.spec, Labels())
            return mounts.names(mounts.kept, for: task)
        }
        files.folders = task.map { MountedFolders($0.template.value.spec) }
        if status.state == .running { process.isReleased = .yes }
        if status.state.isTerminal {
            end = status
        } else if isOld, !isAttachment {
            ties = Ties(wired: .maybe, served: .maybe, announced: .maybe)
            files.areStored = share == .own
        }
    }

    /// Whether managers want the task to run, or to be ready for it.
    var isWanted: Bool {
        guard let task else { return false }
        return task.desired < .shutdown && !task.observed.isTerminal
    }

    /// Whether it has to end, and its program may still run.
    private var isStopping: Bool {
        (!isWanted || end != nil)
            && (container.isUnseen || container.sight?.isRunning == true
                || running?.step.isForward == true)
    }

    /// Whether this task is within its grace period, and may still save data to one of these folders.
    func saves(to folders: MountedFolders, at now: Moment, _ rules: Work.Rules) -> Bool {
        guard isStopping, files.folders.map(folders.areWritten) ?? true else { return false }
        // While it drains, it serves like any running task.
        let signal = (process.drain.since ?? now).advanced(milliseconds: process.drain.milliseconds)
        let seconds = UInt64(min(graceSeconds ?? rules.graceSeconds, 1 << 30))
        return signal <= now
            && now.milliseconds(since: signal) < seconds * 1_000 + Self.killMilliseconds
    }

    /// Whether this task may still write to the volumes of another one that takes its place.
    func holdsUp(_ new: TaskRun) -> Bool {
        guard id != new.id, isStopping,
            files.written?.contains(where: { new.files.written?.contains($0) == true }) ?? true
        else { return false }
        guard let task else { return true }
        return task.desired == .remove || task.serviceSlot == new.task?.serviceSlot
    }

    /// Whether this task will wait for clients that have resolved it, once another one is ready to replace it.
    ///
    /// Ports would close with its names.
    func yields(to new: SwarmTask) -> Bool {
        guard let task, status.state == .running, isWanted else { return false }
        let endpoint = task.template.value.endpoint
        return task.service == new.service && task.slot == new.slot && endpoint.mode == .dnsrr
            && endpoint.ports.isEmpty
    }

    var name: String? { identity.name }
    var containerTask: TaskID { identity.task }
    var hasContainer: Bool { share == .borrowed || share == .own }

    /// Whether managers know that it has ended.
    var isEndKnown: Bool {
        task?.observed.isTerminal != false
            || status.state.isTerminal && !reporting.isWaiting && !reporting.isSent
    }

    /// Whether it has ended, and leaves its container to the next task.
    var isDone: Bool {
        guard let end, running == nil else { return false }
        return status.state >= end.state && ties == Ties() && !container.isUnseen
            && container.sight?.isRunning != true
    }

    /// Whether nothing of a deleted task is left.
    var isOver: Bool {
        task == nil && running == nil && container == .none && ties == Ties()
            && !files.areStored
    }

    var spec: ContainerSpec? { task?.template.value.spec.container }

    /// The task for a step; managers may not know its container yet.
    var current: SwarmTask? {
        guard var task else { return nil }
        task.status.container = status.container
        return task
    }

    /// Whether its container runs, but not its program.
    var isAtGate: Bool {
        end == nil && process.isReleased != .yes && container.sight?.isRunning == true
    }

    /// What the task is held up by; nil if by nothing.
    var obstacle: String? {
        attempts.cause ?? (isAtGate ? "its container waits for its networks" : nil)
    }

    /// Moves to a later state, whose message replaces the earlier one's message and error.
    mutating func enter(_ state: TaskState, _ message: String) {
        guard state > status.state else { return }
        status.state = state
        status.message = message
        status.error = ""
        if state == .running { _ = showNote() }
    }

    /// Returns whether that changes the status.
    mutating func showNote() -> Bool {
        let old = status
        status.error = reporting.note.retry.isEmpty ? reporting.note.problem : reporting.note.retry
        if reporting.note.health != "" { status.error = reporting.note.health }
        status.ports = reporting.note.ports
        return status != old
    }
}

/// What users see at a running task.
struct TaskNote: Hashable {
    var problem = ""
    /// Why a step is repeated.
    var retry = ""
    /// Why a container that goes on running is unhealthy.
    var health = ""
    /// The ports of this node alone that lead to the task.
    var ports: [PortConfig] = []
}
