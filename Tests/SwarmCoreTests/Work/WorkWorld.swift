import Base
import SwarmCore

/// A container engine, a node's network and managers in virtual time, with faults from a seed.
///
/// It drives `Work` as a shell does, and notes every broken promise.
struct WorkWorld: ~Copyable {
    /// Chances in percent, for each step or report.
    struct Faults {
        /// The step is refused for now.
        var refused: UInt32 = 0
        /// The step is carried out, and its answer is lost.
        var unanswered: UInt32 = 0
        /// The step hangs until its limit.
        var hanging: UInt32 = 0
        /// The report does not arrive.
        var lostReports: UInt32 = 0
        /// The engine drops an event, and leaves the stream open.
        var lostEvents: UInt32 = 0
        /// A program ends as soon as it has begun, and the engine takes seconds to notice.
        var lateExits: UInt32 = 0
        /// The steps that store a resolver or names fail, until this is false again.
        var isDiskFull = false
        /// The node's networks are not ready, until this is false again.
        var isUnready = false

        static let none = Faults()
        static let many = Faults(
            refused: 10,
            unanswered: 10,
            hanging: 2,
            lostReports: 20,
            lostEvents: 10
        )
    }

    struct Container {
        /// The task in its labels.
        let task: TaskID
        let id: String
        /// A later task that has got it, as the node has stored that.
        var heir: TaskID?
        var state = ContainerSight.State.created
        /// Since its creation, or since the heir has got it.
        var starts = 0
        /// Whether its first process is still the gate.
        var isAtGate = false
        var pause: String?

        var sight: ContainerSight {
            var sight = ContainerSight(id: id, state: state)
            sight.pause = pause
            return sight
        }
        var listed: Work.ListedContainer { Work.ListedContainer(task: task, id: id) }
        var isRunning: Bool { sight.pid != nil }
        var user: TaskID { heir ?? task }

        /// The end of an earlier task's run is not the heir's.
        func sight(for task: TaskID?) -> ContainerSight {
            var sight = sight
            if heir != nil, heir == task, starts == 0 { sight.state = .created }
            return sight
        }
    }

    /// What holds for one run of the daemon.
    private struct Daemon {
        /// Steps that `Work` waits for.
        var open: [TaskID: Work.StepID] = [:]
        /// The last state that was reported.
        var reported: [TaskID: TaskState] = [:]
    }

    enum Event {
        case ends(Work.StepID, Work.Step, SwarmTask?)
        case input(Work.Input)
        case engineBack
        case exitNoticed(TaskID)
        /// Managers give the daemon its tasks.
        case assignment
    }

    static let noNamespace = "no such namespace"

    var work: Work
    private(set) var rules: Work.Rules
    var generator: SeededGenerator
    var faults: Faults
    private(set) var now = Moment.zero
    /// What the managers have of each task.
    private(set) var tasks: [TaskID: SwarmTask] = [:]
    private(set) var containers: [String: Container] = [:]
    var wired: Set<TaskID> = []
    var served: Set<TaskID> = []
    var announced: Set<TaskID> = []
    /// Tasks with a directory for their secrets.
    var folders: Set<TaskID> = []
    /// Those whose secrets have their contents.
    private(set) var secrets: Set<TaskID> = []
    private(set) var broken: [String] = []
    private var isEngineUp = false
    /// Processes that have ended, while the engine still shows them as running.
    private var untold: Set<Int32> = []
    /// The tasks whose programs have begun.
    private var released: Set<TaskID> = []
    private var events: [(moment: Moment, order: Int, event: Event)] = []
    private var daemon = Daemon()
    private var count = 0

    init(seed: UInt64, faults: Faults, confirmsDrains: Bool = false) {
        generator = SeededGenerator(seed: seed)
        self.faults = faults
        var rules = Work.Rules()
        rules.pullMilliseconds = 60_000
        rules.confirmsDrains = confirmsDrains
        // The end of a task waits for its interfaces as long as it takes.
        rules.endMilliseconds = 10_000_000
        self.rules = rules
        work = Work(rules)
        post(.engineBack, after: 0)
    }

    // MARK: What users and managers do

    var retries: [String] { work.retries.map(\.text) }

    mutating func add(_ task: SwarmTask) {
        tasks[task.id] = task
        assign()
    }

    /// Adds a task as an earlier version has left it, with a pause container, and restarts the daemon.
    mutating func adopt(_ task: SwarmTask, isRunning: Bool) {
        var task = task
        create(task.displayName, task.id)
        containers[task.displayName]?.pause = "pause"
        if isRunning { start(task.displayName) }
        containers[task.displayName]?.isAtGate = false
        task.status.state = isRunning ? .running : .ready
        tasks[task.id] = task
        restartDaemon()
    }

    /// `docker restart` at the engine.
    mutating func restart(_ name: String) {
        guard let container = containers[name] else { return }
        set(name, .exited(code: 143, cause: ""))
        count += 1
        containers[name]?.state = .running(pid: Int32(count), .unchecked)
        containers[name]?.isAtGate = true
        containers[name]?.starts += 1
        tell(.appeared(container.listed))
    }

    mutating func want(_ id: TaskID, _ state: TaskState) {
        guard let task = tasks[id], state > task.desired else { return }
        tasks[id]?.desired = state
        assign()
    }

    /// Deletes tasks that have ended and are not wanted any more.
    mutating func reap() {
        let ended = tasks.values.filter { $0.observed.isTerminal && $0.desired >= .shutdown }
        if ended.isEmpty { return }
        for task in ended { tasks[task.id] = nil }
        assign()
    }

    private mutating func assign() {
        feed(.assigned(tasks.values.sorted { $0.id < $1.id }))
    }

    // MARK: Faults

    /// The daemon is killed and starts again; steps on the engine may still take effect.
    mutating func restartDaemon() {
        for (_, _, event) in events {
            if case .ends(_, let step, let task) = event, chance(50) {
                _ = effect(of: step, task, id: nil)
            }
        }
        events.removeAll {
            switch $0.event {
            case .engineBack, .exitNoticed: false
            default: true
            }
        }
        daemon = Daemon()
        // A new daemon has nothing of tasks that are not its own any more.
        let known = Set(tasks.keys).union(containers.values.map(\.task))
        wired.formIntersection(known)
        served.formIntersection(known)
        announced.formIntersection(known)
        work = Work(rules)
        if isEngineUp { feed(.connected) }
        // The engine may have listed its containers by then.
        post(.assignment, after: UInt64(generator.below(4)))
    }

    /// The engine is killed: its containers end, or live on, and nobody tells of it.
    mutating func stopEngine(containersEnd: Bool) {
        guard isEngineUp else { return }
        isEngineUp = false
        feed(.disconnected("the engine is away"))
        if containersEnd {
            for name in containers.keys.sorted() where containers[name]?.isRunning == true {
                containers[name]?.state = .exited(code: 137, cause: "")
            }
        }
        post(.engineBack, after: 1_000)
    }

    /// A task's process ends by itself.
    mutating func exit(_ id: TaskID, code: Int32) {
        let name = containers.keys.sorted().first { name in
            containers[name]?.user == id
        }
        if let name, containers[name]?.isRunning == true {
            set(name, .exited(code: code, cause: ""))
        }
    }

    /// The same, but the engine does not know until `exit` is called.
    mutating func exitUnnoticed(_ id: TaskID) {
        untold.formUnion(containers.values.filter { $0.user == id }.compactMap(\.sight.pid))
    }

    /// Somebody removes one of a task's containers.
    mutating func destroy(_ name: String) {
        guard let container = containers.removeValue(forKey: name) else { return }
        tell(.seen(container.listed, nil))
    }

    mutating func setHealth(_ id: TaskID, _ health: ContainerSight.Health) {
        for name in containers.keys.sorted() {
            guard let container = containers[name], container.user == id,
                let pid = container.sight.pid
            else { continue }
            set(name, .running(pid: pid, health))
        }
    }

    // MARK: Time

    /// Lets time pass until nothing happens by itself, but not beyond `milliseconds`.
    mutating func run(milliseconds: UInt64) {
        let end = now.advanced(milliseconds: milliseconds)
        while true {
            let event = events.indices.min {
                (events[$0].moment, events[$0].order) < (events[$1].moment, events[$1].order)
            }
            let wake = work.nextWake?.moment ?? .distantFuture
            if let event, events[event].moment <= min(wake, end) {
                now = max(now, events[event].moment)
                happen(events.remove(at: event).event)
            } else if wake <= end {
                now = max(now, wake)
                work.wake(at: now)
                execute()
            } else {
                now = end
                return
            }
        }
    }

    private mutating func happen(_ event: Event) {
        switch event {
        case .input(let input): feed(input)
        case .assignment: assign()
        case .exitNoticed(let id): exit(id, code: 0)
        case .engineBack:
            isEngineUp = true
            feed(.connected)
        case .ends(let id, let step, let task):
            if daemon.open[id.task] == id { daemon.open[id.task] = nil }
            var end: Work.StepEnd
            if !step.isOnNode, !isEngineUp {
                end = .failed(Work.Failure(.unknown, "the engine is away"))
            } else if faults.isDiskFull, step.isStoring {
                end = .failed(Work.Failure(.unknown, "no space left"))
            } else if faults.isUnready, case .wire = step {
                end = .failed(Work.Failure(.waiting, "no gateway yet"))
            } else if step.needsNamespace, hasEnded(step, task) {
                end = .failed(Work.Failure(.unknown, Self.noNamespace))
            } else if chance(faults.refused) {
                end = .failed(Work.Failure(.passing, "not now"))
            } else {
                let result = effect(of: step, task, id: id.task)
                let isLost = chance(faults.unanswered)
                end = isLost ? .failed(Work.Failure(.unknown, "no answer")) : result
            }
            if case .failed(var failure) = end {
                failure.hasProcessEnded = hasEnded(step, task)
                end = .failed(failure)
            }
            feed(.ended(id, end))
        }
    }

    private func hasEnded(_ step: Work.Step, _ task: SwarmTask?) -> Bool {
        guard let pid = step.process(of: task) else { return false }
        return untold.contains(pid) || !containers.values.contains { $0.sight.pid == pid }
    }

    mutating func feed(_ input: Work.Input) {
        work.handle(input, at: now)
        execute()
    }

    private mutating func execute() {
        while let output = work.next() {
            switch output {
            case .list(let number):
                let listed = containers.keys.sorted().compactMap { containers[$0]?.listed }
                post(.input(.listed(number, listed)), after: 1)
            case .survey:
                var survey = ContainerSurvey()
                for (_, container) in containers.sorted(by: { $0.key < $1.key }) {
                    survey.own.append(container.listed)
                    survey.conditions[container.id] = .init(container.state)
                }
                survey.processes = Set(containers.values.compactMap(\.sight.pid))
                // Events overtake it.
                post(.input(.surveyed(survey)), after: UInt64(generator.below(2_000)))
            case .begin(let id, let step, let task):
                check(daemon.open[id.task] == nil, "two steps at once for \(id.task)")
                daemon.open[id.task] = id
                if chance(faults.hanging) { continue }
                post(.ends(id, step, task), after: UInt64(generator.below(40)))
            case .cancel(let id): cancel(id)
            case .report(let number, let reports): receive(number, reports)
            case .drain: check(rules.confirmsDrains, "nobody confirms a drain")
            case .attach, .standalone: check(false, "there is no standalone container")
            }
        }
    }

    /// The engine may still carry out what its client does not wait for.
    private mutating func cancel(_ id: Work.StepID) {
        if daemon.open[id.task] == id { daemon.open[id.task] = nil }
        let index = events.firstIndex {
            if case .ends(let other, _, _) = $0.event { other == id } else { false }
        }
        guard let index, case .ends(_, let step, let task) = events.remove(at: index).event else {
            return
        }
        if chance(50) { _ = effect(of: step, task, id: id.task) }
    }

    private mutating func receive(_ number: UInt64, _ reports: [TaskReport]) {
        for report in reports {
            let (task, state) = (report.task, report.status.state)
            check(
                daemon.reported[task, default: .new] <= state,
                "\(task) went back to \(state.name)"
            )
            daemon.reported[task] = state
        }
        let isLost = chance(faults.lostReports)
        if !isLost || chance(50) {
            for report in reports { apply(report) }
            post(.input(.assigned(tasks.values.sorted { $0.id < $1.id })), after: 2)
        }
        post(.input(isLost ? .unreported(number) : .reported(number)), after: 3)
    }

    private mutating func apply(_ report: TaskReport) {
        guard let task = tasks[report.task],
            task.observed == report.status.state
                || TaskOwner.agent.mayMove(from: task.observed, to: report.status.state)
        else { return }
        tasks[report.task]?.status = report.status
        guard report.status.state.isTerminal else { return }
        let isRunning = containers.values.contains { container in
            // One that a user has started again waits at its gate.
            container.user == task.id && container.isRunning
                && (container.starts == 1 || !container.isAtGate)
        }
        check(!isRunning, "\(task.id) is \(report.status.state.name) and runs")
        check(!wired.contains(task.id), "\(task.id) has ended and has its interfaces")
        check(
            !released.contains(task.id) || !report.status.error.contains(Self.noNamespace),
            "\(task.id) has run, and fails without its exit code"
        )
    }

    // MARK: The engine and the node's network

    private mutating func effect(
        of step: Work.Step,
        _ task: SwarmTask?,
        id: TaskID?
    ) -> Work.StepEnd {
        guard let id = id ?? task?.id else { return .done }
        switch step {
        case .look(let container):
            return .container(container.flatMap { find($0)?.sight(for: task?.id) })
        case .pull: return .done
        case .create:
            guard let task else { return .done }
            folders.insert(task.containerTask)
            secrets.insert(task.containerTask)
            create(task.engineName, task.containerTask, heir: task.origin.map { _ in id })
            return .container(containers[task.engineName]?.sight)
        case .reuse(let container):
            guard let name = name(of: container), let task else { return .container(nil) }
            reuse(name, for: task)
            return .container(containers[name]?.sight(for: id))
        case .start(let container):
            guard let name = name(of: container) else { return .container(nil) }
            check(task?.desired != .ready, "\(id) is started while it is only to be ready")
            check(containers[name]?.user == id, "\(id) starts the container of another task")
            start(name)
            return .gated(containers[name]?.sight)
        case .release(let container, let pid, let isClosed):
            guard let name = name(of: container), let waiting = containers[name],
                waiting.sight.pid == pid
            else { return isClosed ? .failed(Work.Failure(.waiting, "it has ended")) : .done }
            check(waiting.isAtGate || !isClosed, "\(id) is taken for closed after its release")
            check(
                wired.contains(id) && served.contains(id),
                "\(id) is released without its network"
            )
            check(
                !waiting.isAtGate || waiting.pause != nil || secrets.contains(waiting.task),
                "\(id) is released without its secrets"
            )
            // After a restart of the daemon, only the reported process tells of an earlier run.
            let known = tasks[id]?.status.container?.pid ?? 0
            check(known == 0 || known == pid, "the program of \(id) runs twice")
            containers[name]?.isAtGate = false
            if released.insert(id).inserted, chance(faults.lateExits) {
                exitUnnoticed(id)
                post(.exitNoticed(id), after: UInt64(generator.below(10_000)))
            }
        case .stop(let container, _):
            guard let name = name(of: container) else { return .container(nil) }
            check(!announced.contains(id), "\(id) is stopped before it is drained")
            if containers[name]?.isRunning == true { set(name, .exited(code: 143, cause: "")) }
            return .container(containers[name]?.sight)
        case .removeContainer(let container, let files):
            if let name = name(of: container) { destroy(name) }
            folders.remove(files)
            secrets.remove(files)
        case .removeFiles(let files):
            folders.remove(files)
            secrets.remove(files)
        case .wire:
            wired.insert(id)
            return .wired([PortConfig(target: 80, published: 30_000, mode: .host)])
        case .serve: served.insert(id)
        case .announce:
            // Any container can end while its event is lost.
            let isAtGate = containers.values.contains {
                $0.user == id && $0.isRunning && $0.isAtGate && $0.starts == 1
            }
            check(!isAtGate, "\(id) is announced at its gate")
            announced.insert(id)
        case .drain: announced.remove(id)
        case .unwire(let files):
            if let files { secrets.remove(files) }
            wired.remove(id)
            served.remove(id)
        }
        return .done
    }

    private mutating func reuse(_ name: String, for task: SwarmTask) {
        guard let container = containers[name] else { return }
        if container.heir != task.id {
            check(
                !container.isRunning || container.isAtGate,
                "\(task.id) takes a container whose program runs"
            )
            if container.isRunning { set(name, .exited(code: 137, cause: "")) }
            containers[name]?.heir = task.id
            containers[name]?.starts = 0
        }
        if containers[name]?.starts == 0, task.observed < .starting {
            folders.insert(container.task)
            secrets.insert(container.task)
        }
    }

    private mutating func create(_ name: String, _ task: TaskID, heir: TaskID? = nil) {
        if containers[name] != nil { return }
        let isSecond = containers.values.contains { $0.task == task }
        check(!isSecond, "\(task) has two containers")
        count += 1
        let container = Container(task: task, id: "c\(count)", heir: heir)
        containers[name] = container
        tell(.appeared(container.listed))
    }

    private mutating func start(_ name: String) {
        guard let container = containers[name], !container.isRunning else { return }
        containers[name]?.starts += 1
        containers[name]?.isAtGate = true
        check(container.starts == 0, "\(name) is started twice")
        count += 1
        containers[name]?.state = .running(pid: Int32(count), .unchecked)
        tell(.appeared(container.listed))
    }

    private mutating func set(_ name: String, _ state: ContainerSight.State) {
        containers[name]?.state = state
        if let container = containers[name] { tell(.seen(container.listed, state)) }
    }

    private func find(_ name: String) -> Container? {
        containers[name] ?? containers.values.first { $0.id == name }
    }

    private func name(of container: String) -> String? {
        containers.first { $0.key == container || $0.value.id == container }?.key
    }

    // MARK: Helpers

    /// Events come in order and are lost while the engine is away.
    private mutating func tell(_ input: Work.Input) {
        if isEngineUp, !chance(faults.lostEvents) { post(.input(input), after: 1) }
    }

    private mutating func post(_ event: Event, after milliseconds: UInt64) {
        count += 1
        events.append((now.advanced(milliseconds: milliseconds), count, event))
    }

    mutating func chance(_ percent: UInt32) -> Bool {
        percent > 0 && generator.below(100) < percent
    }

    private mutating func check(_ holds: Bool, _ promise: String) {
        if !holds { broken.append("\(now.nanoseconds / 1_000_000) ms: \(promise)") }
    }
}

extension Work.Step {
    fileprivate var isStoring: Bool {
        switch self {
        case .serve, .announce: true
        default: false
        }
    }

    fileprivate var needsNamespace: Bool {
        if case .wire = self { true } else { isStoring }
    }

    /// Whether the step needs no engine.
    fileprivate var isOnNode: Bool {
        switch self {
        case .wire, .serve, .release, .announce, .drain, .unwire, .removeFiles: true
        default: false
        }
    }
}
