import DockerWire
import Foundation
import HTTPAPI
import Harness
import JSONWire
import ModelSwarm
import SwarmCore
import Testing

/// Answers the API with a swarm whose nodes only say that they run their tasks.
private actor SwarmDaemon {
    private var swarm: ModelSwarm

    init() throws {
        swarm = try ModelSwarm(nodes: ["node-a", "node-b"], start: Self.now)
    }

    private static var now: Timestamp {
        Timestamp(nanoseconds: Int64(Date().timeIntervalSince1970 * 1_000_000_000))
    }

    func answer(_ request: APIRequest) -> APIResponse {
        let common = DockerAPI.headers(swarm.node)
        do {
            try swarm.run(until: Self.now)
            return APIResponse(try swarm.reply(to: DockerRequest(request)), common: common)
        } catch let fault as DockerFault {
            return APIResponse(.failure(fault), common: common)
        } catch {
            return .failure(500, "\(error)")
        }
    }
}

/// A server for the `docker` command on a socket of its own.
private struct DockerHost {
    /// Every `docker` of this machine: a distribution's own may be years older than the newest.
    static let programs = Tool.searchPath.split(separator: ":").map { "\($0)/docker" }
        // `/bin` is the same folder as `/usr/bin`.
        .filter { !$0.hasPrefix("/bin/") && Tool.path($0) != nil }

    let program: String
    let socket: String

    func docker(_ line: String) async throws -> Harness.Outcome {
        try await run([program, "-H", "unix://\(socket)"] + words(line))
    }

    /// Runs a command that must succeed, and returns its output.
    func done(_ line: String) async throws -> String {
        let outcome = try await docker(line)
        guard outcome.status == 0 else { throw HarnessError("docker \(line): \(outcome)") }
        return outcome.text
    }

    static func serve(
        _ program: String,
        _ handler: APIExchangeHandler,
        _ body: (DockerHost) async throws -> Void
    ) async throws {
        let folder = try Folder()
        defer { folder.remove() }
        let host = DockerHost(program: program, socket: folder.file("docker.sock"))
        let server = try await APIServer.bind([
            APIListener(.unix(path: host.socket, group: nil), exchanges: handler)
        ])
        let running = Task { await server.run() }
        do {
            try await body(host)
        } catch {
            server.stop()
            await running.value
            throw error
        }
        server.stop()
        await running.value
    }
}

@Suite("The docker command against the API", .timeLimit(.minutes(5)), Requirement.tools("docker"))
struct DockerCommandTests {
    @Test(
        "a service is created, scaled, updated, rolled back and removed, with its progress",
        arguments: DockerHost.programs
    )
    func session(program: String) async throws {
        let daemon = try SwarmDaemon()
        let handler = APIExchangeHandler { request, _ in .whole(await daemon.answer(request)) }
        try await DockerHost.serve(program, handler) { host in
            #expect(try await host.done("node ls --format {{.Hostname}}") == "node-a\nnode-b")
            #expect(try await host.done("info --format {{.Swarm.LocalNodeState}}") == "active")
            let network = try await host.done("network create -d overlay shop")
            #expect(network.count == 25)
            let created = try await host.done(
                "service create --detach=false --no-resolve-image --name web --network shop "
                    + "--replicas 3 --update-monitor 1s nginx:1.26"
            )
            #expect(created.contains("converged"), "\(created)")
            #expect(try await host.done("service ls --format {{.Replicas}}") == "3/3")
            let names = try await host.done("service ps web --format {{.Name}}")
            #expect(names.split(separator: "\n").sorted() == ["web.1", "web.2", "web.3"])
            _ = try await host.done("service scale web=5")
            #expect(try await host.done("service ls --format {{.Replicas}}") == "5/5")
            let updated = try await host.done(
                "service update --detach=false --no-resolve-image --image nginx:1.27 web"
            )
            #expect(updated.contains("converged"), "\(updated)")
            #expect(try await host.done("service ls --format {{.Image}}") == "nginx:1.27")
            _ = try await host.done("service rollback --detach=false web")
            #expect(try await host.done("service ls --format {{.Image}}") == "nginx:1.26")
            _ = try await host.done("service rm web")
            _ = try await host.done("network rm shop")
            #expect(try await host.done("service ls -q") == "")
        }
    }

    @Test(
        "a job ends its command, and errors reach the user in one line",
        arguments: DockerHost.programs
    )
    func jobsAndErrors(program: String) async throws {
        let daemon = try SwarmDaemon()
        let handler = APIExchangeHandler { request, _ in .whole(await daemon.answer(request)) }
        try await DockerHost.serve(program, handler) { host in
            let job = try await host.done(
                "service create --detach=false --no-resolve-image --name job "
                    + "--mode replicated-job --replicas 3 bb:job"
            )
            #expect(job.contains("job complete"), "\(job)")
            let refused = try await host.docker(
                "service create --no-resolve-image --name a --publish 80:80/sctp nginx"
            )
            #expect(refused.status == 1)
            #expect(
                refused.complaints.last
                    == "Error response from daemon: not supported yet: --publish protocol=sctp (ports: protocol); leave it out"
            )
            let missing = try await host.docker("service inspect nosuch")
            #expect(
                missing.complaints.last?.lowercased().contains("no such service: nosuch") ?? false
            )
        }
    }

    @Test(
        "every command that looks at the swarm prints what it has, for people too",
        arguments: DockerHost.programs
    )
    func looking(program: String) async throws {
        let daemon = try SwarmDaemon()
        let handler = APIExchangeHandler { request, _ in .whole(await daemon.answer(request)) }
        try await DockerHost.serve(program, handler) { host in
            _ = try await host.done("network create -d overlay --subnet 10.50.0.0/24 shop")
            for options in [
                "--name web --network shop --limit-memory 64m --replicas 2 nginx",
                "--name all --mode global nginx", "--name job --mode replicated-job bb:job",
                "--name each --mode global-job bb:job", "--name no nginx:missing",
            ] {
                _ = try await host.done("service create --detach --no-resolve-image \(options)")
            }
            for line in [
                "version", "info", "node ls", "node inspect self", "node inspect --pretty node-b",
                "node ps node-a", "node update --availability drain --label-add zone=x node-b",
                "node ps node-b", "service ls", "service ps web all job each no",
                "service inspect web", "service inspect --pretty web",
                "service inspect --pretty all", "service inspect --pretty job",
                "service inspect --pretty each", "network ls", "network inspect shop ingress",
                "swarm join-token worker", "swarm update --task-history-limit 3",
            ] {
                let outcome = try await host.docker(line)
                #expect(outcome.status == 0, "\(line): \(outcome)")
                #expect(!outcome.text.isEmpty, "\(line)")
            }
            let hasProblem = try await eventually {
                try await host.done("service ps no --no-trunc --format {{.Error}}")
                    .contains("No such image: nginx:missing")
            }
            #expect(hasProblem)
        }
    }

    @Test(
        "a stack is deployed, listed and removed with its network",
        arguments: DockerHost.programs
    )
    func stack(program: String) async throws {
        let daemon = try SwarmDaemon()
        let handler = APIExchangeHandler { request, _ in .whole(await daemon.answer(request)) }
        let folder = try Folder()
        defer { folder.remove() }
        try folder.write(
            "stack.yml",
            """
            version: "3.8"
            services:
              web:
                image: nginx:1.26
                environment: { A: "1" }
                networks: { front: { aliases: [www] } }
                deploy: { replicas: 2, labels: { team: x } }
              worker:
                image: busybox
                command: [sleep, "100"]
            networks:
              front: {}
            """
        )
        try await DockerHost.serve(program, handler) { host in
            let file = folder.file("stack.yml")
            let deploy = "stack deploy --resolve-image never -c \(file) st"
            _ = try await host.done(deploy)
            #expect(try await host.done("stack ls --format {{.Services}}") == "2")
            let isRunning = try await eventually {
                try await host.done("stack services st --format {{.Name}}={{.Replicas}}")
                    .split(separator: "\n").sorted() == ["st_web=2/2", "st_worker=1/1"]
            }
            #expect(isRunning)
            _ = try await host.done(deploy)
            #expect(try await host.done("stack ps st -q").split(separator: "\n").count == 3)
            _ = try await host.done("stack rm st")
            #expect(try await host.done("network ls -q --filter name=st_") == "")
        }
    }

    @Test(
        "exec takes over its connection and passes input and output",
        arguments: DockerHost.programs
    )
    func exec(program: String) async throws {
        let handler = APIExchangeHandler(bodyMode: { $0.path.last == "start" ? .raw : .collected })
        {
            request,
            input in
            switch (request.method, request.path.dropFirst().joined(separator: "/")) {
            case ("GET", "_ping"), ("GET", ""):
                var reply = APIResponse.text("OK")
                reply.headers = [APIHeader("Api-Version", "1.41")]
                return .whole(reply)
            case ("GET", "containers/k1/json"):
                return .whole(.json(["Id": "k1", "State": ["Running": true], "Config": [:]]))
            case ("POST", "containers/k1/exec"): return .whole(.json(["Id": "e1"], status: 201))
            case ("POST", "exec/e1/start"):
                return .raw { output in
                    // The client sends its request's body, and then waits for this head.
                    _ = try await input.next()
                    let head =
                        "HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n"
                    try await output.write(Array(head.utf8))
                    while let part = try await input.next() {
                        let length = UInt8(clamping: part.count)
                        try await output.write([1, 0, 0, 0, 0, 0, 0, length] + part)
                    }
                    try await output.write([2, 0, 0, 0, 0, 0, 0, 4] + Array("end\n".utf8))
                }
            case ("GET", "exec/e1/json"):
                return .whole(.json(["ID": "e1", "ExitCode": 3, "Running": false]))
            default: return .whole(.failure(404, "page not found"))
            }
        }
        try await DockerHost.serve(program, handler) { host in
            let outcome = try await run(
                [program, "-H", "unix://\(host.socket)", "exec", "-i", "k1", "cat"],
                input: "hello\n"
            )
            #expect(outcome.status == 3, "\(outcome)")
            #expect(outcome.output == "hello\n" && outcome.error == "end\n", "\(outcome)")
        }
    }
}
