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
