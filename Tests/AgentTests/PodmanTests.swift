import Agent
import Foundation
import InProcess
import JSONWire
import SimulatedEngine
import SwarmCore
import Testing

@Suite("Tasks as containers of podman")
struct PodmanTests {
    /// A task's container with what the engine was asked for.
    private func inspect(
        _ change: @escaping (inout ContainerSpec) -> Void,
        _ check: (EngineState.Container) -> Void
    ) async throws {
        try await withAgent({ $0.podman = "4.3.1" }) { _, engine, managers in
            managers.add([.web(1, change)])
            try await engine.wait { $0.find("web.1.task1")?.isRunning == true }
            check(try #require(engine.with { $0.find("web.1.task1") }))
        }
    }

    @Test("a tmpfs without a mode is open to all")
    func tmpfs() async throws {
        try await inspect(
            {
                var mount = Mount()
                mount.kind = .tmpfs
                mount.target = "/memory"
                mount.tmpfs = Mount.TmpfsOptions()
                $0.mounts = [mount]
            },
            { container in
                let mount = container.body["HostConfig"]?["Mounts"]?.arrayValue?.first
                #expect(mount?["TmpfsOptions"]?["Mode"]?.intValue == 0o1777)
            }
        )
    }

    @Test("the words of a health check stay whole")
    func healthCheck() async throws {
        for (words, sent) in [
            (["CMD", "check", "now"], ["CMD", "check", "now"]),
            (["CMD", "sh", "-c", "echo 'a b'"], ["CMD-SHELL", #"'sh' '-c' 'echo '\''a b'\'''"#]),
            (["CMD-SHELL", "a  b"], ["CMD-SHELL", "a  b"]),
        ] {
            try await inspect(
                {
                    var check = HealthConfig()
                    check.test = words
                    $0.healthCheck = check
                },
                { container in
                    let test = container.body["Healthcheck"]?["Test"]?.arrayValue
                    #expect(test?.compactMap(\.stringValue) == sent)
                }
            )
        }
    }

    @Test(
        "health checks are run where no systemd does it",
        .enabled(if: (try? String(contentsOfFile: "/proc/1/comm", encoding: .utf8)) != "systemd\n")
    )
    func healthRounds() async throws {
        try await withAgent({ $0.podman = "4.3.1" }) { _, engine, managers in
            let task = SwarmTask.web {
                var check = HealthConfig()
                check.test = ["CMD", "true"]
                $0.healthCheck = check
            }
            managers.add([task])
            try await engine.wait { $0.requests["GET libpod healthcheck"] == 1 }
        }
    }

    @Test("a pause container ends with its task, which is replaced")
    func pause() async throws {
        var running = SwarmTask.web()
        running.status.state = .running
        let task = running
        try await withEngine({ state in
            state.podman = "4.3.1"
            var labels: JSONValue = [ContainerLabel.node: "node1", ContainerLabel.task: "task1"]
            var body: JSONValue = ["Labels": labels]
            labels["waggle.network-container"] = ""
            let pause = state.create("waggle-net-task1", ["Labels": labels])
            body["HostConfig"] = ["NetworkMode": .string("container:\(pause)")]
            for id in [pause, state.create("web.1.task1", body)] { state.start(id) }
        }) { engine in
            let managers = FakeManagers()
            managers.add([task])
            try await managers.run(engine: engine.socketPath) { _ in
                try await engine.wait { state in
                    ["waggle-net-task1", "web.1.task1"].allSatisfy {
                        state.find($0)?.isRunning == false
                    }
                }
                try await engine.wait { _ in managers.count(.failed) == 1 }
            }
        }
    }

    @Test("an image of its own is not pulled")
    func ownImage() async throws {
        try await withAgent({
            $0.podman = "4.3.1"
            $0.images = ["localhost/box:1"]
        }) { _, engine, managers in
            let task = SwarmTask.web(image: "localhost/box:1")
            managers.add([task])
            try await managers.wait(task.id, .running)
            #expect(engine.with { $0.requests["POST images create"] } == nil)
        }
    }

    @Test("a container whose creation got no answer is found by its name")
    func taken() async throws {
        try await withAgent({
            $0.podman = "4.3.1"
            $0.faults = [EngineState.Fault("POST /containers/create", .unanswered, count: 2)]
        }) { _, engine, managers in
            let task = SwarmTask.web()
            managers.add([task])
            try await managers.wait(task.id, .running)
            #expect(engine.with { $0.containers.count } == 1)
        }
    }
}
