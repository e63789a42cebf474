import Base
import Foundation
import Harness
import Testing

@Suite("Names, durations and ports as users type them", .timeLimit(.minutes(5)))
struct TypedInputTests {
    private static let box =
        #""sandboxes": [{"name": "box", "listen": "127.0.0.1:0", "networks": ["lab.test."]}]"#

    private func names(on node: Node, _ subject: String = "") async throws -> [String] {
        try await node.json("records \(subject) --json").list.map { $0["name"].text }
    }

    @Test("each spelling of a name, a port and a duration gives the records of the plain one")
    func spellings() async throws {
        try await withNode(.init(configuration: "{\(Self.box)}")) { node in
            try await node.require(
                "endpoint add --network lab.test --name one --service web --ip 10.0.0.1 --port tcp:http:80 --ttl 120"
            )
            try await node.require(
                "endpoint add --network Lab.Test. --name bücher.lab.test. --service web.lab.test --ip 10.0.0.2 --port tcp:_http:80 --ttl 2m"
            )
            let client = try Client(try #require(try await node.places()["box"]))
            #expect(try await client.ask("web", .a)?.answerCount == 2)
            #expect(try await client.ask("_http._tcp.web", .srv)?.answerCount == 2)
            #expect(try await client.resolves("xn--bcher-kva"))
            #expect(try await node.require("query bücher +short --from box") == "10.0.0.2")
            #expect(try await names(on: node, "bücher") == ["xn--bcher-kva"])
            #expect(try await Set(names(on: node, "one.lab.test")) == ["one"])
            let all = try await names(on: node, "lab.test")
            #expect(all == all.sorted() && all.contains("tasks.web"))
            #expect(
                try await node.waggle("records nosuch").error.contains("no network or name nosuch")
            )
            #expect(
                try await node.waggle("endpoint add --network n --name n --ip 10.0.0.3 --ttl 1.5s")
                    .status == 2
            )
        }
    }

    @Test(
        "keys of dns.domains route their names, and one that cannot is a problem that fails --check"
    )
    func domains() async throws {
        let keys = [
            "*.a.example", "~b.example", "c.example, d.example", "bücher.example", ".e.example",
            "10.0.0.0/8",
        ]
        let rules = keys.map { #""\#($0)": "127.0.0.1:2""# }.joined(separator: ",")
        try await withNode(
            .init(configuration: #"{\#(Self.box), "dns": {"domains": {\#(rules)}}}"#)
        ) { node in
            for name in ["a", "b", "c", "d", "e", "bücher"] {
                #expect(
                    try await node.require("explain db.\(name).example --from box").contains(
                        "127.0.0.1:2"
                    )
                )
            }
            #expect(
                try await node.require("status").contains(
                    "write 10.in-addr.arpa in place of 10.0.0.0/8"
                )
            )
            let check = try await run([
                Executable.path, "daemon", "--check", "--config", node.configurationPath,
            ])
            #expect(check.status == 2 && check.error.contains("10.in-addr.arpa"))
        }
    }

    @Test(
        "an emptied zone file loses no name at a reload; it and a name that nobody asks for are problems at a start"
    )
    func zones() async throws {
        let folder = try Folder()
        defer { folder.remove() }
        let path = try folder.write("zone", "nas.lan. A 10.0.0.9\nbücher.lan. A 10.0.0.8\n")
        let text = #"{\#(Self.box), "dns": {"zoneFiles": ["\#(path)"]}}"#
        try await withNode(.init(configuration: text)) { node in
            #expect(
                try await node.require("status").contains(
                    "zone:2: no client asks for bücher.lan; write xn--bcher-kva.lan."
                )
            )
            try folder.write("zone", "")
            #expect(try await !node.reload(text))
            #expect(
                try await Client(try #require(try await node.places()["box"])).resolves("nas.lan")
            )
            try await node.restart(SIGTERM)
            #expect(try await node.require("status").contains("zone is empty"))
            try folder.write("zone", "; no records\n")
            #expect(try await node.reload(text))
            #expect(try await !node.require("status").contains("zone is empty"))
        }
    }

    @Test("two spellings of a service with different virtual addresses still start the daemon")
    func rivals() async throws {
        let text = """
            {"endpoints": [
              {"network": "lab.test", "name": "a", "service": "web", "vip": "10.0.0.100", "ip": "10.0.0.1"},
              {"network": "lab.test", "name": "b", "service": "web.lab.test", "ip": "10.0.0.2"}]}
            """
        try await withNode(.init(configuration: text)) { node in
            let status = try await node.require("status")
            #expect(status.contains("b is not in use"))
        }
    }

    @Test("advice works for an id that looks like a flag")
    func advice() async throws {
        try await withNode(.init()) { node in
            let add = "endpoint add --network n --name a --ip 10.0.0.1 --id=-rf"
            try await node.require(add)
            _ = try await node.waggle("endpoint drain -- -rf")
            let advice = try await node.waggle(add).error.split(separator: "'")[1]
            #expect(try await node.waggle(String(advice.dropFirst("waggle ".count))).status == 0)
        }
    }

    @Test("an upstream that forwards queries back is a listed problem")
    func loop() async throws {
        let port = try FreePort.next()
        let text = #"{\#(Self.box), "dns": {"domains": {"example": "127.0.0.1:\#(port)"}}}"#
        try await withNode(.init(configuration: text)) { node in
            let place = try #require(try await node.places()["box"])
            let script = """
                import socket
                server, out = (socket.socket(type=socket.SOCK_DGRAM) for _ in range(2))
                server.bind(("127.0.0.1", \(port)))
                server.settimeout(30)
                print("ready", flush=True)
                while True: out.sendto(server.recv(4096), ("127.0.0.1", \(place.split(separator: ":")[1])))
                """
            let forwarder = try Background([Tool.python, "-c", script], in: node.folder)
            #expect(await eventually { !forwarder.output.isEmpty })
            let reply = try await Client(place).ask("www.example", .a, milliseconds: 10_000)
            await forwarder.stop()
            #expect(reply?.responseCode == 2)
            #expect(
                try await eventually {
                    try await node.require("status").contains("may forward them to this node")
                }
            )
        }
    }
}
