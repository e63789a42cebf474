import NodeRuntime
import Foundation
import LinuxSystem
import Node
import SwarmCore

/// What the port between managers and nodes costs: the start of a service on many nodes, a status
/// report, and idle sessions.
///
/// All connections are real ones with TLS, on loopback.
enum PortBenchmarks {
    static func main() async throws {
        let arguments = Benchmarks.arguments
        // `nodes TOKEN COUNT` joins idle nodes to a swarm, `workers` ones that run tasks.
        if arguments.count == 4, let count = Int(arguments[3]) {
            let runsTasks = arguments[1] == "workers"
            let nodes = try await BenchNode.join(count, token: arguments[2], runsTasks: runsTasks)
            while readLine() != nil {}
            // Stop all nodes together: without a manager, running nodes use the CPU to reconnect.
            try await withThrowingDiscardingTaskGroup { group in
                for node in nodes { group.addTask { try await node.stop() } }
            }
            return
        }
        // Its memory counts, so it is first.
        try await measureSessions(1000)
        try await measureStart(tasks: 1000, nodes: 50)
        let few = try await measureReports(tasks: 20)
        let many = try await measureReports(tasks: 200)
        report("a status report, 20 tasks", few, "ms of CPU", goal: "")
        report("a status report, 200 tasks", many, "ms of CPU", goal: "the same")
    }

    // MARK: Tasks

    /// Creates a service and returns its tasks once all run.
    private static func start(tasks count: Int, by manager: BenchNode) async throws -> [TaskID] {
        var spec = ServiceSpec()
        spec.annotations.name = "web"
        var container = ContainerSpec()
        container.image = "box:1"
        spec.task.runtime = .container(container)
        spec.mode = .replicated(replicas: UInt64(count))
        guard let id = ServiceID("web") else { return [] }
        _ = try await manager.driver.apply([.createService(id, spec)])
        try await wait { manager.state.tasks(of: id).count { $0.observed == .running } == count }
        return manager.state.tasks(of: id).map(\.id)
    }

    private static func measureStart(tasks: Int, nodes count: Int) async throws {
        let manager = try await BenchNode()
        let nodes = try await BenchNode.join(count, token: manager.token, runsTasks: true)
        try await wait { manager.readyWorkers == count }
        let began = ContinuousClock.now
        _ = try await start(tasks: tasks, by: manager)
        let seconds = Double((ContinuousClock.now - began) / .milliseconds(1)) / 1000
        report("\(tasks) tasks run on \(count) nodes", seconds, "s", goal: "<= 5")
        for node in nodes + [manager] { try await node.stop() }
    }

    /// The milliseconds of CPU, of node and manager together, until the state has one new status.
    private static func measureReports(tasks count: Int) async throws -> Double {
        let manager = try await BenchNode()
        let node = try await BenchNode(token: manager.token, runsTasks: true)
        let tasks = try await start(tasks: count, by: manager)
        let (reports, before) = (500, try processorSeconds())
        for number in 0..<reports {
            let task = tasks[number % count]
            node.driver.post(.work(.noted(task, problem: "problem \(number)")))
            try await wait { manager.state.task(task)?.status.error == "problem \(number)" }
        }
        let seconds = try processorSeconds() - before
        for node in [node, manager] { try await node.stop() }
        return seconds * 1000 / Double(reports)
    }

    // MARK: Idle sessions

    /// Measures this process; the nodes are in another one.
    private static func measureSessions(_ count: Int) async throws {
        let manager = try await BenchNode()
        let nodes = Process()
        nodes.executableURL = URL(filePath: CommandLine.arguments[0])
        nodes.arguments = ["Port", "nodes", manager.token, "\(count)"]
        // The nodes end with this pipe, also if this process is killed.
        let pipe = Pipe()
        nodes.standardInput = pipe
        try nodes.run()
        try await wait { manager.readyWorkers == count }
        // The work of joining has ended by then; half a minute has six beats of each node.
        try await Task.sleep(for: .seconds(10))
        let (before, start) = (try processorSeconds(), ContinuousClock.now)
        try await Task.sleep(for: .seconds(30))
        let seconds = Double((ContinuousClock.now - start) / .milliseconds(1)) / 1000
        let share = (try processorSeconds() - before) / seconds * 100
        report("\(count) idle sessions", share, "% of a core", goal: "<= 10")
        report("\(count) idle sessions", try residentMegabytes(), "MB", goal: "<= 200")
        try pipe.fileHandleForWriting.close()
        nodes.waitUntilExit()
        try await manager.stop()
    }

    private static func processorSeconds() throws -> Double {
        let text = try TextFile.bytes(path: "/proc/self/stat", bytesMax: 4096)
        // The name in parentheses may have spaces; the times are the 14th and 15th field, in
        // hundredths of a second.
        let fields = String(decoding: text, as: UTF8.self).split(separator: ")").last?
            .split(separator: " ")
        guard let fields, fields.count > 12 else { return 0 }
        return ((Double(fields[11]) ?? 0) + (Double(fields[12]) ?? 0)) / 100
    }

    private static func residentMegabytes() throws -> Double {
        let text = try TextFile.bytes(path: "/proc/self/statm", bytesMax: 4096)
        let pages = String(decoding: text, as: UTF8.self).split(separator: " ")
        return pages.count > 1 ? (Double(pages[1]) ?? 0) * 4096 / 1_000_000 : 0
    }

    private static func wait(until holds: () -> Bool) async throws {
        while !holds() { try await Task.sleep(for: .milliseconds(20)) }
    }

    private static func report(_ name: String, _ value: Double, _ unit: String, goal: String) {
        let padded = name.padding(toLength: 32, withPad: " ", startingAt: 0)
        print(
            "  \(padded) \(String(format: "%8.2f", value)) \(unit)\(goal.isEmpty ? "" : "   goal " + goal)"
        )
    }
}
