import Foundation
import Harness
import Testing

@Suite(
    "Waggle's socket beside the engine's",
    Requirement.namespaces,
    Requirement.currentTools("dockerd", "docker", "docker-buildx", "docker-compose"),
    Requirement.tools("busybox", "curl", "jq", Tool.python),
    .timeLimit(.minutes(10))
)
struct SwarmProxyTests {
    /// Sends a request, then its input once a head is back; prints that head's status and the rest.
    private static let raw = #"""
        raw() { /usr/bin/python3 -c '
        import os, socket, sys
        request, body, later = sys.argv[1:]
        line = socket.socket(socket.AF_UNIX)
        line.connect(os.environ["SOCKET"])
        head = f"{request}\nHost: d\nContent-Type: application/json\nContent-Length: {len(body)}\n\n"
        line.sendall((head.replace("\n", "\r\n") + body).encode())
        reply = line.makefile("rb")
        lines = list(iter(reply.readline, b"\r\n"))
        print([line for line in lines if line.startswith((b"HTTP", b"Upgrade", b"Sec-"))])
        if later:
            line.sendall(later.encode())
            line.shutdown(socket.SHUT_WR)
            print(reply.read())
        ' "$@"; }
        api() { curl -s --unix-socket "$SOCKET" -H 'Content-Type: application/json' "${@:2}" "http://d$1"; }

        """#

    @Test("commands have the same results, on a manager and while it is locked")
    func sameResults() async throws {
        try await SwarmSession.run(engineHasNetworks: true) { session in
            let both = BothSockets(session: session)
            try await session.done("swarm init --advertise-addr 127.0.0.1 --autolock")
            try await session.done("run -d -i --name box --stop-signal KILL box:1 cat")
            try await streams(both)
            try await objects(both)
            try await versions(both)
            try await builds(both)
            try await session.node.restart(SIGTERM)
            #expect(try await session.done("info --format {{.Swarm.LocalNodeState}}") == "locked")
            try await both.compare("echo in | docker run --rm -i box:1 cat", shows: "in")
            try await both.compare(
                "docker network ls --format {{.Name}}; docker ps -q",
                shows: "host"
            )
        }
    }

    private func streams(_ both: BothSockets) async throws {
        let large = "head -c 20000000 /dev/zero | docker exec -i box cat | wc -c"
        try await both.compare(large, shows: "20000000")
        try await both.compare("docker exec box sh -c 'echo no >&2; exit 3'", shows: "no\nstatus 3")
        let exec = #"""
            id=$(api /containers/box/exec -d '{"AttachStdin":true,"AttachStdout":true,"Cmd":["cat"]}' | jq -r .Id)
            raw "POST /exec/$id/start HTTP/1.1" '{}' 'without an upgrade'
            """#
        try await both.compare(Self.raw + exec, shows: "without an upgrade")
        let websocket = #"""
            raw "GET /containers/box/attach/ws?stream=1&stdout=1 HTTP/1.1
            Connection: Upgrade
            Upgrade: websocket
            Origin: http://d
            Sec-WebSocket-Version: 13
            Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==" '' ''
            """#
        try await both.compare(Self.raw + websocket, shows: "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=")
        // After a refused upgrade, the client's next request still reaches the swarm.
        let next =
            #"api /services http://d/containers/none/attach -X POST"#
            + #" -H 'Connection: Upgrade' -H 'Upgrade: tcp' -o /dev/null --next -s --unix-socket "$SOCKET""#
        #expect(try await both.run(Self.raw + next, at: both.session.node.socket) == "[]")
        let halfClosed =
            #"printf 'GET /images/box:1/json HTTP/1.0\r\n\r\n' | /usr/bin/python3 -c '"#
            + "import os, socket, sys; s = socket.socket(socket.AF_UNIX); s.connect(os.environ[\"SOCKET\"]); "
            + "s.sendall(sys.stdin.buffer.read()); s.shutdown(1); print(s.makefile().read())' | tail -n 2"
        let answer = try await both.run(halfClosed, at: both.session.node.socket)
        #expect(answer.contains("box:1"), "\(answer)")
    }

    private func objects(_ both: BothSockets) async throws {
        try await both.compare("docker save box:1 | docker load", shows: "Loaded image: box:1")
        try await both.compare("docker save -o none.tar no/such:1", shows: "does not exist")
        // After an image, the client's next request still reaches the swarm.
        let next =
            #"api /services http://d/images/box:1/get -o /dev/null --next -s --unix-socket "$SOCKET""#
        #expect(try await both.run(Self.raw + next, at: both.session.node.socket) == "[]")
        let copy = "echo x > 'a b%'; docker cp -q 'a b%' box:/; docker cp 'box:/a b%' - | tar -xO"
        try await both.compare(copy, shows: "x")
        try await both.compare("docker inspect box; docker logs box", shows: "\"Running\": true")
        try await both.compare("docker start nothing", shows: "No such container: nothing")
        let connect =
            "docker network disconnect bridge box; docker network connect bridge box; "
            + "docker inspect -f '{{len .NetworkSettings.Networks}}' box"
        try await both.compare(connect, shows: "1")
        // The engine lists images of the same second in any order.
        let header =
            #"api /images/json -H "X-Registry-Config: $(printf %060000d 0)" | jq 'sort_by(.Id)'"#
        try await both.compare(Self.raw + header, shows: "box:1")
    }

    private func versions(_ both: BothSockets) async throws {
        try await both.compare("docker version -f {{.Server.Version}}", shows: ".")
        try await both.compare(Self.raw + "api /_ping -I | grep Builder-Version", shows: "2")
        try await both.compare(Self.raw + "api /v1.24/containers/box/json | jq .Name", shows: "box")
        let own =
            "api /v1.24/services; api /v1.51/containers/box/json | jq -r .Name; api /version"
            + " | jq -r '.MinAPIVersion, .ApiVersion, .Components[-1].Name'"
        let shown = try await both.run(Self.raw + own, at: both.session.node.socket)
        #expect(shown == "[]\n/box\n1.24\n1.51\nWaggle")
    }

    private func builds(_ both: BothSockets) async throws {
        let build = #"""
            mkdir c; echo "built at $SOCKET" > c/note; printf 'FROM box:1\nCOPY note /\n' > c/Dockerfile
            docker build -q -t built c > /dev/null; docker run --rm built cat /note | grep -c "$SOCKET"
            """#
        try await both.compare(build, shows: "1")
        try await both.compare(BothSockets.compose, shows: "front\nback")
    }

    @Test("a prune removes containers on the swarm's networks, and a kept one can start")
    func prunes() async throws {
        try await SwarmSession.run { session in
            try await session.done("swarm init --advertise-addr 127.0.0.1")
            try await session.done("network create -d overlay --attachable shop")
            try await session.done("create --name kept --label keep --network shop box:1 hostname")
            let other = try await session.done("create --name other --network shop box:1 hostname")
            let pruned = try await session.done("container prune -f --filter label!=keep")
            #expect(pruned.hasPrefix("Deleted Containers:\n\(other)\n\n"), "\(pruned)")
            #expect(try await session.done("start -a kept") != "")
            try await session.done("rm kept")
        }
    }

    @Test("a container that has mounted the socket gets the new one after a restart of the daemon")
    func mountedSocket() async throws {
        try await SwarmSession.run(as: UnitTests.confined) { session in
            let socket = session.node.socket
            try await session.done("swarm init --advertise-addr 127.0.0.1")
            let mount = "type=bind,source=\(socket),target=/a socket,readonly"
            try await session.create("proxy", ["--mount", mount], SwarmSession.server)
            #expect(await session.runs("proxy", 1, image: "box:1"))
            let task = try await session.container("proxy")
            let pid = try await session.done("inspect -f {{.State.Pid}} \(task)")
            let ping = [
                "curl", "-s", "--unix-socket", "/proc/\(pid)/root/a socket", "http://d/_ping",
            ]
            for signal in [SIGKILL, SIGTERM] {
                try await session.node.end(signal)
                // What dockerd leaves when it starts such a container while the socket is missing.
                if signal == SIGTERM { try await require("mkdir \(socket)") }
                try await session.node.up()
                #expect(try await eventually { try await run(ping).text == "OK" })
            }
            #expect(try await session.container("proxy") == task)
            // Foundation may stop after the first page of a file in /proc.
            let mounts = try await run(["cat", "/proc/\(pid)/mountinfo"]).text.split(
                separator: "\n"
            )
            #expect(
                mounts.filter { $0.contains("a\\040socket") }.map { $0.contains(" ro,") } == [true]
            )
            // Root in a PID namespace that the daemon cannot see.
            try await session.node.end()
            try await session.node.up(
                prefix: words(
                    "nsenter --net=/run/netns/\(session.engine.space) unshare --pid --fork --kill-child --mount-proc"
                )
            )
            #expect(try await session.done("images -q box:1") != "")
            try await session.node.end(SIGKILL)
            #expect(try await eventually { try await session.docker("version").status != 0 })
            try await session.node.up()
        }
    }
}
