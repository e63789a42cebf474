import DockerWire
import JSONWire
import ModelSwarm
import SwarmCore
import Testing

@Suite("Lists and the progress of services")
struct ListTests {
    private static func filter(_ path: String, _ filters: String) -> String {
        path + "?filters="
            + filters.utf8.map { "%" + String(256 + Int($0), radix: 16).dropFirst() }
            .joined()
    }

    private static func tasks(
        _ swarm: inout ModelSwarm,
        _ filters: String
    ) throws -> [JSONValue] {
        try swarm.send("GET", filter("/tasks", filters)).json?.arrayValue ?? []
    }

    @Test("tasks of the old spec leave the progress view with the update that replaces them")
    func upToDate() throws {
        var swarm = try testSwarm()
        _ = try swarm.send("POST", "/services/create", serviceBody("a"))
        try swarm.run(seconds: 2)
        let current = #"{"_up-to-date":{"true":true},"service":{"a":true}}"#
        #expect(try Self.tasks(&swarm, current).count == 2)
        let old = try #require(swarm.state.service(named: "a"))
        // The same command without the leader's turn after it.
        let version = old.meta.version.raw
        let reply = try swarm.send(
            "POST",
            "/services/a/update?version=\(version)",
            serviceBody("a", image: "bb:v2")
        )
        #expect(reply.status == 200)
        let images = try Self.tasks(&swarm, current).compactMap {
            $0["Spec"]?["ContainerSpec"]?["Image"]?.stringValue
        }
        #expect(images.allSatisfy { $0 == "bb:v2" })
        #expect(swarm.state.service(named: "a")?.updateStatus?.state != .completed)
        try swarm.run(seconds: 30)
        #expect(try Self.tasks(&swarm, current).count == 2)
        #expect(
            try swarm.send("GET", "/services/a").json?["UpdateStatus"]?["State"]
                == "completed"
        )
    }

    @Test("slots of jobs begin at 0, which is left out")
    func jobSlots() throws {
        var swarm = try testSwarm()
        let mode: JSONValue = ["ReplicatedJob": ["MaxConcurrent": 2, "TotalCompletions": 3]]
        _ = try swarm.send(
            "POST",
            "/services/create",
            serviceBody("j", image: "bb:job", mode: mode)
        )
        try swarm.run(seconds: 10)
        let tasks = try Self.tasks(&swarm, #"{"service":["j"]}"#)
        let slots = tasks.map { $0["Slot"]?.intValue }
        #expect(slots == [nil, 1, 2])
        #expect(tasks.allSatisfy { $0["Status"]?["State"] == "complete" })
        let list = try swarm.send("GET", "/services?status=true").json?.arrayValue?.first
        #expect(
            list?["ServiceStatus"]
                == ["RunningTasks": 0, "DesiredTasks": 2, "CompletedTasks": 3]
        )
    }

    @Test("the tasks of a removed service are shown until they stop, and never afterwards")
    func removedService() throws {
        var swarm = try testSwarm()
        _ = try swarm.send("POST", "/services/create", serviceBody("a"))
        try swarm.run(seconds: 2)
        #expect(try swarm.send("DELETE", "/services/a").status == 200)
        #expect(try swarm.send("GET", "/services/a").status == 404)
        #expect(try swarm.send("GET", "/services").json == [])
        #expect(try Self.tasks(&swarm, "{}").count == 2)
        for _ in 0..<20 {
            let tasks = try Self.tasks(&swarm, "{}")
            #expect(tasks.allSatisfy { $0["Status"]?["State"] == "running" })
            try swarm.run(seconds: 1)
        }
        #expect(try Self.tasks(&swarm, "{}") == [])
    }

    @Test("a task that no node can run says why")
    func unschedulable() throws {
        var swarm = try testSwarm()
        let placement: JSONValue = ["Constraints": ["node.labels.zone==moon"]]
        let body = serviceBody("a", template: [JSONMember("Placement", placement)])
        _ = try swarm.send("POST", "/services/create", body)
        try swarm.run(seconds: 2)
        let status = try Self.tasks(&swarm, "{}").first?["Status"]
        #expect(status?["State"] == "pending")
        #expect(status?["Err"]?.stringValue?.isEmpty == false, "\(status?.description ?? "")")
    }

    @Test(
        "filters select tasks",
        arguments: [
            (#"{"name":{"a.1":true}}"#, 1), (#"{"name":{"a":true,"b":true}}"#, 3),
            (#"{"node":{"node-a":true},"service":{"a":true}}"#, 1),
            (#"{"desired-state":{"shutdown":true}}"#, 0), (#"{"desired-state":["running"]}"#, 3),
            (#"{"label":{"team=x":true}}"#, 1), (#"{"label":{"team":true,"no":true}}"#, 0),
        ]
    )
    func filters(text: String, count: Int) throws {
        var swarm = try testSwarm()
        _ = try swarm.send("POST", "/services/create", serviceBody("a"))
        let body = serviceBody(
            "b",
            mode: ["Replicated": [:]],
            others: [JSONMember("Labels", ["team": "x"])]
        )
        _ = try swarm.send("POST", "/services/create", body)
        try swarm.run(seconds: 2)
        #expect(try Self.tasks(&swarm, text).count == count)
    }

    @Test("lists of networks join both sides, and a prune removes what nobody uses")
    func networks() throws {
        var swarm = try testSwarm()
        swarm.engine = { request in
            request.method == "POST"
                ? .json(["NetworksDeleted": ["local"]]) : .json([["Name": "bridge", "Id": "1"]])
        }
        for name in ["used", "free"] {
            let body: JSONValue = ["Name": .string(name), "Driver": "overlay"]
            #expect(try swarm.send("POST", "/networks/create", body).status == 201)
        }
        let networks = JSONMember("Networks", [["Target": "used"]])
        _ = try swarm.send("POST", "/services/create", serviceBody("a", template: [networks]))
        let names = { (swarm: inout ModelSwarm) in
            try swarm.send("GET", "/networks").json?.arrayValue?
                .compactMap { $0["Name"]?.stringValue }.sorted()
        }
        #expect(try names(&swarm) == ["bridge", "free", "ingress", "used"])
        let older = "/networks/prune?filters=%7B%22until%22:%5B%221.5h%22%5D%7D"
        #expect(try swarm.send("POST", older).json == ["NetworksDeleted": ["local"]])
        let pruned = try swarm.send("POST", "/networks/prune")
        #expect(pruned.json == ["NetworksDeleted": ["free", "local"]])
        #expect(try names(&swarm) == ["bridge", "ingress", "used"])
    }

    @Test("a network shows its nodes, and its services and their tasks if they are asked for")
    func members() throws {
        var swarm = try testSwarm()
        _ = try swarm.send("POST", "/networks/create", ["Name": "shop", "Driver": "overlay"])
        let networks = JSONMember("Networks", [["Target": "shop"]])
        _ = try swarm.send("POST", "/services/create", serviceBody("a", template: [networks]))
        try swarm.run(seconds: 5)
        let plain = try swarm.send("GET", "/networks/shop").json
        #expect(plain?["Peers"]?.arrayValue?.isEmpty == false)
        #expect(plain?["Services"] == nil)
        let service = try swarm.send("GET", "/networks/shop?verbose=true").json?["Services"]?["a"]
        let tasks = service?["Tasks"]?.arrayValue ?? []
        let addresses = Set(tasks.compactMap { $0["EndpointIP"]?.stringValue })
        #expect(addresses.count == 2)
        #expect(addresses.allSatisfy { $0.hasPrefix("10.") })
        #expect(service?["VIP"]?.stringValue?.hasPrefix("10.") == true)
    }

    @Test("a short name of a network is the engine's")
    func engineObjects() throws {
        var swarm = try testSwarm()
        let body: JSONValue = ["Name": "shop", "Driver": "overlay"]
        let created = try swarm.send("POST", "/networks/create", body).json
        let id = try #require(created?["Id"]?.stringValue)
        swarm.engine = { _ in DockerReply(status: 204) }
        #expect(try swarm.send("DELETE", "/networks/\(id.prefix(2))").status == 204)
        #expect(swarm.state.network(named: "shop") != nil)
        #expect(try swarm.send("DELETE", "/networks/\(id.prefix(12))").status == 204)
        #expect(swarm.state.network(named: "shop") == nil)
    }

    @Test("info has the swarm's half over the engine's, and works without an engine")
    func info() throws {
        var swarm = try testSwarm()
        let engine: JSONValue = ["Images": 3, "Swarm": ["NodeID": ""], "Warnings": .null]
        swarm.engine = { _ in .json(engine) }
        let joined = try #require(try swarm.send("GET", "/info").json)
        #expect(joined["Images"] == 3)
        #expect(joined["Swarm"]?["LocalNodeState"] == "active")
        #expect(joined["Swarm"]?["Nodes"] == 2)
        #expect(joined["Swarm"]?["Cluster"]?["JoinTokens"] == nil)
        swarm.engine = { _ in nil }
        swarm.node.machine.engineProblem = "no socket"
        let alone = try #require(try swarm.send("GET", "/info").json)
        #expect(alone["Name"] == "node-a")
        #expect(alone["Warnings"]?.arrayValue?.count == 1)
    }
}
