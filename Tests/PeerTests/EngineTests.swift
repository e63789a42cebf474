import Agent
import Foundation
import Harness
import SimulatedEngine
import SwarmCore
import Testing

/// Tasks as containers of a real dockerd, which the network of the node is not part of.
@Suite(
    "Tasks on a real dockerd",
    Requirement.namespaces,
    Requirement.tools("dockerd", "docker", "busybox"),
    .timeLimit(.minutes(5))
)
struct EngineTests {
    @Test("tasks run, end and leave nothing, also when the agent or dockerd is killed")
    func life() async throws {
        try await LocalEngine.run { engine in
            let managers = FakeManagers()
            try await managers.run(engine: engine.socketPath) { agent in
                try await runs(managers, agent, engine)
            }
            // The next agent finds what runs.
            let first = try #require(managers.status(SwarmTask.web(1).id)?.container?.id)
            managers.forgetCalls()
            try await managers.run(engine: engine.socketPath) { agent in
                #expect(await eventually { managers.calls(SwarmTask.web(1).id).count == 3 })
                let names = try await engine.docker("ps", "--no-trunc", "-q", "-f", "name=web.1.")
                #expect(names == first)
                try await engine.tell("kill")
                #expect(await eventually { agent.status.problem != nil })
                try await engine.tell("start")
                // dockerd stops what an earlier one has left, and this task obeys.
                try await managers.wait(SwarmTask.web(1).id, .complete)
                let isGone = await agent.leave(timeoutMilliseconds: 60_000)
                #expect(isGone)
                #expect(try await engine.docker("ps", "-aq") == "")
            }
        }
    }

    private func runs(
        _ managers: FakeManagers,
        _ agent: LoneAgent,
        _ engine: LocalEngine
    ) async throws {
        let script = "trap 'exit 0' TERM; echo hello; while :; do sleep 999 & wait; done"
        let first = SwarmTask.web(1) { spec in
            spec.command = ["/bin/sh", "-c", script]
            spec.environment = ["SLOT={{.Task.Slot}}"]
        }
        let second = SwarmTask.web(2) { $0.command = ["/bin/sh", "-c", script] }
        let failing = SwarmTask.web(3) { $0.command = ["/bin/sh", "-c", "exit 3"] }
        let broken = SwarmTask.web(4) { $0.command = ["/bin/nothing"] }
        let absent = SwarmTask.web(5, image: "nosuchimage:v1")
        managers.add([first, second, failing, broken, absent])
        try await managers.wait(first.id, .running)
        try await managers.wait(second.id, .running)
        try await managers.wait(failing.id, .failed)
        #expect(managers.status(failing.id)?.error == "task: non-zero exit (3)")
        try await managers.wait(broken.id, .failed)
        #expect(managers.status(broken.id)?.error.hasPrefix("starting container failed: ") == true)
        try await managers.wait(absent.id, .rejected)
        #expect(
            managers.status(absent.id)?.error.hasPrefix("No such image: nosuchimage:v1") == true
        )

        let name = first.displayName
        #expect(try await engine.docker("exec", name, "sh", "-c", "echo $SLOT") == "1")
        var log = try await agent.log(of: try #require(managers.task(first.id)), LogOptions())
        let frame = try await log.next()?.first
        #expect(frame == CallFrame(.output, Array("hello\n".utf8)))

        managers.want(second.id, .shutdown)
        try await managers.wait(second.id, .shutdown)
        #expect(managers.status(second.id)?.container?.exitCode == 0)
        for task in [second, failing, broken, absent] { managers.delete(task.id) }
        let isClean = await eventually {
            (try? await engine.docker("ps", "-aq").split(separator: "\n").count) == 1
        }
        #expect(isClean)
    }
}
