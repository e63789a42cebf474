import HTTPClient
import JSONWire
import SimulatedEngine
import Testing

@Suite("Versions of the API", .timeLimit(.minutes(3)))
struct VersionTests {
    @Test("after an upgrade of its engine, a node serves all routes at the new versions")
    func newer() async throws {
        try await TestNode.pair { manager, _ in
            #expect(try await manager.send("GET", "/v1.52/_ping").status == 400)
            manager.engine.with { $0.apiVersion = "1.55" }
            try await eventually {
                try await manager.send("GET", "/v1.54/containers/json").status == 200
            }
            #expect(manager.engine.with { $0.requests["v1.54"] } == 1)
            #expect(try await manager.send("GET", "/_ping").head.header("Api-Version") == "1.55")
            #expect(try await manager.json("GET", "/version")["ApiVersion"] == "1.55")
            #expect(
                try await manager.send("GET", "/v1.56/services").text.contains(
                    "Maximum supported API version is 1.55"
                )
            )

            // The task's node still has the older engine.
            let task = try await manager.run("web")[0]
            #expect(
                try await manager.json("GET", "/v1.55/containers/web.1/json").text("Id")
                    == task.container
            )

            let status = try await manager.json("GET", "/v1.52/networks/ingress")["Status"]
            #expect(
                status?["IPAM"]?["Subnets"]?["10.0.0.0/24"] == [
                    "IPsInUse": 5, "DynamicIPsAvailable": 251,
                ]
            )
            #expect(try await manager.json("GET", "/v1.51/networks/ingress")["Status"] == nil)

            let events = try await manager.http.begin(
                HTTPRequest(
                    "GET",
                    "/v1.52/events?since=1",
                    headers: [HTTPHeader("Accept", "application/json-seq")]
                )
            )
            #expect(try await events.head().header("Content-Type") == "application/json-seq")
            #expect(try await events.next()?.first == 0x1e)
        }
    }
}
