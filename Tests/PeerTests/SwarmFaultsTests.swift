import Foundation
import Harness
import Testing

@Suite(
    "A node whose machine has a fault",
    Requirement.namespaces,
    Requirement.tools("dockerd", "docker", "busybox", "curl"),
    .timeLimit(.minutes(10))
)
struct SwarmFaultsTests {
    private static let metrics = "127.0.0.1:9323"

    /// Waits until all four places show a problem that contains this text, or none for nil.
    private static func shows(_ problem: String?, _ session: SwarmSession) async throws -> Bool {
        try await eventually {
            let texts = [
                try await session.done("node inspect self -f {{.Status.Message}}"),
                try await session.done("info -f {{.Warnings}}"),
                try await session.node.waggle("status").text,
            ]
            let page = try await session.onHost("curl -s http://\(metrics)/metrics")
            guard let problem else {
                return page.contains("waggle_node_can_run_tasks 1")
                    && !texts.contains { $0.contains(" tasks: ") }
            }
            return page.contains("waggle_node_can_run_tasks 0")
                && texts.allSatisfy { $0.contains(problem) }
        }
    }

    @Test("a node that cannot run tasks says why, gets none, and reports those that exit")
    func cannotRunTasks() async throws {
        let folder = try Folder()
        defer { folder.remove() }
        let variables = [
            "PATH": "\(folder.path):\(Tool.searchPath)", "WAGGLE_METRICS_LISTEN": Self.metrics,
        ]
        try await SwarmSession.run(environment: variables) { session in
            try await session.done("swarm init --advertise-addr 127.0.0.1")
            try await session.create(
                "web",
                words("-p 8080:80 --restart-delay 1s"),
                SwarmSession.server
            )
            #expect(await session.answers("127.0.0.1:8080"))
            #expect(try await Self.shows(nil, session))
            let nft = try folder.write("nft", "#!/bin/sh\nkill -SEGV $$\n")
            try await require("chmod +x \(nft)")
            try await session.node.restart(SIGTERM)
            #expect(try await Self.shows("killed by signal 11", session))
            #expect(await session.answers("127.0.0.1:8080"))
            try await session.done("kill \(try await session.container("web"))")
            #expect(await session.shows("web", "non-zero exit (137)"))
            #expect(
                await session.shows(
                    "web",
                    "it cannot run tasks: cannot set up container networking"
                )
            )
            try FileManager.default.removeItem(atPath: nft)
            #expect(try await Self.shows(nil, session))
            #expect(await session.answers("127.0.0.1:8080"))

            try await session.engine.tell("stop")
            let log = Folder.text(
                URL(filePath: session.engine.socketPath).deletingLastPathComponent().path + "/log"
            )
            #expect(
                log.contains("Daemon shutdown complete") && !log.contains("failed to exit within")
            )
            #expect(try await Self.shows("nothing answers", session))
            try await session.engine.tell("start")
            #expect(try await Self.shows(nil, session))
            #expect(await session.answers("127.0.0.1:8080"))
        }
    }

    @Test("with remapped users, a secret belongs to the container's user")
    func remappedUsers() async throws {
        try await SwarmSession.run(engineFlags: ["--userns-remap=daemon"]) { session in
            try await session.done("swarm init --advertise-addr 127.0.0.1")
            try await session.done(
                "secret create key \(try session.node.folder.write("key", "hidden"))"
            )
            let flags = words("--secret source=key,uid=7,mode=0400")
            try await session.create("web", flags, SwarmSession.server)
            #expect(await session.runs("web", 1, image: "box:1"))
            let task = try await session.container("web")
            #expect(
                try await session.done("exec \(task) cat /proc/self/uid_map").contains("200000")
            )
            #expect(try await session.done("exec -u 7 \(task) cat /run/secrets/key") == "hidden")
        }
    }

    @Test("a task keeps its sysctls, hosts and tmpfs options, and is not confused with its copy")
    func options() async throws {
        try await SwarmSession.run { session in
            try await session.done("swarm init --advertise-addr 127.0.0.1")
            try await session.done("network create -d overlay --attachable shop")
            let sysctl = "net.ipv4.ip_unprivileged_port_start"
            let read = "cat /proc/sys/" + sysctl.replacing(".", with: "/")
            let spec = """
                {"Name": "web", "TaskTemplate": {"ContainerSpec": {"Image": "box:1",
                 "Command": ["sleep", "999"], "Sysctls": {"\(sysctl)": "1024"},
                 "Hosts": ["192.0.2.7\\tprinter"], "Mounts": [{"Type": "tmpfs", "Target": "/t",
                 "TmpfsOptions": {"Options": [["exec"]]}}]}}}
                """
            let curl = ["curl", "-s", "--unix-socket", session.node.socket]
            _ = try await run(curl + ["--json", spec, "http://d/services/create"])
            #expect(await session.runs("web", 1, image: "box:1"))
            #expect(
                try await run(curl + ["http://d/services/web"]).text.contains(
                    #""Options":[["exec"]]"#
                )
            )
            let task = try await session.container("web")
            #expect(try await session.done("exec \(task) \(read)") == "1024")
            #expect(
                try await session.done("exec \(task) cat /etc/hosts").contains("192.0.2.7\tprinter")
            )
            let standalone = "run --rm --network shop --sysctl \(sysctl)=1024 box:1 \(read)"
            #expect(try await session.done(standalone) == "1024")

            try await session.done("commit \(task) copy")
            try await session.done("run -d --name copy copy")
            try await session.node.restart(SIGTERM)
            try await session.done("run -d --name second copy")
            try await session.done("rm -f second")
            // Once a later task runs, the agent has seen those events.
            try await session.create("later", [], SwarmSession.server)
            #expect(await session.runs("later", 1, image: "box:1"))
            #expect(
                try await session.done("service ps web --format {{.DesiredState}}") == "Running"
            )
            try await session.done("service rm web")
            #expect(try await eventually { try await session.done("ps -aq -f id=\(task)") == "" })
            #expect(try await session.done("inspect -f {{.State.Status}} copy") == "running")
        }
    }
}
