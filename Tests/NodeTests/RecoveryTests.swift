import Foundation
import Harness
import Testing

/// The manual's procedures after the loss of managers, each until the swarm survives the next one.
@Suite("Recovery of a swarm", .timeLimit(.minutes(5)))
struct RecoveryTests {
    @Test("after --force-new-cluster, a promoted and a new manager get the whole state")
    func forced() async throws {
        try await LoopbackSwarm.with(4, on: "127.77.8") { swarm in
            let (one, two, three, new) = (
                swarm.nodes[0], swarm.nodes[1], swarm.nodes[2], swarm.nodes[3]
            )
            try await swarm.start(managers: [one, two, three])
            let id = try await swarm.id(of: two)
            for node in [two, three] { try await node.end(SIGKILL) }
            try await swarm.create(on: one, #""ForceNewCluster": true,"#)
            try await swarm.write("after", on: one)

            // A manager that returns is a worker.
            try await two.up()
            let log = two.stateDirectory + "/cluster/log"
            #expect(await eventually { !FileManager.default.fileExists(atPath: log) })
            try await swarm.setRole("manager", of: id, by: one)
            try await new.up()
            try await swarm.join(new, as: "Manager", at: one)
            try await swarm.expectSurvival(of: [one, two, new], configs: ["before", "after"])
        }
    }

    @Test("a swarm that dca917b1 recovered heals, and its empty managers answer with an error")
    func earlier() async throws {
        try await LoopbackSwarm.with(3, on: "127.77.7") { swarm in
            let archive = Repository.root.appending(path: "fixtures/state/7/managers.tar.gz").path
            for (node, name) in zip(swarm.nodes, ["one", "two", "three"]) {
                let folder = node.stateDirectory
                try FileManager.default.createDirectory(
                    atPath: folder,
                    withIntermediateDirectories: true
                )
                let words = ["tar", "-xzf", archive, "-C", folder, "--strip-components=1", name]
                try #require(try await run(words).status == 0)
            }
            try await swarm.nodes[1].up()
            for path in ["nodes", "services", "tasks", "configs", "secrets"] {
                let reply = try await docker("GET", path, on: swarm.nodes[1])
                #expect(reply.status == 503)
                #expect(
                    reply.document["message"].text.contains("has not received the swarm's state")
                )
            }
            for node in [swarm.nodes[0], swarm.nodes[2]] { try await node.up() }
            try await swarm.expectSurvival(of: swarm.nodes, configs: ["before", "after"])
        }
    }
}
