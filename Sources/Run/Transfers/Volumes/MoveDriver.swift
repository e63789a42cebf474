import Waiting
import ClusterPort
import DockerWire
package import SwarmCore
import Synchronization

/// Drives a `Mover` on a manager; `MoveCall` answers its calls, and the data passes through here.
package final class MoveDriver: Sendable {
    /// A call has failed.
    private struct Fault: Error {
        let node: NodeID
        let text: String
    }

    private let manager: any TransferManager
    private let loop = EngineLoop<Mover>()
    private let calls = Mutex<[NodeID: NodeCall]>([:])

    /// Takes the manager that the operator has asked.
    package init(_ manager: any TransferManager) { self.manager = manager }

    /// Starts the move, and returns its `say` and `done`; dropping the stream interrupts it.
    package func start(_ mover: Mover) -> AsyncStream<Mover.Output> {
        let (stream, lines) = AsyncStream.makeStream(
            of: Mover.Output.self,
            bufferingPolicy: .bufferingNewest(1_000)
        )
        lines.onTermination = { [loop] _ in loop.post(.interrupted) }
        let states = Task {
            for await state in manager.states() { loop.post(.state(state)) }
            loop.post(.interrupted)
        }
        // A task of its own, since it has to cancel the move after the client has gone.
        Task {
            var exchange: Task<Void, Never>?
            await loop.run(mover) { output, group in
                switch output {
                case .ask(let node, let request):
                    exchange = begin { [try await self.ask(node, request)] }
                case .copy(let name, let source, let target):
                    exchange = begin { try await self.copy(name, source, target) }
                case .inspect(let questions):
                    group.addTask {
                        self.loop.post(.inspected(await self.manager.inspect(questions)))
                    }
                case .propose(let change):
                    group.addTask {
                        self.loop.post(.proposed(change.step, await self.propose(change)))
                    }
                case .hangUp:
                    exchange?.cancel()
                    calls.withLock { $0 = [:] }
                case .say: lines.yield(output)
                case .done:
                    lines.yield(output)
                    return false
                }
                return true
            }
            states.cancel()
            lines.finish()
        }
        return stream
    }

    private func propose(_ change: VolumeChange) async -> Mover.Result {
        do {
            let outcomes = try await manager.propose(
                [.changeVolumes(change)],
                mayUseReservedDisk: change.step != .begin
            )
            return outcomes.first?.rejection.map { .rejected($0.message) } ?? .applied
        } catch {
            return .unknown(error.message)
        }
    }

    private func begin(
        _ body: @escaping @Sendable () async throws -> [MoveEnd.Reply]
    ) -> Task<Void, Never> {
        Task {
            do { loop.post(.replied(try await body())) } catch {
                if let fault = error as? Fault, !Task.isCancelled {
                    loop.post(.failed(fault.node, fault.text))
                }
            }
        }
    }

    /// Uses the call to a node, so that an error names it.
    private func on<Value>(
        _ node: NodeID,
        _ body: (NodeCall) async throws -> Value
    ) async throws -> Value {
        do {
            if let call = calls.withLock({ $0[node] }) { return try await body(call) }
            try Task.checkCancellation()
            let call = try await manager.call(node, for: .move)
            calls.withLock { $0[node] = call }
            return try await body(call)
        } catch {
            throw Fault(node: node, text: "\(error)")
        }
    }

    private func ask(_ node: NodeID, _ request: MoveEnd.Request) async throws -> MoveEnd.Reply {
        try await on(node) { call in
            try await call.writeMessage(request)
            return try await call.readMessage()
        }
    }

    private func copy(
        _ name: String,
        _ source: NodeID,
        _ target: NodeID
    ) async throws -> [MoveEnd.Reply] {
        try await on(source) { try await $0.writeMessage(MoveEnd.Request.send(name)) }
        try await on(target) { try await $0.writeMessage(MoveEnd.Request.receive(name)) }
        var (bytes, next) = (UInt64(0), ContinuousClock.now)
        while let part = try await on(source, { try await $0.read() }) {
            try await on(target) { try await $0.write(part) }
            bytes += UInt64(part.count)
            if .now < next { continue }
            loop.post(.progressed(bytes))
            (bytes, next) = (0, .now + .seconds(1))
        }
        try await on(target) { $0.finishBody() }
        if bytes > 0 { loop.post(.progressed(bytes)) }
        return [
            try await on(source) { try await $0.readMessage() },
            try await on(target) { try await $0.readMessage() },
        ]
    }
}
