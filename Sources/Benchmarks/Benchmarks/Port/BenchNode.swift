import SimulatedNetworks
import Tasks
import Agent
import Base
import NodeRuntime
import DockerWire
import Foundation
import Logging
import Node
import NodeStore
import Overlay
import SimulatedEngine
import SwarmCore

/// A node as the daemon runs it, with its files; its containers and networks exist only in memory.
struct BenchNode: Sendable {
    /// Where the manager listens.
    private static let address = "127.77.200.1:2377"

    let driver: NodeDriver
    private let engine: SimulatedEngine?
    private let folder: URL

    /// Creates a swarm, or joins it with a token.
    init(token: String? = nil, runsTasks: Bool = false) async throws {
        let name = "waggle-\(UUID().uuidString.prefix(8))"
        folder = FileManager.default.temporaryDirectory.appending(path: name)
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        engine = runsTasks ? SimulatedEngine(socketPath: folder.path + "/engine.sock") : nil
        engine?.with { $0.images = ["box:1"] }
        try await engine?.start()
        var logger = Logger(label: name)
        logger.logLevel = .error
        let tasks = TaskSettings(
            runtimeDirectory: folder.path,
            socket: MountedSocket(engine: nil, own: []),
            devices: NodeDevices(allowed: [])
        )
        var settings = NodeSettings(
            name: name,
            stateDirectory: folder.path,
            engineSocket: engine?.socketPath,
            tasks: tasks
        )
        settings.listen = SocketEndpoint(Self.address)
        settings.advertise = settings.listen
        driver = try NodeDriver(settings, machine: SimulatedMachine(), logger: logger)
        try await driver.run(.start)
        var join = JoinSwarm()
        (join.remoteAddresses, join.token) = ([Self.address], token ?? "")
        try await driver.run(token == nil ? .create(NewSwarm()) : .join(join))
    }

    /// Joins many nodes, some at a time.
    static func join(_ count: Int, token: String, runsTasks: Bool) async throws -> [BenchNode] {
        try await withThrowingTaskGroup(of: BenchNode.self) { group in
            var nodes: [BenchNode] = []
            for number in 0..<count {
                if number >= 16, let node = try await group.next() { nodes.append(node) }
                group.addTask { try await BenchNode(token: token, runsTasks: runsTasks) }
            }
            for try await node in group { nodes.append(node) }
            return nodes
        }
    }

    var state: ClusterState { driver.state ?? ClusterState() }
    var token: String { state.cluster?.value.rootCA.workerToken ?? "" }
    var readyWorkers: Int {
        state.allNodes.count { $0.role == .worker && $0.status.state == .ready }
    }

    func stop() async throws {
        try await driver.run(.stop)
        await engine?.kill(endsContainers: false)
        try FileManager.default.removeItem(at: folder)
    }
}
