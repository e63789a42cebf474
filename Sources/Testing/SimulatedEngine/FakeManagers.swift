import JSONWire
package import Agent
import InProcess
package import SwarmCore
import Synchronization

/// Managers of one node: they keep what its agent reports of their tasks, and note what it tells the
/// node's network.
package final class FakeManagers: Sendable {
    private struct State {
        var tasks: [TaskID: SwarmTask] = [:]
        var calls: [TaskID: [String]] = [:]
        var lastStarts: [TaskID: String] = [:]
        var agent: LoneAgent?
        var files = TaskFiles()
    }

    /// Why a wait has ended in vain.
    package struct Missing: Error, CustomStringConvertible {
        package let description: String
    }

    package static var node: AgentNode {
        guard let id = NodeID("node1") else { preconditionFailure("no id") }
        return AgentNode(id: id, hostname: "one", platform: Platform())
    }

    private let state = Mutex(State())

    package init() {}

    /// Runs an agent while `body` runs.
    package func run<Result>(
        engine socketPath: String,
        rules: Work.Rules = Work.Rules(),
        _ body: (LoneAgent) async throws -> Result
    ) async throws -> Result {
        let agent = LoneAgent(socketPath: socketPath, node: Self.node, host: Host(managers: self))
        let tasks = state.withLock { state in
            state.agent = agent
            return state.tasks.values.map { $0 }
        }
        agent.post(.assigned(tasks))
        let run = Task { await agent.run(rules) { take($0) } }
        do {
            let result = try await body(agent)
            await end(run)
            return result
        } catch {
            await end(run)
            throw error
        }
    }

    private func end(_ run: Task<Void, Never>) async {
        state.withLock { $0.agent = nil }
        run.cancel()
        await run.value
    }

    /// Notes the agent's calls.
    private struct Host: TaskHost {
        let managers: FakeManagers
        let access = HostAccess()
        let processes: Set<Int32>? = nil
        let exposedPorts = ExposedPorts()

        func place(_ task: SwarmTask) throws -> [Mount] {
            let known = managers.state.withLock { $0.files }
            return try ContainerFile.all(of: task, on: FakeManagers.node, from: known).map { file in
                var mount = Mount()
                mount.source = "/files/" + String(decoding: file.bytes, as: UTF8.self)
                mount.target = file.path
                mount.isReadOnly = true
                return mount
            }
        }

        func wire(_ task: SwarmTask, _ pid: Int32) -> [PortConfig] {
            managers.note(task.id, pid > 0 ? "wire" : "wire nothing")
            return []
        }

        func release(_ task: SwarmTask, _: Int32, _ isClosed: Bool, _: EngineClient) -> Bool {
            managers.note(task.id, "release")
            return isClosed
        }

        func serve(_ task: SwarmTask, _ pid: Int32) {
            managers.note(task.id, pid > 0 ? "serve" : "serve nothing")
        }
        func announce(_ task: SwarmTask) { managers.note(task.id, "announce") }
        func followHealth(of container: String, _ engine: EngineClient) {}
        func followProjects(_ engine: EngineClient) {}
        func hasEnded(_ pid: Int32) -> Bool { false }
        func drain(_ task: TaskID) { managers.note(task, "drain") }
        func unwire(_ task: TaskID) { managers.note(task, "unwire") }
        func clear(_ task: TaskID) { managers.note(task, "clear") }

        func connected(_: EngineClient) {}
        func review(_: [JSONValue], _: EngineClient) {}
        func settled(_: TaskID, _: StandaloneReport) {}
        func warn(_: String) {}
        func isOnHost(_: SwarmTask) -> Bool { false }
        func engineNetworks(_: SwarmTask) -> [Network] { [] }
        func findImage(
            _ spec: ContainerSpec,
            orCopyOf _: [ImageBuild],
            _: EngineClient,
            pull: () async throws -> Void
        ) async throws -> String {
            try await pull()
            return spec.image
        }

        func findBuild(_ spec: ContainerSpec, _: EngineClient) -> String { spec.image }
        func recordPull(
            of image: String,
            _ engine: EngineClient,
            pull: () async throws -> Void
        ) async throws {
            try await pull()
        }

        func checkStart(_: SwarmTask, _: EngineClient) {}
        func adjust(_ body: JSONValue, _: SwarmTask, _: EngineClient) -> JSONValue { body }
        func prepare(_: SwarmTask, _: String, _: EngineClient) {}
        func empty(_: TaskID) {}
        func lastStart(before task: SwarmTask) -> String? {
            managers.state.withLock { $0.lastStarts[task.id] }
        }
        func note(lastStart: String, before task: SwarmTask) {
            managers.state.withLock { $0.lastStarts[task.id] = lastStart }
        }
    }

    // MARK: Tasks

    package func add(_ tasks: [SwarmTask]) {
        let agent = state.withLock { state in
            for task in tasks { state.tasks[task.id] = task }
            return state.agent
        }
        agent?.post(.changed(tasks, deleted: []))
    }

    /// Sends secrets and configs, which tasks wait for.
    package func send(_ files: TaskFiles) { state.withLock { $0.files = files } }

    package func want(_ id: TaskID, _ desired: TaskState) {
        let (agent, task) = state.withLock { state in
            state.tasks[id]?.desired = desired
            return (state.agent, state.tasks[id])
        }
        if let task { agent?.post(.changed([task], deleted: [])) }
    }

    package func delete(_ id: TaskID) {
        let agent = state.withLock { state in
            state.tasks[id] = nil
            return state.agent
        }
        agent?.post(.changed([], deleted: [id]))
    }

    package func task(_ id: TaskID) -> SwarmTask? { state.withLock { $0.tasks[id] } }
    package func status(_ id: TaskID) -> TaskStatus? { task(id)?.status }

    /// How many tasks are in this state.
    package func count(_ observed: TaskState) -> Int {
        state.withLock { $0.tasks.values.count { $0.observed == observed } }
    }

    /// What the network was told of a task, in order.
    package func calls(_ id: TaskID) -> [String] { state.withLock { $0.calls[id] ?? [] } }

    package func forgetCalls() { state.withLock { $0.calls = [:] } }

    /// Waits until a task is in this state.
    package func wait(_ id: TaskID, _ observed: TaskState) async throws {
        let isThere = try await Patience.wait { self.status(id)?.state == observed }
        if !isThere {
            throw Missing(
                description: "\(id) is not \(observed.name): \(String(describing: status(id)))"
            )
        }
    }

    private func note(_ id: TaskID, _ call: String) {
        state.withLock { $0.calls[id, default: []].append(call) }
    }

    private func take(_ reports: [TaskStatusReport]) {
        state.withLock { state in
            for report in reports {
                guard let old = state.tasks[report.task]?.observed, old <= report.status.state
                else { continue }
                state.tasks[report.task]?.status = report.status
            }
        }
    }
}

extension SwarmTask {
    /// A task of the service `web`; `change` completes its container's specification.
    package static func web(
        _ slot: UInt64 = 1,
        image: String = "box:1",
        _ change: (inout ContainerSpec) -> Void = { _ in }
    ) -> SwarmTask {
        var spec = ContainerSpec()
        spec.image = image
        change(&spec)
        var template = TaskTemplate()
        template.spec.runtime = .container(spec)
        template.serviceAnnotations = Annotations(name: "web", labels: ["tier": "front"])
        guard let id = TaskID("task\(slot)") else { preconditionFailure("no id") }
        var task = SwarmTask(
            id: id,
            meta: Meta(),
            template: Shared(template),
            service: ServiceID("service1"),
            slot: slot
        )
        task.status = TaskStatus(state: .assigned, message: "scheduler assigned task to node")
        return task
    }
}
