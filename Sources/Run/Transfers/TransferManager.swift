import Waiting
import Base
package import ClusterPort
package import DockerWire
package import SwarmCore

/// What transfers need of the manager that runs on this node.
package protocol TransferManager: AnyObject, Sendable {
    /// For calls to other nodes.
    var port: ManagerPort { get }
    /// The newest state that it has applied.
    var state: ClusterState { get }
    var isLeading: Bool { get }
    /// The state now and after each change, until the manager stops.
    func states() -> any AsyncSequence<ClusterState, Never>
    /// Applies commands as one entry; the rest of a nearly full disk is reserved for removals.
    func propose(
        _ commands: [Command],
        mayUseReservedDisk: Bool
    ) async throws(DockerFault) -> [Outcome]
}

extension TransferManager {
    /// Runs `term` with a new loop whenever this manager begins to lead, until it stops.
    func whileLeading<Driven>(
        input: (ClusterState) -> Driven.Input,
        term: @escaping @Sendable (EngineLoop<Driven>) async -> Void
    ) async where Driven: SendableMetatype {
        var running: (loop: EngineLoop<Driven>, task: Task<Void, Never>)?
        defer { running?.task.cancel() }
        for await state in states() {
            guard isLeading else {
                running.take()?.task.cancel()
                continue
            }
            let loop = running?.loop ?? EngineLoop()
            running = running ?? (loop, Task { await term(loop) })
            loop.post(input(state))
            // The engines read all services and many tasks, so a larger swarm's states come less often.
            // The sleep only throws when the task is cancelled, which also ends the states.
            let size = max(state.taskCount, state.serviceCount)
            try? await Task.sleep(for: .milliseconds(min(10 + size / 4, 1_000)))
        }
    }

    /// Opens a call that takes messages.
    func call(_ node: NodeID, for topic: CallRequest.Topic) async throws -> NodeCall {
        let call = port.call(.node(node, topic))
        try await call.waitUntilAccepted()
        return call
    }

    /// Asks up to 32 nodes at a time; the result lacks those that have not answered.
    package func ask<Question: Encodable & Sendable, Answer: Decodable & Sendable>(
        _ questions: [NodeID: Question],
        about topic: CallRequest.Topic,
        within limit: (Question) -> Duration
    ) async -> [NodeID: Answer] {
        await withTaskGroup(of: (NodeID, Answer?).self) { group in
            var answers: [NodeID: Answer] = [:]
            for (index, (node, question)) in questions.enumerated() {
                if index >= 32, let (node, answer) = await group.next() { answers[node] = answer }
                group.addTask { [limit = limit(question)] in
                    (
                        node,
                        await withTimeout(limit) { () -> Answer? in
                            guard let call = try? await self.call(node, for: topic),
                                (try? await call.writeMessage(question)) != nil
                            else { return nil }
                            return try? await call.readMessage() as Answer
                        }
                    )
                }
            }
            for await (node, answer) in group { answers[node] = answer }
            return answers
        }
    }
}
