import Foundation
import Harness
import Testing

/// The `docker` command drives a swarm of one node, whose tasks are containers of a real dockerd.
@Suite(
    "A swarm by the docker command",
    Requirement.namespaces,
    Requirement.tools(
        "dockerd",
        "docker",
        "busybox",
        "curl",
        "openssl",
        "setpriv",
        "strace",
        "systemd-analyze"
    ),
    .timeLimit(.minutes(5))
)
struct SwarmSessionTests {
    /// Ends at once when it is asked to.
    private static let loop = "trap 'exit 0' TERM; echo hello; while :; do sleep 999 & wait; done"

    @Test("services run, find each other, are changed and replaced, and leave nothing behind")
    func session() async throws {
        try await SwarmSession.run { session in
            try await session.done("swarm init --advertise-addr 127.0.0.1")
            #expect(try await session.done("node ls --format {{.Status}}") == "Ready")
            try await certificates(session)
            try await session.done("network create -d overlay shop")
            // A reservation binds its tasks to what the node tells of itself.
            let flags = ["--network", "shop", "--replicas", "2", "--reserve-cpu", "0.1"]
            try await session.create("web", flags, Self.loop)
            #expect(await session.runs("web", 2, image: "box:1"))
            try await names(session)
            try await changes(session)
            try await events(session)
            try await onHost(session)
            try await interruptions(session)
            let identity = try await session.done("info --format {{.Swarm.NodeID}}")
            try await session.done("swarm leave --force")
            #expect(try await session.done("ps -aq") == "")
            #expect(try await session.done("info --format {{.Swarm.LocalNodeState}}") == "inactive")
            try await session.leavesNothing(of: identity)
        }
    }

    /// openssl accepts the node's certificate as that of a manager of this swarm.
    private func certificates(_ session: SwarmSession) async throws {
        let member = try JSON(Folder.text("\(session.node.stateDirectory)/cluster/member.json"))
        let root = try session.node.folder.write("root.crt", member["root"].text)
        let own = try session.node.folder.write("node.crt", member["certificate"].text)
        for purpose in ["sslserver", "sslclient"] {
            let verdict = try await Harness.run([
                "openssl", "verify", "-x509_strict", "-purpose", purpose, "-verify_hostname",
                "swarm-manager", "-CAfile", root, own,
            ])
            #expect(verdict.text == "\(own): OK")
        }
        let shown = try await Harness.run([
            "openssl", "x509", "-in", own, "-noout", "-subject", "-nameopt", "RFC2253", "-ext",
            "subjectAltName",
        ])
        let (node, cluster) = (member["node"].text, member["cluster"].text)
        #expect(shown.text.contains("CN=\(node),OU=swarm-manager,O=\(cluster)"))
        #expect(shown.text.contains("DNS:swarm-manager, DNS:\(node), DNS:swarm-ca"))
        #expect(try await session.done("swarm ca") == member["root"].text.dropLast())
    }

    private func names(_ session: SwarmSession) async throws {
        let container = try await session.container("web.1.")
        #expect(try await session.addresses(of: "web", in: container).count == 1)
        #expect(try await session.addresses(of: "tasks.web", in: container).count == 2)
        let first = try await session.addresses(of: "web.1", in: container)
        #expect(first.count == 1)
        #expect(try await session.addresses(of: "web.1.shop", in: container) == first)
        let logs = try await session.done("service logs --raw web")
        #expect(logs.split(separator: "\n") == ["hello", "hello"])
    }

    private func changes(_ session: SwarmSession) async throws {
        try await session.change("service scale -d web=3")
        #expect(await session.runs("web", 3, image: "box:1"))
        try await session.done("tag box:1 box:2")
        try await session.change("service update -d --no-resolve-image --image box:2 web")
        #expect(await session.runs("web", 3, image: "box:2"))
        try await session.change("service rollback -d web")
        #expect(await session.runs("web", 3, image: "box:1"))
    }

    /// A service uses the machine's own network; here that is the engine's namespace.
    private func onHost(_ session: SwarmSession) async throws {
        let flags = ["--network", "host", "--mode", "global"]
        let script = "busybox httpd -p 8088 -h /bin; " + Self.loop
        try await session.create("agent", flags, script)
        #expect(await session.runs("agent", 1, image: "box:1"))
        let answer = try await session.inSpace([
            "curl", "-sS", "-o", "/dev/null", "-w", "%{http_code}", "http://127.0.0.1:8088/sh",
        ])
        #expect(answer.text == "200", "\(answer)")
        try await session.done("service rm agent")
        let isGone = await eventually {
            (try? await session.done("ps -q --filter name=agent")) == ""
        }
        #expect(isGone)
    }

    /// The swarm's events and those of the container engine are one list.
    private func events(_ session: SwarmSession) async throws {
        let now = Date.now.timeIntervalSince1970
        let format = #"{{.Type}} {{.Action}} {{index .Actor.Attributes "name"}}"#
        let period = ["--since", "\(now - 600)", "--until", "\(now)"]
        let events = try await session.done(["events", "--format", format] + period)
            .split(separator: "\n")
        #expect(events.contains("service create web"))
        #expect(events.contains { $0.hasPrefix("container start web.1.") })
        let only = try await session.done(["events", "--filter", "type=network"] + period)
            .split(separator: "\n")
        #expect(only.contains { $0.contains(" network create ") })
        #expect(only.allSatisfy { $0.contains(" network ") })
    }

    private func interruptions(_ session: SwarmSession) async throws {
        _ = try await session.replaces("web.2.", of: "web", 3, image: "box:1")
        let container = try await session.container("web.1.")
        #expect(try await session.addresses(of: "tasks.web", in: container).count == 3)
        try await session.engine.tell("kill")
        // As a dockerd does that writes its firewall anew.
        let rules = try await self.rules(session)
        #expect(rules.contains { $0.contains("masquerade") })
        _ = try await session.inSpace(["nft", "flush", "ruleset"])
        try await session.engine.tell("start")
        #expect(await eventually { (try? await self.rules(session)) == rules })
        // The engine ended the containers, and the leader replaces their tasks.
        let areBack = await eventually {
            (try? await session.done("ps -q").split(separator: "\n").count) == 3
        }
        #expect(areBack)
        #expect(await session.runs("web", 3, image: "box:1"))
    }

    /// The node's rules; their tables come in the order in which they were made.
    private func rules(_ session: SwarmSession) async throws -> [Substring] {
        let list = ["nft", "--stateless", "list", "ruleset"]
        return try await session.inSpace(list).text.split(separator: "\n").sorted()
    }

    /// The daemon has the privileges of its systemd unit, and its system calls are compared with
    /// the unit's filter.
    @Test("what cannot be done is refused where the user looks, with the reason")
    func refusals() async throws {
        let folder = try Folder()
        defer { folder.remove() }
        let trace = folder.file("trace")
        let tracer = try await UnitSystemCallTests.tracer(to: trace)
        // The tracer would wait for wireguard-go, which outlasts the daemon.
        try await SwarmSession.run(
            as: UnitTests.confined + (tracer ?? []),
            environment: ["WAGGLE_OVERLAY_ENCRYPTED": "false"]
        ) { session in
            let outside = try await session.docker("service ls")
            #expect(outside.error.contains("This node is not a swarm manager."))
            try await session.done("swarm init --advertise-addr 127.0.0.1")
            let again = try await session.docker("swarm init --advertise-addr 127.0.0.1")
            #expect(again.error.contains("This node is already part of a swarm."))
            let port = try await session.docker("service create --publish 80:80/sctp box:1")
            #expect(port.error.contains("not supported yet: --publish"))
            try await session.done("network create -d overlay shop")
            let flags = ["--network", "shop", "--publish", "80:80"]
            try await session.create("web", flags, Self.loop)
            #expect(await session.runs("web", 1, image: "box:1"))
            try await session.create("lost", [], Self.loop, image: "nosuchimage:v1")
            try await session.create("picky", ["--constraint", "node.labels.a==b"], Self.loop)
            #expect(await session.shows("lost", "No such image: nosuchimage:v1"))
            #expect(await session.shows("picky", "no suitable node"))
            // As for a user who may only ask for names.
            let socket = URL(filePath: session.node.socket)
            for path in [socket.path, socket.deletingLastPathComponent().path] {
                try FileManager.default.setAttributes(
                    [.posixPermissions: 0o777],
                    ofItemAtPath: path
                )
            }
            let stranger = try await Harness.run(
                ["setpriv", "--reuid", "65534", "--regid", "65534", "--clear-groups"]
                    + ["docker", "-H", "unix://\(session.node.socket)", "ps"]
            )
            #expect(stranger.error.contains("permission denied: use it as root"))
            let identity = try await session.done("info --format {{.Swarm.NodeID}}")
            // A swarm whose state is lost cannot be continued, but left.
            try await session.node.end()
            try FileManager.default.removeItem(
                atPath: "\(session.node.stateDirectory)/cluster/log"
            )
            try await session.node.up()
            let status = try await session.node.look("status")
            #expect(status["planes"]["cluster"].text == "failed")
            #expect(try await session.done("ps -q") != "")
            try await session.done("swarm leave --force")
            #expect(try await session.done("ps -aq") == "")
            try await session.leavesNothing(of: identity)
            try await session.node.end()
        }
        if tracer != nil { try await UnitSystemCallTests.check(trace) }
    }
}

/// Images come from a registry that asks for a password.
@Suite(
    "A swarm's images",
    Requirement.namespaces,
    Requirement.tools("dockerd", "docker", "busybox", "docker-registry"),
    .timeLimit(.minutes(5))
)
struct SwarmImageTests {
    /// The user `u` with the password `p`, as `htpasswd -B` writes it.
    private static let users = "u:$2y$04$yB3WIccYqkgxHAdwLUBcUuI57kb/LAw62AHpyUFhmximQ4lfnhXMK\n"

    @Test("an image is pinned to its digest and pulled with the user's credentials")
    func registry() async throws {
        try await SwarmSession.run { session in
            let image = "127.0.0.1:5000/box:1"
            let folder = session.node.folder
            let settings = try folder.write(
                "registry.yml",
                """
                version: 0.1
                storage: {filesystem: {rootdirectory: \(folder.file("registry"))}}
                http: {addr: "127.0.0.1:5000"}
                auth: {htpasswd: {realm: r, path: \(try folder.write("users", Self.users))}}
                """
            )
            let words = ["nsenter", "--net=/run/netns/\(session.engine.space)", "docker-registry"]
            try await withBackground(words + ["serve", settings]) { _ in
                let login = Data("u:p".utf8).base64EncodedString()
                let known = #"{"auths": {"127.0.0.1:5000": {"auth": "\#(login)"}}}"#
                _ = try folder.write("config.json", known)
                let user = ["--config", URL(filePath: settings).deletingLastPathComponent().path]
                try await session.done("tag box:1 \(image)")
                let isPushed = await eventually {
                    (try? await session.docker(user + ["push", image]).status) == 0
                }
                #expect(isPushed)
                try await session.done("rmi \(image)")
                try await session.done("swarm init --advertise-addr 127.0.0.1")
                let create = ["service", "create", "-d", "--name"]
                let task = [image, "sleep", "100"]
                _ = try await session.docker(create + ["stranger"] + task)
                #expect(await session.shows("stranger", "No such image: \(image)"))
                _ = try await session.docker(
                    user + create + ["member", "--with-registry-auth"] + task
                )
                #expect(await session.runs("member", 1, image: "\(image)@sha256:"))
                try await session.done("swarm leave --force")
            }
        }
    }
}
