import Harness
import Testing

/// Clusters of only serf agents or memberlist nodes, as a baseline for mixed clusters.
@Suite(
    "Clusters without our nodes",
    Requirement.namespaces,
    .timeLimit(.minutes(5))
)
struct PeersTests {
    @Test("serf agents see each other alive, failed, rejoined and left", Requirement.serf)
    func serf() async throws {
        try await withClusterSpace { cluster in
            let one = try await cluster.serf("s1", 1, "-tag", "role=web")
            let two = try await cluster.serf("s2", 2, "-retry-join=127.0.0.1")
            #expect(await one.shows("s2", "alive"))
            #expect(try await two.members()["s1"]?["tags"]["role"].text == "web")
            #expect(try await one.serf("event hello world").status == 0)
            #expect(await two.reports("Received event: user-event: hello"))
            await two.crash()
            #expect(await one.shows("s2", "failed"))
            try await two.up()
            #expect(await one.shows("s2", "alive"))
            #expect(try await two.serf("leave").status == 0)
            #expect(await one.shows("s2", "left"))
        }
    }

    @Test(
        "memberlist nodes see each other join, update, die, rejoin and leave",
        Requirement.memberlist
    )
    func memberlist() async throws {
        try await withClusterSpace { cluster in
            let one = try await cluster.peer("g1", 1)
            let two = try await cluster.peer("g2", 2, "-join", "127.0.0.1:7946", "-meta", "m1")
            #expect(await one.reports("join", of: "g2"))
            #expect(try await two.members() == ["g1", "g2"])
            try two.send("bcast over there")
            try await one.event("msg")
            await two.crash()
            #expect(await one.reports("leave", of: "g2"))
            try await two.up()
            #expect(await one.shows(["g1", "g2"]))
            try await two.ask("leave", "left")
            #expect(await one.shows(["g1"]))
        }
    }
}
