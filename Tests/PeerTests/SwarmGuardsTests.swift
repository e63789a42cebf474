import Foundation
import Harness
import Testing

@Suite(
    "What a swarm keeps out",
    Requirement.namespaces,
    Requirement.tools("dockerd", "docker", "busybox", "curl", Tool.python),
    .timeLimit(.minutes(10))
)
struct SwarmGuardsTests {
    @Test("containers cannot send to a node's VXLAN port, but to its other ports")
    func vxlan() async throws {
        try await SwarmCluster.run(count: 2, enginesHaveNetworks: true) { cluster in
            let (one, two) = (cluster.nodes[0], cluster.nodes[1])
            try await cluster.join()
            try await one.create("web", words("--mode global -p 8080:80"), SwarmSession.server)
            #expect(await one.runs("web", 2, image: "box:1"))
            #expect(await one.answers("127.0.0.1:8080"))
            try await one.runServer("plain")
            // Datagrams of one byte, which no tunnel sends.
            let counters = [4789, 4790].map { "udp dport \($0) udp length 9 counter;" }.joined()
            let table =
                "table ip seen { chain in { type filter hook input priority 0; \(counters) }; }"
            #expect(try await two.inSpace(["nft", table]).status == 0)
            let isGuarded = try await eventually {
                try await one.onHost("nft list ruleset").contains(SwarmCluster.address(1))
            }
            #expect(isGuarded)
            let send =
                "import socket\nfor port in 4789, 4790: "
                + "socket.socket(type=socket.SOCK_DGRAM).sendto(b'x', ('\(SwarmCluster.address(1))', port))"
            for container in ["plain", try await one.container("web")] {
                let pid = try await one.done("inspect -f {{.State.Pid}} \(container)")
                try await require("nsenter", "--net=/proc/\(pid)/ns/net", Tool.python, "-c", send)
            }
            var seen = ""
            let hasArrived = try await eventually {
                seen = try await two.onHost("nft list table ip seen")
                return seen.contains("4790 udp length 9 counter packets 2 ")
            }
            #expect(hasArrived && seen.contains("4789 udp length 9 counter packets 0 "), "\(seen)")
        }
    }

    @Test("a removed node's keys stop working, and a member that was offline rejoins")
    func removal() async throws {
        try await SwarmCluster.run(count: 3) { cluster in
            let (manager, removed, offline) = (cluster.nodes[0], cluster.nodes[1], cluster.nodes[2])
            func keys(_ session: SwarmSession) async throws -> Set<String> {
                Set(try await session.node.look("keys").list.map { $0["fingerprint"].text })
            }
            func alive() async throws -> Set<String> {
                let members = try await manager.node.look("members").list
                let addresses = members.filter { $0["state"].text == "alive" }.map {
                    $0["address"].text
                }
                return Set(addresses.map { String($0.prefix { $0 != ":" }) })
            }
            try await cluster.join()
            try await manager.done("network create -d overlay shop")
            #expect(try await eventually { try await alive().count == 3 })
            let old = try await keys(removed)
            #expect(old.count == 3)
            try await offline.node.end(SIGKILL)
            // It never hears of its removal, as if it ignored it.
            try await removed.node.end(SIGKILL)
            try await removed.onHost("iptables -A OUTPUT -p tcp --dport 2377 -j DROP")
            try await removed.node.up()
            try await manager.done("node rm -f two")
            #expect(try await eventually { try await keys(manager).isDisjoint(with: old) })
            try await offline.node.up()
            let rest: Set = [SwarmCluster.address(0), SwarmCluster.address(2)]
            #expect(try await eventually { try await alive() == rest })
            #expect(try await keys(removed) == old)
            try await manager.create(
                "web",
                words("--mode global --network shop"),
                SwarmSession.server
            )
            #expect(await manager.runs("web", 2, image: "box:1"))
            let task = try await offline.container("web")
            let isShared = try await eventually {
                try await offline.addresses(of: "tasks.web", in: task).count == 2
            }
            #expect(isShared)
            try await removed.onHost("iptables -F OUTPUT")
        }
    }

    @Test("the daemon warns if api.group is not the group of the engine's socket")
    func group() async throws {
        let folder = try Folder()
        defer { folder.remove() }
        let engine = try folder.write("engine.sock", "")
        try await require("chmod 660 \(engine)")
        for (group, isWarned) in [("daemon", false), ("root", true)] {
            try await require("chgrp \(group) \(engine)")
            let variables = ["WAGGLE_API_GROUP": "daemon", "WAGGLE_ENGINE_SOCKET": engine]
            try await withNode(.init(environment: variables)) { node in
                #expect(node.complaints.contains("api.group is not the group of") == isWarned)
            }
        }
    }
}
