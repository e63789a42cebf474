import HTTPClient
import LinuxSystem
package import SwarmCore
import Synchronization

/// Runs a node's tasks as containers of the local engine.
///
/// `run()` owns the engine `Work`: it passes on tasks, events and results, and executes steps and
/// reports, each in a task of its own. Containers live on when it ends; the next run finds them by
/// their labels.
package final class Agent: Sendable {
    /// What users are told of the engine.
    package struct Status: Hashable, Sendable {
        package var socket: String
        /// What managers learn of the node; nil until the engine has answered.
        package var description: NodeDescription?
        /// Why the engine runs no tasks now.
        package var problem: String?
    }

    enum Message: Sendable {
        /// A new set of tasks waits to be taken.
        case assigned
        case input(Work.Input)
        case connected(EngineClient)
        case wake
    }

    private struct Shared {
        var status: Status
        var engine: EngineClient?
        /// The newest set of tasks, until `run()` takes it.
        var tasks: [SwarmTask]?
        /// Whether nothing of any task is left.
        var isEmpty = false
    }

    /// Between attempts to reach the engine.
    private static let retryMilliseconds = 250
    private static let retryMillisecondsMax = 1_000
    /// Between two questions for the engine's plugins and labels.
    private static let describePeriod = Duration.seconds(15)
    /// Between two looks at whether all containers are gone.
    private static let leaveMilliseconds = 20

    private let http: HTTPClient
    private let node: AgentNode
    private let hooks: AgentHooks
    private let rules: Work.Rules
    private let shared: Mutex<Shared>
    /// Holds one message for each open step, report and event, and one for a set of tasks.
    private let messages: AsyncStream<Message>
    private let inbox: AsyncStream<Message>.Continuation

    package init(
        socketPath: String,
        node: AgentNode,
        hooks: AgentHooks,
        rules: Work.Rules = Work.Rules()
    ) {
        http = HTTPClient(socketPath: socketPath)
        self.node = node
        self.hooks = hooks
        self.rules = rules
        shared = Mutex(Shared(status: Status(socket: socketPath)))
        (messages, inbox) = AsyncStream.makeStream()
    }

    // MARK: For the daemon

    package var status: Status { shared.withLock { $0.status } }

    /// Requests to the engine that no task needs; nil while it is away.
    package var engine: EngineClient? { shared.withLock { $0.engine } }

    /// Gives the agent all tasks of its node; containers of others are removed.
    ///
    /// The first set must be current, since an outdated one would end newer tasks. Any thread may
    /// call it; a newer set replaces one that waits.
    package func assign(_ tasks: [SwarmTask]) {
        let isFirst = shared.withLock { shared in
            defer { shared.tasks = tasks }
            return shared.tasks == nil
        }
        if isFirst { inbox.yield(.assigned) }
    }

    /// Tells the agent of new and changed tasks, and of those that managers have deleted.
    ///
    /// It costs less than a whole set, which has to come first.
    package func change(_ tasks: [SwarmTask], deleted: [TaskID] = []) {
        inbox.yield(.input(.changed(tasks, deleted: deleted)))
    }

    /// Says whether other nodes send no connections to this one, whose tasks then end at once.
    package func isolate(_ isIsolated: Bool) { inbox.yield(.input(.isolated(isIsolated))) }

    /// Shows a problem at a running task; empty: there is none any more.
    package func note(_ problem: String, at task: TaskID) {
        inbox.yield(.input(.noted(task, problem: problem)))
    }

    /// Kills and removes all containers of the node's tasks, for a node that leaves its swarm.
    ///
    /// Returns whether all are gone; they are not while the engine is away.
    package func leave(timeoutMilliseconds: Int) async -> Bool {
        shared.withLock { $0.isEmpty = false }
        inbox.yield(.input(.leave))
        let end = ContinuousClock.now + .milliseconds(timeoutMilliseconds)
        while !shared.withLock({ $0.isEmpty }) {
            if Task.isCancelled || ContinuousClock.now >= end { return false }
            // The sleep only throws when the task is cancelled.
            try? await Task.sleep(for: .milliseconds(Self.leaveMilliseconds))
        }
        return true
    }

    /// Opens the log of a task that has a container on this node.
    package func log(
        of task: SwarmTask,
        _ query: LogQuery
    ) async throws(EngineFault) -> TaskLog {
        guard let engine else {
            let cause = status.problem ?? "not connected yet"
            throw .lost(.unreachable(path: http.socketPath, cause: cause))
        }
        return try await TaskLog(engine, task, query)
    }

    /// Works until its task is cancelled; it may only be called once.
    package func run() async {
        let watch = Task { await watchEngine() }
        var loop = AgentLoop(node, hooks, rules) { [inbox] in inbox.yield($0) }
        for await message in messages {
            if case .assigned = message {
                let tasks = shared.withLock { shared in
                    defer { shared.tasks = nil }
                    return shared.tasks
                }
                if let tasks { loop.handle(.input(.assigned(tasks))) }
            } else {
                loop.handle(message)
            }
            let isEmpty = loop.isEmpty
            shared.withLock { $0.isEmpty = isEmpty }
        }
        inbox.finish()
        watch.cancel()
        await watch.value
        await loop.finish()
    }

    // MARK: The engine

    /// Connects to the engine and passes on its events, again and again.
    private func watchEngine() async {
        var pause = Self.retryMilliseconds
        while !Task.isCancelled {
            do {
                try await followEngine { pause = Self.retryMilliseconds }
            } catch {
                lose("\(error)")
            }
            // The sleep only throws when the task is cancelled.
            try? await Task.sleep(for: .milliseconds(pause))
            pause = min(2 * pause, Self.retryMillisecondsMax)
        }
    }

    /// Returns or throws once the engine or its events are away.
    private func followEngine(connected: () -> Void) async throws {
        let engine = try await EngineClient.connect(http, node)
        try await engine.importPauseImage()
        var events = try await EngineEvents(engine, node.id)
        shared.withLock { shared in
            shared.engine = engine
            shared.status.description = engine.description
            shared.status.problem = nil
        }
        connected()
        inbox.yield(.connected(engine))
        let describing = Task { await describe(by: engine) }
        defer { describing.cancel() }
        while let event = try await events.next() {
            if let input = try await input(event, engine) { inbox.yield(.input(input)) }
        }
        lose("the container engine has ended its events")
    }

    private func describe(by engine: EngineClient) async {
        // The sleep only throws when the task is cancelled.
        while (try? await Task.sleep(for: Self.describePeriod)) != nil {
            // The end of the events tells when the engine is away.
            guard let description = try? await engine.currentDescription(node) else { continue }
            shared.withLock { $0.status.description = description }
        }
    }

    private func input(
        _ event: EngineEvents.Event,
        _ engine: EngineClient
    ) async throws(EngineFault) -> Work.Input? {
        let container = event.container
        switch event.change {
        case .created: return .appeared(container)
        case .exited(let code, let cause):
            return .seen(container, .exited(code: code, cause: cause))
        case .removed: return .seen(container, nil)
        case .unclear: return .seen(container, try await engine.inspect(container.id)?.state)
        }
    }

    private func lose(_ problem: String) {
        let isNews = shared.withLock { shared in
            defer {
                shared.engine = nil
                shared.status.problem = problem
            }
            return shared.engine != nil || shared.status.problem != problem
        }
        if isNews { inbox.yield(.input(.disconnected(problem))) }
    }
}
