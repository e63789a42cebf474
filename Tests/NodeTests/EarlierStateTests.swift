import Foundation
import Harness
import Testing

/// State directories as earlier releases wrote them, one folder of `fixtures/state` for each format.
@Suite("State of earlier releases", .timeLimit(.minutes(5)))
struct EarlierStateTests {
    @Test("a state directory opens with all it holds, and a container's file can be restored")
    func first() async throws {
        try await withNode(isUp: false) { node in
            try Self.copy("1", to: node)
            try await node.up()
            let endpoints = try await node.look("endpoints").list
            let rows = endpoints.map { endpoint in
                ["network", "name", "ip", "ip6", "service", "vip"].map { endpoint[$0].text }
                    + [endpoint["tie"]["sandbox"].text]
            }
            #expect(
                rows == [
                    ["front", "web.1", "10.0.1.5", "", "web", "10.0.1.8", ""],
                    ["front", "web.2", "10.0.1.6", "fd00::6", "web", "10.0.1.8", ""],
                    ["back", "db", "10.0.2.9", "", "", "", ""],
                    ["back", "bound", "10.0.2.11", "", "", "", "box"],
                ]
            )
            #expect(try await node.require("endpoint ls").contains("drained"))
            #expect(try await node.require("network ls").contains("empty"))
            #expect(try await node.require("keys ls").contains("b343eb82"))
            let own = try await node.look("members").list.first?["tags"]["id"].text
            #expect(own == "a05e614c7b1f0b20e433c8f7dc3a3264")
            let client = try Client(try await node.places()["box"] ?? "")
            for name in ["web", "shop", "first", "tasks.web", "0123456789ab", "db", "bound"] {
                #expect(try await client.resolves(name), "\(name)")
            }
            // Its last task was removed, so the service is known and has no address.
            #expect(try await client.ask("gone") == Reply(responseCode: 0, answerCount: 0))
            try await node.require("sandbox rm box")
            let restored = Folder.text(node.folder.file("resolv.conf"))
            #expect(restored == "nameserver 192.0.2.1\nsearch example\n")
        }
    }

    @Test("stored checks and drains stay, and a stored join is carried out once the node has a key")
    func checksAndJoin() async throws {
        let text = #"{"engine": null, "gossip": {"bind": "127.77.0.19:7946"}}"#
        try await withNode(.init(configuration: text, hasGossip: true)) { seed in
            try await withNode(isUp: false) { node in
                let fixture = Repository.root.appending(path: "fixtures/state/19").path
                try FileManager.default.copyItem(atPath: fixture, toPath: node.stateDirectory)
                try await node.up()
                let checks = try await node.look("endpoints").list.map { $0["check"].text }
                #expect(checks == ["http:8080/health", "tcp:8080"])
                let rows = try await node.require("endpoint ls").split(separator: "\n")
                #expect(rows.filter { $0.contains("drained") }.map { $0.prefix(4) } == ["api2"])
                #expect(
                    try await node.look("status")["problems"].texts.contains {
                        $0.contains("has no key")
                    }
                )
                for member in [seed, node] {
                    try await member.require(
                        "keys add \(try member.folder.write("key", DaemonCluster.key))"
                    )
                }
                #expect(try await eventually { try await seed.look("members").list.count == 2 })
            }
        }
    }

    @Test("a join keeps its own key until it leaves")
    func joinWithKey() async throws {
        try await withNode(isUp: false) { node in
            let fixture = Repository.root.appending(path: "fixtures/state/23").path
            try FileManager.default.copyItem(atPath: fixture, toPath: node.stateDirectory)
            try await node.up()
            #expect(
                try await node.look("join-token")["token"].text
                    == "WGLTKN-1-746865206b6579206f66207465737473"
            )
            try await node.require("leave")
            #expect(try await node.look("keys").list.isEmpty)
        }
    }

    @Test("a stored join waits for an address in its subnet")
    func joinWithSubnet() async throws {
        let text = #"{"engine": null, "gossip": {"loopbackPort": 0}}"#
        try await withNode(.init(configuration: text, hasGossip: true), isUp: false) { node in
            let join = Repository.root.appending(path: "fixtures/state/21/gossip.join").path
            try await require("install", "-Dt", node.stateDirectory, join)
            try await node.up()
            #expect(
                try await node.look("status")["problems"].texts.contains {
                    $0.contains("gossip waits for 203.0.113.2")
                }
            )
        }
    }

    @Test("a log with extra hosts, an overlay and a container's endpoint opens")
    func hostsAndOverlays() async throws {
        try await withNode(isUp: false) { node in
            let log = Repository.root.appending(path: "fixtures/state/20/names.log").path
            try await require("install", "-Dt", node.stateDirectory, log)
            try await node.up()
            let client = try Client(try await node.places()["box"] ?? "")
            for name in ["nas", "db"] { #expect(try await client.resolves(name), "\(name)") }
        }
    }

    @Test("a log with a target and an HTTPS check opens")
    func targets() async throws {
        try await withNode(isUp: false) { node in
            let log = Repository.root.appending(path: "fixtures/state/22/names.log").path
            try await require("install", "-Dt", node.stateDirectory, log)
            try await node.up()
            let list = try await node.look("endpoints").list
            #expect(list.first?["target"].text == "pg.example.org")
            #expect(list.last?["check"].text == "https:8443/up")
            #expect(list.last?["checkHost"].text == "shop.example.org")
        }
    }

    @Test("a stored endpoint keeps its wildcard alias")
    func wildcard() async throws {
        try await withNode(isUp: false) { node in
            let log = Repository.root.appending(path: "fixtures/state/17/names.log").path
            try await require("install", "-Dt", node.stateDirectory, log)
            try await node.up()
            #expect(
                try await node.look("endpoints").list.first?["aliases"].list.map(\.text) == [
                    "*.apps.example.com"
                ]
            )
        }
    }

    @Test("a stored endpoint keeps more aliases than a request may have, also with a repeated one")
    func manyAliases() async throws {
        try await withNode(isUp: false) { node in
            let log = Repository.root.appending(path: "fixtures/state/17/aliases/names.log").path
            try await require("install", "-Dt", node.stateDirectory, log)
            try await node.up()
            #expect(try await node.look("endpoints").list.first?["aliases"].list.count == 300)
        }
    }

    @Test("a manager continues the swarm of an earlier release, with its services and identity")
    func swarm() async throws {
        let text = #"{"engine": null, "cluster": {"listen": "127.77.0.2:2377"}}"#
        try await withNode(.init(configuration: text), isUp: false) { node in
            try await Self.unpack("2", to: node)
            try await node.up()
            #expect(try await node.look("status")["cluster"]["state"].text == "active")
            let services = try await docker("services", on: node).list
            #expect(services.map { $0["Spec"]["Name"].text } == ["web"])
            #expect(services.first?["Spec"]["Mode"]["Replicated"]["Replicas"].number == 2)
            let nodes = try await docker("nodes", on: node).list
            #expect(nodes.map { $0["ID"].text } == ["4ekhs6mc4fg096xdv1vw0hmbb"])
            let token = try await docker("swarm", on: node)["JoinTokens"]["Worker"].text
            #expect(token.hasPrefix("SWMTKN-1-"))
            #expect(await eventually { (try? await Self.leads(node)) == true })
        }
    }

    @Test("a locked manager of an earlier release opens with the key that it was locked with")
    func locked() async throws {
        let text = #"{"engine": null, "cluster": {"listen": "127.77.0.4:2377"}}"#
        try await withNode(.init(configuration: text), isUp: false) { node in
            try await Self.unpack("4", to: node)
            try await node.up()
            #expect(try await node.look("status")["cluster"]["state"].text == "locked")
            let key = "SWMKEY-1-ilfuMJcOtXQRtu2O3IsTcUXdoeyc5aDL7Cen8n0F0xA"
            let body = #"{"UnlockKey": "\#(key)"}"#
            #expect(try await docker("POST", "swarm/unlock", body: body, on: node).status == 200)
            let services = try await docker("services", on: node).list
            #expect(services.map { $0["Spec"]["Name"].text } == ["web"])
            #expect(try await docker("swarm/unlockkey", on: node)["UnlockKey"].text == key)
        }
    }

    /// Unpacks the folder `cluster` of a fixture to a node's state directory.
    private static func unpack(_ format: String, to node: Node) async throws {
        let archive = Repository.root.appending(path: "fixtures/state/\(format)/cluster.tar.gz")
            .path
        try FileManager.default.createDirectory(
            atPath: node.stateDirectory,
            withIntermediateDirectories: true
        )
        let unpacked = try await run(["tar", "-xzf", archive, "-C", node.stateDirectory])
        #expect(unpacked.status == 0, "\(unpacked)")
    }

    /// Whether the node leads its swarm, so that it can be changed.
    private static func leads(_ node: Node) async throws -> Bool {
        try await node.look("status")["cluster"]["leader"].text != ""
    }

    /// Copies a fixture to a node's state directory.
    ///
    /// Its sandbox names the file resolv.conf in the daemon's working directory.
    private static func copy(_ format: String, to node: Node) throws {
        let fixture = Repository.root.appending(path: "fixtures/state/\(format)")
        try FileManager.default.copyItem(atPath: fixture.path, toPath: node.stateDirectory)
        try FileManager.default.moveItem(
            atPath: "\(node.stateDirectory)/resolv.conf",
            toPath: node.folder.file("resolv.conf")
        )
    }
}
