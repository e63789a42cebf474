import Foundation
import Harness
import Testing

@Suite("Mistakes of an operator", .timeLimit(.minutes(5)))
struct MistakeTests {
    private func state(_ node: Node) async throws -> String {
        try await docker("info", on: node)["Swarm"]["LocalNodeState"].text
    }

    @Test("a node that leaves while it joins stays out")
    func joinAndLeave() async throws {
        try await LoopbackSwarm.with(2, on: "127.77.14") { swarm in
            let (manager, node) = (swarm.nodes[0], swarm.nodes[1])
            try await swarm.start(managers: [manager])
            try await node.up()
            let token = try await docker("swarm", on: manager)["JoinTokens"]["Worker"].text
            let request = swarm.joinRequest(token: token, at: swarm.address(of: manager))
            kill(try manager.pid, SIGSTOP)
            async let join = docker("POST", "swarm/join", body: request, on: node)
            #expect(try await eventually { try await state(node) == "pending" })
            try await swarm.post("swarm/leave", query: ["force": "true"], on: node)
            kill(try manager.pid, SIGCONT)
            #expect(try await join.document["message"].text.contains("Cancelled"))
            // By then the manager has read the connection that waited for it.
            try await swarm.write("after", on: manager)
            #expect(try await state(node) == "inactive")
            try await swarm.join(node, as: "Worker", at: manager)
            #expect(try await docker("nodes", on: manager).list.count == 2)
        }
    }

    @Test("leave without --force keeps the log of a manager that cannot start")
    func leave() async throws {
        try await LoopbackSwarm.with(2, on: "127.77.15") { swarm in
            let (manager, other) = (swarm.nodes[0], swarm.nodes[1])
            try await swarm.start(managers: [manager])
            try await manager.end()
            // Another daemon takes its port.
            let address = swarm.address(of: manager)
            try other.configure(
                #"{"engine": null, "cluster": {"listen": "\#(address)", "advertise": "\#(address)"}}"#
            )
            try await other.up()
            try await swarm.create(on: other)
            try await manager.up()
            let reply = try await docker("POST", "swarm/leave", on: manager)
            #expect(reply.status == 503 && reply.document["message"].text.contains("--force"))
            try await other.end()
            #expect(try await eventually { try await swarm.configs(on: manager) == ["before"] })
        }
    }

    @Test("a spec above a limit is refused at once, and the swarm goes on")
    func limits() async throws {
        try await LoopbackSwarm.with(1, on: "127.77.16") { swarm in
            let node = swarm.nodes[0]
            try await swarm.start(managers: [node])
            let large = String(repeating: "x", count: 2 << 20)
            for (replicas, label) in [(1_000_001, ""), (1, large)] {
                let body = """
                    {"Name": "web", "Labels": {"a": "\(label)"}, "Mode": {"Replicated": {"Replicas": \(replicas)}},
                     "TaskTemplate": {"ContainerSpec": {"Image": "box"}}}
                    """
                let reply = try await docker("POST", "services/create", body: body, on: node)
                #expect(
                    reply.status == 400 && reply.document["message"].text.contains("limit"),
                    "\(reply)"
                )
            }
            try await swarm.write("after", on: node)
            #expect(try await docker("services", on: node).list.isEmpty)
        }
    }
}
