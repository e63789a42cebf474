import Base
import Agent
import HTTPClient
import InProcess
import JSONWire
import SimulatedEngine
import SwarmCore
import Testing

@Suite("Tasks as containers of an engine")
struct AgentTests {
    @Test("a task gets a network, a resolver and a container, and leaves nothing behind")
    func life() async throws {
        try await withAgent { _, engine, managers in
            let task = SwarmTask.web()
            managers.add([task])
            try await managers.wait(task.id, .running)
            #expect(managers.calls(task.id) == ["wire", "serve", "release", "announce"])
            let status = try #require(managers.status(task.id))
            #expect(status.message == "started")
            #expect(status.time > .zero)
            let container = try #require(engine.with { $0.find("web.1.task1") })
            #expect(status.container?.id == container.id)
            let labels = [
                "com.docker.swarm.node.id": "node1", "com.docker.swarm.service.id": "service1",
                "com.docker.swarm.service.name": "web", "com.docker.swarm.task": "",
                "com.docker.swarm.task.id": "task1",
                "com.docker.swarm.task.name": "web.1.task1",
            ]
            for (key, value) in labels { #expect(container.labels[key]?.stringValue == value) }
            managers.want(task.id, .shutdown)
            try await managers.wait(task.id, .shutdown)
            #expect(managers.calls(task.id).suffix(2) == ["drain", "unwire"])
            managers.delete(task.id)
            try await engine.wait { $0.containers.isEmpty }
        }
    }

    @Test("a task that ends by itself has Docker's words for it")
    func exits() async throws {
        try await withAgent { _, engine, managers in
            let good = SwarmTask.web(1) { $0.arguments = ["exit", "0"] }
            let bad = SwarmTask.web(2) { $0.arguments = ["exit", "1"] }
            let late = SwarmTask.web(3)
            managers.add([good, bad, late])
            try await managers.wait(good.id, .complete)
            try await managers.wait(bad.id, .failed)
            #expect(managers.status(good.id)?.message == "finished")
            #expect(managers.status(bad.id)?.error == "task: non-zero exit (1)")
            #expect(managers.status(bad.id)?.container?.exitCode == 1)
            try await managers.wait(late.id, .running)
            engine.with { $0.end("web.3.task3", code: 9) }
            try await managers.wait(late.id, .failed)
            #expect(managers.status(late.id)?.error == "task: non-zero exit (9)")
        }
    }

    @Test("an exit whose event is lost is found in the list of containers")
    func lostEvent() async throws {
        var rules = Work.Rules()
        rules.surveyMilliseconds = 50
        try await withEngine { engine in
            let managers = FakeManagers()
            try await managers.run(engine: engine.socketPath, rules: rules) { _ in
                let (task, other) = (SwarmTask.web(1), SwarmTask.web(2))
                managers.add([task, other])
                for id in [task.id, other.id] { try await managers.wait(id, .running) }
                engine.with { state in
                    state.dropEvents()
                    state.end("web.1.task1", code: 137)
                }
                try await managers.wait(task.id, .failed)
                #expect(managers.status(task.id)?.error == "task: non-zero exit (137)")
                #expect(managers.status(other.id)?.state == .running)
            }
        }
    }

    @Test(
        "an image is pulled by its name and tag, with the service's credentials",
        arguments: [
            ("shop/web:2", "shop/web:2"), ("shop/web", "shop/web:latest"),
            ("registry.example:5000/web", "registry.example:5000/web:latest"),
        ]
    )
    func pull(image: String, found: String) async throws {
        try await withAgent({ $0.registry = [found] }) { _, engine, managers in
            let task = SwarmTask.web(image: image) { $0.registryAuth = "e30=" }
            managers.add([task])
            try await managers.wait(task.id, .running)
            #expect(engine.with { $0.credentials } == ["e30="])
        }
    }

    @Test("an image that is there is used when its pull fails, and one that is nowhere is named")
    func images() async throws {
        try await withAgent({ $0.registry = nil }) { _, _, managers in
            let (present, absent) = (SwarmTask.web(1), SwarmTask.web(2, image: "nosuchimage:v1"))
            managers.add([present, absent])
            try await managers.wait(present.id, .running)
            try await managers.wait(absent.id, .rejected)
            let error = try #require(managers.status(absent.id)?.error)
            #expect(error.hasPrefix("No such image: nosuchimage:v1 ("))
            #expect(error.contains("connection refused"))
        }
    }

    @Test("an image that is there under its digest needs no registry")
    func digest() async throws {
        let image = "web@sha256:" + String(repeating: "0", count: 64)
        try await withAgent({ $0.images = [image] }) { _, engine, managers in
            managers.add([.web(image: image)])
            try await managers.wait(SwarmTask.web().id, .running)
            #expect(engine.with { $0.requests["POST images create"] } == nil)
        }
    }

    @Test("a task with a health check runs once it is healthy, and fails when it is not")
    func health() async throws {
        try await withAgent { _, engine, managers in
            let task = SwarmTask.web {
                var check = HealthConfig()
                check.test = ["CMD", "true"]
                $0.healthCheck = check
            }
            managers.add([task])
            try await managers.wait(task.id, .starting)
            try await engine.wait { $0.find("web.1.task1")?.isRunning == true }
            #expect(!managers.calls(task.id).contains("announce"))
            engine.with { $0.setHealth("web.1.task1", "healthy") }
            try await managers.wait(task.id, .running)
            engine.with { $0.setHealth("web.1.task1", "unhealthy", output: "try\r\nno\u{1b}db\n") }
            try await managers.wait(task.id, .failed)
            #expect(managers.status(task.id)?.error == "unhealthy container: no db")
            #expect(engine.with { $0.find("web.1.task1")?.isRunning } == false)
        }
    }

    @Test(
        "checks that began before the program count for nothing",
        arguments: ["healthy", "unhealthy"]
    )
    func earlyChecks(result: String) async throws {
        try await withAgent { _, engine, managers in
            let task = SwarmTask.web { $0.healthCheck = HealthConfig() }
            managers.add([task])
            try await engine.wait { _ in managers.calls(task.id).contains("release") }
            let looks = engine.with { state in
                state.setHealth("web.1.task1", result, time: "2000-01-01T00:00:00Z")
                return state.requests["GET containers json"] ?? 0
            }
            try await engine.wait { $0.requests["GET containers json"] ?? 0 > looks + 2 }
            #expect(managers.status(task.id)?.state == .starting)
            engine.with { $0.setHealth("web.1.task1", "healthy") }
            try await managers.wait(task.id, .running)
        }
    }

    @Test("a restarted agent takes over the containers that run")
    func restartedAgent() async throws {
        try await withEngine { engine in
            let managers = FakeManagers()
            let (kept, gone) = (SwarmTask.web(1), SwarmTask.web(2))
            managers.add([kept, gone])
            try await managers.run(engine: engine.socketPath) { _ in
                try await managers.wait(kept.id, .running)
                try await managers.wait(gone.id, .running)
            }
            managers.delete(gone.id)
            managers.forgetCalls()
            try await managers.run(engine: engine.socketPath) { _ in
                try await engine.wait { $0.containers.count == 1 }
                let isServed = try await Patience.wait { managers.calls(kept.id).count == 3 }
                #expect(isServed)
                #expect(managers.calls(kept.id) == ["wire", "serve", "announce"])
                #expect(managers.calls(gone.id).contains("unwire"))
                #expect(engine.with { $0.find("web.1.task1")?.starts } == 1)
            }
        }
    }

    @Test("tasks fail when the engine ends their containers, and live on otherwise")
    func restartedEngine() async throws {
        try await withAgent { agent, engine, managers in
            let task = SwarmTask.web()
            managers.add([task])
            try await managers.wait(task.id, .running)
            await engine.kill(endsContainers: false)
            let isNoticed = try await Patience.wait { agent.status.problem != nil }
            #expect(isNoticed)
            try await engine.start()
            let isBack = try await Patience.wait { agent.status.problem == nil }
            #expect(isBack)
            #expect(managers.status(task.id)?.state == .running)
            await engine.kill(endsContainers: true)
            try await engine.start()
            try await managers.wait(task.id, .failed)
            #expect(managers.status(task.id)?.error == "task: non-zero exit (137)")
            #expect(engine.with { $0.find("web.1.task1")?.starts } == 1)
        }
    }

    @Test("requests that fail or stay unanswered give no task a second container")
    func faults() async throws {
        let faults = [
            EngineState.Fault("POST /containers/create", .unanswered, count: 2),
            EngineState.Fault("/start", .unanswered, count: 2),
            EngineState.Fault("GET /containers", .refused(status: 500, message: "busy"), count: 2),
            EngineState.Fault("GET /containers", .nonsense("{\"Id\":"), count: 1),
            EngineState.Fault("GET /containers", .nonsense("[1,{}]"), count: 1),
            EngineState.Fault("GET /version", .nonsense("hello"), count: 1),
        ]
        try await withAgent({ $0.faults = faults }) { _, engine, managers in
            let tasks = (1...4).map { SwarmTask.web($0) }
            managers.add(tasks)
            for task in tasks { try await managers.wait(task.id, .running) }
            #expect(engine.with { $0.containers.count } == 4)
            #expect(engine.with { $0.containers.values.allSatisfy { $0.starts == 1 } })
        }
    }

    @Test("a request that hangs is given up and tried again")
    func hanging() async throws {
        try await withEngine({ state in
            state.latencyMilliseconds = 5
            state.faults = ["POST /containers/create", "/start", "GET /containers/0", "/stop"].map {
                EngineState.Fault($0, .hanging)
            }
        }) { engine in
            var rules = Work.Rules()
            rules.engineMilliseconds = 500
            // On a busy machine, requests that do not hang miss this short limit too.
            (rules.attemptsMax, rules.retryMillisecondsMax) = (.max, rules.retryMilliseconds)
            let managers = FakeManagers()
            let task = SwarmTask.web { $0.stopGracePeriod = .zero }
            managers.add([task])
            try await managers.run(engine: engine.socketPath, rules: rules) { _ in
                try await managers.wait(task.id, .running)
                #expect(engine.with { $0.containers.values.map(\.starts) } == [1])
                managers.want(task.id, .shutdown)
                managers.delete(task.id)
                try await engine.wait { $0.containers.isEmpty }
            }
            #expect(engine.with { $0.faults.isEmpty })
        }
    }

    @Test("a hundred tasks at once start and end")
    func many() async throws {
        try await withAgent { agent, engine, managers in
            managers.add((1...100).map { SwarmTask.web($0) })
            let isRunning = try await Patience.wait { managers.count(.running) == 100 }
            #expect(isRunning)
            #expect(engine.with { $0.containers.count } == 100)
            let isGone = await agent.leave(timeoutMilliseconds: 60_000)
            #expect(isGone)
        }
    }

    @Test("a node that leaves its swarm removes all containers")
    func leave() async throws {
        try await withAgent { agent, engine, managers in
            let tasks = (1...5).map { SwarmTask.web($0) }
            managers.add(tasks)
            for task in tasks { try await managers.wait(task.id, .running) }
            let isGone = await agent.leave(timeoutMilliseconds: 60_000)
            #expect(isGone)
            #expect(engine.with { $0.containers.isEmpty })
            #expect(managers.calls(tasks[0].id).suffix(2) == ["unwire", "clear"])
        }
    }

    @Test("an engine that cannot run tasks is refused with the reason")
    func refused() async throws {
        try await withAgent({ $0.swarm = "active" }) { agent, _, _ in
            let isNoticed = try await Patience.wait { agent.status.problem != nil }
            #expect(isNoticed)
            let problem = try #require(agent.status.problem)
            #expect(problem.cause.contains("is itself in a swarm (active)"))
        }
        try await withAgent({ $0.podman = "3.4.4" }) { agent, _, _ in
            let isNoticed = try await Patience.wait { agent.status.problem != nil }
            #expect(isNoticed)
            #expect(agent.status.problem?.cause.hasPrefix("podman 3.4.4 is too old") == true)
        }
    }

    @Test("managers learn the node's platform, resources and plugins from the engine")
    func description() async throws {
        try await withAgent { agent, _, _ in
            let isThere = try await Patience.wait { agent.status.description != nil }
            #expect(isThere)
            let description = try #require(agent.status.description)
            #expect(description.hostname == "one")
            #expect(description.platform?.architecture == "x86_64")
            #expect(description.resources?.nanoCPUs == 2_000_000_000)
            #expect(description.resources?.memoryBytes == 1 << 30)
            #expect(
                description.resources?.generic
                    == [.named(kind: "gpu", value: "a"), .discrete(kind: "ssd", value: 3)]
            )
            #expect(description.engine?.version == "20.10.24")
            #expect(description.engine?.labels["disk"] == "ssd")
            let plugins = description.engine?.plugins.map { "\($0.kind) \($0.name)" }
            #expect(
                plugins == [
                    "Network host", "Network overlay", "Log json-file", "Volume local",
                    "Network bridge", "Network ipvlan", "Network macvlan",
                ]
            )
        }
    }

    @Test("users' requests are passed on, and so are the engine's errors")
    func pass() async throws {
        try await withAgent { agent, _, _ in
            let isThere = try await Patience.wait { agent.engine != nil }
            #expect(isThere)
            let engine = try #require(agent.engine)
            #expect(engine.version == APIVersion(1, 41))
            let call = try await engine.pass(HTTPRequest("GET", "/containers/nothing/json"))
            let head = try await call.head()
            #expect(head.status == 404)
            let body = try await call.next() ?? []
            #expect(body == Array("{\"message\":\"No such container: nothing\"}\n".utf8))
        }
    }

    @Test("a task's log comes in frames")
    func log() async throws {
        try await withAgent { agent, engine, managers in
            let task = SwarmTask.web()
            managers.add([task])
            try await managers.wait(task.id, .running)
            engine.with { state in
                for line in ["one", "two"] { state.write(line, to: "web.1.task1") }
            }
            var log = try await agent.log(of: try #require(managers.task(task.id)), LogOptions())
            var frames: [CallFrame] = []
            while let lines = try await log.next() { frames += lines }
            #expect(frames == ["one\n", "two\n"].map { CallFrame(.output, Array($0.utf8)) })
            var query = LogOptions()
            query.hasTimes = true
            var timedLog = try await agent.log(of: try #require(managers.task(task.id)), query)
            let timed = try await timedLog.next()?.first?.text
            #expect(timed == Array("1970-01-01T00:00:01.000000002Z one\n".utf8))
        }
    }
}
