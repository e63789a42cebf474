import ClusterPort
import DockerWire
import HTTPAPI
import JSONWire
import Logging
import SwarmCore
import Synchronization

/// Passes a manager's requests for the containers of tasks on to their nodes.
///
/// Requests use TLS connections of their own, so a large copy delays no heartbeat. The node
/// confirms each part of the input, and its reply goes to the client as it is.
final class RemoteTasks: Sendable {
    /// Parts of the input that may wait at the node; each has a little over 256 KiB at most.
    private static let window = 2
    private static let execsMax = 4_096
    /// A short reply is held back until its end, unless it exceeds this.
    private static let heldBytesMax = 1 << 20

    /// A connection to the node of one task.
    private struct Call {
        let log: PortLog
        /// Until then it takes more requests: one `docker exec` makes four.
        let expiry = ContinuousClock.now + .seconds(2)

        var isExpired: Bool { expiry <= .now }
    }

    private let swarm: SwarmService
    /// The tasks of the latest execs on other nodes.
    private let execs = Mutex<[(id: String, task: TaskID)]>([])
    /// At most one connection for each task that waits for another request.
    private let idle = Mutex<[TaskID: Call]>([:])

    init(_ swarm: SwarmService) { self.swarm = swarm }

    /// The task that a request is for; nil if it is for a container of this node's engine.
    func task(of docker: DockerRequest, _ proxy: () async -> EngineProxy?) async -> SwarmTask? {
        guard let manager = swarm.manager,
            let route = RemoteRoute(method: docker.method, path: docker.path)
        else { return nil }
        switch route {
        case .exec(let id, _):
            return execs.withLock { $0.last { $0.id == id } }.flatMap {
                manager.state.task($0.task)
            }
        case .container(let name, _):
            guard let task = manager.state.task(ofContainer: name) else { return nil }
            return await proxy()?.inspect(name) == nil ? task : nil
        }
    }

    func answer(
        _ request: APIRequest,
        _ docker: DockerRequest,
        _ input: APIInput,
        for task: SwarmTask
    ) async throws(DockerFault) -> APIAnswer {
        let call = try await call(for: task)
        let head = TaskCall.Head(request, docker, from: swarm.settings.machine.name)
        swarm.host.around.logger.info(
            "request for a task on another node",
            metadata: [
                "task": "\(task.displayName)", "request": "\(head.summary)",
                "uid": "\(request.peer.map { "\($0.userID)" } ?? "")",
            ]
        )
        return .raw { [self] output in
            let (room, confirm) = AsyncStream.makeStream(of: Void.self)
            for _ in 0..<Self.window { confirm.yield() }
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask {
                    try await Self.send(head, request.body, input, to: call.log, room)
                }
                // The client's next request follows a short reply at once, and needs the exec's id
                // to be noted and the call to be idle.
                var held: [UInt8] = []
                while let frame = try await call.log.next() {
                    if frame.stream == .system { confirm.yield() }
                    guard frame.stream == .output else { continue }
                    if frame.text.isEmpty {
                        keep(call, for: task.id)
                        break
                    }
                    held += frame.text
                    if head.isShort, held.count < Self.heldBytesMax { continue }
                    try await output.write(held)
                    held = []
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
        return Call(log: try await open(for: task))
    }

    private func keep(_ call: Call, for task: TaskID) {
        idle.withLock { $0[task] = call }
        Task { [expiry = call.expiry] in
            // No event marks a client's last request, so a timer closes an unused connection.
            try? await Task.sleep(until: expiry)
            idle.withLock { if $0[task]?.isExpired == true { $0[task] = nil } }
        }
    }

    private func open(for task: SwarmTask) async throws(DockerFault) -> PortLog {
        guard let manager = swarm.manager, let node = task.node.flatMap({ manager.state.node($0) })
        else {
            throw DockerFault(503, "the node of \(task.displayName) has left the swarm")
        }
        if let older = ([node] + manager.state.managers).first(where: {
            $0.id != manager.node && $0.level < .labels
        }) {
            throw DockerFault(
                501,
                "\(task.displayName) runs on \(node.hostname); to reach it from here, upgrade Waggle on \(older.hostname)"
            )
        }
        var query = LogQuery()
        query.purpose = .container
        let call = manager.port.log(of: task.id, query)
        do {
            _ = try await call.next()
        } catch {
            let why = "\(error)".split(separator: ": ").last ?? ""
            throw DockerFault(503, "cannot reach \(task.displayName) on \(node.hostname): \(why)")
        }
        return call
    }

    private static func send(
        _ head: TaskCall.Head,
        _ body: [UInt8],
        _ input: APIInput,
        to call: PortLog,
        _ room: AsyncStream<Void>
    ) async throws {
        func send(_ bytes: [UInt8]) async {
            var room = room.makeAsyncIterator()
            for start in stride(from: 0, to: bytes.count, by: 256 << 10)
            where await room.next() != nil {
                call.send(Array(bytes[start...].prefix(256 << 10)))
            }
        }
        call.send(head.callBytes)
        await send(body)
        while let part = try await input.next() {
            await send(
                head.isChunked
                    ? Array("\(String(part.count, radix: 16))\r\n".utf8) + part + [13, 10] : part
            )
        }
        if head.isChunked { await send(Array("0\r\n\r\n".utf8)) }
        call.send([])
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
