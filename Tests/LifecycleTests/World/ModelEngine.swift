import SwarmCore

/// The containers of one machine, with the events that a container engine sends.
struct ModelEngine {
    struct Container {
        /// The task in its labels, and the one that has it now.
        let first: TaskID
        var task: TaskID
        let id: String
        var state = ContainerSight.State.created

        var sight: ContainerSight { ContainerSight(id: id, state: state) }
        var listed: Work.ListedContainer { Work.ListedContainer(task: first, id: id) }
        var isRunning: Bool { sight.pid != nil }
    }

    private(set) var containers: [String: Container] = [:]
    /// Counts containers and starts, for their numbers.
    private(set) var count: Int32 = 0
    /// Events that the daemon has not got yet.
    var events: [Work.Input] = []
    var volumes = ModelVolumes()
    var images = ModelImages()
    /// The first broken promise.
    private(set) var problem: String?

    var listed: [Work.ListedContainer] {
        containers.sorted { $0.key < $1.key }.map(\.value.listed)
    }
    var survey: ContainerSurvey {
        var survey = ContainerSurvey()
        survey.own = listed
        for container in containers.values {
            survey.conditions[container.id] = .init(container.state)
        }
        return survey
    }
    /// Tasks whose container runs.
    var running: Set<TaskID> { Set(containers.values.filter(\.isRunning).map(\.task)) }

    /// All running containers end with the machine.
    mutating func crash() {
        for (name, container) in containers where container.isRunning {
            containers[name]?.state = .exited(code: 137, cause: "")
        }
        events = []
    }

    /// The command of a task exits.
    mutating func complete(_ task: SwarmTask, code: Int32 = 0) {
        guard running.contains(task.id) else { return }
        set(task.engineName, .exited(code: code, cause: ""))
    }

    mutating func perform(_ step: Work.Step, _ id: TaskID, _ task: SwarmTask?) -> Work.StepEnd {
        switch step {
        case .look(let container):
            let sight = container.flatMap { name(of: $0) }.flatMap { containers[$0]?.sight }
            return .container(sight)
        case .create:
            guard let task else { return .failed(Work.Failure(.final, "the task was deleted")) }
            create(task.engineName, for: task)
            return .container(containers[task.engineName]?.sight)
        case .reuse(let container):
            guard let name = name(of: container), let old = containers[name] else {
                return .container(nil)
            }
            if old.task != id {
                if old.isRunning { problem = problem ?? "\(id) takes \(name), which runs" }
                containers[name]?.task = id
                containers[name]?.state = .created
            }
            return .container(containers[name]?.sight)
        case .start(let container): return start(container)
        case .stop(let container, _):
            guard let name = name(of: container) else { return .container(nil) }
            if containers[name]?.isRunning == true { set(name, .exited(code: 143, cause: "")) }
            return .container(containers[name]?.sight)
        case .removeContainer(let container, _):
            if let name = name(of: container), let old = containers.removeValue(forKey: name) {
                events.append(.seen(old.listed, nil))
            }
        case .pull, .wire, .serve, .release, .announce, .drain, .unwire, .removeFiles: break
        }
        return .done
    }

    private mutating func create(_ name: String, for task: SwarmTask) {
        if containers[name] != nil { return }
        if containers.values.contains(where: { $0.task == task.id }) {
            problem = problem ?? "task \(task.id) has two containers"
        }
        count += 1
        let container = Container(first: task.containerTask, task: task.id, id: "c\(count)")
        containers[name] = container
        events.append(.appeared(container.listed))
    }

    private mutating func start(_ container: String) -> Work.StepEnd {
        guard let name = name(of: container), let old = containers[name] else {
            return .container(nil)
        }
        if case .exited = old.state { problem = problem ?? "\(name) is started twice" }
        count += 1
        if !old.isRunning { set(name, .running(pid: count, .unchecked)) }
        return .gated(containers[name]?.sight)
    }

    private mutating func set(_ name: String, _ state: ContainerSight.State) {
        containers[name]?.state = state
        if let container = containers[name] { events.append(.seen(container.listed, state)) }
    }

    private func name(of container: String) -> String? {
        containers[container] != nil
            ? container : containers.first { $0.value.id == container }?.key
    }
}
