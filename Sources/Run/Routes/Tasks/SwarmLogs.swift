import NodeRuntime
import Transfers
import Agent
import ClusterPort
import DockerWire
import HTTPAPI
import HTTPClient
import JSONWire
import Manager
import SwarmCore
import Waiting

/// The output of a service's or a task's containers on all nodes, as one stream.
///
/// While a client follows a service, its new tasks join the stream. A container's whole log belongs to
/// its newest task, or lines would repeat.
struct SwarmLogs: Sendable {
    /// What waits of each task's log while the client does not read.
    private static let backlogBytes = 512 << 10

    let swarm: NodeRuntime
    let manager: SwarmManager
    let request: LogRequest

    var answer: APIAnswer {
        let head = APIResponse(status: 200, contentType: request.contentType, body: [])
        return .stream(head) { output in
            let outbox = LogOutbox()
            try await withThrowingDiscardingTaskGroup { group in
                group.addTask {
                    await copyAll(to: outbox, output)
                    outbox.end()
                }
                group.addTask { try await outbox.write(to: output) }
            }
        }
    }

    /// Returns when all logs have ended.
    ///
    /// While a client follows, the server cancels this task when the client disconnects.
    private func copyAll(to outbox: LogOutbox, _ output: APIOutput) async {
        await withDiscardingTaskGroup { copies in
            var (known, isNew) = (Set<TaskID>(), false)
            for await state in manager.states() {
                for found in tasks(in: state) where known.insert(found.containerTask).inserted {
                    let run = ContainerRun(of: found, in: state)
                    let task = isOfService ? run.newest : found
                    var follower = LogFollower(request, of: task, isNew: isNew, at: .now)
                    if !isOfService { follower.cut(to: run) }
                    copies.addTask { [follower] in
                        output.addBacklog(Self.backlogBytes)
                        await copy(task, follower, to: outbox)
                        output.addBacklog(-Self.backlogBytes)
                    }
                }
                if !request.follows { return }
                isNew = true
            }
            // The manager has stopped.
            copies.cancelAll()
        }
    }

    private var isOfService: Bool { if case .service = request.source { true } else { false } }

    /// The tasks that have a container.
    private func tasks(in state: ClusterState) -> [SwarmTask] {
        let tasks =
            switch request.source {
            case .service(let id): state.tasks(of: id)
            case .task(let id): state.task(id).map { [$0] } ?? []
            }
        return tasks.filter { $0.node != nil && $0.status.container != nil }
    }

    /// While the client follows, asks again until it has all lines of a task that has ended.
    private func copy(_ task: SwarmTask, _ follower: LogFollower, to outbox: LogOutbox) async {
        var follower = follower
        var task = task
        let id = task.node ?? .none
        let node = "\(id) (\(manager.state.node(id)?.hostname ?? "removed"))"
        repeat {
            if isOfService { task = ContainerRun(of: task, in: manager.state).newest }
            follower.follow(task)
            let hasEnded = manager.state.task(task.id)?.observed.isTerminal ?? true
            var failure: CallFailure?
            do {
                try await read(task, follower.query) { await outbox.add(follower.take($0)) }
            } catch {
                if Task.isCancelled { return }
                failure = error as? CallFailure ?? .refused("\(error)")
            }
            await outbox.add(follower.end(failure, on: node, at: .now))
            if !request.follows { return }
            if hasEnded, failure == nil, await !startsAgain(after: task) { return }
        } while await canResume(task, after: follower.pause)
    }

    /// Waits for the next task in the same container; returns false once none can come.
    private func startsAgain(after task: SwarmTask) async -> Bool {
        guard isOfService, task.keepsContainer else { return false }
        for await state in manager.states() {
            if ContainerRun(of: task, in: state).newest.id != task.id { return true }
            if state.tasks(sharingContainerWith: task).isEmpty { break }
        }
        return false
    }

    private func canResume(_ task: SwarmTask, after pause: Duration) async -> Bool {
        // The state does not show a quick restart of a daemon or an engine.
        guard (try? await Task.sleep(for: pause)) != nil else { return false }
        for await state in manager.states() {
            // A short history may have lost the task, but not its container.
            let id = isOfService ? ContainerRun(of: task, in: state).newest.id : task.id
            guard let canResume = LogFollower.canResume(id, in: state) else { break }
            if canResume { return true }
        }
        return false
    }

    private func read(
        _ task: SwarmTask,
        _ query: LogOptions,
        _ take: ([CallFrame]) async -> Void
    ) async throws {
        if task.node == manager.node { return try await swarm.readLog(of: task, query, take) }
        let call = manager.port.call(.log(task.id, query))
        while let lines = try await call.readLines() { await take(lines) }
    }
}

extension NodeRuntime {
    /// Passes on the log of one of this node's tasks, in batches.
    func readLog(
        of task: SwarmTask?,
        _ query: LogOptions,
        _ take: ([CallFrame]) async throws -> Void
    ) async throws {
        guard let task, let agent = parts?.agent else {
            throw CallFailure.refused("the node does not have this task")
        }
        do {
            var log = try await agent.log(of: task, query)
            while let lines = try await log.next() { try await take(lines) }
        } catch EngineFault.refused(status: 404, _) {
            // The container may have been removed meanwhile.
        }
    }
}
