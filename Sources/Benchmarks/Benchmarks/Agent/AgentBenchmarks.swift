import Agent
import Foundation
import SimulatedEngine
import SwarmCore

/// The time until a node's tasks run, and until they are gone, on a simulated engine.
///
/// The engine answers at once, so this is what the node itself costs: requests, steps and reports.
enum AgentBenchmarks {
    static func main() async throws {
        print("tasks on a simulated engine")
        for (count, goal) in [(UInt64(100), "<= 2"), (1_000, ""), (10_000, "")] {
            try await measure(count, goal: goal)
        }
    }

    private static func measure(_ count: UInt64, goal: String) async throws {
        let path = FileManager.default.temporaryDirectory
            .appending(path: "waggle-\(UUID().uuidString.prefix(8)).sock").path
        let engine = SimulatedEngine(socketPath: path)
        engine.with { $0.images = ["box:1"] }
        try await engine.start()
        let managers = FakeManagers()
        try await managers.run(engine: path) { agent in
            let clock = ContinuousClock()
            let start = clock.now
            managers.add((1...count).map { SwarmTask.web($0) })
            // Counting takes time that the tasks need.
            let pause = Duration.milliseconds(max(5, Int64(count) / 50))
            while managers.count(.running) < count { try await Task.sleep(for: pause) }
            let running = clock.now
            _ = await agent.leave(timeoutMilliseconds: 600_000)
            let gone = clock.now
            report("\(count) tasks run", running - start, goal: goal)
            report("\(count) tasks are removed", gone - running)
        }
        await engine.kill(endsContainers: false)
    }

    private static func report(_ name: String, _ time: Duration, goal: String = "") {
        let seconds = Double(time / .milliseconds(1)) / 1_000
        let padded = name.padding(toLength: 32, withPad: " ", startingAt: 0)
        let suffix = goal.isEmpty ? "" : "   goal \(goal)"
        print("  \(padded) \(String(format: "%8.3f", seconds)) s\(suffix)")
    }
}
