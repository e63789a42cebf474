import Foundation
import Harness
import Testing

@Suite(
    "A node that heals by itself",
    Requirement.namespaces,
    Requirement.tools("dockerd", "docker", "busybox", "curl"),
    .timeLimit(.minutes(10))
)
struct SwarmHealingTests {
    private static func warns(of text: String, _ session: SwarmSession) async throws -> Bool {
        try await eventually {
            let info = try await session.done("info -f {{.Warnings}}")
            return try await session.node.waggle("status").text.contains(text)
                && info.contains(text)
        }
    }

    @Test("a machine with a full disk is refused before the swarm knows it")
    func joinOnFullDisk() async throws {
        try await withDisk(bytes: 4 << 20) { disk in
            try await SwarmSession.run(stateDirectory: disk) { session in
                _ = try await run(["sh", "-c", "cat /dev/zero > \(disk)/filler"])
                let token =
                    "SWMTKN-1-\(String(repeating: "1", count: 50))-\(String(repeating: "1", count: 25))"
                let outcome = try await session.docker("swarm join --token \(token) 127.0.0.1:1")
                #expect(outcome.error.contains("is full; free space there"), "\(outcome)")
            }
        }
    }

    @Test("a lone manager works on a small disk, and a full one costs no task that runs")
    func fullDisk() async throws {
        try await withDisk(bytes: 100 << 20) { disk in
            try await SwarmSession.run(stateDirectory: disk) { session in
                try await session.done("swarm init --advertise-addr 127.0.0.1")
                try await session.done("network create -d overlay shop")
                #expect(try await Self.warns(of: "disk is nearly full", session))
                for (name, port) in [("web", 8080), ("db", 8081), ("old", 8082)] {
                    let flags = words("--network shop -p \(port):80 --restart-delay 1s")
                    try await session.create(name, flags, SwarmSession.server)
                    #expect(await session.answers("127.0.0.1:\(port)"))
                }
                let web = try await session.container("web")

                _ = try await run(["sh", "-c", "cat /dev/zero > \(disk)/filler"])
                // Commands use up the last block of names.log.
                for number in 0..<100 {
                    let add = "endpoint add --network n --name e\(number) --ip 10.0.2.1"
                    if try await session.node.waggle(add).status != 0 { break }
                }
                try await session.node.restart(SIGTERM)
                #expect(try await Self.warns(of: "is full; free space there", session))
                #expect(await session.fetches("db", from: web))
                try await session.done("kill \(try await session.container("db"))")
                #expect(await session.shows("db", "non-zero exit (137)"))
                #expect(await session.shows("db", "it cannot run tasks: the disk of"))
                // The Raft log's spare segments get used up; the last one is kept for removals.
                let large = "/tmp/waggle-config-\(session.engine.space)"
                try String(repeating: "x", count: 490_000)
                    .write(toFile: large, atomically: false, encoding: .utf8)
                defer { try? FileManager.default.removeItem(atPath: large) }
                var refusal = ""
                for number in 0..<200 where refusal == "" {
                    refusal = try await session.docker("config create c\(number) \(large)").error
                }
                #expect(refusal.contains("disk is full, so it accepts only removals"))
                try await session.done("service rm old")
                #expect(try await eventually { try await session.done("ps -qf name=^old") == "" })

                try FileManager.default.removeItem(atPath: "\(disk)/filler")
                #expect(await session.fetches("db", from: web))
                #expect(try await session.container("web") == web)
                let isStored = try await eventually {
                    try await !session.node.waggle("status").text.contains("state directory:")
                }
                #expect(isStored)
            }
        }
    }

    @Test("nodes follow a late address, a new MTU and a new address, or name the repair")
    func addresses() async throws {
        try await SwarmCluster.run(count: 2) { cluster in
            let (one, two) = (cluster.nodes[0], cluster.nodes[1])
            func ip(_ session: SwarmSession, _ line: String) async throws {
                try await require("ip -n \(session.engine.space) \(line) dev eth0")
            }
            try await ip(one, "address add 192.0.2.101/24")
            try await one.done("swarm init --advertise-addr 192.0.2.101")
            let token = try await one.done("swarm join-token -q worker")
            try await two.done("swarm join --token \(token) 192.0.2.101:2377")
            try await one.done("network create -d overlay shop")
            for (name, port) in [("one", 8081), ("two", 8082)] {
                let flags = "--network shop -p \(port):80 --constraint node.hostname==\(name)"
                try await one.create("on-\(name)", words(flags), SwarmSession.server)
                #expect(await one.runs("on-\(name)", 1, image: "box:1"))
            }
            let (first, second) = (
                try await one.container("on-one"), try await two.container("on-two")
            )
            func isConnected() async -> Bool {
                let there = await one.fetches("on-two", from: first)
                return await two.fetches("on-one", from: second) && there
            }
            #expect(await isConnected())

            // The address comes after the daemon, as that of a VPN does.
            _ = try await one.node.end(SIGTERM)
            try await ip(one, "address delete 192.0.2.101/24")
            try await one.node.up()
            #expect(try await Self.warns(of: "no longer has the address 192.0.2.101", one))
            try await ip(one, "address add 192.0.2.101/24")
            #expect(await isConnected())

            for session in cluster.nodes { try await ip(session, "link set mtu 1280") }
            let hasMTU = try await eventually {
                try await two.docker("exec \(second) busybox ip link").text.contains("mtu 1170")
            }
            #expect(hasMTU)

            try await ip(two, "address delete 192.0.2.2/24")
            try await ip(two, "address add 192.0.2.102/24")
            let hasMoved = try await eventually {
                try await one.done("node inspect -f {{.Status.Addr}} two") == "192.0.2.102"
            }
            #expect(hasMoved)
            #expect(await isConnected())
            #expect(await two.answers("127.0.0.1:8081"))
            #expect(await one.answers("127.0.0.1:8082"))

            try await ip(one, "address delete 192.0.2.101/24")
            let repair = "swarm init --force-new-cluster --advertise-addr 192.0.2.1"
            #expect(try await Self.warns(of: repair, one))
            let report = try await one.node.waggle("doctor").text
            #expect(report.contains("no longer has the address") && !report.contains("firewall"))
            try await one.done(repair)
            #expect(try await two.node.waggle("reconnect 192.0.2.1").status == 0)
            #expect(await isConnected())
            #expect(try await one.container("on-one") == first)
        }
    }

    @Test("machines that were cloned after the install reach each other, also after a cold start")
    func clones() async throws {
        try await SwarmCluster.run(count: 2) { cluster in
            let (one, two) = (cluster.nodes[0], cluster.nodes[1])
            try await require("cp \(one.node.stateDirectory)/node.id \(two.node.stateDirectory)")
            try await cluster.join()
            try await one.done("network create -d overlay shop")
            for name in ["one", "two"] {
                let flags = "--network shop --restart-delay 1s --constraint node.hostname==\(name)"
                try await one.create("on-\(name)", words(flags), SwarmSession.server)
                #expect(await one.runs("on-\(name)", 1, image: "box:1"))
            }
            #expect(await one.fetches("on-two", from: try await one.container("on-one")))

            let old = try await one.container("on-one")
            for session in cluster.nodes { _ = try await session.node.end(SIGKILL) }
            for session in cluster.nodes { try await session.engine.tell("stop") }
            for session in cluster.nodes {
                try await session.engine.tell("start")
                try await session.node.up()
            }
            #expect(await eventually { (try? await one.container("on-one")) ?? old != old })
            #expect(await one.fetches("on-two", from: try await one.container("on-one")))
            #expect(await two.fetches("on-one", from: try await two.container("on-two")))
        }
    }
}
