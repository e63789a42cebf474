import Agent
import Foundation
import InProcess
import JSONWire
import SimulatedEngine
import SwarmCore
import Testing

@Suite("Tasks as containers of podman")
struct PodmanTests {
    private static let hosts = "127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost\n"

    /// A task's container with what the engine was asked for.
    private func binds(
        _ change: @escaping (inout ContainerSpec) -> Void = { _ in },
        _ check: (EngineState.Container) -> Void = { _ in }
    ) async throws -> [String] {
        try await withAgent({ $0.podman = "4.3.1" }) { _, engine, managers in
            let task = SwarmTask.web(1, change)
            managers.add([task])
            try await engine.wait { $0.find("web.1.task1")?.isRunning == true }
            let container = try #require(engine.with { $0.find("web.1.task1") })
            let host = try #require(container.body["HostConfig"])
            #expect(host["UTSMode"] != nil)
            #expect(host["UTSMode"] == host["NetworkMode"])
            check(container)
            return host["Binds"]?.arrayValue?.compactMap(\.stringValue) ?? []
        }
    }

    @Test("a task's container gets the files and the host name that dockerd shares with it")
    func names() async throws {
        let binds = try await binds {
            $0.hosts = ["192.0.2.7 till"]
            var dns = DNSConfig()
            dns.search = ["example"]
            $0.dns = dns
        }
        #expect(
            binds == [
                "/files/\(Self.hosts)192.0.2.7\ttill\n:/etc/hosts:ro,z",
                "/files/nameserver 127.0.0.11\nsearch example\n"
                    + ":/etc/resolv.conf:ro,z",
            ]
        )
    }

    @Test("a mount of the user's own takes the place of such a file")
    func ownMount() async throws {
        let binds = try await binds {
            var mount = Mount()
            mount.kind = .bind
            mount.source = "/hosts"
            mount.target = "/etc/hosts"
            $0.mounts = [mount]
        }
        #expect(binds.count == 1)
        #expect(binds.first?.hasSuffix(":/etc/resolv.conf:ro,z") == true)
    }

    @Test("a tmpfs without a mode is open to all")
    func tmpfs() async throws {
        _ = try await binds(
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
            _ = try await binds(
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

    @Test("the network container ends with the task, and is removed after the task's container")
    func end() async throws {
        try await withAgent({ $0.podman = "4.3.1" }) { agent, engine, managers in
            let tasks = (1...3).map { SwarmTask.web($0) }
            managers.add(tasks)
            for task in tasks { try await managers.wait(task.id, .running) }
            engine.with { $0.write("hello", to: "web.1.task1") }
            var log = try await agent.log(of: try #require(managers.task(tasks[0].id)), LogQuery())
            #expect(try await log.next()?.text == Array("hello\n".utf8))
            managers.want(tasks[0].id, .shutdown)
            try await managers.wait(tasks[0].id, .shutdown)
            try await engine.wait { $0.find("waggle-net-task1")?.isRunning == false }
            #expect(engine.with { $0.containers.count } == 6)
            managers.delete(tasks[0].id)
            try await engine.wait { $0.containers.count == 4 }
            let isGone = await agent.leave(timeoutMilliseconds: 60_000)
            #expect(isGone)
            #expect(engine.with { $0.containers.isEmpty })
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
            // The image of the network container was imported by the same route.
            #expect(engine.with { $0.requests["POST images create"] } == 1)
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
            #expect(engine.with { $0.containers.count } == 2)
        }
    }
}
