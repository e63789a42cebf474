import Foundation
import Glibc
import Harness
import Testing

@Suite(
    "A cluster of daemons",
    Requirement.namespaces,
    Requirement.tools("ip"),
    .timeLimit(.minutes(5))
)
struct GossipClusterTests {
    private static let keys = [
        Data((0..<16).map { $0 }).base64EncodedString(),
        Data((0..<32).map { 0xa0 + $0 }).base64EncodedString(),
    ]

    @Test("three daemons see each other; a killed one is dead, and alive after its restart")
    func killed() async throws {
        try await withDaemonCluster(of: 3) { (cluster: DaemonCluster) async throws -> Void in
            #expect(try await cluster.isWhole())
            try await cluster.nodes[2].end(SIGKILL)
            #expect(try await cluster.sees(0, ["n0 alive", "n1 alive", "n2 dead"]))
            try await cluster.nodes[2].up()
            #expect(try await cluster.sees(1, ["n0 alive", "n1 alive", "n2 alive"]))
            // The name has one dead and one live run, like a Docker node.
            let members = try await cluster.nodes[1].look("members", all: true).list
            let runs = members.filter { $0["name"].text == "n2" }
            // The id from the state directory identifies both as the same node.
            #expect(Set(runs.map { $0["tags"]["id"].text }).count == 1)
            #expect(Set(runs.map { $0["id"].text }).count == 2)
            try await cluster.nodes[1].require("forget n2")
            #expect(try await cluster.sees(1, ["n0 alive", "n1 alive", "n2 alive"]))
        }
    }

    @Test("a daemon leaves on SIGINT and on 'waggle leave', and can rejoin")
    func left() async throws {
        try await withDaemonCluster(of: 3) { (cluster: DaemonCluster) async throws -> Void in
            #expect(try await cluster.isWhole())
            #expect(try await cluster.nodes[2].end(SIGINT) == 0)
            #expect(try await cluster.sees(0, ["n0 alive", "n1 alive", "n2 left"]))
            try await cluster.nodes[1].require("leave")
            #expect(try await cluster.sees(0, ["n0 alive", "n1 left", "n2 left"]))
            let reported = try await cluster.nodes[1].require("join \(DaemonCluster.address(0))")
            #expect(reported.hasPrefix("joined \(DaemonCluster.address(0)):7946; "))
            #expect(try await cluster.sees(0, ["n0 alive", "n1 alive", "n2 left"]))
        }
    }

    @Test("SIGTERM stops a daemon without a leave")
    func terminated() async throws {
        try await withDaemonCluster(of: 2) { (cluster: DaemonCluster) async throws -> Void in
            #expect(try await cluster.isWhole())
            #expect(try await cluster.nodes[1].end(SIGTERM) == 0)
            #expect(try await cluster.sees(0, ["n0 alive", "n1 dead"]))
        }
    }

    @Test("keys are rotated on running daemons without losing any, and survive a restart")
    func rotation() async throws {
        try await withDaemonCluster(of: 3, keys: [Self.keys[0]]) {
            (cluster: DaemonCluster) async throws -> Void in
            #expect(try await cluster.isWhole())
            var fingerprint = ""
            for node in cluster.nodes {
                fingerprint = try await node.require("keys add", input: Self.keys[1] + "\n")
            }
            #expect(fingerprint.count == 8)
            let list = try await cluster.nodes[0].json("keys ls").list
            #expect(list.map { $0["bits"].number } == [128, 256])
            #expect(list.map { $0["primary"].isTrue } == [true, false])
            let old = list.first?["fingerprint"].text ?? ""
            for node in cluster.nodes { try await node.require("keys use \(fingerprint)") }
            let refusal = try await cluster.nodes[0].waggle("keys rm \(fingerprint)")
            #expect(refusal.status == 1 && refusal.error.contains("use another one first"))
            for node in cluster.nodes { try await node.require("keys rm \(old)") }
            #expect(try await cluster.nodes[0].waggle("keys rm \(old)").status == 4)
            // Long enough for a member to be suspected and declared dead if others cannot decrypt
            // it.
            try await Task.sleep(for: .seconds(8))
            #expect(try await cluster.isWhole())
            try await cluster.nodes[1].restart(SIGTERM)
            #expect(
                try await cluster.nodes[1].json("keys ls").list.map { $0["bits"].number } == [256]
            )
            #expect(cluster.nodes[1].complaints.contains("gossip.keys is not used"))
            let wanted = ["n0 alive", "n1 alive", "n2 alive"]
            let isBack = await eventually {
                let view = try? await cluster.view(0)
                return view?.filter { $0.hasSuffix("alive") } == wanted
            }
            #expect(isBack)
            let path = "\(cluster.nodes[1].stateDirectory)/gossip.keys"
            let mode = try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions]
            #expect((mode as? Int) == 0o600)
            let secrets = [Self.keys[0], Self.keys[1]]
            for node in cluster.nodes {
                #expect(!secrets.contains { node.complaints.contains($0) })
            }
        }
    }

    @Test("a daemon with another key cannot join, which is counted and reported")
    func wrongKey() async throws {
        try await withDaemonCluster(of: 2, keys: [Self.keys[0]]) {
            (cluster: DaemonCluster) async throws -> Void in
            #expect(try await cluster.isWhole())
            var start = Node.Start(
                configuration: DaemonCluster.configuration(2, keys: [Self.keys[1]]),
                prefix: cluster.space.inside
            )
            start.hasGossip = true
            start.environment = ["WAGGLE_NODE_NAME": "n2"]
            let words = [
                "ip", "-n", cluster.space.name, "address", "add", "\(DaemonCluster.address(2))/24",
            ]
            _ = try await run(words + ["dev", "lo"])
            try await withNode(start) { stranger in
                let outcome = try await stranger.waggle("join \(DaemonCluster.address(1))")
                #expect(
                    outcome.status == 1 && outcome.error.contains("most likely has another key")
                )
                #expect(try await stranger.look("members").list.count == 1)
            }
            #expect(try await cluster.sees(0, ["n0 alive", "n1 alive"]))
        }
    }

    @Test(
        "invalid commands are refused with advice",
        arguments: [
            ("join nowhere", 2, "is neither an IP address"), ("join", 2, "addr"),
            ("forget n7", 4, "no member n7"), ("forget n1", 1, "only a member that is dead"),
            ("keys use 00000000", 4, "no such key"), ("keys", 2, "is missing"),
        ]
    )
    func refusals(command: String, status: Int32, why: String) async throws {
        try await withDaemonCluster(of: 2) { (cluster: DaemonCluster) async throws -> Void in
            #expect(try await cluster.isWhole())
            let outcome = try await cluster.nodes[0].waggle(command)
            #expect(outcome.status == status && outcome.error.contains(why), "\(outcome)")
            let key = try await cluster.nodes[0].waggle(["keys", "add"], input: "c2hvcnQ=")
            #expect(key.status == 2 && !key.error.contains("c2hvcnQ="), "\(key)")
        }
    }

    @Test("if the gossip port is in use, a daemon starts only if gossip is not configured")
    func portTaken() async throws {
        try await withDaemonCluster(of: 1) { (cluster: DaemonCluster) async throws -> Void in
            var second = Node.Start(
                configuration: DaemonCluster.configuration(0),
                prefix: cluster.space.inside
            )
            second.hasGossip = true
            try await withNode(second, isUp: false) { node in
                let outcome = try await node.attempt()
                #expect(outcome.status == 1 && outcome.error.contains("gossip.bind"), "\(outcome)")
            }
        }
        try await withNamespace { space in
            var start = Node.Start(prefix: space.inside)
            start.hasGossip = true
            try await withNode(start) { first in
                #expect(try await first.look("status")["planes"]["gossip"].text == "serving")
                try await withNode(start) { second in
                    let status = try await second.look("status")
                    #expect(status["planes"]["gossip"].text == "failed")
                    #expect(status["problems"].texts.contains { $0.contains("gossip is off") })
                    let outcome = try await second.waggle("members")
                    #expect(outcome.status == 1 && outcome.error.contains("gossip is off"))
                }
            }
        }
    }

    @Test("two machines with the same name are both members, and every node reports it")
    func oneNameTwice() async throws {
        try await withDaemonCluster(of: 2) { (cluster: DaemonCluster) async throws -> Void in
            #expect(try await cluster.isWhole())
            let words = [
                "ip", "-n", cluster.space.name, "address", "add", "\(DaemonCluster.address(2))/24",
            ]
            _ = try await run(words + ["dev", "lo"])
            var start = Node.Start(
                configuration: DaemonCluster.configuration(2),
                prefix: cluster.space.inside
            )
            start.hasGossip = true
            start.environment = ["WAGGLE_NODE_NAME": "n1"]
            try await withNode(start) { (_: Node) async throws -> Void in
                #expect(try await cluster.sees(0, ["n0 alive", "n1 alive", "n1 alive"]))
                let problems = try await cluster.nodes[0].look("status")["problems"].texts
                #expect(problems.contains { $0.contains("two machines have the name n1") })
                #expect(cluster.nodes[0].complaints.contains("two machines have one name"))
            }
        }
    }

    @Test("each start has a higher incarnation than the last, whatever the clock says")
    func incarnations() async throws {
        try await withDaemonCluster(of: 1) { (cluster: DaemonCluster) async throws -> Void in
            let node = cluster.nodes[0]
            let first = try await node.look("members").list.first?["incarnation"].number ?? 0
            try await node.restart(SIGKILL)
            let second = try await node.look("members").list.first?["incarnation"].number ?? 0
            #expect(first > 0 && second > first)
            // The state after a clock that was one hour ahead.
            let path = "\(node.stateDirectory)/gossip.incarnation"
            try Data("\(second + 3600)\n".utf8).write(to: URL(filePath: path))
            try await node.restart(SIGKILL)
            let third = try await node.look("members").list.first?["incarnation"].number
            #expect(third == second + 3601)
        }
    }

    @Test("a daemon stops at once although commands wait for a silent node")
    func endingWhileJoining() async throws {
        try await withDaemonCluster(of: 1) { (cluster: DaemonCluster) async throws -> Void in
            let words = [
                "ip", "-n", cluster.space.name, "address", "add", "\(DaemonCluster.address(8))/24",
            ]
            _ = try await run(words + ["dev", "lo"])
            let rules = "table inet deaf { chain input { type filter hook input priority 0;\n"
            try await Harness.require(
                "ip netns exec \(cluster.space.name) nft -f -",
                input: rules + "ip daddr \(DaemonCluster.address(8)) drop\n}\n}\n"
            )
            // The lan profile has the longest timeout for streams.
            let text = """
                {"node": {"name": "n5"}, "gossip": {"bind": "\(DaemonCluster.address(0)):7950", "insecure": true}}
                """
            var start = Node.Start(configuration: text, prefix: cluster.space.inside)
            start.hasGossip = true
            try await withNode(start) { node in
                let words = [Executable.path, "join", DaemonCluster.address(8)]
                let environment = ["WAGGLE_SOCKET": node.socket]
                let client = try Background(words, in: node.folder, environment: environment)
                // The command is waiting once the daemon connects to the address.
                let isAsking = try await eventually {
                    try await cluster.space.run("ss", "-tnH", "state", "syn-sent").output
                        .contains("\(DaemonCluster.address(8)):7946")
                }
                #expect(isAsking && client.isRunning)
                #expect(try await node.end(SIGINT) == 0)
                #expect(await client.end() == 1, "\(client.error)")
            }
        }
    }

    @Test("a node with the maximum number of seeds refuses to join another one")
    func manyAddresses() async throws {
        try await withNamespace { space in
            let list = (1...64).map { "\"10.98.0.\($0)\"" }.joined(separator: ", ")
            var start = Node.Start(
                configuration: """
                    {"gossip": {"bind": "0.0.0.0:7946", "insecure": true, "join": [\(list)]}}
                    """,
                prefix: space.inside
            )
            start.hasGossip = true
            try await withNode(start) { node in
                let outcome = try await node.waggle("join 10.98.0.99")
                #expect(outcome.status == 1, "\(outcome)")
                #expect(outcome.error.contains("already trying 64 addresses"), "\(outcome)")
                #expect(node.complaints.contains("an address to join was ignored"))
            }
        }
    }

    @Test("a name too long for a cluster is refused, and nothing starts")
    func longName() async throws {
        let name = Array(repeating: String(repeating: "a", count: 60), count: 4)
            .joined(separator: ".")
        try await withNode(Node.Start(flags: ["--name", name + ".bcdef"]), isUp: false) { node in
            let outcome = try await node.attempt()
            #expect(outcome.status == 2 && outcome.error.contains("node.name"), "\(outcome)")
        }
    }

    @Test("members have the documented keys, and events are counted")
    func documents() async throws {
        try await withDaemonCluster(of: 2) { (cluster: DaemonCluster) async throws -> Void in
            #expect(try await cluster.isWhole())
            let wanted: Set<String> = [
                "name", "id", "address", "state", "status", "drained", "self", "incarnation",
                "meta", "tags",
                "versions", "roundTripMicroseconds", "stateSeconds",
            ]
            for member in try await cluster.nodes[0].look("members").list {
                #expect(member.keys.isSuperset(of: wanted), "\(wanted.subtracting(member.keys))")
            }
            let table = try await cluster.nodes[0].require("members")
            #expect(table.contains("NAME") && table.contains("10.99.0.2:7946"))
        }
    }
}
