package import Base
import HTTPClient
import LinuxSystem
package import SwarmCore
import Synchronization

/// Runs a node's tasks as containers of the local engine.
///
/// It passes the container engine's events and the results of steps to the engine `Work`, and carries
/// out its steps, each in a task of its own. Containers keep running when it ends; the next agent
/// finds them by their labels.
package final class Agent: Sendable {
    /// What users are told of the engine.
    package struct Status: Hashable, Sendable {
        package var socket: String
        /// What managers learn of the node; nil until the engine has answered.
        package var description: NodeDescription?
        /// Why the engine runs no tasks now.
        package var problem: Complaint?
        /// Whether that is so although its events have not ended.
        package var isHung = false
    }

    private struct Shared {
        var status: Status
        /// Nil while the engine is away.
        var engine: EngineClient?
    }

    /// Between attempts to reach the engine.
    private static let retryMilliseconds = 250
    private static let retryMillisecondsMax = 1_000
    /// Between two questions for the engine's plugins and labels.
    private static let describePeriod = Duration.seconds(15)
    /// Podman asks the package manager about each of its programs for an answer.
    private static let podmanDescribePeriod = Duration.seconds(300)

    /// An engine that answers nothing for so long is hung.
    private static let hangSeconds: Int64 = 45

    private let host: any TaskHost
    private let http: HTTPClient
    private let node: AgentNode
    private let shared: Mutex<Shared>
    private let steps: AgentSteps
    private let starts = ProgramStarts()
    private let post: @Sendable (Work.Input) -> Void

    /// `post`: passes an input to `Work`; called on any thread.
    package init(
        socketPath: String,
        node: AgentNode,
        host: any TaskHost,
        post: @escaping @Sendable (Work.Input) -> Void
    ) {
        http = HTTPClient(socketPath: socketPath)
        self.node = node
        self.post = post
        shared = Mutex(Shared(status: Status(socket: socketPath)))
        self.host = host
        steps = AgentSteps(node, host, post: post)
    }

    // MARK: For the daemon

    package var status: Status { shared.withLock { $0.status } }

    /// Requests to the engine that no task needs; nil while it is away.
    package var engine: EngineClient? { shared.withLock { $0.engine } }

    /// Begins or cancels what `Work` asks for; its reports are for the caller.
    package func perform(_ output: Work.Output) {
        if case .standalone(let id, let report) = output { return host.settled(id, report) }
        steps.perform(output)
    }

    /// Notes that a user stops or restarts a task's container at Waggle's socket.
    package func noteStop(of task: TaskID, _ kind: OutsideStop) { post(.stopping(task, kind)) }

    /// Opens the log of a task that has a container on this node.
    package func log(
        of task: SwarmTask,
        _ query: LogOptions
    ) async throws(EngineFault) -> TaskLog {
        guard let engine else {
            let cause = status.problem?.description ?? "not connected yet"
            throw .lost(.unreachable(path: http.socketPath, cause: .other(cause)))
        }
        return try await TaskLog(engine, task, query)
    }

    /// Follows the engine until its task is cancelled, and then ends all steps.
    package func run() async {
        await watchEngine()
        await steps.finish()
    }

    // MARK: The engine

    /// Connects to the engine and passes on its events, again and again.
    private func watchEngine() async {
        var pause = Self.retryMilliseconds
        while !Task.isCancelled {
            do {
                try await followEngine { pause = Self.retryMilliseconds }
            } catch {
                lose((error as? EngineProblem)?.complaint ?? "\(error)")
            }
            // The sleep only throws when the task is cancelled.
            try? await Task.sleep(for: .milliseconds(pause))
            pause = min(2 * pause, Self.retryMillisecondsMax)
        }
    }

    /// Returns or throws once the engine or its events are away.
    private func followEngine(connected: () -> Void) async throws {
        var connecting = try await EngineClient.connect(http, node)
        connecting.starts = starts
        connecting.exposedPorts = host.exposedPorts
        let engine = connecting
        var events = try await EngineEvents(engine, node.id)
        try await host.connected(engine)
        shared.withLock { shared in
            shared.engine = engine
            shared.status.description = engine.description
            shared.status.problem = nil
            shared.status.isHung = false
        }
        connected()
        steps.use(engine)
        post(.connected)
        let describing = Task { await describe(by: engine) }
        defer { describing.cancel() }
        while let event = try await events.next() {
            if case .health(let id) = event { await host.followHealth(of: id, engine) }
            if case .other = event { await host.followProjects(engine) }
            guard let input = try await input(event, engine) else { continue }
            if case .seen(let container, nil) = input {
                steps.forget(container.id)
                starts.forget(container.id)
                engine.exposedPorts.forget(container.id)
            }
            post(input)
        }
        lose("the container engine closed its event stream")
    }

    /// Follows the engine's plugins and labels, and finds out if it hangs.
    ///
    /// A hung engine keeps its connections open. dockerd answers a ping without containerd, but not this question.
    private func describe(by engine: EngineClient) async {
        let hung = Complaint(
            "the container engine has not answered for \(Self.hangSeconds) s",
            fix: "systemctl restart \(engine.isPodman ? "podman" : "containerd docker")"
        )
        let timeout = Self.hangSeconds * 1_000
        let broken = Complaint(
            "the container engine has had no containerd for \(Self.hangSeconds) s",
            fix: "systemctl restart containerd"
        )
        var (describedAt, runtimeAt) = (ContinuousClock.now, ContinuousClock.now)
        // The sleep only throws when the task is cancelled.
        while (try? await Task.sleep(for: status.isHung ? .seconds(1) : Self.describePeriod)) != nil
        {
            var description: NodeDescription?
            var isHung = false
            do throws(EngineFault) {
                if engine.isPodman, .now < describedAt + Self.podmanDescribePeriod {
                    // Any answer will do, and this one is not JSON.
                    _ = try await engine.get("/_ping", timeoutMilliseconds: timeout)
                } else {
                    let found = try await engine.currentDescription(
                        node,
                        timeoutMilliseconds: timeout
                    )
                    (description, describedAt) = (found.description, .now)
                    if found.hasRuntime { runtimeAt = describedAt }
                }
            } catch .lost(.timeout) {
                isHung = true
            } catch .lost {
                // The end of the events tells when the engine is away.
                continue
            } catch {}
            let isBroken = runtimeAt + .seconds(Self.hangSeconds) <= describedAt
            shared.withLock { [description, isHung] shared in
                if Task.isCancelled { return }
                shared.status.description = description ?? shared.status.description
                shared.status.problem = isHung ? hung : isBroken ? broken : nil
                shared.status.isHung = isHung || isBroken
            }
        }
    }

    private func input(
        _ event: EngineEvents.Event,
        _ engine: EngineClient
    ) async throws(EngineFault) -> Work.Input? {
        switch event {
        case .other(let id): .touched(container: id)
        case .health: nil
        case .task(let container, .appeared): .appeared(container)
        case .task(let container, .exited(let code, let cause)):
            .seen(container, .exited(code: code, cause: cause))
        case .task(let container, .signalled(let signal)):
            await engine.stops(container.id, by: signal) ? .stopping(container.task, .stopped) : nil
        case .task(let container, .removed): .seen(container, nil)
        case .task(let container, .unclear):
            .seen(container, try await engine.inspect(container.id)?.state)
        }
    }

    private func lose(_ problem: Complaint) {
        let isNews = shared.withLock { shared in
            defer {
                shared.engine = nil
                shared.status.problem = problem
            }
            return shared.engine != nil || shared.status.problem != problem
        }
        if isNews { post(.disconnected("\(problem)")) }
    }
}
