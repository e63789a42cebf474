import NodeRuntime
import Transfers
import ClusterPort
import DockerWire
import HTTPAPI
import JSONWire
import Logging
import SwarmCore
import Synchronization

/// Passes a manager's requests for the containers of tasks on to their nodes.
///
/// The node's reply goes to the client as it is.
final class RemoteTasks: Sendable {
    private static let execsMax = 4_096
    /// A short reply is held back until its end, unless it exceeds this.
    private static let heldBytesMax = 1 << 20

    /// A connection to the node of one task.
    private struct Call {
        let stream: NodeCall
        /// Until then it takes more requests: one `docker exec` makes four.
        let expiry: ContinuousClock.Instant
        /// The latest expiry; the node serves a call for longer.
        let end: ContinuousClock.Instant

        init(stream: NodeCall, until end: ContinuousClock.Instant = .now + .seconds(15)) {
            (self.stream, self.end, expiry) = (stream, end, min(end, .now + .seconds(2)))
        }

        var isExpired: Bool { expiry <= .now || !stream.isOpen }
    }

    private let swarm: NodeRuntime
    /// The tasks of the latest execs on other nodes.
    private let execs = Mutex<[(id: String, task: TaskID)]>([])
    /// At most one connection for each task that waits for another request.
    private let idle = Mutex<[TaskID: Call]>([:])

    init(_ swarm: NodeRuntime) { self.swarm = swarm }

    /// The task of an exec that was created on another node.
    func task(ofExec id: String) -> SwarmTask? {
        execs.withLock { $0.last { $0.id == id } }.flatMap { swarm.manager?.state.task($0.task) }
    }

    func answer(
        _ request: ClientRequest,
        _ input: APIInput,
        for task: SwarmTask
    ) async throws(DockerFault) -> APIAnswer {
        let call = try await call(for: task)
        let head = TaskCall.Head(request, from: swarm.settings.facts.name)
        swarm.logger.info(
            "request for a task on another node",
            metadata: [
                "task": "\(task.displayName)", "request": "\(head.summary)",
                "uid": "\(request.http.peer.map { "\($0.userID)" } ?? "")",
            ]
        )
        return .raw { [self] output in
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask {
                    try await Self.send(head, request.body, input, to: call.stream)
                }
                // The client's next request follows a short reply at once, and needs the exec's id
                // to be noted and the call to be idle.
                var held: [UInt8] = []
                while let part = try await call.stream.read() {
                    held += part
                    if head.isShort, held.count < Self.heldBytesMax { continue }
                    try await output.write(held)
                    held = []
                }
                if call.stream.isOpen {
                    keep(Call(stream: call.stream, until: call.end), for: task.id)
                }
                group.cancelAll()
                if head.createsExec { note(execIn: held, of: task.id) }
                try await output.write(held)
            }
        }
    }

    private func call(for task: SwarmTask) async throws(DockerFault) -> Call {
        if let call = idle.withLock({ $0.removeValue(forKey: task.id) }), !call.isExpired {
            return call
        }
        return Call(stream: try await open(for: task))
    }

    private func keep(_ call: Call, for task: TaskID) {
        idle.withLock { $0[task] = call }
        Task { [expiry = call.expiry] in
            // No event marks a client's last request, so a timer closes an unused connection.
            try? await Task.sleep(until: expiry)
            idle.withLock { if $0[task]?.isExpired == true { $0[task] = nil } }
        }
    }

    private func open(for task: SwarmTask) async throws(DockerFault) -> NodeCall {
        guard let manager = swarm.manager, let node = task.node.flatMap({ manager.state.node($0) })
        else {
            throw DockerFault(503, "the node of \(task.displayName) has left the swarm")
        }
        let call = manager.port.call(.container(task.id))
        do {
            try await call.waitUntilAccepted()
        } catch {
            throw DockerFault(503, "cannot reach \(task.displayName) on \(node.hostname): \(error)")
        }
        return call
    }

    private static func send(
        _ head: TaskCall.Head,
        _ body: [UInt8],
        _ input: APIInput,
        to call: NodeCall
    ) async throws {
        call.send(head.callBytes)
        try await call.write(body)
        while let part = try await input.next() {
            try await call.write(
                head.isChunked
                    ? Array("\(String(part.count, radix: 16))\r\n".utf8) + part + [13, 10] : part
            )
        }
        if head.isChunked { try await call.write(Array("0\r\n\r\n".utf8)) }
        call.finishBody()
    }

    private func note(execIn reply: [UInt8], of task: TaskID) {
        guard let start = reply.firstIndex(of: UInt8(ascii: "{")),
            let end = reply.lastIndex(of: UInt8(ascii: "}")),
            start < end,
            let id = (try? JSONValue(parsing: Array(reply[start...end])))?["Id"]?.stringValue
        else { return }
        execs.withLock { execs in
            execs.append((id, task))
            if execs.count > Self.execsMax { execs.removeFirst(Self.execsMax / 2) }
        }
    }
}
