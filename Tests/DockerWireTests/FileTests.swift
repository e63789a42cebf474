import DockerWire
import JSONWire
import ModelSwarm
import SwarmCore
import Testing

@Suite("Secrets and configs of the API")
struct FileTests {
    private static let data = "dG9wc2VjcmV0"

    private static func body(_ name: String, _ others: JSONMember...) -> JSONValue {
        .object([JSONMember("Name", .string(name)), JSONMember("Data", .string(data))] + others)
    }

    /// A service with a file of that kind.
    private static func user(_ name: String, _ kind: String, _ file: String) -> JSONValue {
        let reference: JSONValue = [
            "\(kind)ID": .string(file), "\(kind)Name": "a",
            "File": ["Name": "a", "UID": "0", "GID": "0", "Mode": 292],
        ]
        return serviceBody(name, container: [JSONMember("\(kind)s", [reference])])
    }

    @Test("they are made, found, relabelled and removed", arguments: ["secret", "config"])
    func life(kind: String) throws {
        var swarm = try testSwarm()
        let labels = JSONMember("Labels", ["team": "x"])
        let created = try swarm.send("POST", "/\(kind)s/create", Self.body("a", labels))
        #expect(created.status == 201)
        let id = try #require(created.json?["ID"]?.stringValue)
        for name in [id, "a", String(id.prefix(6))] {
            let shown = try swarm.send("GET", "/\(kind)s/\(name)").json
            #expect(shown?["ID"] == .string(id))
            #expect(shown?["Spec"]?["Data"] == (kind == "secret" ? nil : .string(Self.data)))
        }
        for (filter, count) in [("name=a", 1), ("label=team=x", 1), ("label=team=y", 0)] {
            let parts = filter.split(separator: "=", maxSplits: 1)
            let query = "%7B%22\(parts[0])%22:%7B%22\(parts[1])%22:true%7D%7D"
            let list = try swarm.send("GET", "/\(kind)s?filters=\(query)").json?.arrayValue
            #expect(list?.count == count, "\(filter)")
        }
        let version = try #require(
            try swarm.send("GET", "/\(kind)s/a").json?["Version"]?["Index"]?.intValue
        )
        let update = "/\(kind)s/\(id)/update?version=\(version)"
        let other: JSONValue = ["Name": "a", "Labels": [:], "Data": "eA=="]
        let refused = try swarm.send("POST", update, other)
        #expect(
            refused.json?["message"]
                == "only updates to Labels are allowed; to change the content, add the label waggle.update=rolling"
        )
        // `docker stack deploy` sends the same data again.
        #expect(try swarm.send("POST", update, Self.body("a")).status == 200)
        #expect(try swarm.send("GET", "/\(kind)s/a").json?["Spec"]?["Labels"] == [:])
        #expect(try swarm.send("POST", update, Self.body("a")).status == 500)
        #expect(try swarm.send("DELETE", "/\(kind)s/a").status == 204)
        let missing = try swarm.send("GET", "/\(kind)s/a")
        #expect(missing == .failure(DockerFault(404, "\(kind) a not found")))
    }

    @Test("a service needs its files, which cannot be removed meanwhile")
    func users() throws {
        var swarm = try testSwarm()
        for (kind, member) in [("secret", "Secret"), ("config", "Config")] {
            let missing = try swarm.send("POST", "/services/create", Self.user("b", member, "1"))
            #expect(missing == .failure(DockerFault(400, "\(kind) not found: a")))
            let created = try swarm.send("POST", "/\(kind)s/create", Self.body("a")).json
            let id = created?["ID"]?.stringValue ?? ""
            let used = try swarm.send("POST", "/services/create", Self.user(kind, member, id))
            #expect(used.status == 201, "\(used)")
            let text = "\(kind) 'a' is in use by the following service: \(kind)"
            let refused = try swarm.send("DELETE", "/\(kind)s/a")
            #expect(refused == .failure(DockerFault(400, text)))
            // `docker stack rm` does not wait for the tasks.
            #expect(try swarm.send("DELETE", "/services/\(kind)").status == 200)
            #expect(try swarm.send("DELETE", "/\(kind)s/a").status == 204)
        }
    }

    @Test(
        "what is wrong with a new one is said in Docker's words, without its data",
        arguments: [
            ("secret", #"{"Name":"a","Data":"eA=="}"#, 409, "secret a already exists"),
            ("config", #"{"Name":"a","Data":"eA=="}"#, 409, "config a already exists"),
            ("secret", #"{"Name":"b a","Data":"eA=="}"#, 400, "invalid name, only 64"),
            ("secret", #"{"Name":"b"}"#, 400, "secret data must be larger than 0"),
            ("secret", #"{"Name":"b","Driver":{"Name":"x"}}"#, 500, #"plugin "x" not found"#),
            (
                "config", #"{"Name":"b","Data":"eA==","Templating":{"Name":"x"}}"#, 400,
                "unknown template driver x"
            ),
            ("secret", #"{"Name":"b","Data":"hidden!"}"#, 400, "Data: wanted a base64 string"),
        ]
    )
    func refusals(kind: String, body: String, status: Int, text: String) throws {
        var swarm = try testSwarm()
        _ = try swarm.send("POST", "/\(kind)s/create", Self.body("a"))
        let reply = try swarm.send("POST", "/\(kind)s/create", try JSONValue(parsing: body))
        #expect(reply.status == status)
        let message = reply.json?["message"]?.stringValue ?? ""
        #expect(message.contains(text) && !message.contains("hidden"), "\(message)")
    }
}
