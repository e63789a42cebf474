import SimulatedNetworks
import Tasks
import Base
import DockerWire
import Foundation
import HTTPAPI
import HTTPClient
import InProcess
import JSONWire
import Logging
import Node
import NodeStore
import SimulatedEngine
import SwarmCore
import Testing

@testable import NodeRuntime
@testable import Routes

/// A node in this process, with its files, its socket, port 2377 and a simulated engine.
final class TestNode {
    let engine: SimulatedEngine
    let machine = SimulatedMachine()
    private let name: String
    let http: HTTPClient
    let address = Loopback.own(port: 23_770)
    private let folder = FileManager.default.temporaryDirectory.appending(
        path: "waggle-\(UUID().uuidString.prefix(8))"
    ).path
    private var daemon: (swarm: NodeRuntime, api: APIServer, task: Task<Void, Never>)?

    private init(_ name: String) async throws {
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        engine = SimulatedEngine(socketPath: folder + "/engine.sock")
        http = HTTPClient(socketPath: folder + "/waggle.sock")
        self.name = name
        engine.with { [folder] in ($0.images, $0.volumeFolder) = (["box:1"], folder + "/volumes") }
        try await engine.start()
        try await start()
    }

    /// Runs a swarm of the manager `one` and the worker `two`.
    static func pair(
        _ body: (_ manager: TestNode, _ worker: TestNode) async throws -> Void
    ) async throws {
        let (manager, worker) = (try await TestNode("one"), try await TestNode("two"))
        do {
            try await manager.json(
                "POST",
                "/swarm/init",
                ["ListenAddr": .string("\(manager.address)")]
            )
            try await worker.join(manager)
            try await body(manager, worker)
        } catch is ExpectationFailedError {
            // Recorded already.
        } catch {
            Issue.record(error)
        }
        for node in [worker, manager] {
            await node.stop()
            await node.engine.kill(endsContainers: true)
            try FileManager.default.removeItem(atPath: node.folder)
        }
    }

    var swarm: NodeRuntime { get throws { try #require(daemon?.swarm) } }
    var state: ClusterState { daemon?.swarm.driver.state ?? ClusterState() }

    func start() async throws {
        var settings = NodeSettings(
            name: name,
            stateDirectory: folder,
            engineSocket: engine.socketPath,
            tasks: TaskSettings(
                runtimeDirectory: folder,
                socket: MountedSocket(engine: engine.socketPath, own: [http.socketPath]),
                devices: NodeDevices(allowed: [])
            )
        )
        (settings.listen, settings.advertise) = (address, address)
        let logger = Logger(label: name) { _ in SwiftLogNoOpLogHandler() }
        let swarm = try NodeRuntime(settings, machine: machine, logger: logger)
        swarm.serveCalls()
        await swarm.begin(createsSwarm: false)
        let routes = DockerRoutes(swarm: swarm, access: EngineAccess(socketPath: nil))
        let handler = APIExchangeHandler(bodyMode: DockerRoutes.bodyMode) {
            await routes.answer($0, $1)
        }
        var limits = APILimits()
        limits.drainMilliseconds = 10
        let api = try await APIServer.bind(
            [APIListener(.unix(path: http.socketPath, group: nil), exchanges: handler)],
            limits: limits
        )
        daemon = (swarm, api, Task { await api.run() })
    }

    /// Ends the daemon, first its connections to the manager; the containers run on.
    func stop() async {
        guard let (swarm, api, task) = daemon.take() else { return }
        await swarm.end()
        api.stop()
        await task.value
    }

    func join(_ manager: TestNode) async throws {
        let token = try await manager.json("GET", "/swarm")["JoinTokens"]?["Worker"]
        try await json(
            "POST",
            "/swarm/join",
            [
                "ListenAddr": .string("\(address)"),
                "RemoteAddrs": .strings(["\(manager.address)"]), "JoinToken": token ?? "",
            ]
        )
        try await eventually {
            manager.state.allNodes.count { $0.status.state == .ready && $0.level == .current } == 2
        }
    }

    // MARK: Requests

    func send(_ method: String, _ target: String, _ body: [UInt8] = []) async throws -> HTTPReply {
        let request = HTTPRequest(
            method,
            target,
            headers: [HTTPHeader("Content-Type", "application/json")],
            body: .whole(body)
        )
        return try await HTTPClient(socketPath: http.socketPath).send(
            request,
            timeoutMilliseconds: Int64(Patience.milliseconds)
        )
    }

    /// The body of a reply that has to be a success.
    @discardableResult
    func json(
        _ method: String,
        _ target: String,
        _ body: JSONValue? = nil
    ) async throws -> JSONValue {
        let reply = try await send(method, target, body?.bytes ?? [])
        try #require(reply.status < 300, "\(method) \(target): \(reply.text)")
        return (try? JSONValue(parsing: reply.body)) ?? .null
    }

    /// Creates a service on a node, and returns its tasks as the API lists them, once they run.
    @discardableResult
    func run(
        _ name: String,
        on node: String = "two",
        mode: JSONValue = ["Replicated": ["Replicas": 1]],
        count: Int = 1,
        hasTerminal: Bool = false
    ) async throws -> [JSONValue] {
        let task: JSONValue = [
            "ContainerSpec": ["Image": "box:1", "TTY": .bool(hasTerminal)],
            "Placement": ["Constraints": .strings(["node.hostname==\(node)"])],
        ]
        let id = try await json(
            "POST",
            "/services/create",
            ["Name": .string(name), "TaskTemplate": task, "Mode": mode]
        )["ID"]
        var tasks: [JSONValue] = []
        try await eventually {
            tasks =
                try await json("GET", "/tasks").arrayValue?.filter {
                    $0["ServiceID"] == id && $0["Status"]?["State"] == "running"
                } ?? []
            return tasks.count == count
        }
        return tasks
    }

    /// Changes the spec of a service, as `docker service update` does.
    @discardableResult
    func update(_ name: String, _ change: (inout JSONValue) -> Void) async throws -> JSONValue {
        var answer = JSONValue.null
        // The leader changes a service's version during an update.
        try await eventually {
            let service = try await json("GET", "/services/\(name)")
            var spec = service["Spec"] ?? .null
            change(&spec)
            let reply = try await send(
                "POST",
                "/services/\(name)/update?registryAuthFrom=spec&version=\(service["Version"]?["Index"] ?? 0)",
                spec.bytes
            )
            answer = try JSONValue(parsing: reply.body)
            return !reply.text.contains("out of sequence")
        }
        return answer
    }

    /// The number of containers that run here.
    var runningCount: Int { engine.with { $0.containers.values.count(where: \.isRunning) } }

    /// Starts an exec; `greeting` ends with the name of the container that it has entered.
    func exec(in name: String) async throws -> (id: String, call: HTTPCall, greeting: String) {
        let id = try await json("POST", "/containers/\(name)/exec", ["Cmd": ["cat"]]).text("Id")
        let call = try await http.connectRaw()
        let head =
            "POST /exec/\(id)/start HTTP/1.1\r\nHost: a\r\nUpgrade: tcp\r\nContent-Length: 2\r\n\r\n{}"
        try await call.write(Array(head.utf8))
        return (id, call, String(decoding: try await call.next() ?? [], as: UTF8.self))
    }
}

func eventually(
    _ location: SourceLocation = #_sourceLocation,
    _ holds: () async throws -> Bool
) async throws {
    let isSo = try await Patience.wait(until: holds)
    try #require(isSo, sourceLocation: location)
}

extension HTTPReply {
    var text: String { String(decoding: body, as: UTF8.self) }
}

extension JSONValue {
    func text(_ key: String) -> String { self[key]?.stringValue ?? "" }
    /// Of a task.
    var container: String { self["Status"]?["ContainerStatus"]?.text("ContainerID") ?? "" }
}
