import DockerWire
import JSONWire
import ModelSwarm
import SwarmCore
import Testing

@Suite("Labels that ask for more than Docker has")
struct LabelTests {
    private func create(
        _ name: String,
        _ labels: JSONValue,
        in swarm: inout ModelSwarm
    ) throws -> String {
        let ports: JSONValue = ["Ports": [["TargetPort": 80, "PublishedPort": 8080]]]
        let others =
            [JSONMember("Labels", labels)]
            + (name == "web" ? [JSONMember("EndpointSpec", ports)] : [])
        let reply = try swarm.send("POST", "/services/create", serviceBody(name, others: others))
        return reply.json?["message"]?.stringValue ?? "created"
    }

    @Test(
        "a label that may be meant to close a port is never ignored",
        arguments: [
            "waggle.publish", "waggle.publish.80", "waggle.publish.8080/tcp", "Waggle.Publish.8080",
            "wagle.publish.8080", "waggle.publish-8080", "waggle.published.8080",
            "waggle.publish.08080",
        ]
    )
    func publish(key: String) throws {
        var swarm = try testSwarm(nodes: ["a"])
        #expect(try create("web", [key: "127.0.0.1"], in: &swarm).hasPrefix("invalid label \(key)"))
        #expect(
            try create("web", ["waggle.publish.8080": "127.0.0.1, ::1"], in: &swarm) == "created"
        )
    }

    @Test(
        "a constraint with an unknown key gets a warning",
        arguments: [
            "node.lables.zone==a": "node.labels.zone?", "node.hostnme != a": "node.hostname?",
            "zone==a": "node.labels.NAME", "Node.Role==worker": nil, "engine.labels.a==b": nil,
        ] as [String: String?]
    )
    func constraints(text: String, end: String?) throws {
        var swarm = try testSwarm(nodes: ["a"])
        let task: JSONValue = [
            "ContainerSpec": ["Image": "box"], "Placement": ["Constraints": [.string(text)]],
        ]
        let reply = try swarm.send(
            "POST",
            "/services/create",
            ["Name": "web", "TaskTemplate": task]
        )
        #expect(
            reply.json?["Warnings"]?.arrayValue?.first?.stringValue?.split(separator: " ").last.map
            { String($0) } == end
        )
    }

    @Test(
        "quotes and spaces around a value do not count",
        arguments: [("\"0 3 * * *\"", "0 3 * * *"), ("'@daily'", "@daily"), ("@daily ", "@daily")]
    )
    func quotes(text: String, stored: String) throws {
        var swarm = try testSwarm(nodes: ["a"])
        let labels: JSONValue = [
            "waggle.schedule": .string(text), ServiceLabel.zone: "utc", "wagle.after": "db",
            "note": "'a'",
        ]
        let reply = try swarm.send(
            "POST",
            "/services/create",
            [
                "Name": "job", "Labels": labels, "Mode": ["ReplicatedJob": [:]],
                "TaskTemplate": ["ContainerSpec": ["Image": "box"]],
            ]
        )
        #expect(
            reply.json?["Warnings"] == [
                "the label wagle.after is not known and has no effect; the nearest is waggle.after"
            ]
        )
        let kept = swarm.state.service(named: "job")?.spec.annotations.labels
        #expect(kept?["waggle.schedule"] == stored && kept?["note"] == "'a'")
    }

    @Test("a wrong policy for volumes is refused, and start-first on a volume gets a warning")
    func volumes() throws {
        var swarm = try testSwarm(nodes: ["a"])
        #expect(
            try create("db", ["waggle.volumes": "pin"], in: &swarm).hasSuffix(
                "for example waggle.volumes=pinned"
            )
        )
        let mounts = JSONMember(
            "Mounts",
            [["Type": "volume", "Source": "data", "Target": "/data"]]
        )
        let body = serviceBody(
            "db",
            container: [mounts],
            others: [JSONMember("UpdateConfig", ["Order": "start-first"])]
        )
        #expect(
            "\(try swarm.send("POST", "/services/create", body).json ?? .null)".contains(
                "both use data"
            )
        )
    }

    @Test("a cycle is refused, with the names of the stack")
    func cycle() throws {
        var swarm = try testSwarm()
        func labels(_ after: JSONValue) -> JSONValue {
            ["com.docker.stack.namespace": "s", "waggle.after": after]
        }
        #expect(try create("s_a", labels("b"), in: &swarm) == "created")
        #expect(try create("s_b", labels("c,/a"), in: &swarm) == "created")
        #expect(
            try create("s_c", labels("a"), in: &swarm).contains("s_c after s_a after s_b after s_c")
        )
    }

    @Test("changed content writes no service, and revisions go when nothing needs them")
    func revisions() throws {
        var swarm = try testSwarm()
        func change(
            _ data: String,
            _ labels: JSONValue,
            in swarm: inout ModelSwarm
        ) throws -> DockerReply {
            let version = try swarm.send("GET", "/configs/a").json?["Version"]?["Index"] ?? .null
            return try swarm.send(
                "POST",
                "/configs/a/update?version=\(version)",
                ["Name": "a", "Data": .string(data), "Labels": labels]
            )
        }
        let id =
            try swarm.send("POST", "/configs/create", ["Name": "a", "Data": "MQ=="]).json?["ID"]
            ?? .null
        let reference: JSONValue = ["ConfigID": id, "ConfigName": "a", "File": ["Name": "a"]]
        _ = try swarm.send(
            "POST",
            "/services/create",
            serviceBody("web", container: [JSONMember("Configs", [reference])])
        )
        let refusal = try change("Mg==", [:], in: &swarm).json?["message"]?.stringValue ?? ""
        #expect(
            refusal.contains("only updates to Labels are allowed")
                && refusal.contains("waggle.update=rolling")
        )
        let before = swarm.state.allServices.map(\.specVersion)
        for data in ["Mg==", "Mw==", "NA==", "NQ=="] {
            #expect(try change(data, ["waggle.update": "rolling"], in: &swarm).status == 200)
        }
        #expect(try change("", ["waggle.update": "rolling"], in: &swarm).status == 400)
        #expect(try change("", ["waggle.update": "rolling", "a": "b"], in: &swarm).status == 200)
        #expect(swarm.state.allServices.map(\.specVersion) == before)
        #expect(
            try swarm.send("GET", "/configs").json?.arrayValue?.map { $0["Spec"]?["Data"] } == [
                "NQ=="
            ]
        )
        #expect(swarm.state.allConfigs.count == 3)
        _ = try swarm.send("DELETE", "/services/web")
        #expect(try swarm.send("DELETE", "/configs/a").status == 204)
        #expect(swarm.state.allConfigs.isEmpty)
    }
}
