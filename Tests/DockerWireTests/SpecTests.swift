import DockerWire
import JSONWire
import ModelSwarm
import SwarmCore
import Testing

@Suite("Specs of services")
struct SpecTests {
    @Test("a spec with everything that is carried out comes back as it was sent")
    func fullSpec() throws {
        var swarm = try testSwarm()
        let sent = try Recordings.document("service-full")
        let created = try swarm.send("POST", "/v1.50/services/create", sent)
        #expect(created.status == 201, "\(created)")
        let shown = try swarm.send("GET", "/v1.50/services/full?insertDefaults=false")
        #expect(shown.json?["Spec"]?.description == sent.description)
    }

    @Test("a service on the machine's own network is on no other one, and publishes itself")
    func hostNetwork() throws {
        var swarm = try testSwarm()
        _ = try swarm.send("POST", "/networks/create", ["Name": "back", "Driver": "overlay"])
        func create(_ name: String, _ networks: [String], port mode: String = "") throws -> Int {
            let ports: JSONValue = [["TargetPort": 80, "PublishMode": .string(mode)]]
            let body = serviceBody(
                name,
                others: [
                    JSONMember("Networks", .array(networks.map { ["Target": .string($0)] })),
                    JSONMember("EndpointSpec", mode == "" ? [:] : ["Ports": ports]),
                ]
            )
            return try swarm.send("POST", "/services/create", body).status
        }
        #expect(try create("a", ["host"]) == 201)
        #expect(try create("b", ["host", "back"]) == 400)
        #expect(try create("c", ["host"], port: "ingress") == 400)
        #expect(try create("d", ["host"], port: "host") == 201)
        try swarm.run(seconds: 2)
        let service = try #require(swarm.state.service(named: "a"))
        #expect(swarm.state.tasks(of: service.id).allSatisfy { $0.observed == .running })
        #expect(service.endpoint?.virtualIPs.isEmpty ?? true)
    }

    @Test("defaults are shown on request only, and not stored")
    func defaults() throws {
        var swarm = try testSwarm()
        _ = try swarm.send("POST", "/services/create", serviceBody("a"))
        let plain = try swarm.send("GET", "/services/a").json?["Spec"]
        #expect(plain?["UpdateConfig"] == nil)
        #expect(plain?["TaskTemplate"]?["RestartPolicy"] == nil)
        let full = try swarm.send("GET", "/services/a?insertDefaults=true").json?["Spec"]
        #expect(full?["UpdateConfig"]?["Monitor"] == 5_000_000_000)
        #expect(
            full?["TaskTemplate"]?["RestartPolicy"]
                == ["Condition": "any", "Delay": 5_000_000_000, "MaxAttempts": 0]
        )
        #expect(try swarm.send("GET", "/services/a").json?["Spec"] == plain)
    }

    @Test(
        "numbers that a mode leaves out are chosen as Docker does",
        arguments: [
            ("{}", #"{"Replicated":{"Replicas":1}}"#),
            (#"{"Replicated":{}}"#, #"{"Replicated":{"Replicas":1}}"#),
            (#"{"replicated":{"replicas":0}}"#, #"{"Replicated":{"Replicas":0}}"#),
            (#"{"Global":{}}"#, #"{"Global":{}}"#),
            (
                #"{"ReplicatedJob":{}}"#,
                #"{"ReplicatedJob":{"MaxConcurrent":1,"TotalCompletions":1}}"#
            ),
            (
                #"{"ReplicatedJob":{"MaxConcurrent":3}}"#,
                #"{"ReplicatedJob":{"MaxConcurrent":3,"TotalCompletions":3}}"#
            ),
        ]
    )
    func modes(sent: String, shown: String) throws {
        var swarm = try testSwarm()
        let body = serviceBody("a", mode: try JSONValue(parsing: sent))
        #expect(try swarm.send("POST", "/services/create", body).status == 201)
        let spec = try swarm.send("GET", "/services/a").json?["Spec"]
        #expect(spec?["Mode"]?.description == shown)
    }

    @Test("a service without a name gets one")
    func generatedName() throws {
        var swarm = try testSwarm()
        #expect(try swarm.send("POST", "/services/create", serviceBody("")).status == 201)
        let name = swarm.state.allServices.first?.name ?? ""
        #expect(name.wholeMatch(of: /[a-z]+-[a-z]+-[0-9a-z]{4}/) != nil, "\(name)")
    }

    @Test("networks are found by name, and others are refused")
    func networks() throws {
        var swarm = try testSwarm()
        let network: JSONValue = ["Name": "shop", "Driver": "overlay"]
        let id = try swarm.send("POST", "/networks/create", network).json?["Id"]
        let attached = { (name: String) in
            serviceBody("a", template: [JSONMember("Networks", [["Target": .string(name)]])])
        }
        #expect(try swarm.send("POST", "/services/create", attached("no")).status == 404)
        #expect(
            try swarm.send("POST", "/services/create", attached("docker_gwbridge")).status == 403
        )
        #expect(try swarm.send("POST", "/services/create", attached("shop")).status == 201)
        let spec = try swarm.send("GET", "/services/a").json?["Spec"]
        let target = spec?["TaskTemplate"]?["Networks"]?.arrayValue?.first
        #expect(target?["Target"] == id)
        let refused = try swarm.send("DELETE", "/networks/shop")
        #expect(refused.status == 400)
        #expect(
            refused.json?["message"]?.stringValue?.contains("is in use by service") ?? false
        )
    }

    @Test("credentials are kept by an update that has none")
    func credentials() throws {
        var swarm = try testSwarm()
        let stored = { (swarm: borrowing ModelSwarm) in
            swarm.state.service(named: "a")?.spec.task.container?.registryAuth
        }
        _ = try swarm.send("POST", "/services/create", serviceBody("a"), auth: "first")
        #expect(stored(swarm) == "first")
        let update = { (swarm: inout ModelSwarm, query: String, auth: String?) in
            let version = swarm.state.service(named: "a")?.meta.version.raw ?? 0
            return try swarm.send(
                "POST",
                "/services/a/update?version=\(version)\(query)",
                serviceBody("a"),
                auth: auth
            ).status
        }
        #expect(try update(&swarm, "", nil) == 200)
        #expect(try update(&swarm, "", "") == 200)
        #expect(stored(swarm) == "first")
        #expect(try update(&swarm, "", "second") == 200)
        #expect(stored(swarm) == "second")
        #expect(try update(&swarm, "&registryAuthFrom=previous-spec", nil) == 200)
        #expect(stored(swarm) == "first")
        #expect(try update(&swarm, "&registryAuthFrom=x", nil) == 500)
        let shown = try swarm.send("GET", "/services/a").json?.description ?? ""
        #expect(!shown.contains("first") && !shown.contains("second"))
    }
}
