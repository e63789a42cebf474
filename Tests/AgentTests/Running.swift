import Agent
import Foundation
import InProcess
import SimulatedEngine
import Testing

/// Runs a simulated engine with the image `box:1` while `body` runs.
func withEngine<Result>(
    _ prepare: (inout EngineState) -> Void = { _ in },
    _ body: (SimulatedEngine) async throws -> Result
) async throws -> Result {
    let path = FileManager.default.temporaryDirectory
        .appending(path: "waggle-\(UUID().uuidString.prefix(8)).sock").path
    let engine = SimulatedEngine(socketPath: path)
    engine.with { state in
        state.images = ["box:1"]
        prepare(&state)
    }
    try await engine.start()
    do {
        let result = try await body(engine)
        await engine.kill(endsContainers: false)
        return result
    } catch {
        await engine.kill(endsContainers: false)
        throw error
    }
}

/// Runs an engine and an agent for it while `body` runs.
func withAgent<Result>(
    _ prepare: (inout EngineState) -> Void = { _ in },
    _ body: (LoneAgent, SimulatedEngine, FakeManagers) async throws -> Result
) async throws -> Result {
    try await withEngine(prepare) { engine in
        let managers = FakeManagers()
        return try await managers.run(engine: engine.socketPath) { agent in
            try await body(agent, engine, managers)
        }
    }
}

extension SimulatedEngine {
    func wait(until holds: @Sendable (EngineState) -> Bool) async throws {
        let isThere = try await Patience.wait { self.with { holds($0) } }
        #expect(isThere)
    }
}
