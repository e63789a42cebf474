import Foundation
import Harness
import Testing

/// The `docker` command drives a swarm of one node, whose tasks are containers of a real podman.
@Suite(
    "A swarm's tasks by podman",
    Requirement.namespaces,
    Requirement.tools("podman", "runc", "docker", "busybox", "curl"),
    .timeLimit(.minutes(5))
)
struct SwarmPodmanTests {
    private static let image = "localhost/box:1"
    private static let wait = "trap 'exit 0' TERM; while :; do sleep 999 & wait; done"

    @Test("they run as with dockerd, outlive the daemon, and leave nothing behind")
    func session() async throws {
        try await SwarmSession.run(by: .podman) { session in
            try await session.done("swarm init --advertise-addr 127.0.0.1")
            try await session.done("network create -d overlay --attachable shop")
            try await web(session)
            try await files(session)
            try await standalone(session)
            try await changes(session)
            try await interruptions(session)
            let identity = try await session.done("info --format {{.Swarm.NodeID}}")
            let time = try await ContinuousClock().measure {
                try await session.done("swarm leave --force")
            }
            #expect(time < .seconds(30))
            #expect(try await session.engine.docker("ps", "-aq") == "")
            try await session.leavesNothing(of: identity)
        }
    }

    /// Two healthy tasks answer at a published port.
    private func web(_ session: SwarmSession) async throws {
        let check = "busybox wget -q -O /dev/null http://127.0.0.1/"
        try await session.create(
            "web",
            ["--network", "shop", "--replicas", "2", "--publish", "8080:80"]
                + ["--health-cmd", check, "--health-interval", "1s", "--restart-delay", "0s"],
            "mkdir /www; hostname > /www/index.html; busybox httpd -p 80 -h /www; " + Self.wait,
            image: Self.image
        )
        #expect(await session.runs("web", 2, image: Self.image))
        let answer = try await session.inSpace(["curl", "-sS", "-m", "5", "http://127.0.0.1:8080/"])
        #expect(answer.text.count == 12, "\(answer)")
        let commands = try await session.done("ps -a --no-trunc --format {{.Command}}").split(
            separator: "\n"
        )
        #expect(
            commands.count == 2 && commands.allSatisfy { $0.hasPrefix("\"sh -c mkdir") },
            "\(commands)"
        )
    }

    /// The first process of a task finds names, secrets and configs.
    private func files(_ session: SwarmSession) async throws {
        for (kind, text) in [("secret", "bee"), ("config", "honey")] {
            let file = try session.node.folder.write(kind, text + "\n")
            try await session.done("\(kind) create \(text) \(file)")
        }
        try await session.create(
            "till",
            ["--network", "shop", "--secret", "bee", "--config", "honey", "--hostname", "desk"],
            "busybox wget -q -O /dev/null http://web/ && echo found; hostname; "
                + "cat /run/secrets/bee /honey; " + Self.wait,
            image: Self.image
        )
        #expect(await session.runs("till", 1, image: Self.image))
        let lines = ["found", "desk", "bee", "honey"]
        let hasLines = await eventually {
            (try? await session.done("service logs --raw till"))?.split(separator: "\n")
                == lines.map { $0[...] }
        }
        #expect(hasLines)
        let container = try await session.container("till.1.")
        #expect(try await session.addresses(of: "tasks.web", in: container).count == 2)
        #expect(await session.fetches("web", from: container))
        let own = try await session.done("exec \(container) busybox ping -c 1 desk")
        #expect(own.contains("(10."), "\(own)")
    }

    /// A standalone container finds a service at once, has a port, and joins a second network.
    private func standalone(_ session: SwarmSession) async throws {
        try await session.done("network create -d overlay --attachable back")
        try await session.done(
            words("run -d --name store --network shop -p 8081:80 \(Self.image) sh -c")
                + ["busybox wget -q -O /first http://web/; " + SwarmSession.server]
        )
        #expect(await session.answers("127.0.0.1:8081"))
        #expect(try await session.done("exec store cat /first").count == 12)
        #expect(await session.fetches("store", from: try await session.container("till.1.")))
        try await session.done("network connect --alias stock back store")
        #expect(try await session.addresses(of: "stock", in: "store").count == 1)
        #expect(try await session.done("exec store hostname -i").hasPrefix("10."))
        try await session.done("restart -t 0 store")
        #expect(await session.fetches("web", from: "store"))
        try await session.done("rm -f store")
    }

    private func changes(_ session: SwarmSession) async throws {
        try await session.done("tag localhost/box:1 localhost/box:2")
        try await session.change("service update -d --no-resolve-image --image localhost/box:2 web")
        #expect(await session.runs("web", 2, image: "localhost/box:2"))
        try await session.change("service scale -d web=1")
        #expect(await session.runs("web", 1, image: "localhost/box:2"))
        let isAlone = await eventually { (try? await session.containers("web."))?.count == 1 }
        #expect(isAlone)
    }

    private func interruptions(_ session: SwarmSession) async throws {
        let image = "localhost/box:2"
        let containers = try await session.replaces("web.", of: "web", 1, image: image)
        // Containers outlive podman's service.
        try await session.engine.tell("kill")
        try await session.engine.tell("start")
        let areThere = await eventually {
            (try? await session.done("ps -q --no-trunc"))?.split(separator: "\n").sorted()
                == containers
        }
        #expect(areThere)
        #expect(await session.fetches("web", from: try await session.container("till.1.")))
    }
}
