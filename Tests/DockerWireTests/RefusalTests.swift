import DockerWire
import JSONWire
import ModelSwarm
import SwarmCore
import Testing

@Suite("Requests that are refused")
struct RefusalTests {
    @Test(
        "what is not carried out yet is refused by name",
        arguments: [
            (
                "--publish protocol=sctp (ports: protocol)",
                #"{"EndpointSpec":{"Ports":[{"TargetPort":80,"Protocol":"sctp"}]}}"#
            ),
            (
                "--credential-spec (credential_spec)",
                #"{"C":{"Privileges":{"CredentialSpec":{"File":"x"}}}}"#
            ),
            ("--isolation (isolation)", #"{"C":{"Isolation":"process"}}"#),
            (
                "--mount type=cluster (volumes: type)",
                #"{"C":{"Mounts":[{"Type":"cluster","Target":"/a"}]}}"#
            ),
        ]
    )
    func unsupported(name: String, addition: String) throws {
        var swarm = try testSwarm()
        let value = try JSONValue(parsing: addition)
        let container = value["C"]?.objectValue ?? []
        let others = (value.objectValue ?? []).filter { $0.key != "C" }
        let body = serviceBody("a", container: container, others: others)
        let reply = try swarm.send("POST", "/services/create", body)
        #expect(reply.status == 501)
        #expect(
            reply.json?["message"]
                == .string("not supported yet: \(name); leave it out")
        )
        #expect(swarm.state.allServices.isEmpty)
    }

    @Test("all of them are named at once, for networks too")
    func several() throws {
        var swarm = try testSwarm()
        let body: JSONValue = [
            "Name": "a", "Driver": "overlay", "EnableIPv6": true, "IPAM": ["Options": ["a": "b"]],
        ]
        let reply = try swarm.send("POST", "/networks/create", body)
        #expect(
            reply.json?["message"]
                == "not supported yet: --ipv6 (enable_ipv6), --ipam-opt (ipam: options); leave it out"
        )
    }

    @Test(
        "a node that is no manager says why",
        arguments: [
            (DockerNode.Membership.inactive, "docker swarm init"), (.worker, "Worker nodes"),
            (.pending(""), "being prepared"), (.locked, "docker swarm unlock"),
        ]
    )
    func noManager(membership: DockerNode.Membership, text: String) throws {
        var swarm = try testSwarm()
        swarm.node.membership = membership
        for target in ["/nodes", "/services", "/tasks", "/swarm", "/secrets", "/services/x"] {
            let reply = try swarm.send("GET", target)
            #expect(reply.status == 503, "\(target)")
            #expect(reply.json?["message"]?.stringValue?.contains(text) ?? false)
        }
        let info = try swarm.send("GET", "/info")
        #expect(info.status == 200)
        #expect(info.json?["Swarm"]?["ControlAvailable"] == false)
        #expect(try swarm.send("GET", "/networks").status == 200)
    }

    @Test("without a leader the state is shown and not changed")
    func noLeader() throws {
        var swarm = try testSwarm()
        _ = try swarm.send("POST", "/services/create", serviceBody("a"))
        swarm.node.managers[0].isLeader = false
        #expect(try swarm.send("GET", "/services/a").status == 200)
        for (method, target) in [("POST", "/services/create"), ("DELETE", "/services/a")] {
            let reply = try swarm.send(method, target, serviceBody("b"))
            #expect(reply.status == 500)
            let text = reply.json?["message"]?.stringValue ?? ""
            #expect(text.contains("Make sure more than half of the managers are online"))
        }
    }

    @Test(
        "an update names the version that it changes",
        arguments: [
            ("", 400, "strconv.ParseUint"), ("?version=abc", 400, "invalid service version 'abc'"),
            ("?version=1", 500, "update out of sequence"),
            ("?version=99999", 500, "update out of sequence"),
        ]
    )
    func versions(query: String, status: Int, text: String) throws {
        var swarm = try testSwarm()
        _ = try swarm.send("POST", "/services/create", serviceBody("a"))
        let reply = try swarm.send("POST", "/services/a/update\(query)", serviceBody("a"))
        #expect(reply.status == status)
        #expect(reply.json?["message"]?.stringValue?.contains(text) ?? false, "\(reply)")
    }

    @Test(
        "versions of the API that are too old or too new are refused with Docker's words",
        arguments: [("v1.23", "too old"), ("v9.99", "too new"), ("v1.52", "too new")]
    )
    func clientVersions(version: String, text: String) throws {
        var swarm = try testSwarm()
        let reply = try swarm.send("GET", "/\(version)/services")
        #expect(reply.status == 400)
        #expect(reply.json?["message"]?.stringValue?.contains(text) ?? false)
    }

    @Test(
        "an engine is asked in the nearest version that it serves",
        arguments: [
            ("/v1.50/a", 12...41, "/v1.41"), ("/v1.40/a", 12...41, "/v1.40"), ("/a", 12...41, ""),
            ("/v1.24/a", 44...52, "/v1.44"), ("/a", 44...52, "/v1.51"),
        ] as [(String, ClosedRange<UInt32>, String)]
    )
    func engineVersions(target: String, minors: ClosedRange<UInt32>, prefix: String) throws {
        let oldest = DockerVersion(major: 1, minor: minors.lowerBound)
        let newest = DockerVersion(major: 1, minor: minors.upperBound)
        #expect(try DockerRequest("GET", target).prefix(for: oldest...newest) == prefix)
    }

    @Test("a body must be JSON, say so, and end")
    func bodies() throws {
        var swarm = try testSwarm()
        let send = { (swarm: inout ModelSwarm, type: String, text: String) in
            let request = try DockerRequest(
                method: "POST",
                path: ["services", "create"],
                contentType: type,
                body: Array(text.utf8)
            )
            return try swarm.reply(to: request).json?["message"]?.stringValue ?? ""
        }
        #expect(try send(&swarm, "text/plain", "{}").contains("must be 'application/json'"))
        #expect(try send(&swarm, "application/json", "{").hasPrefix("invalid JSON: "))
        #expect(try send(&swarm, "application/json", "{} x") == "unexpected content after JSON")
        #expect(try send(&swarm, "application/json", "[]").hasPrefix("invalid JSON: "))
        #expect(try send(&swarm, "", "") == "mismatched Runtime and *Spec fields")
        let wrong = #"{"TaskTemplate":{"ContainerSpec":{"Mounts":[{"ReadOnly":"yes"}]}}}"#
        #expect(
            try send(&swarm, "application/json; charset=utf-8", wrong).hasPrefix(
                "invalid JSON: TaskTemplate.ContainerSpec.Mounts[0].ReadOnly: "
            )
        )
    }

    @Test("broken bodies are refused or taken, and never end the program")
    func noise() throws {
        var swarm = try testSwarm()
        let whole = try Recordings.document("service-full").bytes
        var state: UInt64 = 7
        let random = { (limit: Int) -> Int in
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return Int(state >> 33) % limit
        }
        var taken = 0
        for round in 0..<2_000 {
            var bytes = whole
            for _ in 0...(round % 4) {
                switch random(3) {
                case 0: bytes[random(bytes.count)] = UInt8(random(256))
                case 1: bytes.removeSubrange(random(bytes.count)..<bytes.count)
                default:
                    let start = random(bytes.count)
                    let end = min(bytes.count, start + random(40))
                    bytes.insert(contentsOf: bytes[start..<end], at: random(bytes.count))
                }
                if bytes.isEmpty { bytes = whole }
            }
            let request = try DockerRequest(
                method: "POST",
                path: ["services", "create"],
                contentType: "application/json",
                body: bytes
            )
            let reply = try swarm.reply(to: request)
            #expect([201, 400, 403, 404, 409, 501].contains(reply.status), "\(reply)")
            if reply.status == 201 {
                taken += 1
                let id = reply.json?["ID"]?.stringValue ?? ""
                #expect(try swarm.send("GET", "/services/\(id)").status == 200)
                #expect(try swarm.send("DELETE", "/services/\(id)").status == 200)
            }
        }
        #expect(taken > 0)
    }

    @Test("unknown routes of the swarm are no pages, and others belong to the engine")
    func routes() throws {
        let request = try DockerRequest(method: "PATCH", path: ["v1.50", "services", "a"])
        var swarm = try testSwarm()
        #expect(try swarm.reply(to: request) == .failure(DockerFault(404, "page not found")))
        for path in [["containers", "a", "json"], ["images", "json"], ["build"]] {
            let answer = DockerAPI.answer(
                try DockerRequest(method: "GET", path: path),
                state: swarm.state,
                node: swarm.node,
                seed: DockerSeed(id: "a", time: .zero)
            )
            guard case .engine = answer else {
                Issue.record("\(path): \(answer)")
                continue
            }
        }
    }
}
