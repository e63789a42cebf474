import Foundation
import Harness
import LinuxSystem
import Testing

@Suite(
    "Containers that wait at the gate for their networks",
    Requirement.namespaces,
    Requirement.tools("dockerd", "docker", "busybox", "curl"),
    .timeLimit(.minutes(5))
)
struct SwarmGateTests {
    private func start(_ session: SwarmSession) async throws {
        try await session.done("swarm init --advertise-addr 127.0.0.1")
        try await session.done("network create -d overlay --attachable shop")
        try await session.create(
            "web",
            words("--network shop --restart-delay 0s"),
            SwarmSession.server
        )
        #expect(await session.runs("web", 1, image: "box:1"))
    }

    @Test("a task is one container, with the engine's and its own settings")
    func settings() async throws {
        let flags = words("--init --dns-search corp.test --host-gateway-ip 192.0.2.9")
        try await SwarmSession.run(engineFlags: flags, as: UnitTests.confined) { session in
            try await start(session)
            #expect(try await session.engine.docker("ps", "-aq").count == 12)
            #expect(try await session.firstRequest(on: "shop", to: "web") == "hello")
            let own =
                "--network shop --host base:host-gateway --stop-grace-period 45s --stop-signal KILL"
            let sysctl = "--sysctl net.ipv4.conf.eth1.log_martians=1"
            try await session.create("till", words("\(own) \(sysctl)"), "sleep 999")
            #expect(await session.runs("till", 1, image: "box:1"))
            let till = try await session.container("till")
            #expect(try await session.done("inspect -f {{.Config.StopTimeout}} \(till)") == "45")
            let files = try await session.done("exec \(till) cat /etc/hosts /etc/resolv.conf")
            #expect(
                files.contains("192.0.2.9\tbase") && files.contains("search corp.test"),
                "\(files)"
            )
            #expect(
                try await session.done("run --rm --network shop box:1 cat /proc/1/comm")
                    == "docker-init"
            )
            try await interfaceSysctl(of: till, session)
            try await capabilities(session)
        }
    }

    /// The sysctl holds, also when the interface is created again, and a wrong one is refused.
    private func interfaceSysctl(of container: String, _ session: SwarmSession) async throws {
        let read = "exec \(container) cat /proc/sys/net/ipv4/conf/eth1/log_martians"
        #expect(try await session.done(read) == "1")
        for line in try await session.onHost("ip -brief link").split(separator: "\n")
        where line.hasPrefix("waggle-") {
            _ = try await session.inSpace([
                "ip", "link", "delete", String(line.prefix { $0 != "@" }),
            ])
        }
        #expect(try await eventually { try await session.docker(read).text == "1" })
        let wrong = try await session.docker(
            "run --rm --network shop --sysctl net.ipv4.conf.eth7.log_martians=1 box:1 hostname"
        )
        #expect(wrong.error.contains("eth7/log_martians: No such file"), "\(wrong)")
    }

    /// A user who is not root gets what the runtime gives without the gate, and no more.
    private func capabilities(_ session: SwarmSession) async throws {
        let folder = try Folder()
        defer { folder.remove() }
        let program = try TextFile.bytes(path: "/bin/busybox", bytesMax: 1 << 24)
        try ProgramFile.install(program, at: folder.file("capable/busybox"), capabilities: 1 << 13)
        try ProgramFile.install(program, at: folder.file("owned/busybox"), capabilities: 0)
        try await require("chmod 744 \(folder.file("owned/busybox"))")
        for (name, flags) in [
            ("capable", "--security-opt no-new-privileges"), ("capable", ""), ("owned", ""),
        ] {
            func run(on network: String) async throws -> Outcome {
                let mount = "-v \(folder.file(name))/busybox:/busybox:ro"
                return try await session.docker(
                    "run --rm --init=false -u 7 --network \(network) \(mount) \(flags) box:1 /busybox grep ^Cap /proc/1/status"
                )
            }
            let (plain, gated) = (try await run(on: "none"), try await run(on: "shop"))
            // Older engines give such a user less.
            if plain.status == 0 { #expect(gated.text == plain.text, "\(name) \(flags): \(gated)") }
        }
    }

    @Test("a container waits without the daemon, is listed as a problem, and stops at once")
    func waiting() async throws {
        try await SwarmCluster.run(count: 2) { cluster in
            let (manager, worker) = (cluster.nodes[0], cluster.nodes[1])
            try await start(manager, in: cluster)
            let script = "busybox wget -q -O - http://web/; exec sleep 999"
            for name in ["till", "desk"] {
                try await worker.done(
                    words("create --name \(name) --network shop box:1 sh -c") + [script]
                )
            }
            try await manager.node.end()
            try await worker.node.end()
            _ = try await worker.engine.docker("start", "till", "desk")
            _ = try await worker.engine.docker("stop", "-t", "60", "desk")
            #expect(
                try await worker.engine.docker("inspect", "-f", "{{.State.ExitCode}}", "desk")
                    == "143"
            )
            try await worker.node.up()
            let problem = "it waits for the managers to give it an address on network shop"
            #expect(
                try await eventually {
                    try await worker.node.waggle("status").text.contains(problem)
                }
            )
            #expect(try await worker.done("logs till") == "")
            try await manager.node.up()
            #expect(try await eventually { try await worker.done("logs till") == "hello" })
        }
    }

    private func start(_ manager: SwarmSession, in cluster: SwarmCluster) async throws {
        try await cluster.join()
        try await manager.done("network create -d overlay --attachable shop")
        try await manager.create("web", words("--network shop --mode global"), SwarmSession.server)
        #expect(await manager.runs("web", 2, image: "box:1"))
    }

    @Test("a restart replaces a task, and where the gate cannot work, the task says why")
    func faults() async throws {
        try await SwarmSession.run { session in
            try await start(session)
            for socket in [session.node.socket, session.engine.socketPath] {
                let old = try await session.container("web")
                try await require("docker -H unix://\(socket) restart \(old)")
                #expect(
                    await eventually {
                        (try? await session.container("web")).map { $0 != old } == true
                    }
                )
                #expect(
                    try await session.docker("start \(old)").error.contains(
                        "a task is started only once"
                    )
                )
                #expect(await session.runs("web", 1, image: "box:1"))
            }

            let profile =
                #"{"defaultAction":"SCMP_ACT_ALLOW","syscalls":[{"names":["listen"],"action":"SCMP_ACT_ERRNO"}]}"#
            let spec = """
                {"Name": "strict", "TaskTemplate": {"RestartPolicy": {"Condition": "none"}, "ContainerSpec": {
                 "Image": "box:1", "Command": ["sleep", "999"],
                 "Privileges": {"Seccomp": {"Mode": "custom", "Profile": "\(Data(profile.utf8).base64EncodedString())"}}}}}
                """
            _ = try await run([
                "curl", "-s", "--unix-socket", session.node.socket, "--json", spec,
                "http://d/services/create",
            ])
            #expect(await session.shows("strict", "allow Unix sockets in its seccomp"))

            let gate = session.node.stateDirectory + "/gate"
            try await require("mount -t tmpfs -o noexec tmpfs \(gate)")
            let outcome = try? await session.docker("run --rm --network shop box:1 hostname")
            try await require("umount \(gate)")
            #expect(outcome?.error.contains("mount the state directory without noexec") == true)
            try FileManager.default.removeItem(atPath: gate + "/gate")
            #expect(try await session.firstRequest(on: "shop", to: "web") == "hello")

            try await session.done("create --name kept --network shop box:1 hostname")
            try await session.done("swarm leave --force")
            #expect(try await session.docker("start kept").error.contains("network shop not found"))
            _ = try await session.engine.docker("start", "kept")
            try await session.done("swarm init --advertise-addr 127.0.0.1")
            #expect(
                try await eventually {
                    try await session.node.waggle("status").text.contains("container kept waits")
                }
            )
        }
    }

    @Test("Waggle runs as a container whose state is in a named volume")
    func inContainer() async throws {
        try await LocalEngine.run { engine in
            let shared = "/dev/shm/\(engine.space)"
            try FileManager.default.createDirectory(
                atPath: shared,
                withIntermediateDirectories: true
            )
            defer { try? FileManager.default.removeItem(atPath: shared) }
            // The image has no libraries and tools, so it gets the machine's.
            let folders = Set(["/usr", "/lib", "/lib64", "/sbin", "/opt"] + [Repository.root.path])
                .filter { FileManager.default.fileExists(atPath: $0) }
            let mounts = (folders + [Executable.path]).map { "-v \($0):\($0):ro" }.joined(
                separator: " "
            )
            let (docker, waggle) = (
                "docker -H unix://\(engine.socketPath)", "docker -H unix://\(shared)/waggle.sock"
            )
            try await require(
                "\(docker) run -d --name waggle --network host --pid host --privileged \(mounts) --tmpfs /run/netns "
                    + "-v \(engine.socketPath):/run/docker.sock -v \(shared):\(shared) -e RUNTIME_DIRECTORY=\(shared) "
                    + "-v waggle:/var/lib/waggle box:1 \(Executable.path) daemon --state-dir /var/lib/waggle "
                    + "--socket \(shared)/waggle.sock --engine /run/docker.sock --upstream \(Node.deadUpstream)"
            )
            func output(_ line: String) async throws -> String {
                try await run(words("\(waggle) \(line)")).text
            }
            #expect(
                try await eventually {
                    try await output("swarm init --advertise-addr 127.0.0.1") != ""
                }
            )
            try await require("\(waggle) network create -d overlay --attachable shop")
            try await require(
                "\(waggle) service create -d --no-resolve-image --name web --network shop --hostname bee box:1 "
                    + "busybox httpd -f -h /etc"
            )
            let request = "run --rm --network shop box:1 busybox wget -q -O - http://web/hostname"
            #expect(try await eventually { try await output(request) == "bee" })
            _ = try await output("swarm leave --force")
        }
    }
}
