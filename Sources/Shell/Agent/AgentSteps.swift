import JSONWire
import SwarmCore
import Synchronization

/// The tasks that carry out the outputs of `Work`.
final class AgentSteps: Sendable {
    private struct State {
        /// The engine that answered last.
        var engine: EngineClient?
        var steps: [Work.StepID: Task<Void, Never>] = [:]
        var list: Task<Void, Never>?
        var health = PodmanHealth()
        var isFinished = false
    }

    private static let listRetryMilliseconds = 1_000

    private let node: AgentNode
    private let host: any TaskHost
    private let post: @Sendable (Work.Input) -> Void
    private let state = Mutex(State())

    init(_ node: AgentNode, _ host: any TaskHost, post: @escaping @Sendable (Work.Input) -> Void) {
        self.node = node
        self.host = host
        self.post = post
    }

    /// Sends the following steps to an engine that has just answered.
    func use(_ engine: EngineClient) {
        state.withLock { state in
            state.engine = engine
            _ = state.health.stop()
        }
    }

    /// Ends the health checks of a container that was removed.
    func forget(_ container: String) { state.withLock { $0.health.forget(container) } }

    func perform(_ output: Work.Output) {
        let outdated: Task<Void, Never>? = state.withLock { state in
            guard let engine = state.engine, !state.isFinished else { return nil }
            switch output {
            case .list(let number):
                defer { state.list = Task { await list(number, engine) } }
                return state.list
            case .survey:
                // The previous list has arrived, and a survey that still runs is outdated.
                defer { state.list = Task { await survey(engine) } }
                return state.list
            case .begin(let id, let step, let task):
                state.steps[id] = Task { await run(id, step, task, engine) }
                return nil
            case .cancel(let id): return state.steps.removeValue(forKey: id)
            case .report, .attach, .standalone, .drain: preconditionFailure("\(output) is no step")
            }
        }
        outdated?.cancel()
    }

    /// Ends everything that runs, and waits for it.
    func finish() async {
        let rest = state.withLock { state in
            state.isFinished = true
            return Array(state.steps.values) + state.health.stop() + (state.list.map { [$0] } ?? [])
        }
        for task in rest { task.cancel() }
        for task in rest { await task.value }
    }

    private func run(
        _ id: Work.StepID,
        _ step: Work.Step,
        _ task: SwarmTask?,
        _ engine: EngineClient
    ) async {
        let end = await StepRunner(engine: engine, node: node, host: host).execute(
            step,
            id.task,
            task
        )
        state.withLock { state in
            state.steps[id] = nil
            // Its checks have ended with its last run.
            if case .reuse(let container) = step { state.health.forget(container) }
            if !state.isFinished { state.health.follow(end, engine) }
        }
        post(.ended(id, end))
    }

    private func survey(_ engine: EngineClient) async {
        // `Work` asks again, and the end of the events tells when the engine is away.
        guard let list = try? await engine.allContainers(),
            var survey = try? EngineClient.survey(list, of: node.id)
        else { return }
        survey.processes = host.processes
        post(.surveyed(survey))
        let own = Set(survey.own.map(\.id))
        await host.review(
            list.filter { !own.contains($0["Id"]?.stringValue ?? "") },
            engine
        )
    }

    private func list(_ number: UInt64, _ engine: EngineClient) async {
        while !Task.isCancelled {
            if let containers = try? await engine.containers(of: node.id) {
                return post(.listed(number, containers))
            }
            // Only a cancellation ends the sleep early.
            try? await Task.sleep(for: .milliseconds(Self.listRetryMilliseconds))
        }
    }
}
